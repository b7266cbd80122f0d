// Goal: a change that makes requests fail is undone, and nothing else is. Method: real nodes, which get access records
// as gateways send them, while `apply` watches.
import { randomUUID } from 'node:crypto'
import { describe, expect, test, type TestContext } from 'vitest'
import { affectedApis, findFault } from '../../../extensions/analytics/commands/error-watch.ts'
import { encodeRecords } from '../../../shared/records/codec.ts'
import { call } from '../../conformance/api-client.ts'
import { ANALYTICS } from './store/store-options.ts'
import { accessRecord } from '../../shared/records/access-record.ts'
import { raftway, type Ran } from '../../cli/terminal.ts'
import { startCluster } from '../../nodes/cluster.ts'
import { clusterForTest } from '../../nodes/support.ts'

const api = (path: string): string =>
  JSON.stringify({
    kind: 'Api',
    name: 'shop',
    spec: { routes: [{ path }], upstream: { targets: [{ url: 'http://127.0.0.1:1' }] } },
  })

/** A node with analytics and the API `shop`. */
async function startShop(context: TestContext) {
  const cluster = clusterForTest(context)
  await cluster.found(1, { analytics: ANALYTICS })
  const url = cluster.url(0)
  const run = (argv: readonly string[], around = {}): Promise<Ran> =>
    raftway([...argv, '--control', url], around)

  /** Sends records of 50 requests, of which `failed` got 502. */
  async function serve(failed: number, time = Date.now()): Promise<void> {
    const records = Array.from({ length: 50 }, (_, at) =>
      accessRecord({ time, api: 'shop', status: at < failed ? 502 : 200 }),
    )
    await call(url, 'POST /v1/gateways/gw1/records', {
      text: Buffer.from(encodeRecords(records)),
      headers: { 'raftway-batch': randomUUID() },
    })
  }

  /** Applies a change, and sends requests from then until the command ends. */
  async function watched(
    failed: number | null,
    onChanged = async () => {},
  ): Promise<Ran & { path: string }> {
    const changed = Promise.withResolvers<void>()
    const over = new AbortController()
    const ran = run(['apply', '-f', '-', '--watch-errors', '2s'], {
      stdin: api('/new'),
      onOut: () => changed.resolve(),
    }).finally(() => over.abort())
    await Promise.race([changed.promise, ran])
    await onChanged()
    while (!over.signal.aborted) await (failed === null ? ran : serve(failed))
    const { body } = await call(url, 'GET /v1/apis/shop')
    return { ...(await ran), path: body.spec.routes[0].path }
  }

  await run(['apply', '-f', '-'], { stdin: api('/old') })
  return { url, run, serve, watched }
}

describe.concurrent('apply --watch-errors', () => {
  test('undoes a change after which more requests fail, and keeps those of others', async (context) => {
    const { url, run, watched } = await startShop(context)
    const other = api('/other').replace('shop', 'other')
    const ran = await watched(
      5,
      async () => void (await run(['apply', '-f', '-'], { stdin: other })),
    )
    expect(ran).toMatchObject({ exit: 1, path: '/old' })
    expect(ran.said).toMatch(
      /UNDONE in revision \d+: \d+ of \d+ requests got 5xx from Api "shop": 10 %, and 0 % in the hour before/,
    )
    expect(await call(url, 'GET /v1/apis/other')).toMatchObject({ status: 200 })
    const history = await run(['history', '--limit', '1'])
    expect(history.out).toMatch(/undo revision 2: .* got 5xx/)
  })

  test('keeps a change that a later change builds on', async (context) => {
    const { run, watched } = await startShop(context)
    const ran = await watched(
      5,
      async () => void (await run(['apply', '-f', '-'], { stdin: api('/newer') })),
    )
    expect(ran).toMatchObject({ exit: 4, path: '/newer' })
    expect(ran.said).toContain('NOT undone, because these definitions have been changed since')
  })

  test('keeps a change if as many requests failed before', async (context) => {
    const { serve, watched } = await startShop(context)
    for (let i = 0; i < 3; i++) await serve(5, Date.now() - 600_000)
    const ran = await watched(6)
    expect(ran).toMatchObject({ exit: 0, path: '/new' })
    expect(ran.said).toContain('no more errors than before')
  })

  test('reports that there were too few requests', async (context) => {
    const { watched } = await startShop(context)
    const ran = await watched(null)
    expect(ran).toMatchObject({ exit: 0, path: '/new' })
    expect(ran.said).toContain(
      'too few requests to judge: 0 of 0 requests got 5xx, and 100 are needed',
    )
  })

  test('prints the outcome in machine-readable form', async (context) => {
    const { run } = await startShop(context)
    const argv = ['apply', '-f', '-', '--watch-errors', '1ms', '-o', 'json']
    const { out } = await run(argv, { stdin: api('/new') })
    expect(JSON.parse(out)).toMatchObject({
      revision: 2,
      watched: { outcome: 'too few requests', requests: 0, errors: 0 },
    })
  })
})

test('without analytics, nothing is written', async () => {
  const running = await startCluster(1)
  const argv = ['apply', '-f', '-', '--watch-errors', '2m', '--control', running.url(0)]
  const ran = await raftway(argv, { stdin: api('/new') })
  expect(ran.exit).not.toBe(0)
  expect(ran.said).toContain('--analytics on')
  expect(await call(running.url(0), 'GET /v1/apis/shop')).toMatchObject({ status: 404 })
  await running.close()
})

test.for([
  ['no errors', [100, 0], [100, 0], false],
  ['1 %', [100, 0], [100, 1], false],
  ['more than 1 %', [100, 0], [100, 2], true],
  ['too few requests', [100, 0], [99, 99], false],
  ['twice the share before', [100, 5], [100, 10], false],
  ['more than twice the share before', [100, 5], [100, 11], true],
  ['a new Api', [0, 0], [100, 2], true],
] as const)('%s: %j before, %j now', ([, before, now, isFault]) => {
  const counts = ([requests, errors]: readonly [number, number]) =>
    new Map([['a', { requests, errors }]])
  expect(findFault(new Set(['a']), counts(before), counts(now)) !== null).toBe(isFault)
})

test('APIs with few requests count together, and others do not count', () => {
  const now = new Map(['a', 'b', 'c'].map((name) => [name, { requests: 60, errors: 30 }]))
  expect(findFault(new Set(['a']), new Map(), now)).toBeNull()
  expect(findFault(new Set(['a', 'b']), new Map(), now)).toMatchObject({
    api: null,
    now: { requests: 120, errors: 60 },
  })
})

test('a change affects the APIs that use what was changed', () => {
  const one = (name: string, spec: object): { kind: string; name: string; spec: object } => ({
    kind: 'Api',
    name,
    spec: { routes: [{ path: `/${name}` }], ...spec },
  })
  const definitions = [
    one('named', { upstream: 'pool' }),
    one('by-route', { upstream: 'x', routes: [{ path: '/r', upstream: 'pool' }] }),
    one('secret', {
      upstream: 'x',
      plugins: { headers: { request: { set: { authorization: 'Bearer {{secret.key}}' } } } },
    }),
    one('inside', { internal: true, upstream: 'pool' }),
    one('outside', { upstream: { api: 'inside' } }),
  ]
  const affected = (kind: string, name: string): readonly string[] =>
    [...affectedApis([{ kind, name }], definitions)].toSorted()
  expect(affected('Api', 'named')).toEqual(['named'])
  expect(affected('Upstream', 'pool')).toEqual(['by-route', 'inside', 'named', 'outside'])
  expect(affected('Secret', 'key')).toEqual(['secret'])
  expect(affected('Api', 'inside')).toEqual(['inside', 'outside'])
  expect(affected('Defaults', 'default')).toHaveLength(5)
  expect(affected('Consumer', 'alice')).toEqual([])
})
