// @module-tag slow
/**
 * Goal: removing a line opens nothing without a warning, and harmless edits get none. Method: removes each line and each definition of a
 * protected config, one at a time, and compares what real gateways answer.
 */
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import { request as requestTls } from 'node:https'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startTarget } from '#test/gateway/support/target.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { buildConfig, buildProbes, jwk, type Probe, type Written } from './protected-config.ts'
import { TestMesh, type Sidecar } from './test-mesh.ts'

let mesh: TestMesh
let config: readonly Written[]
let probes: ReadonlyMap<string, Probe>
const gateways = new Map<string, Sidecar>()

beforeAll(async () => {
  mesh = await TestMesh.start({ sealKeys: SEAL_KEYS })
  const target = await startTarget(({ url = '' }, response) => {
    const metadata = { issuer: target.url, jwks_uri: `${target.url}/.well-known/keys`, keys: [jwk] }
    response.end(url.startsWith('/.well-known') ? JSON.stringify(metadata) : '{}')
  })
  mesh.onClose(() => target.close())
  for (const group of ['default', 'ledger', 'web'])
    gateways.set(group, await mesh.addSidecar(group, { https: '127.0.0.1:0' }))
  const places = {
    target: target.url,
    forger: target.url,
    httpsPort: gateways.get('default')?.httpsPort ?? 0,
  }
  config = buildConfig(places)
  probes = await buildProbes(places)
})
afterAll(() => mesh.close())

function replace(definitions: readonly unknown[]) {
  return mesh.admin('PUT /v1/config?wait=applied&timeoutMs=60000', { definitions })
}

async function reset(): Promise<void> {
  const { status, text } = await replace(config)
  expect(status === 200 || text).toBe(true)
}

async function passes({
  url,
  via = 'default',
  from,
  client,
  body,
  ...rest
}: Probe): Promise<boolean> {
  if (from !== undefined) return (await gateways.get(from)?.call(url))?.status === 200
  const { protocol, host, pathname: path } = new URL(url)
  const gateway = gateways.get(via)
  const options = { ...rest, host: '127.0.0.1', path, headers: { ...rest.headers, host } }
  const tls = {
    servername: host,
    rejectUnauthorized: false,
    cert: client?.certificate,
    key: client?.key,
  }
  const sent =
    protocol === 'https:'
      ? requestTls({ ...options, ...tls, port: gateway?.httpsPort, agent: false })
      : request({ ...options, port: gateway?.httpPort })
  try {
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage]
    await once(response.resume(), 'end')
    return response.statusCode === 200
  } catch (error) {
    if (protocol === 'https:') return false
    throw error
  }
}

async function listPassing(names: readonly string[]): Promise<readonly string[]> {
  const results = await Promise.all(names.map((name) => passes(probes.get(name) ?? { url: '' })))
  return names.filter((_, at) => results[at])
}

/** Yields a value without each of its members and items, at any depth. */
function* omitEach(value: unknown, path: string): Generator<readonly [string, unknown]> {
  if (typeof value !== 'object' || value === null || path.endsWith('.jwk')) return
  const entries = Object.entries(value)
  const rebuild = (all: typeof entries) =>
    Array.isArray(value) ? all.map(([, each]) => each) : Object.fromEntries(all)
  for (const [at, [key, member]] of entries.entries()) {
    const place = path === '' ? `${member.kind}/${member.name}` : `${path}.${key}`
    yield [place, rebuild(entries.toSpliced(at, 1))]
    for (const [line, rest] of omitEach(member, place))
      yield [line, rebuild(entries.with(at, [key, rest]))]
  }
}

/** These lines restrict what no probe can show, such as the source of keys or the recipients of a Secret. */
const WITHOUT_EFFECT: readonly string[] = [
  'Secret/key.spec.hosts',
  'Api/tokens.spec.plugins.jwt.keys',
  'Api/both.spec.plugins.jwt.keys',
  'Api/robots.spec.plugins.mtls.subjects',
  'Api/ledger.spec.groups',
]

test(
  'removing a line or a definition widens access only with a warning',
  { timeout: 900_000 },
  async () => {
    await reset()
    await mesh.whenReady('ledger', 1)
    await expect
      .poll(() => passes({ url: 'http://ledger/', from: 'web' }), { timeout: 30_000 })
      .toBe(true)
    const allowed = await listPassing([...probes.keys()])
    const refused = [...probes.keys()].filter((name) => !allowed.includes(name))
    const [silent, needless] = [new Map<string, unknown>(), new Array<string>()]
    for (const [line, definitions] of omitEach(config, '')) {
      const { status, body } = await replace(definitions as Written[])
      expect([line, status]).toEqual([line, expect.toBeOneOf([200, 400, 403, 422])])
      if (status !== 200) continue
      const [opened] = await listPassing(refused)
      const warnings: string[] = body.warnings ?? []
      const isWarned = warnings.some((text) => text.includes('may now allow more'))
      if (opened !== undefined && !isWarned) silent.set(line, opened)
      if (opened === undefined && isWarned) needless.push(line)
      await reset()
    }
    expect(await listPassing([...probes.keys()])).toEqual(allowed)
    expect.soft(Object.fromEntries(silent)).toEqual({})
    expect(needless).toEqual(WITHOUT_EFFECT)
  },
)

test('an API loses `callers` only with `public: true`, however it is written', async () => {
  await reset()
  const api = (spec: object) => ({
    kind: 'Api',
    name: 'bank',
    spec: { groups: ['web'], routes: [{ path: '/' }], upstream: 'target', ...spec },
  })
  const put = (spec: object) => mesh.admin('PUT /v1/apis/bank', api(spec))
  const { revision } = (await put({})).body
  await put({ callers: [] })
  const attempts = [
    () => put({}),
    () => put({ public: false }),
    () => put({ internal: true }),
    () => replace([...config, api({})]),
    () => replace([...config, { ...api({}), name: 'renamed' }]),
    () =>
      replace([...config, { ...api({ groups: ['*'], hosts: ['bank.test'] }), name: 'renamed' }]),
    () => mesh.admin('POST /v1/rollouts', { operations: [{ op: 'put', ...api({}) }], steps: [50] }),
    () => mesh.admin('POST /v1/rollback', { revision }),
    () => mesh.admin('POST /v1/revert', { revision: revision + 1 }),
  ]
  for (const attempt of attempts)
    expect(await attempt()).toMatchObject({
      status: 422,
      text: expect.stringContaining('spec.callers'),
    })
  for (const spec of [{ public: true }, { callers: [] }, { routes: [{ path: '/other' }] }]) {
    const definitions = [...config, { ...api(spec), name: 'renamed' }]
    expect((await mesh.admin('PUT /v1/config?dryRun=true', { definitions })).status).toBe(200)
  }
  // Otherwise it would confirm the removal in advance.
  expect((await put({ callers: [], public: true })).status).toBe(422)
  expect([(await put({ public: true })).status, (await put({})).status]).toEqual([200, 200])
})

test.each<[string, string, string]>([
  ['"path":"/orders/all"}', '"path":"/orders/all"},{"path":"/orders/new"}', 'a new route'],
  ['"path":"/orders/all"', '"path":"/orders/all","timeouts":{"idle":"5s"}', 'a timeout'],
  ['"127.0.0.2",', '"127.0.0.4","127.0.0.5",', 'other allowed addresses'],
  ['"web","batch"', '"web","batch","shop"', 'another caller'],
  ['"name":"sales"', '"name":"deals"', 'a renamed API'],
  ['"keep":true', '"header":"X-Key"', 'another place for the key'],
  ['"plans":["reader"]', '"plans":["partner"]', 'another Plan'],
  ['"revoked":["lost"]', '"revoked":["stolen","lost"]', 'a revoked token'],
  ['"hosts":["office.test"', '"hosts":["desk.test","office.test"', 'another host'],
])('replacing %s with %s gets no warning: %s', async (old, text) => {
  await reset()
  const { status, body } = await replace(JSON.parse(JSON.stringify(config).replace(old, text)))
  expect([status, body.results.length > 0, body.warnings]).toEqual([200, true, undefined])
})
