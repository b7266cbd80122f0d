// @module-tag processes
/**
 * Goal: parallel requests renew a login session once, whichever workers and gateways get them. Method: real nodes and
 * gateways, and an OpenID provider that accepts each refresh token once.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { request } from 'undici'
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
  type OpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { eventually } from '#test/kit/until.ts'
import { call, filesBelow, Fleet } from '#test/processes/processes.ts'

let fleet: Fleet
let provider: OpenIdProvider

beforeEach(async () => {
  fleet = new Fleet()
  provider = await startOpenIdProvider()
})

afterEach(async () => {
  await fleet.close()
  await provider.target.close()
})

async function definitions() {
  const oidc = {
    issuer: provider.issuer,
    clientId: CLIENT_ID,
    clientSecret: { secret: 'client' },
    sessionSecret: { secret: 'session' },
    callbackPath: '/in',
  }
  const upstream = { targets: [{ url: await fleet.target('a') }] }
  return [
    { kind: 'Secret', name: 'client', spec: { value: CLIENT_SECRET } },
    { kind: 'Secret', name: 'session', spec: { value: randomBytes(32).toString('hex') } },
    { kind: 'Api', name: 'shop', spec: { routes: [{ path: '/' }], upstream, plugins: { oidc } } },
  ]
}

/** Each call uses its own connection, so that all workers get some. */
async function get(url: string, cookie = '') {
  const { statusCode, headers, body } = await request(url, {
    headers: { accept: 'text/html', cookie },
    reset: true,
  })
  await body.dump()
  const pairs = [headers['set-cookie'] ?? []].flat().map((line) => line.split(';', 1)[0] ?? '')
  const set = pairs.filter((pair) => !pair.endsWith('=')).join('; ')
  return { status: statusCode, location: String(headers['location']), cookie: set }
}

/** Returns the cookie of a session whose tokens have expired. */
async function expiredSession(gateway: string): Promise<string> {
  provider.habits.expiresIn = 1
  const sent = await get(gateway)
  const { cookie } = await get((await get(sent.location)).location, sent.cookie)
  const expiryMs = Date.now() + 1_000
  provider.habits.expiresIn = 300
  await eventually('the tokens to expire', async () => Date.now() > expiryMs || undefined)
  return cookie
}

function refreshTokens(): readonly string[] {
  return provider.grants.flatMap((form) => form.get('refresh_token') ?? [])
}

async function expectOneRenewal(gateways: readonly string[]): Promise<void> {
  const cookie = await expiredSession(gateways[0] ?? '')
  const before = refreshTokens().length
  const tenRequests = (shown: (at: number) => string) =>
    Promise.all(
      Array.from({ length: 10 }, (_, at) => get(gateways[at % gateways.length] ?? '', shown(at))),
    )
  const first = await tenRequests(() => cookie)
  for (const response of first)
    expect(response).toMatchObject({ status: 200, cookie: expect.stringMatching(/^raftway-/) })
  const late = await tenRequests(() => cookie)
  const renewed = await tenRequests((at) => first.at(-at)?.cookie ?? '')
  expect(new Set([...late, ...renewed].map(({ status }) => status))).toEqual(new Set([200]))
  expect(refreshTokens()).toHaveLength(before + 1)
}

test('gateways renew a session once, and send users to the provider when in doubt', async () => {
  const keyFile = join(fleet.dir, 'seal.key')
  await writeFile(keyFile, randomBytes(32).toString('base64'))
  await fleet.form(2, ['--seal-key', keyFile])
  const { url } = await fleet.leader()
  const operations = (await definitions()).map((each) => ({ op: 'put', ...each }))
  expect((await call(`${url}/v1/transactions`, 'POST', { operations })).status).toBe(200)
  const gateways: string[] = []
  for (const node of fleet.nodes) {
    const gateway = await fleet.gateway(['--workers', '2', '--seal-key', keyFile], [node])
    gateways.push(gateway.traffic)
  }
  const witness = await fleet.gateway(['--workers', '1', '--seal-key', keyFile])
  await Promise.all(fleet.gateways.map((gateway) => gateway.ready()))
  await expectOneRenewal(gateways)
  const [spent = ''] = refreshTokens()
  for (const text of (await filesBelow(fleet.dir)).values()) expect(text).not.toContain(spent)

  const [one = '', two = ''] = gateways
  const renewed = await expiredSession(one)
  expect((await get(one, renewed)).status).toBe(200)
  // A gateway responds before its result has reached the leader, so the next leader might get it. A third gateway waits for the result.
  expect((await get(witness.traffic, renewed)).status).toBe(200)
  expect((await call(`${url}/v1/cluster/leader`, 'POST', {})).status).toBe(200)
  // The new leader does not know of that renewal.
  expect((await get(two, renewed)).status).toBe(302)
  expect((await get(one, renewed)).status).toBe(200)
  expect(refreshTokens()).toHaveLength(2)
  await expectOneRenewal(gateways)

  await Promise.all(fleet.nodes.map((node) => node.kill('SIGKILL')))
  const cookie = await expiredSession(one)
  for (const gateway of gateways)
    expect((await get(gateway, cookie)).location).toContain(`${provider.issuer}/authorize`)
  expect(refreshTokens()).toHaveLength(3)
}, 120_000)

test('a gateway without nodes coordinates its own workers', async () => {
  const folder = join(fleet.dir, 'definitions')
  await mkdir(folder)
  for (const each of await definitions())
    await writeFile(join(folder, `${each.name}.json`), JSON.stringify(each))
  const gateway = await fleet.gateway(['--workers', '3', '--definitions', folder])
  await gateway.ready()
  await expectOneRenewal([gateway.traffic])
  expect(provider.grants).toHaveLength(2)
}, 120_000)
