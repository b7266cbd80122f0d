// Creates the Secrets that are missing, and registers their tokens in the cluster. It never changes a Secret and never prints a token,
// and it is safe to run again after a failure at any step.
const { execFileSync } = require('node:child_process')
const { createHmac, hash, randomBytes } = require('node:crypto')
const { once } = require('node:events')
const { readFileSync } = require('node:fs')
const { request } = require('node:https')
const { setTimeout: sleep } = require('node:timers/promises')

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
// Then the container fails, and Kubernetes restarts it.
const WAIT_MS_MAX = 600_000

const { RELEASE, NAMESPACE, GATEWAY_GROUP, CONTROLLER } = process.env

main().catch((error) => {
  console.error(error.message)
  process.exitCode = 1
})

async function main() {
  const isInstalled = (await readSecret('admin', 'token')) !== null
  // New ones would not match the data on the volumes.
  const unlessInstalled = (name, create) => () => {
    if (!isInstalled) return create()
    throw new Error(`the Secret ${RELEASE}-${name} is missing, but ${RELEASE}-admin exists: restore it from your backup`)
  }
  await ensureSecret('seal', 'key', unlessInstalled('seal', () => randomBytes(32).toString('base64')))
  const createFounding = () => raftway(['token', 'create', '--role', 'node', '--founding'])
  const founding = await ensureSecret('founding', 'token', unlessInstalled('founding', createFounding))
  const [, seed, fingerprint] = /^rwf_founding\.(.+)\.(.+)$/.exec(founding) ?? []
  if (seed === undefined) throw new Error(`the Secret ${RELEASE}-founding does not contain a founding token`)
  // The nodes derive the same secret (--derive-admin-token).
  const secret = createHmac('sha256', seed).update('raftway bootstrap token').digest('base64url')
  process.env.RAFTWAY_TOKEN = await ensureSecret('admin', 'token', () => `rwt_bootstrap.${secret}.${fingerprint}`)
  const cluster = { fingerprint, tokens: await waitForTokens() }
  if (GATEWAY_GROUP !== undefined)
    await ensureToken('gateway', { role: 'gateway', names: [`${RELEASE}-gateway-*`], groups: [GATEWAY_GROUP] }, cluster)
  if (CONTROLLER === 'true') await ensureToken('controller', { role: 'admin' }, cluster)
  console.log('all Secrets exist')
}

/** Lists the Tokens as soon as the nodes have formed a cluster. */
async function waitForTokens() {
  for (;;) {
    try {
      return JSON.parse(raftway(['token', 'list', '--output', 'json'])).items
    } catch (error) {
      if (performance.now() > WAIT_MS_MAX) throw error
      console.log(`waiting for the nodes: ${error.message}`)
      await sleep(1_000)
    }
  }
}

/** A new token is registered before its Secret exists, so that no pod starts with an invalid token. */
async function ensureToken(component, rights, { fingerprint, tokens }) {
  const prefix = `chart-${component}-`
  const register = (name, secret) => {
    const spec = { ...rights, hash: hash('sha256', secret), description: `in the Secret ${NAMESPACE}/${RELEASE}-${component}` }
    const labels = { 'raftway.dev/managed-by': 'chart' }
    raftway(['apply', '--access', '-f', '-'], JSON.stringify({ kind: 'Token', name, labels, spec }))
    tokens.push({ name, ...rights })
  }
  const token = await ensureSecret(component, 'token', () => {
    // The name of a revoked token cannot be used again.
    const [name, secret] = [prefix + randomBytes(4).toString('hex'), randomBytes(32).toString('base64url')]
    register(name, secret)
    return `rw${rights.role === 'gateway' ? 'j' : 't'}_${name}.${secret}.${fingerprint}`
  })
  const [name, secret] = token.slice('rwt_'.length).split('.')
  // Any other token was created by the operator.
  if (!name.startsWith(prefix)) return
  const known = tokens.find((each) => each.name === name)
  // All volumes were lost, or the group has changed.
  if (known === undefined || String(known.groups) !== String(rights.groups)) register(name, secret)
}

/** Returns the value in a Secret. If the Secret is missing, creates it with the result of `create`. */
async function ensureSecret(suffix, key, create) {
  const found = await readSecret(suffix, key)
  if (found !== null) return found
  const labels = { 'app.kubernetes.io/name': 'raftway', 'app.kubernetes.io/instance': RELEASE }
  const secret = { metadata: { name: `${RELEASE}-${suffix}`, labels }, stringData: { [key]: create() } }
  await callSecrets('POST', '', secret)
  console.log(`created the Secret ${secret.metadata.name}`)
  return secret.stringData[key]
}

async function readSecret(suffix, key) {
  const secret = await callSecrets('GET', `/${RELEASE}-${suffix}`)
  if (secret === null) return null
  if (secret.data?.[key] === undefined) throw new Error(`the Secret ${RELEASE}-${suffix} has no key "${key}"`)
  return Buffer.from(secret.data[key], 'base64').toString().trim()
}

/** Returns null if a GET finds nothing. */
async function callSecrets(method, path, body) {
  const token = readFileSync(`${ACCOUNT}/token`, 'utf8').trim()
  const call = request({
    method,
    host: process.env.KUBERNETES_SERVICE_HOST,
    port: process.env.KUBERNETES_SERVICE_PORT,
    path: `/api/v1/namespaces/${NAMESPACE}/secrets${path}`,
    ca: readFileSync(`${ACCOUNT}/ca.crt`),
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    // An idle connection may be closed unnoticed while a command blocks this process.
    agent: false,
    signal: AbortSignal.timeout(30_000),
  })
  const [response] = await once(call.end(JSON.stringify(body)), 'response')
  const text = (await response.toArray()).join('')
  if (method === 'GET' && response.statusCode === 404) return null
  if (response.statusCode >= 300) throw new Error(`${method} secrets${path}: ${text}`)
  return JSON.parse(text)
}

function raftway(words, input = '') {
  const options = { input, encoding: 'utf8', stdio: 'pipe', timeout: 120_000, maxBuffer: Infinity }
  return execFileSync(process.execPath, ['/usr/bin/raftway', ...words], options).trim()
}
