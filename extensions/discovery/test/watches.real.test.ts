/**
 * Goal: informers, and the discovery of gateways, follow a real API server through its faults. Method: a relay in front of the server
 * cuts or silences connections. Both share this file, because the server is slow to start.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { pino } from 'pino'
import { describe, expect, onTestFinished, test, type TestContext } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { hasStatus, KubernetesClient, readConnection } from '../kubernetes/client.ts'
import { Informer, type InformerOptions, type KubeObject } from '../kubernetes/informer.ts'
import { TargetGuard } from '#shared/net/target-guard.ts'
import { freePort } from '#test/free-port.ts'
import { api } from '#test/gateway/support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { Relay } from '#test/nodes/relay.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const folder = temporaryFolder()
const server = sharedServer('kubernetes', ['--dir', join(folder, 'server')])
let namespaces = 0

/** A new namespace, a direct client, and a kubeconfig file that leads through a relay. */
async function cluster(context: TestContext) {
  const { kubeconfig: direct = '', port } = server.of(context)
  const namespace = `test-${++namespaces}`
  const relay = await Relay.to(Number(port))
  const sockets = new Set<Socket>()
  relay.onConnection = (near) => {
    const far = relay.dial(near)
    sockets.add(far.once('close', () => sockets.delete(far)))
    near.pipe(far).pipe(near)
  }
  const kubeconfig = join(folder, namespace)
  writeFileSync(kubeconfig, readFileSync(direct, 'utf8').replace(`:${port}`, `:${relay.port}`))
  const admin = new KubernetesClient(await readConnection(direct, {}))
  const client = new KubernetesClient(await readConnection(kubeconfig, {}))
  onTestFinished(async () => {
    await Promise.all([admin.close(), client.close()])
    relay.close()
  })
  await admin.call('POST', '/api/v1/namespaces', { body: { metadata: { name: namespace } } })
  const path = `/api/v1/namespaces/${namespace}/secrets`
  const create = (name: string) => admin.call('POST', path, { body: { metadata: { name } } })
  const inform = (options: Partial<InformerOptions<KubeObject>> = {}, through = client) => {
    const seen = { changes: [] as string[], errors: [] as unknown[], lists: 0 }
    const informer = new Informer(through, {
      path,
      onChange: (before, after) =>
        seen.changes.push(`${before?.metadata.name ?? ''}>${after?.metadata.name ?? ''}`),
      onSynced: () => seen.lists++,
      onError: (error) => seen.errors.push(error),
      ...options,
    })
    onTestFinished(() => informer.close())
    return Object.assign(seen, { informer })
  }
  /** Writes the slice of a Service. Its pods differ in their ports, because they share an address. */
  const publish = (
    service: string,
    pod: { readonly host: string; readonly port: number },
    conditions = {},
  ) =>
    admin.call(
      'PATCH',
      `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices/${service}-${pod.port}?fieldManager=test`,
      {
        type: 'application/apply-patch+yaml',
        body: {
          apiVersion: 'discovery.k8s.io/v1',
          kind: 'EndpointSlice',
          metadata: {
            name: `${service}-${pod.port}`,
            labels: { 'kubernetes.io/service-name': service },
          },
          addressType: 'IPv4',
          ports: [{ name: 'http', port: pod.port }],
          endpoints: [{ addresses: [pod.host], conditions }],
        },
      },
    )
  const discover = (service: string) => ({ discover: { kubernetes: { namespace, service } } })
  return {
    admin,
    create,
    discover,
    inform,
    kubeconfig,
    namespace,
    path,
    publish,
    relay,
    sockets,
  }
}

describe('an informer', () => {
  test('lists in pages, and then reports each change once', async (context) => {
    const { admin, create, inform, path } = await cluster(context)
    for (let at = 0; at < 510; at += 30)
      await Promise.all(Array.from({ length: 30 }, (_, more) => create(`s${at + more}`)))
    const seen = inform({ watchSeconds: 1 })
    await until('the list', () => seen.informer.isSynced)
    expect(seen.changes.splice(0)).toHaveLength(510)
    await admin.call('PUT', `${path}/s1`, {
      body: { metadata: { name: 's1', labels: { a: 'b' } } },
    })
    await admin.call('DELETE', `${path}/s2`)
    await create('last')
    await expect.poll(() => seen.changes).toEqual(['s1>s1', 's2>', '>last'])
  })

  test('notices a silent connection, and catches up', async (context) => {
    const { create, inform, sockets } = await cluster(context)
    const seen = inform({ watchSeconds: 2 })
    await until('the list', () => seen.informer.isSynced)
    await create('first')
    await until('the watch', () => seen.changes.length === 1)
    for (const socket of sockets) socket.unpipe().pause()
    await create('second')
    await until('the change', () => seen.changes.length === 2)
    expect(seen.lists).toBeGreaterThan(1)
    expect(String(seen.errors[0])).toContain('silent')
  })

  test('counts an absent custom resource as empty, and finds it later', async (context) => {
    const { admin, inform } = await cluster(context)
    const path = '/apis/example.com/v1/things'
    const [optional, required] = [inform({ path, isOptional: true }), inform({ path })]
    await until('both', () => optional.informer.isSynced && required.errors.length > 0)
    expect([hasStatus(required.errors[0], 404), required.informer.isSynced]).toEqual([true, false])
    const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
    const versions = [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
    ]
    const spec = {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'things', kind: 'Thing' },
      versions,
    }
    await admin.call('POST', definitions, {
      body: { metadata: { name: 'things.example.com' }, spec },
    })
    const body = { apiVersion: 'example.com/v1', kind: 'Thing', metadata: { name: 'one' } }
    await until('the resource', () => admin.call('POST', path, { body }).catch(() => null))
    await until('the object', () => optional.informer.objects.has('/one'))
    await admin.call('DELETE', `${definitions}/things.example.com`)
    await until('its removal', () => optional.informer.objects.size === 0)
    expect(optional.errors.filter((error) => hasStatus(error, 404))).toEqual([])
  })

  test('lists again after 410, which is not a failure', async (context) => {
    const { admin, create, inform } = await cluster(context)
    // The server keeps no versions from before its start.
    await server.stop()
    await server.start()
    let watches = 0
    // Replaces the version of the first watch with one that the server no longer has.
    const proxy = await startTarget(({ url = '' }, response) => {
      const isFirst = url.includes('watch=') && watches++ === 0
      const path = isFirst ? url.replace(/resourceVersion=\d+/, 'resourceVersion=1') : url
      void admin
        .open('GET', path, {})
        .then((body) => pipeline(body, response))
        .catch(() => {})
    })
    const client = new KubernetesClient({
      server: proxy.url,
      namespace: '',
      tls: {},
      readToken: () => Promise.resolve(null),
    })
    onTestFinished(() => client.close().then(() => proxy.close()))
    await create('first')
    const seen = inform({}, client)
    await until('the second watch', () => watches === 2)
    await create('second')
    await until('the change', () => seen.changes.length > 1)
    expect(seen).toMatchObject({ changes: ['>first', '>second'], lists: 2, errors: [] })
  }, 240_000)

  test('keeps its objects while the API server restarts, and catches up', async (context) => {
    const { admin, create, inform, path, relay } = await cluster(context)
    await Promise.all([create('stays'), create('goes')])
    const seen = inform()
    await until('the list', () => seen.informer.isSynced)
    await server.stop()
    await until('a failure', () => seen.errors.length > 0)
    relay.close()
    await server.start()
    await admin.call('DELETE', `${path}/goes`)
    await create('new')
    expect(seen.informer.objects.size).toBe(2)
    await relay.open()
    await until('the changes', () => seen.changes.length > 3)
    expect(seen.changes.slice(2)).toEqual(['>new', 'goes>'])
  }, 240_000)
})

/** The API server refuses loopback addresses in EndpointSlices. */
const ADDRESS = Object.values(networkInterfaces())
  .flat()
  .find((each) => each?.family === 'IPv4' && !each.internal)?.address

/** A backend that responds with its name. `/hold` waits until it is released. */
async function startPod(name: string, context: TestContext) {
  const host = ADDRESS ?? context.skip('this machine has only loopback addresses')
  const held: ServerResponse[] = []
  const pod = createServer(({ url, headers }, response) =>
    url === '/hold'
      ? held.push(response)
      : response.end(`${name}${headers['x-key'] ? ' with key' : ''}`),
  )
  const port = await freePort()
  await new Promise<void>((resolve) => pod.listen(port, host, resolve))
  onTestFinished(() => pod.close().closeAllConnections())
  return { host, port, held, stop: () => pod.close() }
}

async function worker(
  options: Parameters<typeof startImpatientWorker>[0],
  ...definitions: readonly DefinitionInput[]
): Promise<OneWorker> {
  const started = await startImpatientWorker(options, ...definitions)
  onTestFinished(() => started.stop())
  return started
}

async function get(url: string): Promise<string> {
  const response = await fetch(url)
  const text = await response.text()
  return response.ok ? text : String(response.status)
}

function reportOf({ upstreams }: OneWorker) {
  return reportUpstreams(upstreams.all(), performance.now())[0]
}

const PATIENT = { timeouts: { connect: '1m' } }
const ENDING = { ready: false, serving: true, terminating: true }

describe('discovery', () => {
  test('loses no request in a rolling update, and requests in flight complete', async (context) => {
    const { discover, kubeconfig, publish } = await cluster(context)
    let old = await startPod('0', context)
    await publish('cart', old)
    const gateway = await worker(
      { options: { discovery: { kubeconfig } } },
      api('cart', '/', { ...discover('cart'), ...PATIENT }),
    )
    // The first request waits for the list.
    expect(await get(gateway.url)).toBe('0')
    const seen = new Set<string>()
    const load = { isOver: false }
    const clients = Array.from({ length: 4 }, async () => {
      while (!load.isOver) seen.add(await get(gateway.url))
    })
    for (const name of ['1', '2', '3']) {
      const inFlight = get(`${gateway.url}/hold`)
      const held = await until('the request', () => old.held[0])
      const pod = await startPod(name, context)
      await publish('cart', old, ENDING)
      await publish('cart', pod)
      await until('the new pod', () => seen.has(name))
      old.stop()
      held.end('complete')
      expect(await inFlight).toBe('complete')
      await publish('cart', old, { ready: false })
      old = pod
    }
    load.isOver = true
    await Promise.all(clients)
    expect([...seen].sort()).toEqual(['0', '1', '2', '3'])
    await publish('cart', old, { ready: false })
    await expect.poll(() => get(gateway.url)).toBe('503')
  })

  test('keeps the endpoints while the API server is down, also for a new upstream', async (context) => {
    const { discover, kubeconfig, publish, relay } = await cluster(context)
    const [one, two] = [await startPod('one', context), await startPod('two', context)]
    await publish('cart', one)
    const gateway = await worker(
      { options: { discovery: { kubeconfig } } },
      api('cart', '/', { ...discover('cart'), ...PATIENT }),
    )
    expect(await get(gateway.url)).toBe('one')
    relay.close()
    await until('the failure', () => reportOf(gateway)?.discovery?.failure)
    await Promise.all([publish('cart', one, ENDING), publish('cart', two)])
    gateway.remove('Api', 'cart')
    gateway.adopt(api('renamed', '/', discover('cart')))
    expect(await get(gateway.url)).toBe('one')
    await relay.open()
    await until('the recovery', () => reportOf(gateway)?.discovery?.failure === null)
    expect(await get(gateway.url)).toBe('two')
  })

  test('uses one watch for 3,000 upstreams, and closes it with the last one', async (context) => {
    const { discover, kubeconfig, publish, sockets } = await cluster(context)
    const apis = Array.from({ length: 3_000 }, (_, at) =>
      api(`a${at}`, `/${at}`, discover(`s${at}`)),
    )
    const gateway = await worker({ options: { discovery: { kubeconfig } } }, ...apis)
    await until('the list', () =>
      reportOf(gateway)?.discovery?.failure?.includes('no EndpointSlices'),
    )
    const before = new Set(gateway.upstreams.all())
    await publish('s7', await startPod('seven', context))
    await expect.poll(() => get(`${gateway.url}/7`)).toBe('seven')
    expect([...gateway.upstreams.all()].filter((live) => !before.has(live))).toHaveLength(1)
    await until('one connection', () => sockets.size === 1)
    for (const { name } of apis) gateway.remove('Api', name)
    await until('no connection', () => sockets.size === 0)
  })

  test('obeys the target guard', async (context) => {
    const { discover, kubeconfig, publish } = await cluster(context)
    const pod = await startPod('one', context)
    await publish('cart', pod)
    const guard = new TargetGuard(
      { networks: [pod.host], ownPorts: [], allowedFolders: [] },
      () => {},
    )
    const gateway = await worker(
      { options: { discovery: { kubeconfig } }, guard },
      api('cart', '/', { ...discover('cart'), ...PATIENT }),
    )
    expect(await (await fetch(gateway.url)).text()).toContain('UPSTREAM_DENIED')
  })

  test('serves Streams, and Secrets by the name of the Service, also after a restart', async (context) => {
    const { discover, kubeconfig, namespace, publish } = await cluster(context)
    const pod = await startPod('one', context)
    await Promise.all([publish('cart', pod), publish('other', pod)])
    const [port, definitionSource] = [await freePort(), join(folder, 'definitions')]
    const plugins = { headers: { request: { set: { 'X-Key': '{{secret.key}}' } } } }
    const upstream = (service: string) => ({
      ...discover(service),
      ...PATIENT,
      hostHeader: 'target',
    })
    const definitions = [
      {
        kind: 'Secret',
        name: 'key',
        spec: { value: 'a-long-secret', hosts: [`http://cart.${namespace}.svc:${pod.port}`] },
      },
      ...['cart', 'other'].map((name) => api(name, `/${name}`, upstream(name), { plugins })),
      {
        kind: 'Stream',
        name: 'cart',
        spec: { port, upstream: { ...discover('cart'), ...PATIENT } },
      },
    ]
    mkdirSync(definitionSource)
    writeFileSync(
      join(definitionSource, 'all.yaml'),
      definitions.map((each) => JSON.stringify(each)).join('\n---\n'),
    )
    const options = {
      name: 'gw',
      discovery: { kubeconfig },
      definitionSource,
      dataDir: join(folder, 'data'),
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      drainMs: 100,
      network: { streamPorts: [String(port)] },
    }
    for (const workers of [1, 2]) {
      const gateway = await startGateway({ ...options, workers }, pino({ level: 'silent' }))
      try {
        await until(
          'readiness',
          async () => (await fetch(`http://127.0.0.1:${gateway.statusPort}/readyz`)).ok,
        )
        expect(await get(`http://127.0.0.1:${port}`)).toBe('one')
        expect(await get(`http://127.0.0.1:${gateway.httpPort}/cart`)).toBe('one with key')
        expect(await get(`http://127.0.0.1:${gateway.httpPort}/other`)).toMatch(/^50\d$/)
        expect(await get(`http://127.0.0.1:${gateway.statusPort}/targets`)).toContain(
          `${pod.host}:${pod.port}`,
        )
      } finally {
        await gateway.stop()
      }
    }
  })
})
