// Goal: neither a faulty API server nor one wrong object makes the controller take routes down. Method: a real controller and node, and
// a stand-in API server, because a real one cannot be made to lose a collection.
// @module-tag outages
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { BlockList, type AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { ControlClient } from '#cli/client/control-client.ts'
import { KubernetesClient } from '#extensions/discovery/kubernetes/client.ts'
import { startGateway } from '#gateway/main.ts'
import { GATEWAYS } from '#shared/api/gateways.ts'
import { ROLLOUTS } from '#shared/api/rollouts.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '#test/free-port.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { put } from '#test/kit/put.ts'
import { until } from '#test/kit/until.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { Controller } from '../controller/controller.ts'
import { resourcePath, RESOURCES } from '../objects.ts'
import { BASE, type Manifest } from './support.ts'

function route(name: string, path = `/${name}`): Manifest {
  const rules = [{ matches: [{ path: { value: path } }], backendRefs: [{ name: 'web', port: 80 }] }]
  return {
    kind: 'HTTPRoute',
    metadata: { name, namespace: 'shop' },
    spec: { parentRefs: [{ name: 'edge' }], rules },
  }
}

const ROUTES = Array.from({ length: 50 }, (_, at) => route(`r${at}`))

/** Lists and watches objects, and accepts all writes. `failures` is the number of lists of routes that get 404. */
async function startApiServer() {
  const objects = new Map<string, Manifest>()
  const watches = new Map<string | undefined, ServerResponse>()
  const state = { failures: 0, version: 0, events: [] as { reason: string; message: string }[] }
  const respond = async (request: IncomingMessage, response: ServerResponse) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://host')
    const [kind] =
      Object.entries(RESOURCES).find(([, each]) => resourcePath(each) === pathname) ?? []
    if (pathname.endsWith('/events')) state.events.push((await json(request)) as never)
    if (request.method !== 'GET') return void response.end('{}')
    if (searchParams.has('watch')) return void watches.set(kind, response)
    if (kind === undefined || (kind === 'HTTPRoute' && state.failures-- > 0))
      return void response.writeHead(404).end()
    const items = [...objects.values()].filter((each) => each.kind === kind)
    return void response.end(JSON.stringify({ items, metadata: { resourceVersion: '1' } }))
  }
  const server = createServer((request, response) => void respond(request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const change = (type: 'MODIFIED' | 'DELETED', ...manifests: readonly Manifest[]): void => {
    for (const { metadata, ...rest } of manifests) {
      const object = {
        ...rest,
        metadata: { ...metadata, resourceVersion: String(++state.version) },
      }
      if (type === 'DELETED') objects.delete(metadata.name)
      else objects.set(metadata.name, object)
      watches.get(object.kind)?.write(`${JSON.stringify({ type, object })}\n`)
    }
  }
  const watched = () => until(() => watches.size === Object.keys(RESOURCES).length)
  const cutRoutes = (): void => {
    watches.get('HTTPRoute')?.destroy()
    watches.delete('HTTPRoute')
  }
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    state,
    change,
    watched,
    cutRoutes,
  }
}

async function start(routes = ROUTES) {
  const [api, cluster, port] = await Promise.all([startApiServer(), startCluster(1), freePort()])
  onTestFinished(() => cluster.close())
  const spec = {
    gatewayClassName: 'raftway',
    listeners: [{ name: 'http', port, protocol: 'HTTP' }],
  }
  api.change(
    'MODIFIED',
    ...BASE.map((each) => (each.kind === 'Gateway' ? { ...each, spec } : each)),
    ...routes,
  )
  const control = new ControlClient({ urls: [cluster.url(0)], token: null, log: () => {} })
  const client = new KubernetesClient({
    server: api.url,
    namespace: 'raftway',
    tls: {},
    readToken: async () => null,
  })
  const options = {
    client,
    control,
    namespace: 'raftway',
    template: null,
    addressPool: new BlockList(),
    leaseSeconds: 600,
    logger: SILENT,
  }
  let controller = new Controller(options)
  onTestFinished(async () => {
    await controller.stop()
    await client.close()
    control.close()
  })
  const { state } = cluster.node(0)
  const paths = () =>
    [...state.view('Api')].flatMap((each) =>
      each.kind === 'Api' ? each.spec.routes.map(({ path }) => path) : [],
    )
  await expect.poll(paths).toHaveLength(routes.length)
  await api.watched()
  const restart = async (meanwhile: () => void) => {
    await controller.stop()
    api.cutRoutes()
    meanwhile()
    controller = new Controller(options)
  }
  const question = async () => {
    const find = () =>
      api.state.events.find(({ reason }) => reason === 'ConfirmationNeeded')?.message ?? ''
    await until('a question', () => find() !== '')
    return find()
  }
  const confirm = (message: string): void => {
    const annotations = { 'raftway.dev/confirm': /confirm=(\w+)/.exec(message)?.[1] ?? '' }
    api.change('MODIFIED', {
      ...BASE[0],
      kind: 'GatewayClass',
      metadata: { name: 'raftway', annotations },
    })
  }
  return { api, url: cluster.url(0), port, control, state, paths, restart, question, confirm }
}

test.for(['runs', 'starts'])(
  'the list of routes gets 404 while the controller %s',
  async (when) => {
    // So few that the nodes would not question their deletion.
    const { api, state, paths, restart } = await start(ROUTES.slice(0, 3))
    const { revision } = state
    api.state.failures = when === 'runs' ? 5 : 1
    if (when === 'runs') api.cutRoutes()
    else await restart(() => {})
    await api.watched()
    api.change('MODIFIED', route('new'))
    await expect.poll(paths).toHaveLength(4)
    expect(state.revision).toBe(revision + 1)
  },
)

test('someone deletes all routes while the controller watches', async () => {
  const { api, paths } = await start()
  api.change('DELETED', ...ROUTES)
  await expect.poll(paths).toEqual([])
})

test.for(['runs', 'is down'])('most routes vanish unseen while the controller %s', async (when) => {
  const { api, paths, restart, question, confirm } = await start()
  const lose = () => api.change('DELETED', ...ROUTES.slice(1))
  if (when === 'runs') {
    api.cutRoutes()
    lose()
  } else await restart(lose)
  const message = await question()
  expect(message).toContain('MASS_DELETION')
  await api.watched()
  api.change('MODIFIED', route('new'))
  await expect.poll(paths).toHaveLength(51)
  confirm(message)
  await expect.poll(paths).toEqual(['/new', '/r0'])
})

test('the controller would write again what a rollout has withdrawn', async () => {
  const { api, url, port, control, paths, question, confirm } = await start([route('a')])
  const own = { name: 'gw', group: 'shop.edge', dataDir: temporaryFolder(), workers: 1, drainMs: 0 }
  const gateway = await startGateway(
    { ...own, http: `127.0.0.1:${port}`, status: '127.0.0.1:0', controlUrls: [url] },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  await until(async () => (await control.call(GATEWAYS.listGateways)).items.length === 1)
  await put(url, 'defaults/default', { rollout: { steps: [50], bake: '1h' } })
  const running = async () =>
    (await control.call(ROLLOUTS.listRollouts)).items.find(({ state }) => state === 'running')
      ?.id ?? ''
  const end = async (how: 'abortRollout' | 'promoteRollout') => {
    await expect.poll(running).not.toBe('')
    await control.call(ROLLOUTS[how], { params: { id: await running() } })
  }
  api.change('MODIFIED', route('a', '/wrong'))
  await expect.poll(running).not.toBe('')
  api.change('MODIFIED', route('b'))
  await end('abortRollout')
  await end('promoteRollout')
  expect(paths()).toEqual(['/a', '/b'])
  const message = await question()
  expect(message).toContain('WITHDRAWN_BEFORE')
  confirm(message)
  await end('promoteRollout')
  expect(paths()).toEqual(['/wrong', '/b'])
})
