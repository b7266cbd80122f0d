// Goal: the catalog shows what the owners of APIs have published, and needs no control plane for it. Method: one node with tokens, the
// command line, and real gateways.
// @module-tag slow
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { petsApi, petstore, PLANS, portalApi } from './petstore.ts'

const TARGET = 'http://127.0.0.1:9'
const MIB = 1024 * 1024

let cluster: Cluster
let gateway: RunningGateway
let gatewayToken: string

beforeAll(async () => {
  cluster = await startCluster(1, { auth: 'on' })
  gatewayToken = await addToken(cluster, 'gw', {
    role: 'gateway',
    groups: ['default', 'sidecar'],
    names: ['*'],
  })
  const portal = portalApi({
    url: 'https://developers.example.com/portal',
    catalog: { labels: { public: 'yes' } },
  })
  await put(...PLANS, portal, petsApi(TARGET))
  gateway = await start('gw', temporaryFolder())
})

afterAll(async () => {
  await gateway.stop()
  await cluster.close()
})

async function start(name: string, dataDir: string, more: object = {}): Promise<RunningGateway> {
  const addresses = { http: '127.0.0.1:0', status: '127.0.0.1:0', controlUrls: [cluster.url(0)] }
  const started = await startGateway(
    { name, dataDir, workers: 1, drainMs: 0, token: gatewayToken, ...addresses, ...more },
    SILENT,
  )
  await until(
    'a config',
    async () => (await fetch(`http://127.0.0.1:${started.statusPort}/readyz`)).ok,
  )
  return started
}

function admin(line: string, json?: object) {
  return callAs(cluster.adminToken, cluster.url(0), line, json === undefined ? {} : { json })
}

async function put(...definitions: readonly object[]): Promise<void> {
  const operations = definitions.map((each) => ({ op: 'put', ...each }))
  const { status, text } = await admin('POST /v1/transactions?wait=applied&timeoutMs=30000', {
    operations,
  })
  if (status !== 200) throw new Error(text)
}

function publication(name: string, spec: object = {}) {
  return {
    kind: 'Publication',
    name,
    labels: { public: 'yes' },
    spec: { api: 'pets', title: name, ...spec },
  }
}

function get(
  path: string,
  headers: Record<string, string> = {},
  { httpPort } = gateway,
): Promise<Response> {
  return fetch(`http://127.0.0.1:${httpPort}/portal/${path}`, { headers })
}

async function textOf(path: string): Promise<string> {
  return (await get(path)).text()
}

test.for([
  [{ api: 'ptes' }, 'spec.api', 'references the Api "ptes", which does not exist'],
  [{ openapi: '{"swagger":"2.0"}' }, 'spec.openapi', 'Convert the document to OpenAPI 3'],
  [{ openapi: '{"openapi":\n3.1,}' }, 'spec.openapi', 'line 2'],
  [{ openapi: 'pets.yaml' }, 'spec.openapi', 'write {file: pets.yaml}'],
  [{ url: 'https://a;script-src/' }, 'spec.url', 'must be a URL such as'],
] as const)('a Publication with %j is refused', async ([spec, path, message]) => {
  const { body } = await admin('PUT /v1/publications/bad', publication('bad', spec))
  expect(body.issues).toEqual([{ path, message: expect.stringContaining(message) }])
})

test('a Publication has a size limit of its own', async () => {
  const openapi = JSON.stringify(petstore('x'.repeat(10 * MIB)))
  const { text } = await admin('PUT /v1/publications/bad', publication('bad', { openapi }))
  expect(text).toContain('larger than 10485760 bytes (the limit for a Publication)')
})

test('a team publishes only its own APIs', async () => {
  const name = 'ours'
  await put(team('a', { groups: ['team-a'] }))
  const token = await addToken(cluster, name, { role: 'editor', team: 'a' })
  const write = async (line: string, spec?: object) =>
    (await callAs(token, cluster.url(0), line, spec && { json: { spec } })).status
  const api = { groups: ['team-a'], routes: [{ path: `/${name}/` }], upstream: TARGET }
  expect(await write(`PUT /v1/apis/${name}`, api)).toBe(201)
  expect(await write(`PUT /v1/publications/${name}`, { api: 'pets', title: 'Not ours' })).toBe(422)
  expect(await write(`PUT /v1/publications/${name}`, { api: name, title: 'Ours' })).toBe(201)
  expect(await write(`PUT /v1/publications/${name}`, { api: name, title: 'Changed' })).toBe(200)
  await put(publication('theirs'))
  expect(await write('PUT /v1/publications/theirs', { api: name, title: 'Taken' })).toBe(403)
  expect(await write('DELETE /v1/publications/theirs')).toBe(403)
  // Otherwise the next API of that name would inherit the Publication.
  expect(await write(`DELETE /v1/apis/${name}`)).toBe(422)
  expect(await write(`DELETE /v1/publications/${name}`)).toBe(200)
  expect(await write(`DELETE /v1/apis/${name}`)).toBe(200)
})

test("a team's portal lists only its own Publications, although its gateway has others", async () => {
  const { spec } = portalApi({ plans: ['of-b'] })
  const own = [
    { kind: 'Plan', name: 'of-b', spec: { access: [{ api: 'of-b' }] } },
    {
      kind: 'Api',
      name: 'of-b',
      spec: { ...spec, hosts: ['127.0.0.1'], routes: [{ path: '/b/' }] },
    },
    publication('of-b', { api: 'of-b' }),
  ]
  await put(
    team('b', { hosts: ['127.0.0.1/b/'] }),
    ...own.map((each) => ownedBy('b', each)),
    publication('not-of-b'),
  )
  const ofTeam = (path: string) => fetch(`http://127.0.0.1:${gateway.httpPort}/b/${path}`)
  const page = await (await ofTeam('')).text()
  expect([page.includes('apis/of-b'), page.includes('not-of-b')]).toEqual([true, false])
  expect([(await ofTeam('apis/not-of-b')).status, (await get('apis/not-of-b')).status]).toEqual([
    404, 200,
  ])
  for (const path of ['publications/of-b', 'publications/not-of-b', 'apis/of-b'])
    expect((await admin(`DELETE /v1/${path}?wait=applied`)).status).toBe(200)
})

test('the catalog lists the selected Publications with their Plans, until they are deleted', async () => {
  await put(publication('listed', { title: 'Cats & <dogs>' }), {
    ...publication('unlisted'),
    labels: {},
  })
  const home = await textOf('')
  expect(home).toContain('Cats &#38; &#60;dogs&#62;')
  expect(home).toContain('>free<')
  expect(home).not.toMatch(/unlisted|maps-only|staff/)
  expect((await get('apis/unlisted')).status).toBe(404)
  expect(await textOf('apis/listed')).toContain('<code>/animals</code>')
  await admin('DELETE /v1/publications/listed?wait=applied')
  expect(await textOf('')).not.toContain('dogs')
  expect((await get('apis/listed')).status).toBe(404)
})

test('a document has the public address and the key of its API, and follows changes of that API', async () => {
  await put(publication('pets', { openapi: JSON.stringify(petstore('All about pets.')) }))
  const response = await get('apis/pets/openapi.json')
  const text = await response.text()
  expect(text).not.toMatch(/pets\.internal|mesh/i)
  expect(JSON.parse(text)).toMatchObject({
    info: { description: 'All about pets.' },
    servers: [{ url: '/animals/v1' }],
    security: [{ ApiKey: [] }],
    components: { securitySchemes: { ApiKey: { type: 'apiKey', in: 'header', name: 'X-Token' } } },
  })
  expect(response.headers.get('content-encoding')).toBe('gzip')
  const cached = { 'if-none-match': String(response.headers.get('etag')) }
  expect((await get('apis/pets/openapi.json', cached)).status).toBe(304)

  const plugins = { 'key-auth': { header: false, query: 'key' } }
  await put(petsApi(TARGET, { hosts: ['*.example.com', 'api.example.com'], plugins }))
  onTestFinished(() => put(petsApi(TARGET)))
  expect(await (await get('apis/pets/openapi.json', cached)).json()).toMatchObject({
    servers: [{ url: 'https://api.example.com/animals/v1' }],
    components: { securitySchemes: { ApiKey: { in: 'query', name: 'key' } } },
  })
  expect((await get('apis/pets')).headers.get('content-security-policy')).toContain(
    "connect-src 'self' https://api.example.com;",
  )
})

test('a portal lists the API of another group without serving it, and that group gets no Publication', async () => {
  const spec = {
    groups: ['sidecar'],
    routes: [{ path: '/maps/' }],
    upstream: TARGET,
    plugins: { 'key-auth': {} },
  }
  const openapi = JSON.stringify(petstore('Only for portals.'))
  await put(
    { kind: 'Api', name: 'maps', spec },
    publication('maps', { api: 'maps', url: 'https://maps.example.com/v2/', openapi }),
  )
  expect(await (await get('apis/maps/openapi.json')).json()).toMatchObject({
    servers: [{ url: 'https://maps.example.com/v2' }],
    components: { securitySchemes: { ApiKey: { name: 'X-Api-Key' } } },
  })
  expect((await get('../maps/')).status).toBe(404)

  const dataDir = temporaryFolder()
  await (await start('sidecar', dataDir, { group: 'sidecar' })).stop()
  const files = (await readdir(dataDir, { withFileTypes: true })).filter((each) => each.isFile())
  const saved = (await Promise.all(files.map(({ name }) => readFile(join(dataDir, name))))).join()
  expect(saved).toContain('/maps/')
  expect(saved).not.toContain('Publication')
})

test('an API with callers has no public address', async () => {
  const spec = { callers: ['orders'], routes: [{ path: '/' }], upstream: TARGET }
  const openapi = JSON.stringify(petstore('Only for services.'))
  await put({ kind: 'Api', name: 'stock', spec }, publication('stock', { api: 'stock', openapi }))
  expect(await (await get('apis/stock/openapi.json')).json()).toMatchObject({ servers: [] })
})

test('a document of 4 MiB gets from its file to the catalog, which survives a restart without the control plane', async () => {
  const folder = temporaryFolder()
  const description = 'Costs ${PRICE}. '.repeat(MIB / 4)
  await writeFile(join(folder, 'large.json'), JSON.stringify(petstore(description), null, 2))
  const file = join(folder, 'publication.json')
  await writeFile(file, JSON.stringify(publication('large', { openapi: { file: 'large.json' } })))
  const env = { RAFTWAY_CONTROL: cluster.url(0), RAFTWAY_TOKEN: cluster.adminToken }
  const applied = await raftway(['apply', '-f', file, '--wait'], { env })
  expect(applied).toMatchObject({ exit: 0, said: expect.not.stringContaining('note:') })
  expect(await raftway(['diff', '-f', file], { env })).toMatchObject({ exit: 0 })

  const dataDir = temporaryFolder()
  await (await start('second', dataDir)).stop()
  const alone = await start('second', dataDir, { controlUrls: [TARGET] })
  onTestFinished(() => alone.stop())
  expect(await (await get('', {}, alone)).text()).toContain('apis/large')
  const response = await get('apis/large/openapi.json', { 'accept-encoding': 'identity' }, alone)
  expect(response.headers.has('content-encoding')).toBe(false)
  expect((await response.text()).includes(description)).toBe(true)
})
