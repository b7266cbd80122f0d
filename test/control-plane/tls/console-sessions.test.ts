// Goal: the forwarding secret is in every backup, and must not be enough to sign a session of the console. Method: nodes
// with tokens, a copy of their database, and a real login for comparison.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Agent, request } from 'undici'
import { signSession } from '../../../control-plane/access/signed-session.ts'
import type { ServerOptions } from '../../../control-plane/options.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '../../gateway/support/openid-provider.ts'
import { call, tlsCluster, until } from './client.ts'
import { lone, secretIn, two, type Lone } from './stolen-credentials.ts'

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
  const roles = [{ claim: 'groups', value: 'ops', role: 'admin' } as const]
  const client = { clientId: CLIENT_ID, clientSecret: CLIENT_SECRET }
  return { openId: { issuer: provider.issuer, ...client, roles } }
}

/** Logs in as a browser does. Returns the session cookie as NAME=VALUE. */
async function logIn({ node, ca }: Lone): Promise<string> {
  const dispatcher = new Agent({ connect: { ca } })
  const follow = async (url: string, cookie = '') => {
    const { headers, body } = await request(url, { dispatcher, headers: { cookie } })
    await body.dump()
    const [pair = ''] = String(headers['set-cookie']).split(';')
    return { location: String(headers['location']), pair }
  }
  const { apiUrl } = node.server
  const started = await follow(`${apiUrl}/v1/openid/start?base=${apiUrl}/`)
  const { pair } = await follow((await follow(started.location)).location, started.pair)
  await dispatcher.close()
  return pair
}

async function isSignedIn(apiUrl: string, ca: string, cookie: string): Promise<boolean> {
  const { status, body } = await call(`${apiUrl}/v1/session`, { ca, headers: { cookie } })
  expect(status).toBe(200)
  return body['caller'] !== null
}

test('a login counts on every node, and a session that is signed with the secret in the database on none', async () => {
  const cluster = await lone(nodes, withOpenId())
  const { node, ca } = cluster
  const { second } = await two(nodes, cluster, withOpenId())
  const cookie = await logIn(cluster)
  expect(await isSignedIn(node.server.apiUrl, ca, cookie)).toBe(true)
  await until('the second node has the authority', () =>
    isSignedIn(second.server.apiUrl, ca, cookie),
  )
  await second.stop()
  const secret = await secretIn(nodes, second.dataDir)
  expect(secret).not.toBe('')
  const session = { name: 'eve', role: 'admin', revision: 0, untilMs: 2 ** 50 } as const
  const selfMade = cookie.replace(/=.*/, `=${signSession(session, secret)}`)
  expect(await isSignedIn(node.server.apiUrl, ca, selfMade)).toBe(false)
})

test('a node without a login by OpenID takes no signed session', async () => {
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
