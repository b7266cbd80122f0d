// Goal: objects become traffic and true statuses, and faults stay where they are. Method: a real API server, a node, two controllers
// and a gateway. The tests share them, and run in order.
import { BlockList } from 'node:net'
import { request } from 'undici'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { ControlClient } from '#cli/client/control-client.ts'
import { Controller } from '../controller/controller.ts'
import { GROUP_LABEL } from '../controller/data-planes.ts'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '#test/conformance/api-client.ts'
import { freePort } from '#test/free-port.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { LineLogger } from '#test/nodes/line-logger.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ADDRESS, ApiServer, gatewayText, routeText } from './api-server.ts'

const server = sharedServer('kubernetes')
const stack = new AsyncDisposableStack()
const controllers: { readonly controller: Controller; readonly log: LineLogger }[] = []
let api: ApiServer
let cluster: Cluster
let gateway: RunningGateway
let ports: readonly [number, number]

beforeAll(async () => {
  const info = server.info()
  if (info === null || ADDRESS === undefined) return
  api = await ApiServer.open(info)
  stack.defer(() => api.client.close())
  stack.defer(await api.addService('web'))
  cluster = await startCluster(1, { sealKeys: SEAL_KEYS })
  stack.defer(() => cluster.close())
  ports = [await freePort(), await freePort()]
  const control = new ControlClient({ urls: [cluster.url(0)], token: null, log: () => {} })
  stack.defer(() => control.close())
  for (const log of [new LineLogger(), new LineLogger()]) {
    const controller = new Controller({
      client: api.client,
      control,
      namespace: 'default',
      template: null,
      addressPool: new BlockList(),
      leaseSeconds: 8,
      logger: log,
    })
    stack.defer(() => controller.stop())
    controllers.push({ controller, log })
  }
  await api.apply(
    `${gatewayText('edge', 'raftway.dev/gateway', ports[0])}\n---\n${routeText('first')}`,
  )
}, 240_000)

beforeEach((context) => {
  server.of(context)
  if (ADDRESS === undefined) context.skip('this machine has only loopback addresses')
})

afterAll(() => stack.disposeAsync())

type Condition = {
  type: string
  status: string
  reason: string
  message: string
  observedGeneration: number
}

/** Waits until a route has a condition for its current generation. */
function condition(name: string, type: string, status: string): Promise<Condition> {
  return until(`${type}=${status} of ${name}`, async () => {
    const route = await api.call('GET', 'HTTPRoute', name)
    const conditions: Condition[] = route.status?.parents[0]?.conditions ?? []
    return conditions.find(
      (each) =>
        each.type === type &&
        each.status === status &&
        each.observedGeneration === route.metadata.generation,
    )
  })
}

async function statusOf(path: string, port = ports[0]): Promise<number> {
  return (await call(`http://127.0.0.1:${port}`, `GET ${path}`)).status
}

test('a route is programmed only when a gateway serves it', async () => {
  await condition('first', 'Accepted', 'True')
  expect((await condition('first', 'Programmed', 'False')).message).toBe(
    'no gateway of the group default.edge is ready',
  )
  const own = {
    name: 'gw',
    group: 'default.edge',
    dataDir: temporaryFolder(),
    workers: 1,
    http: '127.0.0.1:0',
    status: '127.0.0.1:0',
    drainMs: 0,
  }
  const network = { listenerPorts: ports.map(String), streamHost: '127.0.0.1' }
  const kubeconfig = server.info()?.['kubeconfig']
  gateway = await startGateway(
    { ...own, network, discovery: { kubeconfig }, controlUrls: [cluster.url(0)] },
    SILENT,
  )
  stack.defer(() => gateway.stop())
  await condition('first', 'Programmed', 'True')
  expect(await (await fetch(`http://127.0.0.1:${ports[0]}/first`)).text()).toBe('web')
  for (const path of ['/b', '/c', '/d']) {
    await api.apply(routeText('moving', { path }))
    await condition('moving', 'Programmed', 'True')
    expect((await fetch(`http://127.0.0.1:${ports[0]}${path}`)).status).toBe(200)
  }
})

test('a listener is added without a restart, and pods change without a revision', async () => {
  await api.apply(gatewayText('edge', 'raftway.dev/gateway', ...ports))
  await until('the new port', () =>
    fetch(`http://127.0.0.1:${ports[1]}/first`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  const { revision } = cluster.node(0).state
  const { metadata } = await api.call('GET', 'HTTPRoute', 'first')
  stack.defer(await api.addService('web'))
  await api.apply('{kind: ConfigMap, metadata: {name: noise, namespace: default}}')
  await api.apply(routeText('of-others', { parents: '[{name: theirs}]' }))
  await api.apply(routeText('unattached', { parents: '[{name: edge, sectionName: none}]' }))
  await condition('unattached', 'Accepted', 'False')
  expect(cluster.node(0).state.revision).toBe(revision)
  expect((await api.call('GET', 'HTTPRoute', 'first')).metadata.resourceVersion).toBe(
    metadata.resourceVersion,
  )
  expect(await api.call('GET', 'HTTPRoute', 'of-others')).not.toHaveProperty('status')
})

test('a route that Raftway refuses fails alone, and says why', async () => {
  const more =
    'filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: Transfer-Encoding, value: x}]}}]'
  await api.apply(
    `${routeText('refused', { path: '/first/refused', more })}\n---\n${routeText('later')}`,
  )
  expect((await condition('refused', 'Accepted', 'False')).message).toContain(
    'Raftway refuses its translation',
  )
  await condition('later', 'Programmed', 'True')
  expect([
    await statusOf('/first/refused'),
    (await fetch(`http://127.0.0.1:${ports[0]}/later`)).status,
  ]).toEqual([500, 200])
})

test('a route that conflicts with a definition of users fails alone', async () => {
  const spec = {
    groups: ['default.edge'],
    routes: [{ path: '/taken' }],
    plugins: { reply: { status: 204 } },
  }
  await call(cluster.url(0), 'PUT /v1/apis/by-hand', { json: { spec } })
  const taken = routeText('taken').replace('matches: [', '$&{path: {value: /first/other}}, ')
  await api.apply(`${taken}\n---\n${routeText('free')}`)
  expect((await condition('taken', 'Accepted', 'False')).message).toContain('by-hand')
  await condition('free', 'Programmed', 'True')
  expect([await statusOf('/taken'), await statusOf('/free')]).toEqual([204, 200])
  // The route `first` must not get the requests of its other rules.
  expect(await statusOf('/first/other')).toBe(500)
})

test('a definition of users that a change would break holds back no other route', async () => {
  stack.defer(await api.addService('lent'))
  await api.apply(routeText('lender', { service: 'lent' }))
  await condition('lender', 'Programmed', 'True')
  const listed = await (await fetch(`${cluster.url(0)}/v1/upstreams`)).text()
  const [upstream] = /default\.lent-\w+/.exec(listed) ?? []
  const spec = { groups: ['default.edge'], routes: [{ path: '/hidden' }], upstream }
  const json = { team: 'kubernetes', spec }
  // Of two equal routes, the nodes blame the one whose API has the later name.
  await call(cluster.url(0), 'PUT /v1/apis/written-by-hand', { json })
  await api.call('DELETE', 'HTTPRoute', 'lender')
  await api.apply(`${routeText('hidden')}\n---\n${routeText('next')}`)
  await condition('next', 'Programmed', 'True')
  expect((await condition('hidden', 'Accepted', 'False')).message).toContain('written-by-hand')
  expect(await (await fetch(`http://127.0.0.1:${ports[0]}/hidden`)).text()).toBe('lent')
})

test('an Ingress becomes definitions, and an unsupported annotation an Event', async () => {
  await api.apply(`
{kind: IngressClass, metadata: {name: own}, spec: {controller: raftway.dev/ingress}}
---
kind: Ingress
metadata: {name: shop, namespace: default, annotations: {nginx.ingress.kubernetes.io/enable-modsecurity: 'true'}}
spec: {ingressClassName: own, defaultBackend: {service: {name: web, port: {number: 80}}}}`)
  const events = () => api.client.call('GET', '/api/v1/namespaces/default/events')
  await expect.poll(async () => JSON.stringify(await events())).toContain('Requests get 503')
  expect(await (await fetch(`${cluster.url(0)}/v1/apis`)).text()).toContain('ingress-own')
})

test('an Ingress reads its Secret and its ConfigMap, and passthrough shares the port of the Listener', async () => {
  const rules = (host: string) =>
    `[{host: ${host}, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]`
  await api.apply(`
{kind: ConfigMap, metadata: {name: headers, namespace: default}, data: {X-Frame-Options: DENY}}
---
{kind: Secret, metadata: {name: users, namespace: default}, stringData: {auth: 'ann:{PLAIN}one'}}
---
kind: Ingress
metadata:
  name: login
  namespace: default
  annotations:
    nginx.ingress.kubernetes.io/auth-type: basic
    nginx.ingress.kubernetes.io/auth-secret: users
    nginx.ingress.kubernetes.io/custom-headers: default/headers
spec: {ingressClassName: own, rules: ${rules('login.test')}}
---
kind: Ingress
metadata: {name: passed, namespace: default, annotations: {nginx.ingress.kubernetes.io/ssl-passthrough: 'true'}}
spec: {ingressClassName: own, rules: ${rules('pod.test')}}`)
  const listed = async (kind: string) => (await fetch(`${cluster.url(0)}/v1/${kind}`)).text()
  await expect.poll(() => listed('streams')).toContain('pod.test')
  await expect.poll(() => listed('apis')).toMatch(/htpasswd.*X-Frame-Options/)
  // The ports of the class are 80 and 443, which this gateway may not open.
  const own = {
    name: 'ingress',
    group: 'ingress-own',
    dataDir: temporaryFolder(),
    workers: 1,
    drainMs: 0,
  }
  const addresses = {
    http: `127.0.0.1:${await freePort()}`,
    status: '127.0.0.1:0',
    controlUrls: [cluster.url(0)],
  }
  const kubeconfig = server.info()?.['kubeconfig']
  const served = await startGateway(
    { ...own, ...addresses, discovery: { kubeconfig }, sealKeys: SEAL_KEYS },
    SILENT,
  )
  stack.defer(() => served.stop())
  const statusFor = async (pair: string) => {
    const headers = { host: 'login.test', authorization: `Basic ${btoa(pair)}` }
    const response = await request(`http://${addresses.http}/`, { headers })
    await response.body.dump()
    return response.statusCode
  }
  await expect.poll(() => statusFor('ann:one')).toBe(200)
  expect(await statusFor('ann:two')).toBe(401)
})

test('plugins protect a route, and it fails while they are missing', async () => {
  const more =
    'filters: [{type: ExtensionRef, extensionRef: {group: raftway.dev, kind: RoutePlugins, name: keys}}]'
  await api.apply(routeText('guarded', { more }))
  await condition('guarded', 'Programmed', 'True')
  expect(await statusOf('/guarded')).toBe(500)
  await api.apply(
    '{kind: RoutePlugins, metadata: {name: keys, namespace: default}, spec: {plugins: {key-auth: {}}}}',
  )
  await expect.poll(() => statusOf('/guarded')).toBe(401)
})

test('a route is not programmed while a port of its Gateway is closed', async () => {
  await api.apply(gatewayText('edge', 'raftway.dev/gateway', ...ports, await freePort()))
  expect((await condition('first', 'Programmed', 'False')).message).toContain('--listener-ports')
  await api.apply(gatewayText('edge', 'raftway.dev/gateway', ...ports))
  await condition('first', 'Programmed', 'True')
})

test('one controller leads, and the other continues without rewriting anything', async () => {
  const leads = ({ log }: (typeof controllers)[number]) =>
    log.lines.some((line) => line.startsWith('this controller leads'))
  const leaders = controllers.filter(leads)
  expect(leaders).toHaveLength(1)
  const { revision } = cluster.node(0).state
  await leaders[0]?.controller.stop()
  await api.call('DELETE', 'HTTPRoute', 'later')
  await expect
    .poll(async () => (await fetch(`http://127.0.0.1:${ports[0]}/later`)).status)
    .toBe(404)
  expect(cluster.node(0).state.revision).toBe(revision + 1)
})

test('the gateways of an IngressClass start with its first Ingress, and go with the class even without a controller', async () => {
  await Promise.all(controllers.map(({ controller }) => controller.stop()))
  const template = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: __NAME__}
spec:
  replicas: 0
  selector: {matchLabels: {app: __NAME__}}
  template: {metadata: {labels: {app: __NAME__}}, spec: {containers: [{name: gateway, image: raftway}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: __NAME__}, spec: {type: LoadBalancer}}`
  const control = new ControlClient({ urls: [cluster.url(0)], token: null, log: () => {} })
  stack.defer(() => control.close())
  const options = { client: api.client, control, namespace: 'default', leaseSeconds: 8 }
  const countOf = async (group: string): Promise<number> => {
    const lists = ['/apis/apps/v1/deployments', '/api/v1/services'].map((path) =>
      api.client.call<{ items: unknown[] }>('GET', `${path}?labelSelector=${GROUP_LABEL}=${group}`),
    )
    return (await Promise.all(lists)).flatMap(({ items }) => items).length
  }
  const addClass = (name: string) =>
    api.apply(
      `{kind: IngressClass, metadata: {name: ${name}}, spec: {controller: raftway.dev/ingress}}`,
    )
  const addIngress = (name: string) =>
    api.apply(
      `{kind: Ingress, metadata: {name: ${name}, namespace: default}, spec: {ingressClassName: ${name}, defaultBackend: {service: {name: web, port: {number: 80}}}}}`,
    )
  for (const name of ['first', 'second', 'third']) await addClass(name)
  await addIngress('second')
  const controller = new Controller({
    ...options,
    template,
    addressPool: new BlockList(),
    logger: SILENT,
  })
  stack.defer(() => controller.stop())
  await expect.poll(() => countOf('ingress-second')).toBe(2)
  expect(await countOf('ingress-first')).toBe(0)

  // The load balancer keeps its address while an Ingress is being replaced.
  await api.call('DELETE', 'Ingress', 'second')
  await addIngress('third')
  await expect.poll(() => countOf('ingress-third')).toBe(2)
  expect(await countOf('ingress-second')).toBe(2)

  // As `helm uninstall` does.
  await controller.stop()
  await api.client.call('DELETE', '/apis/networking.k8s.io/v1/ingressclasses/second')
  await expect.poll(() => countOf('ingress-second')).toBe(0)
})
