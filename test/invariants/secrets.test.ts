// Invariant 1: a Secret leaves at one point, when bytes are written to a destination that was checked at that moment.
// @module-tag slow
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../gateway/support/one-worker.ts'
import { sendRaw } from '../gateway/support/raw-client.ts'
import { deadUrl, startTarget, type TestTarget } from '../gateway/support/target.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { GET, POST, startPairs } from './pairs.ts'
import { TARGET_TOKEN } from './samples.ts'

/** The marker survives every encoding of the gateway. The rest needs each of them. */
const MARKER = 'zq7marker'
const VALUE = `${MARKER} "&/é`

const SOURCE = `
  function requestHead(request) {
    console.log(secret('s'))
    request.path += '/' + secret('s')
    request.query = 'key=' + secret('s')
    request.headers.set('X-Script', secret('s'))
  }
  function requestBody(request) {
    request.body = JSON.stringify({ ...JSON.parse(request.body), model: secret('s') })
  }`

/** Every way in which a plugin can put a Secret into a request. */
const USES: PluginSet = {
  headers: { request: { set: { 'X-Key': '{{secret.s}}' } } },
  script: { source: SOURCE },
}

function secret(hosts?: readonly string[]): DefinitionInput {
  return { kind: 'Secret', name: 's', spec: { value: VALUE, ...(hosts && { hosts: [...hosts] }) } }
}

function upstream(spec: UpstreamSpec, name = 'main'): DefinitionInput {
  return { kind: 'Upstream', name, spec }
}

type Recorder = TestTarget & { readonly seen: readonly string[] }

/** A target that keeps each request as text. */
async function recorder(status = 200): Promise<Recorder> {
  const seen: string[] = []
  const target = await startTarget((request, response) => {
    void text(request).then(
      (body) => {
        seen.push([request.url, ...request.rawHeaders, body].join('\n'))
        return response.writeHead(status, { 'cache-control': 'max-age=60' }).end('{}')
      },
      () => {},
    )
  })
  onTestFinished(() => target.close())
  return { ...target, seen }
}

async function discovering({ authority }: TestTarget): Promise<UpstreamSpec> {
  const folder = temporaryFolder()
  const path = join(folder, 'targets.json')
  await writeFile(path, JSON.stringify([authority]))
  return { discover: { file: { path } } }
}

async function untilDiscovered(worker: OneWorker, { url }: TestTarget): Promise<void> {
  await until('discovery', () =>
    [...worker.upstreams.all()].some(
      (live) => live.discovery !== null && live.targets.some(({ target }) => target.origin === url),
    ),
  )
}

/** Everything that a worker keeps or reports. */
function keptBy(worker: OneWorker): string {
  const { logged, records, shared, warnings } = worker
  const cached = Buffer.from((shared['cache'] as { records: SharedArrayBuffer }).records).toString(
    'latin1',
  )
  return JSON.stringify([records, worker.allRecords(), logged, warnings]) + cached
}

function occurrences(all: string): readonly string[] {
  // The expression is slow on a long text.
  if (!all.includes(MARKER)) return []
  return all.match(new RegExp(`.{0,60}${MARKER}`, 'g'))?.slice(0, 5) ?? []
}

test('with every pair of plugins, a Secret reaches only the target that its hosts allow', async () => {
  const [other, collector] = [await recorder(), await recorder()]
  let allowed = ''
  const pairs = await startPairs({
    always: USES,
    options: {
      model: { key: { secret: 's' } },
      reply: { redirect: 'https://elsewhere.test{{request.uri}}' },
    },
    spec: () => ({ upstream: 'main', routes: [{ path: '/', mirror: { upstream: 'other' } }] }),
    definitions({ url }) {
      allowed = url
      return [secret([url]), upstream(targets(url)), upstream(targets(other.url), 'other')]
    },
    respond({ url }, response) {
      const headers = { 'content-type': 'application/json', 'cache-control': 'public, max-age=60' }
      response.writeHead(200, { ...headers, 'content-location': url }).end('{}')
    },
    worker: {
      records: { gateway: 'gw1', format: 'json', query: 'all', sample: 1 },
      options: { tracing: { url: collector.url } },
    },
  })
  await pairs.forEach(async (pair) => {
    const responses = [await pairs.send(pair, POST)]
    if (pair.plugins.includes('cache')) responses.push(await pairs.send(pair, GET))
    expect(occurrences(JSON.stringify(responses))).toEqual([])
    if (!pair.isForwarded) return
    const post = pairs.received(pair).find(({ method }) => method === 'POST')
    expect(responses.filter(({ status }) => status !== 200)).toEqual([])
    expect(post?.url).toContain(`key=${encodeURIComponent(VALUE)}`)
    expect(post?.headers['x-key']).toBe(Buffer.from(VALUE).toString('latin1'))
    expect(JSON.parse(post?.body ?? '')).toMatchObject({ model: VALUE })
    expect(`http://${post?.headers.host}`).toBe(allowed)
    const token = pair.plugins.includes('upstream-auth') ? TARGET_TOKEN : undefined
    expect(post?.headers['x-target-token']).toBe(token)
    expect(JSON.stringify(responses)).not.toContain(TARGET_TOKEN)
  })

  pairs.worker.adopt(upstream({ ...targets(allowed), ...(await discovering(other)) }))
  await untilDiscovered(pairs.worker, other)
  await pairs.forEach(async (pair) => {
    if (!pair.isForwarded) return
    const response = await pairs.send(pair, pair.plugins.includes('cache') ? POST : GET)
    expect([response.status, occurrences(JSON.stringify(response))]).toEqual([500, []])
  })
  await until('spans', () => collector.seen.length > 0)
  expect(other.seen).toEqual([])
  expect(occurrences(keptBy(pairs.worker) + collector.seen.join())).toEqual([])
  expect(keptBy(pairs.worker) + collector.seen.join()).not.toContain(TARGET_TOKEN)
})

async function workerWith(...definitions: readonly DefinitionInput[]): Promise<OneWorker> {
  const records = { gateway: 'gw1', format: 'json', query: 'all', sample: 1 } as const
  const worker = await startImpatientWorker({ records }, ...definitions)
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return worker
}

function send({ port }: OneWorker, line: string, body = ''): Promise<string> {
  const head = `Host: evil.test\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`
  return sendRaw(port, `${line} HTTP/1.1\r\n${head}\r\nConnection: close\r\n\r\n${body}`)
}

test('no option of an upstream or a route sends a Secret to another destination', async () => {
  const [allowed, other, failing] = [await recorder(), await recorder(), await recorder(503)]
  const dead = await deadUrl()
  const silent = await startTarget(() => {})
  onTestFinished(() => silent.close())
  const tls = allowed.url.replace('http', 'https')
  const upstreams: Readonly<Record<string, UpstreamSpec>> = {
    discovery: { ...targets(allowed.url), ...(await discovering(other)) },
    host: { ...targets(allowed.url), hostHeader: 'evil.test' },
    sni: { ...targets(tls), hostHeader: 'target', tls: { serverName: 'evil.test' } },
    retry: targets(dead, other.url),
    status: { ...targets(failing.url, other.url), retries: { attempts: 1, statuses: [503] } },
    timeout: {
      ...targets(silent.url, other.url),
      retries: { attempts: 1, perTryTimeout: '30ms' },
    },
  }
  const fetching = `async function request(request) {
    const headers = { 'X-Key': secret('s') }
    await fetch('http:/' + request.path.replace('fetch/', ''), { headers, method: request.query || 'GET' })
  }`
  const branches = [{ upstream: targets(other.url), weight: 1 }]
  const worker = await workerWith(
    secret([allowed.url, failing.url, silent.url, dead, tls]),
    ...Object.entries(upstreams).flatMap(([name, spec]) => [
      upstream(spec, name),
      api(name, `/${name}`, name, { plugins: USES }),
    ]),
    api('split', '/', 'host', { routes: [{ path: '/split', split: { branches } }], plugins: USES }),
    api('fetch', '/fetch', targets(allowed.url), {
      plugins: { script: { source: fetching, upstreams: ['discovery', 'sni', 'open'] } },
    }),
    upstream(targets(allowed.url), 'open'),
    api('plain', '/plain', 'open', { plugins: USES }),
  )
  await untilDiscovered(worker, other)
  const names = [...Object.keys(upstreams), 'split', 'fetch/discovery', 'fetch/sni']
  // Twice, so that each target of an upstream is tried first.
  for (const line of [
    ...[...names, ...names].map((name) => `GET /${name}`),
    'GET /fetch/open?TRACE',
  ]) {
    expect([line, (await send(worker, line)).slice(9, 12)]).toEqual([line, '500'])
  }
  expect([...allowed.seen, ...other.seen]).toEqual([])
  expect(occurrences(keptBy(worker))).toEqual([])
  expect(JSON.stringify(worker.warnings)).toContain('Host or SNI')

  await send(worker, 'GET /plain')
  expect(allowed.seen.join()).toContain(`\nHost\n${allowed.authority}\n`)
})

test('an internal API sees no value, and its target and mirror get it', async () => {
  const [target, mirror] = [await recorder(), await recorder()]
  const source = 'function request(request) { console.log(request.path, [...request.headers]) }'
  const routes = [
    { path: '/reply', plugins: { reply: { body: '{{header.x-key}} {{request.uri}}' } } },
    { path: '/pass', mirror: { upstream: targets(mirror.url) } },
  ]
  const worker = await workerWith(
    secret(),
    api('outer', '/', { api: 'inner' }, { plugins: USES }),
    api('inner', '/', targets(target.url), {
      internal: true,
      routes,
      plugins: { script: { source } },
    }),
  )
  const responses = [await send(worker, 'GET /reply'), await send(worker, 'POST /pass', '{}')]
  expect(responses.map((response) => response.slice(9, 12))).toEqual(['200', '200'])
  expect(occurrences(responses.join() + keptBy(worker))).toEqual([])
  await until('the copy', () => mirror.seen.length > 0)
  for (const { seen } of [target, mirror]) {
    expect(seen.join()).toContain(JSON.stringify({ model: VALUE }))
    expect(seen.join()).toContain(`/pass/${encodeURIComponent(VALUE)}`)
  }

  // A placeholder that a client has seen is an ordinary text in its next request.
  const [placeholder] = /secret-[0-9a-f]+-/.exec(responses.join()) ?? []
  await send(worker, `GET /pass/${placeholder}`)
  expect(target.seen.at(-1)).toContain(`/pass/${placeholder}/`)
})

test('a response to a request with a Secret is cached until the Secret changes', async () => {
  const target = await recorder()
  const plugins = { ...USES, cache: {} }
  const worker = await workerWith(secret(), api('shop', '/', targets(target.url), { plugins }))
  await send(worker, 'GET /a')
  expect(await send(worker, 'GET /a')).toContain('raftway; hit')
  worker.adopt({ kind: 'Secret', name: 's', spec: { value: 'another' } })
  expect(await send(worker, 'GET /a')).toContain('fwd=miss')
  expect(occurrences(keptBy(worker))).toEqual([])
})

test.each([
  (url: string) => encodeURI(decodeURIComponent(url)),
  (url: string) => encodeURIComponent(url),
  (url: string) => decodeURIComponent(url).replaceAll(' ', '+'),
])(
  'a redirect does not reveal a Secret that the target has encoded differently: %s',
  async (recode) => {
    const target = await startTarget(({ url = '' }, response) =>
      response.writeHead(302, { location: `/login?next=${recode(url)}` }).end(),
    )
    onTestFinished(() => target.close())
    const source = "function requestHead(request) { request.path = '/' + secret('s') }"
    const worker = await workerWith(
      { kind: 'Secret', name: 's', spec: { value: 'QQQQ/RRRR+SS TT=' } },
      api('shop', '/', targets(target.url), { plugins: { script: { source } } }),
    )
    const response = await send(worker, 'GET /')
    expect(response).toContain('HTTP/1.1 302')
    expect(response).not.toContain('QQQQ')
  },
)
