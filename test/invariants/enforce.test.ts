// Goal: with `enforce: false`, client and target see what they would see without the plugin, and the record has the code.
// @module-tag slow
import { catalog } from '#shared/registry/catalog.ts'
import { gzipSync } from 'node:zlib'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { pluginsSchema, type PluginSet } from '#shared/registry/schema.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { startOneWorker, type OneWorker } from '../gateway/support/one-worker.ts'
import { startTarget } from '../gateway/support/target.ts'
import { until } from '../kit/until.ts'
import { bodyBench, PROTOCOLS } from '../gateway/support/body-bench.ts'
import {
  benchOf,
  consumer,
  golden,
  plan,
  pluginBench,
  withKey,
} from '../gateway/support/plugin-bench.ts'

const KEY = 'X-API-Key: key-of-ada'
const ADA = consumer('ada', withKey('key-of-ada'))
const enforce = false
const minute = (limit: number) => ({ name: 'minute', limit, window: '1m' })
const month = (limit: number) => ({ name: 'month', limit, period: 'month' as const })
const NAMED = { body: { type: 'object', required: ['name'] }, enforce }

/** Waits for the records of `count` requests, and returns `status wouldRefuse` of each. */
async function outcomes({ worker }: { readonly worker: OneWorker }, count: number) {
  await expect.poll(() => worker.allRecords().length).toBe(count)
  return worker.allRecords().map(({ status, wouldRefuse }) => `${status} ${wouldRefuse}`)
}

const REFUSING: readonly (readonly [PluginSet, string])[] = [
  [{ 'ip-allow': { networks: ['10.0.0.0/8'] } }, 'ACCESS_DENIED'],
  [{ 'ip-deny': { networks: ['127.0.0.0/8'] } }, 'ACCESS_DENIED'],
  [{ 'ip-deny': { countries: ['DE'] } }, 'PLUGIN_UNUSABLE'],
  [{ 'forward-auth': { url: 'http://127.0.0.1:1' } }, 'IDENTITY_UNAVAILABLE'],
  [{ 'forward-auth': { url: 'http://127.0.0.1:1', bodyBytesMax: 2 } }, 'IDENTITY_UNAVAILABLE'],
  [{ 'forward-auth': { url: 'http://127.0.0.1:1', bodyBytesMax: 1 } }, 'BODY_TOO_LARGE'],
  [{ 'referer-allow': { referers: ['https://a.example/*'] } }, 'ACCESS_DENIED'],
  [{ 'bot-deny': { deny: ['x'], missing: 'deny' } }, 'BOT_DENIED'],
  [{ 'size-limit': { bytes: 1 } }, 'BODY_TOO_LARGE'],
  [{ 'rate-limit': { limits: [minute(0)], headers: 'both' } }, 'OVER_RATE_LIMIT'],
  [{ quota: { quotas: [month(0)] } }, 'OVER_QUOTA'],
  [{ validate: { query: { required: ['page'] } } }, 'REQUEST_INVALID'],
  [{ validate: { body: NAMED.body } }, 'REQUEST_INVALID'],
]

test.for(REFUSING)('%j changes nothing but the record', async ([plugins, code]) => {
  const run = async (more: PluginSet) => {
    const bench = await pluginBench({ 'key-auth': {}, ...more }, ADA)
    bench.responseLines = 'X-RateLimit-Limit: 7\r\n'
    const head = `POST / HTTP/1.1\r\n${KEY}\r\nContent-Type: application/json\r\nContent-Length: 2\r\n`
    const answer = await bench.ask(head, '{}')
    const response = golden(answer.head).replace(/^Date: .*$/m, '') + answer.body
    await until('the body', () => answer.code !== null || bench.reached.join('').endsWith('{}'))
    return { bench, code: answer.code, seen: [golden(bench.reached.join('')), response] }
  }
  const enforced = await run(plugins)
  expect(enforced.code).toBe(code)
  expect(await outcomes(enforced.bench, 1)).toEqual([expect.stringMatching(/ null$/)])
  const tried = Object.entries(plugins).map(([name, options]) => [
    name,
    { ...Object(options), enforce },
  ])
  const { bench, seen } = await run(pluginsSchema().parse(Object.fromEntries(tried)))
  expect(seen).toEqual((await run({})).seen)
  expect(await outcomes(bench, 1)).toEqual([`200 ${code}`])
  expect(bench.worker.allRecords()[0]?.code).toBeNull()
  expect(bench.worker.events.drain()).toBeNull()
  expect(bench.worker.slots[SLOT.overLimit]).toBe(0)
})

test('only plugins that limit or validate have the option, and none that authenticates', () => {
  const accepting = catalog().names.filter((name) => {
    const { options, example } = pluginDeclarations().get(name)!
    return options.safeParse({ ...Object(example), enforce }).success
  })
  const tested = REFUSING.flatMap(([plugins]) => Object.keys(plugins))
  // `forward-auth` has it only without the options that identify callers, which its example has.
  expect(new Set([...accepting, 'forward-auth'])).toEqual(new Set([...tested, 'concurrency-limit']))
  expect(
    accepting.filter((name) =>
      [catalog().authentication, ...catalog().authenticators].includes(name),
    ),
  ).toEqual([])
})

test('later plugins still refuse, and the record has the first code', async () => {
  const bench = await pluginBench(
    {
      'bot-deny': { deny: ['x'], missing: 'deny', enforce },
      'ip-deny': { networks: ['127.0.0.0/8'], enforce },
      'key-auth': {},
    },
    ADA,
  )
  await bench.get()
  await bench.get(KEY, 'User-Agent: a')
  expect(await outcomes(bench, 2)).toEqual(['401 BOT_DENIED', '200 ACCESS_DENIED'])
})

describe.for(PROTOCOLS)('bodies over %s', (protocol) => {
  const json = { 'content-type': 'application/json' }
  const padded = (bytes: number, member = 'pad'): string => `{"${member}":"${'x'.repeat(bytes)}"}`
  const streamed = protocol === 'HTTP/2' ? {} : { 'transfer-encoding': 'chunked' }

  test.for([
    ['valid', { validate: NAMED }, padded(100_000, 'name'), null],
    ['invalid', { validate: NAMED }, padded(100_000), 'REQUEST_INVALID'],
    ['too large to validate', { validate: NAMED }, padded(1_100_000), 'BODY_TOO_LARGE'],
    ['too large', { 'size-limit': { bytes: 70_000, enforce } }, padded(200_000), 'BODY_TOO_LARGE'],
    ['buffered', { validate: NAMED, buffer: { bytesMax: 100 } }, '{}', 'REQUEST_INVALID'],
  ] as const)('arrive whole: %s', async ([, plugins, body, code]) => {
    const bench = await bodyBench(plugins, (response) => response.end())
    const length = { 'content-length': String(body.length) }
    for (const framing of [length, streamed, { ...length, expect: '100-continue' }])
      await bench.ask(protocol, { method: 'POST', headers: { ...json, ...framing }, body })
    expect(bench.bodies.map((each) => each === body)).toEqual([true, true, true])
    expect(await outcomes(bench, 3)).toEqual(Array.from({ length: 3 }, () => `200 ${code}`))
  })
})

test('the record waits for a check that outlasts the request', async () => {
  const bench = await benchOf(
    { plugins: { validate: NAMED, buffer: { bytesMax: 1_000 }, reply: { status: 200 } } },
    { records: { format: '{wouldRefuse} {header.x-a}', query: 'none', sample: 1, gateway: 'gw' } },
    [],
  )
  // It is decompressed in another thread, and the gateway responds at once.
  const packed = gzipSync('{}')
  await bench.ask(
    'POST / HTTP/1.1\r\nX-A: a\r\nContent-Type: application/json\r\nContent-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n',
    Buffer.concat([
      Buffer.from(`${packed.length.toString(16)}\r\n`),
      packed,
      Buffer.from('\r\n0\r\n\r\n'),
    ]),
  )
  expect(await outcomes(bench, 1)).toEqual(['200 REQUEST_INVALID'])
  await expect.poll(() => bench.worker.records).toEqual(['REQUEST_INVALID a'])
})

describe.for([
  ['rate-limit', 'limits', minute, 'OVER_RATE_LIMIT'],
  ['quota', 'quotas', month, 'OVER_QUOTA'],
] as const)('%s and the limits of Plans', ([name, list, limitOf, code]) => {
  async function run(options: object, more: PluginSet = {}): Promise<readonly string[]> {
    const bench = await pluginBench(
      { 'key-auth': {}, [name]: options, ...more },
      plan('gold', { [list]: [limitOf(2)] }),
      consumer('ada', { ...withKey('key-of-ada'), plans: ['gold'] }),
    )
    for (let i = 0; i < 3; i++) await bench.get(KEY)
    return outcomes(bench, 3)
  }

  test('they stay enforced beside a trial, and count each request once', async () => {
    const tried = { [list]: [{ ...limitOf(1), name: 'new' }], enforce }
    expect(await run(tried)).toEqual(['200 null', `200 ${code}`, '429 null'])
  })

  test('they replace a tried limit of the same name', async () => {
    expect(await run({ [list]: [limitOf(1)], enforce })).toEqual([
      '200 null',
      '200 null',
      '429 null',
    ])
  })

  test('they are tried if the route lists none', async () => {
    expect(await run({ enforce })).toEqual(['200 null', '200 null', `200 ${code}`])
  })

  test('the other plugin still refuses', async () => {
    const other =
      name === 'quota'
        ? { 'rate-limit': { limits: [minute(1)] } }
        : { quota: { quotas: [month(1)] } }
    expect(await run({ enforce }, other)).toEqual(['200 null', '429 null', '429 null'])
  })
})

test('a tried limit does not use up an enforced one in its bucket, and `usage` omits it', async () => {
  const limits = [{ ...minute(1), bucket: 'shared' }]
  const routes = [
    { path: '/' },
    { path: '/usage', plugins: { usage: {} } },
    { path: '/strict', plugins: { 'rate-limit': { limits } } },
  ]
  const bench = await benchOf({ routes, plugins: { 'rate-limit': { limits, enforce } } }, {}, [])
  for (const path of ['/', '/', '/strict', '/strict']) await bench.ask(`GET ${path} HTTP/1.1\r\n`)
  expect(await outcomes(bench, 4)).toEqual([
    '200 null',
    '200 OVER_RATE_LIMIT',
    '200 null',
    '429 null',
  ])
  expect(JSON.parse((await bench.ask('GET /usage HTTP/1.1\r\n')).body).limits).toEqual([])
})

test('a concurrency limit delays no request, and takes no slot of an enforced one', async () => {
  const held: (() => void)[] = []
  const target = await startTarget((_request, response) => held.push(() => response.end()))
  const routes = [
    { path: '/' },
    { path: '/strict', plugins: { 'concurrency-limit': { limit: 1 } } },
  ]
  const plugins = { 'concurrency-limit': { limit: 1, queue: 1, enforce } }
  const worker = await startOneWorker(api('shop', '/', targets(target.url), { routes, plugins }))
  onTestFinished(() => worker.stop())
  onTestFinished(() => target.close())
  const asked: Promise<Response>[] = []
  for (const path of ['/', '/', '/', '/strict']) {
    asked.push(fetch(worker.url + path))
    await until('the target has the request', () => held.length === asked.length)
  }
  for (const [at, release] of held.entries()) {
    release()
    await asked[at]
  }
  expect(await outcomes({ worker }, 4)).toEqual([
    '200 null',
    '200 null',
    '200 OVERLOADED',
    '200 null',
  ])
})

describe('Defaults and overrides', () => {
  const deny = { networks: ['127.0.0.0/8'] }
  const [strict, tried] = [{ 'ip-deny': deny }, { 'ip-deny': { ...deny, enforce } }]

  test.for([
    [tried, strict, ['200 ACCESS_DENIED', '403 null', '400 null']],
    [strict, tried, ['403 null', '200 ACCESS_DENIED', '403 null']],
    [{}, tried, ['200 null', '200 ACCESS_DENIED', '200 null']],
  ] as const)(
    'a route replaces %j with %j, and only an enforced check makes a path ambiguous',
    async ([defaults, plugins, expected]) => {
      const bench = await benchOf({ routes: [{ path: '/' }, { path: '/admin', plugins }] }, {}, [
        { kind: 'Defaults', name: 'default', spec: { plugins: defaults } },
      ])
      for (const path of ['/', '/admin', '/Admin']) await bench.ask(`GET ${path} HTTP/1.1\r\n`)
      expect(await outcomes(bench, 3)).toEqual(expected)
    },
  )
})
