// Runs before a node stops. If the StatefulSet has shrunk, the node leaves the cluster, so that the others need fewer votes. When in
// doubt, it stays a member: a restart, a lost connection or a deleted StatefulSet removes no member.
const { execFileSync } = require('node:child_process')
const { once } = require('node:events')
const { existsSync, readFileSync } = require('node:fs')
const { get } = require('node:https')
const { setTimeout: sleep } = require('node:timers/promises')

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
const ADMIN_TOKEN = '/etc/raftway/admin/token'
// Leaves time for a last attempt and for the node to stop, within terminationGracePeriodSeconds.
const RETRY_MS_MAX = 60_000

const { POD_NAME, NAMESPACE, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT } = process.env
const SET = POD_NAME.replace(/-\d+$/, '')

// A failure ends this program with its message, which the kubelet logs.
void leaveWithRetries()

// Nodes leave at the same time, and the cluster accepts one membership change at a time.
async function leaveWithRetries() {
  for (;;) {
    try {
      return await leaveIfShrunk()
    } catch (error) {
      if (performance.now() > RETRY_MS_MAX) throw error
      console.error(`${error.message}; retrying`)
      await sleep(500 + 1_000 * Math.random())
    }
  }
}

async function leaveIfShrunk() {
  const replicas = await readReplicas()
  // 0 is a pause: all nodes stay members.
  const isSurplus = (name) =>
    replicas > 0 && name.startsWith(`${SET}-`) && Number(name.slice(SET.length + 1)) >= replicas
  if (!isSurplus(POD_NAME)) return
  if (!existsSync(ADMIN_TOKEN)) throw new Error(`${POD_NAME} needs the Secret ${SET}-admin to leave`)
  const { members } = JSON.parse(cluster('members', '--output', 'json'))
  // A pod that is down runs no hook. Its member must go first, while this node still contributes its vote.
  for (const { name, healthy } of members)
    if (isSurplus(name) && name !== POD_NAME && healthy === false) cluster('remove', name)
  if (members.some(({ name }) => name === POD_NAME)) cluster('remove', POD_NAME)
}

/** Returns 0 if the StatefulSet is being deleted. */
async function readReplicas() {
  const request = get({
    host: KUBERNETES_SERVICE_HOST,
    port: KUBERNETES_SERVICE_PORT,
    path: `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${SET}`,
    ca: readFileSync(`${ACCOUNT}/ca.crt`),
    headers: { authorization: `Bearer ${readFileSync(`${ACCOUNT}/token`, 'utf8').trim()}` },
    signal: AbortSignal.timeout(5_000),
  })
  const [response] = await once(request, 'response')
  const text = (await response.toArray()).join('')
  // `helm uninstall` deletes the ServiceAccount and its Role before this hook runs.
  if ([401, 403, 404].includes(response.statusCode)) return 0
  if (response.statusCode !== 200) throw new Error(`the StatefulSet cannot be read: ${text}`)
  const { metadata, spec } = JSON.parse(text)
  return metadata.deletionTimestamp === undefined ? spec.replicas : 0
}

function cluster(...words) {
  const options = ['--control', 'https://127.0.0.1:7400', '--token-file', ADMIN_TOKEN]
  const command = ['/usr/bin/raftway', 'cluster', ...words, ...options]
  return execFileSync(process.execPath, command, { encoding: 'utf8', timeout: 15_000 })
}
