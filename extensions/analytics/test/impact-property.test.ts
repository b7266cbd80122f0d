// Goal: the preview predicts what a gateway then does. Method: random pairs of configs, each on its own host. The same requests go
// through a real gateway under both, and the differences between the responses are compared with the prediction.
// @module-tag slow
import { Client } from 'undici'
import { expect, test } from 'vitest'
import type { Effect } from '../contracts.ts'
import { startGateway } from '#gateway/main.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { Random } from '#shared/base/random.ts'
import { call } from '#test/conformance/api-client.ts'
import { targets } from '#test/gateway/support/definitions.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { SEED } from '#test/seed.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ANALYTICS } from './store/store-options.ts'

const SCENES = 24
const PATHS = ['/orders', '/orders/7', '/orders/7/items', '/order', '/admin/users', '/other']
const ROUTES: readonly RouteSpec[] = [
  { path: '/' },
  { path: '/orders' },
  { path: '/order', match: 'text-prefix' },
  { path: '/orders/{id}', match: 'template' },
  { path: '/orders/7', match: 'exact', methods: ['POST'] },
  { path: '/admin', methods: ['GET'] },
]
const PLUGINS: readonly NonNullable<RouteSpec['plugins']>[] = [
  {},
  {},
  { 'key-auth': {} },
  { 'key-auth': {} },
  { 'key-auth': {}, roles: { all: ['staff'] } },
  { 'key-auth': {}, acl: { deny: [{ label: 'tier', values: ['gold'] }] } },
  { 'ip-deny': { networks: ['127.0.0.0/8'] } },
  { 'ip-allow': { networks: ['127.0.0.0/8'] } },
]
const LIMIT = { name: 'day', limit: 3, window: '1d', algorithm: 'token-bucket' } as const

/** `conditions`: some routes depend on a header. `limits`: the change adds a limit, and nothing else. */
type Flavor = 'plain' | 'conditions' | 'limits'
type Sent = { method: 'GET' | 'POST'; path: string; headers: Record<string, string> }
type Seen = { readonly status: number; readonly text: string }

/** Two APIs with their own Upstreams. Each route keeps its settings in most of the second configs. */
function configsOf(random: Random, scene: number, flavor: Flavor): DefinitionInput[][] {
  const draw = (route: RouteSpec) => {
    const owner = random.below(3)
    const isConditional = flavor === 'conditions' && random.below(2) === 0
    const spec: RouteSpec = {
      ...route,
      upstream: `u${2 * (owner % 2) + random.below(2)}`,
      plugins: PLUGINS[random.below(PLUGINS.length)]!,
      ...(isConditional && { headers: { 'X-Beta': 'yes' } }),
    }
    return { owner, spec }
  }
  const before = ROUTES.map(draw)
  const isKept = (): boolean => flavor === 'limits' || random.below(2) === 0
  const after = before.map((each, at) => (isKept() ? each : draw(ROUTES[at]!)))
  return [before, after].map((drawn) =>
    [0, 1].map((owner) => {
      const own = drawn.filter((each) => each.owner === owner).map(({ spec }) => spec)
      const isLimited = flavor === 'limits' && drawn === after
      const spec = {
        hosts: [`s${scene}.test`],
        routes: [...own, { path: `/spare${owner}`, upstream: 'u0' }],
        ...(isLimited && { plugins: { 'rate-limit': { limits: [LIMIT] } } }),
      }
      return { kind: 'Api', name: `s${scene}-${owner}`, spec }
    }),
  )
}

async function startFleet(stack: AsyncDisposableStack) {
  const dataDir = temporaryFolder()
  const node = await WatchedNode.start({ analytics: ANALYTICS })
  stack.defer(() => node.close())
  for (const name of ['u0', 'u1', 'u2', 'u3']) {
    const target = await startTarget((_request, response) => response.end(name))
    stack.defer(() => target.close())
    await node.put({ kind: 'Upstream', name, spec: targets(target.url) })
  }
  await node.put(
    { kind: 'Consumer', name: 'alice', spec: { roles: ['staff'] } },
    { kind: 'Consumer', name: 'bob', labels: { tier: 'gold' }, spec: {} },
  )
  const keys: string[] = []
  for (const name of ['alice', 'bob'])
    keys.push((await call(node.url, `POST /v1/consumers/${name}/keys`, { json: {} })).body.secret)
  const address = '127.0.0.1:0'
  const options = { name: 'gw1', controlUrls: [node.url], http: address, status: address, dataDir }
  const gateway = await startGateway({ ...options, workers: 1 }, SILENT)
  stack.defer(() => gateway.stop())
  const client = new Client(`http://127.0.0.1:${gateway.httpPort}`)
  stack.defer(() => client.close())
  const send = async (sent: Sent): Promise<Seen> => {
    const { statusCode, body } = await client.request(sent)
    return { status: statusCode, text: await body.text() }
  }
  return { node, keys, send }
}

/** The effects that the responses show. `open`: the status of the same request without a key, before and after. */
function effectsOf(before: Seen, after: Seen, open: readonly number[]): readonly string[] {
  if (before.status === 404) return []
  if (after.status === 404) return ['unrouted']
  if (before.status === 200 && [401, 403].includes(after.status)) return ['refused']
  return [
    ...(open[0] === 401 && open[1] !== 401 ? ['unprotected'] : []),
    ...(before.status === 200 && after.status === 429 ? ['limited'] : []),
    ...(before.status === 200 && after.status === 200 && before.text !== after.text
      ? ['rerouted']
      : []),
  ]
}

test('the prediction matches the responses of a gateway under both configs', async () => {
  await using stack = new AsyncDisposableStack()
  const { node, keys, send } = await startFleet(stack)
  const random = new Random(SEED)
  const scenes = Array.from({ length: SCENES }, (_, at) => {
    const flavor = (['conditions', 'limits'] as const)[at % 6] ?? 'plain'
    const [before = [], after = []] = configsOf(random, at, flavor)
    const sent: { request: Sent; seen: Seen }[] = []
    return { flavor, host: `s${at}.test`, before, after, sent, effects: [] as Effect[] }
  })
  await node.apply(...scenes.flatMap(({ before }) => before))
  for (const { host, sent } of scenes) {
    for (const [path, method] of PATHS.flatMap(
      (each) =>
        [
          [each, 'GET'],
          [each, 'POST'],
        ] as const,
    )) {
      const headers = { host, 'x-beta': random.below(2) === 0 ? 'yes' : 'no' }
      // Clients send a key only where they need one.
      for (const key of [null, ...keys]) {
        const request = { method, path, headers: { ...headers, ...(key && { 'x-api-key': key }) } }
        const seen = await send(request)
        sent.push({ request, seen })
        if (key === null && seen.status !== 401) break
      }
    }
  }
  const preview = async (definitions: readonly DefinitionInput[]) => {
    const operations = definitions.map((each) => ({ op: 'put', ...each }))
    return (await call(node.url, 'POST /v1/impact', { json: { operations } })).body
  }
  const requests = scenes.flatMap(({ sent }) => sent).length
  await expect.poll(() => preview([])).toMatchObject({ requests, effects: [] })
  for (const scene of scenes) scene.effects = (await preview(scene.after)).effects
  await node.apply(...scenes.flatMap(({ after }) => after))

  for (const { flavor, host, sent, effects } of scenes) {
    const observed: string[] = []
    let open: number[] = []
    for (const { request, seen } of sent) {
      const now = await send(request)
      if (request.headers['x-api-key'] === undefined) open = [seen.status, now.status]
      observed.push(...effectsOf(seen, now, open))
    }
    const predicted = (name: string): number =>
      effects
        .filter(
          ({ effect, detail }) =>
            effect === name && (name !== 'unprotected' || detail.includes('key-auth')),
        )
        .reduce((sum, each) => sum + each.requests, 0)
    const where = `SEED=${SEED}, ${host}`
    expect(flavor === 'conditions' ? 0 : predicted('unknown'), `${where}: unknown`).toBe(0)
    for (const name of ['unrouted', 'rerouted', 'unprotected', 'refused', 'limited']) {
      const count = observed.filter((each) => each === name).length
      expect(count, `${where}: ${name}`).toBeGreaterThanOrEqual(predicted(name))
      expect(count, `${where}: ${name}`).toBeLessThanOrEqual(predicted(name) + predicted('unknown'))
    }
  }
})
