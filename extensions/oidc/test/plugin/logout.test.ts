// @module-tag slow
/**
 * Goal: after a logout every copy of the cookie is invalid: at every worker, at other gateways, after restarts, and at
 * new gateways. Method: whole gateways with the real APIs of two nodes, and a real OpenID provider.
 */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { request } from 'undici'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { SILENT } from '#shared/base/logger.ts'
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startOpenIdProvider,
} from '#test/gateway/support/openid-provider.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { put } from '#test/kit/put.ts'
import { CookieSeal, describeCookie, readCookies } from '../../plugin/cookies.ts'

const read = readSealKeys(randomBytes(32).toString('hex'))
const sealKeys = read.ok ? read.keys : []

const SESSION_SECRET = 'what seals the sessions of the shop, of which nobody knows'

let cluster: Cluster
let directory: string
const closing: (() => Promise<unknown>)[] = []

beforeEach(async () => {
  directory = temporaryFolder()
  cluster = await startCluster(2, { sealKeys })
  const provider = await startOpenIdProvider()
  const target = await startTarget((_request, response) => response.end('shop'))
  closing.push(
    () => provider.target.close(),
    () => target.close(),
    () => cluster.close(),
  )
  const oidc = {
    issuer: provider.issuer,
    clientId: CLIENT_ID,
    clientSecret: { secret: 'client' },
    sessionSecret: { secret: 'session' },
    callbackPath: '/in',
    logoutPath: '/out',
  }
  const upstream = { targets: [{ url: target.url }] }
  await put(cluster.url(0), 'secrets/client', { value: CLIENT_SECRET })
  await put(cluster.url(0), 'secrets/session', { value: SESSION_SECRET })
  await put(cluster.url(0), 'apis/shop', { routes: [{ path: '/' }], upstream, plugins: { oidc } })
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** A gateway that watches one of the nodes. */
async function start(name: string, node: number): Promise<RunningGateway> {
  const gateway = await startGateway(
    {
      name,
      controlUrls: [cluster.url(node)],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: join(directory, name),
      workers: 2,
      drainMs: 100,
      sealKeys,
    },
    SILENT,
  )
  closing.push(() => gateway.stop())
  await until('the config', async () => (await ask(gateway, '/')).status === 302)
  return gateway
}

type Answer = {
  readonly status: number
  readonly location: string
  readonly setCookies: readonly string[]
}

/** Each call uses its own connection, so that all workers get some. */
async function ask(gateway: RunningGateway, path: string, cookie = ''): Promise<Answer> {
  const { statusCode, headers, body } = await request(
    `http://127.0.0.1:${gateway.httpPort}${path}`,
    { headers: { accept: 'text/html', cookie }, reset: true },
  )
  await body.dump()
  return {
    status: statusCode,
    location: String(headers['location'] ?? ''),
    setCookies: [headers['set-cookie'] ?? []].flat(),
  }
}

function cookieOf({ setCookies }: Answer): string {
  return setCookies
    .map((each) => each.split(';', 1)[0] ?? '')
    .filter((each) => !each.endsWith('='))
    .join('; ')
}

async function logIn(gateway: RunningGateway): Promise<string> {
  const sent = await ask(gateway, '/')
  const back = await fetch(sent.location, { redirect: 'manual' })
  const { pathname, search } = new URL(back.headers.get('location') ?? '')
  return cookieOf(await ask(gateway, pathname + search, cookieOf(sent)))
}

/** The responses to a cookie, with enough requests to reach every worker. */
async function statuses(gateway: RunningGateway, cookie: string): Promise<readonly number[]> {
  const all = await Promise.all(Array.from({ length: 10 }, () => ask(gateway, '/', cookie)))
  return [...new Set(all.map(({ status }) => status))]
}

async function isOutAt(gateway: RunningGateway, cookie: string): Promise<boolean> {
  return (await statuses(gateway, cookie)).every((status) => status === 302)
}

test('a logout applies immediately at every worker, and soon at other gateways, even at new ones', async () => {
  const [one, two] = [await start('one', 0), await start('two', 1)]
  const [copy, other] = [await logIn(one), await logIn(one)]
  for (const gateway of [one, two]) expect(await statuses(gateway, copy)).toEqual([200])
  await ask(one, '/out', copy)
  expect(await statuses(one, copy)).toEqual([302])
  await until('the other gateway to hear of it', () => isOutAt(two, copy))
  await one.stop()
  const three = await start('three', 1)
  await until('the new gateway to hear of it', () => isOutAt(three, copy))
  for (const gateway of [two, three]) expect(await statuses(gateway, other)).toEqual([200])
})

test('an API with another `sessionSecret` cannot end a session, although it has the same client', async () => {
  const shop = cluster.node(0).state.get('Api', 'shop')
  const oidc = shop?.kind === 'Api' && shop.spec.plugins?.oidc
  assert.ok(oidc)
  const known = 'what another team has chosen, and so can seal any session with'
  await put(cluster.url(0), 'secrets/theirs', { value: known })
  const theirs = {
    sessionSecret: { secret: 'theirs' },
    callbackPath: '/b/in',
    logoutPath: '/b/out',
  }
  await put(cluster.url(0), 'apis/theirs', {
    ...shop?.spec,
    routes: [{ path: '/b/' }],
    plugins: { oidc: { ...oidc, ...theirs } },
  })
  const gateway = await start('one', 0)
  const cookie = await logIn(gateway)
  const { name, context } = describeCookie(oidc)
  const session = new CookieSeal(SESSION_SECRET, context).open(
    'session',
    readCookies(cookie, name) ?? '',
  )
  const forged = `${name}=1.${new CookieSeal(known, context).seal('session', session)}`
  expect((await ask(gateway, '/b/', forged)).status).toBe(200)
  await ask(gateway, '/b/out', forged)
  expect((await ask(gateway, '/b/', forged)).status).toBe(302)
  expect(await statuses(gateway, cookie)).toEqual([200])
})

test('without a node a logout applies here, even after a restart, and elsewhere once there is a node', async () => {
  const one = await start('one', 0)
  const copy = await logIn(one)
  expect(await statuses(one, copy)).toEqual([200])
  await cluster.node(0).stop()
  await ask(one, '/out', copy)
  expect(await statuses(one, copy)).toEqual([302])
  await one.stop()
  // The remaining node never received this logout.
  expect(await statuses(await start('one', 1), copy)).toEqual([302])
  const other = await start('other', 1)
  await until('the other gateway to hear of it', () => isOutAt(other, copy))
})
