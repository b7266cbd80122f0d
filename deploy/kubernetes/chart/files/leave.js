// Runs before a node stops. If the StatefulSet has shrunk, the node leaves the cluster, so that the others need fewer
// votes. In doubt it stays a member: a restart, a lost connection and a deleted StatefulSet remove nobody.
const { execFileSync } = require('node:child_process')
const { existsSync, readFileSync } = require('node:fs')
const { request } = require('node:https')

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
const ADMIN_TOKEN = '/etc/raftway/admin/token'

const { POD_NAME, NAMESPACE, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT } = process.env
const [, set, ordinal] = /^(.+)-(\d+)$/.exec(POD_NAME)
const options = {
  host: KUBERNETES_SERVICE_HOST,
  port: KUBERNETES_SERVICE_PORT,
  path: `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${set}`,
  ca: readFileSync(`${ACCOUNT}/ca.crt`),
  headers: { authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}` },
  timeout: 5_000,
}
// A failure ends this program with its message, which Kubernetes shows as an event of the pod.
const asked = request(options, (response) => void leaveIfShrunk(response))
asked.on('timeout', () => asked.destroy(new Error('the API of Kubernetes does not respond')))
asked.end()

async function leaveIfShrunk(response) {
  const text = (await response.toArray()).join('')
  if (response.statusCode !== 200) throw new Error(`the StatefulSet cannot be read: ${text}`)
  const { metadata, spec } = JSON.parse(text)
  // Nobody shrinks a cluster to nothing: 0 is a pause.
  const isShrunk = spec.replicas > 0 && Number(ordinal) >= spec.replicas
  if (!isShrunk || metadata.deletionTimestamp !== undefined) return
  if (!existsSync(ADMIN_TOKEN)) throw new Error(`no admin token: remove ${POD_NAME} by hand`)
  const words = ['cluster', 'remove', POD_NAME, '--control', 'https://127.0.0.1:7400']
  const command = ['/usr/bin/raftway', ...words, '--token-file', ADMIN_TOKEN]
  execFileSync(process.execPath, command, { stdio: 'inherit', timeout: 30_000 })
}
