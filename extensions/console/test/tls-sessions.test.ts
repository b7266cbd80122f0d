// Goal: a session of the console is valid in the cluster that has signed it, and browsers can connect to its nodes.
// @module-tag slow
import type { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:tls'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { Agent, request } from 'undici'
import type { ServerOptions } from '#control-plane/options.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { sessionOfLogin, signIn, type SessionHeaders } from './sessions.ts'
import { until } from '#test/kit/until.ts'
import { findAllowedCalls } from '#test/control-plane/tls/allowed-calls.ts'
import { aToken, call, tlsCluster } from '#test/control-plane/tls/client.ts'
import { lone, two, type Lone } from '#test/control-plane/tls/stolen-credentials.ts'

const nodes = tlsCluster()
let provider: OpenIdProvider

beforeEach(async () => {
  provider = await startOpenIdProvider()
  provider.habits.claims = { groups: ['ops'] }
})
afterEach(async () => {
  await nodes.close()
  await provider.target.close()
})

function withOpenId(): Partial<ServerOptions> {
  const roles = ['groups:ops=admin']
  const client = { clientId: CLIENT_ID, clientSecret: CLIENT_SECRET }
  return { console: { openId: { issuer: provider.issuer, ...client, roles } } }
}

/** Logs in as a browser does. */
async function logIn({ node, ca }: Lone): Promise<SessionHeaders> {
  const dispatcher = new Agent({ connect: { ca } })
  const follow = async (url: string, cookie = '') => {
    const { headers, body } = await request(url, { dispatcher, headers: { cookie } })
    await body.dump()
    const [pair = ''] = String(headers['set-cookie']).split(';')
    return { location: String(headers['location']), pair }
  }
  const { apiUrl } = node.server
  const started = await follow(`${apiUrl}/v1/openid/start?base=${apiUrl}/`)
  const { pair, location } = await follow((await follow(started.location)).location, started.pair)
  await dispatcher.close()
  return sessionOfLogin(pair, location)
}

async function isSignedIn(apiUrl: string, ca: string, headers: SessionHeaders): Promise<boolean> {
  const { status, body } = await call(`${apiUrl}/v1/session`, { ca, headers })
  expect(status).toBe(200)
  return body['caller'] !== null
}

test('a login is valid on every node', async () => {
  const cluster = await lone(nodes, withOpenId())
  const { node, ca } = cluster
  const { second } = await two(nodes, cluster, withOpenId())
  const cookie = await logIn(cluster)
  expect(await isSignedIn(node.server.apiUrl, ca, cookie)).toBe(true)
  await until('the second node has the authority', () =>
    isSignedIn(second.server.apiUrl, ca, cookie),
  )
})

test('a node without OpenID login accepts no signed session', async () => {
  const cluster = await lone(nodes, withOpenId())
  const cookie = await logIn(cluster)
  await cluster.node.stop()
  const { dataDir } = cluster.node
  const { server } = await nodes.start('n1', { auth: 'on', dataDir })
  await server.formed
  const { ca, admin } = cluster
  await until(
    'the node has its state',
    async () => (await call(`${server.apiUrl}/v1/tokens`, { ca, token: admin })).status === 200,
  )
  expect(await isSignedIn(server.apiUrl, ca, cookie)).toBe(false)
})

test('a client without Ed25519 gets an ECDSA certificate that survives a restart, and other clients get the cluster certificate', async () => {
  const { node } = await lone(nodes)
  const certificateFor = async (options: {
    readonly sigalgs?: string
    readonly maxVersion?: 'TLSv1.2'
  }): Promise<X509Certificate> => {
    const socket = connect({
      host: '127.0.0.1',
      port: node.apiPort,
      rejectUnauthorized: false,
      ...options,
    })
    await once(socket, 'secureConnect')
    const certificate = socket.getPeerX509Certificate()!
    socket.destroy()
    return certificate
  }
  const browser = { sigalgs: 'ecdsa_secp256r1_sha256:rsa_pss_rsae_sha256' }
  const first = await certificateFor(browser)
  expect([first.verify(first.publicKey), first.checkIP('127.0.0.1')]).toEqual([true, '127.0.0.1'])
  for (const options of [{}, { maxVersion: 'TLSv1.2' } as const])
    expect((await certificateFor(options)).publicKey.asymmetricKeyType).toBe('ed25519')
  await node.stop()
  await node.start({ auth: 'on' })
  expect((await certificateFor(browser)).fingerprint256).toBe(first.fingerprint256)
})

test('a session may make the calls of its token; one of its parts alone, or after signing out: no call', async () => {
  const cluster = await lone(nodes)
  const { ca, node } = cluster
  const dispatcher = new Agent({ connect: { ca } })
  onTestFinished(() => dispatcher.destroy())
  const made = aToken('t', { role: 'editor', kinds: ['Api'] }, node.server.fingerprint ?? '')
  const put = { ca, token: cluster.admin, method: 'PUT', body: { spec: made.spec } }
  expect((await call(`${node.url}/v1/tokens/${made.name}`, put)).status).toBe(201)
  const token = made.text
  const { session } = await signIn(node.url, token, { dispatcher })
  const { cookie, ...key } = session
  const callsOf = (headers: Readonly<Record<string, string>>) =>
    findAllowedCalls(cluster, { headers })
  const ofToken = await findAllowedCalls(cluster, { token })
  expect(ofToken).toContain('PUT /v1/apis/{name}')
  expect(await callsOf(session)).toEqual(ofToken)
  expect(await callsOf({ cookie })).toEqual([])
  expect(await callsOf(key)).toEqual([])
  await call(`${node.url}/v1/session`, { ca, method: 'DELETE', headers: session })
  expect(await callsOf(session)).toEqual([])
})
