// Goal: raftway/client survives failures without losing or repeating anything. Method: real nodes, behind relays that cut connections.
// @module-tag slow
import { text } from 'node:stream/consumers'
import {
  ApiProblem,
  type Client,
  type ClientOptions,
  createClient,
  type Watch,
  type WatchEvent,
} from 'raftway/client'
import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '../free-port.ts'
import { until } from '../kit/until.ts'
import { type Cluster, type FounderOptions, startCluster } from '../nodes/cluster.ts'
import { startRelayed } from '../nodes/network.ts'
import { Relay } from '../nodes/relay.ts'

async function start(count: number, options?: FounderOptions): Promise<Cluster> {
  const cluster = await startCluster(count, options)
  onTestFinished(() => cluster.close())
  return cluster
}

function connect(nodes: readonly string[], options?: ClientOptions): Client {
  const client = createClient({ nodes, ...options })
  onTestFinished(() => client.close())
  return client
}

/** A relay to a node. It cuts the connection when the node sends the first bytes for which `isLost` holds, after passing `kept` of them. */
async function lossy(
  cluster: Cluster,
  isLost: (bytes: string) => boolean,
  kept = (_bytes: string) => '',
): Promise<string> {
  const relay = await Relay.to(cluster.node(0).apiPort)
  onTestFinished(() => relay.close())
  relay.onConnection = (near) => {
    const far = near.pipe(relay.dial(near))
    far.on('data', (bytes: Buffer) => {
      if (isLost(String(bytes))) {
        near.end(kept(String(bytes)))
        far.destroy()
      } else near.write(bytes)
    })
  }
  return `http://127.0.0.1:${relay.port}`
}

/** Returns a condition that holds for the first bytes that contain `part`. */
function once(part: string): (bytes: string) => boolean {
  let isUsed = false
  return (bytes) => !isUsed && (isUsed = bytes.includes(part))
}

function putPlan(client: Client, name: string) {
  return client.putPlan({ params: { name }, body: { spec: {} } })
}

/** Returns the next event that is not a bookmark. */
async function next(watch: Watch): Promise<WatchEvent | void> {
  for (;;) {
    const { value } = await watch.next()
    if (value?.type !== 'bookmark') return value
  }
}

const params = { name: 'a' }

test('methods return JSON or a stream, and reject with the problem of the node', async () => {
  const client = connect([(await start(1)).url(0)])
  const plan = await putPlan(client, 'a')
  expect((await client.listPlans()).items).toEqual([plan])
  expect(await client.request('GET /v1/plans/{name}', { params })).toEqual(plan)
  expect(await text(await client.getMetrics())).toContain('raftway_')
  const body = { spec: { routes: [{ path: '/' }], upstream: 'nowhere' } }
  const failed = client.putApi({ params, body, headers: { 'If-Match': undefined } })
  await expect(failed).rejects.toBeInstanceOf(ApiProblem)
  await expect(failed).rejects.toMatchObject({
    code: 'INVALID_DEFINITION',
    issues: [{ path: 'spec.upstream' }],
  })
})

test.each([
  [{ nodes: [] }, '`nodes` contains no URL'],
  [{ nodes: 'http://a/v1' }, 'not "http://a/v1"'],
  [{ ca: 'authority.crt' }, 'not its path'],
  [{ token: 'a', url: 'http://a' }, '`url` is not an option'],
])('the options %j are refused', (options, message) => {
  expect(() => createClient(options)).toThrow(message)
})

test.each(['', '.', '..'])('revoking the key "%s" does not delete its Consumer', async (key) => {
  const client = connect([(await start(1)).url(0)])
  await client.putConsumer({ params, body: { spec: {} } })
  await expect(client.revokeKey({ params: { name: 'a', key } })).rejects.toMatchObject({
    code: 'INVALID_REQUEST',
  })
  expect((await client.listConsumers()).items).toHaveLength(1)
})

test('over https, the client trusts the authority that its token pins, or the one in `ca`, and no other', async () => {
  const [cluster, other] = await Promise.all([
    start(1, { tls: 'on', auth: 'on' }),
    start(1, { tls: 'on', auth: 'on' }),
  ])
  const nodes = [cluster.url(0)]
  const { certificate } = await connect(nodes, { token: cluster.adminToken }).getAuthority()
  expect(await connect(nodes, { ca: Buffer.from(certificate) }).getHealth()).toMatchObject({
    status: 'up',
  })
  await expect(connect(nodes).getHealth()).rejects.toThrow(
    'its certificate is not trusted: use `ca: PEM`',
  )
  await expect(connect(nodes, { token: other.adminToken }).getHealth()).rejects.toMatchObject({
    code: 'PEER_REFUSED',
  })
})

test('concurrent calls all reach the one node that is up', async () => {
  const client = connect([`127.0.0.1:${await freePort()}`, (await start(1)).url(0)])
  const plans = await Promise.all(['a', 'b', 'c', 'd'].map((name) => putPlan(client, name)))
  expect(plans).toHaveLength(4)
})

test.each([1, 2])(
  'with %i URLs, a write whose response is lost is applied once, and returns its result',
  async (count) => {
    const cluster = await start(3)
    const via = async (status: string) =>
      connect([await lossy(cluster, once(status)), cluster.url(1)].slice(0, count))
    const { revision } = cluster.node(0).state
    const input = { params, headers: { 'If-None-Match': '*' }, body: { spec: {} } }
    expect(await (await via('201 Created')).putPlan(input)).toMatchObject({
      revision: revision + 1,
    })
    expect(await (await via('200 OK')).deletePlan({ params })).toMatchObject({
      revision: revision + 2,
    })
    expect(cluster.node(0).state.revision).toBe(revision + 2)
  },
)

test('a key whose response is lost is created once, and the error says so', async () => {
  const cluster = await start(1)
  const client = connect([await lossy(cluster, once('"secret"'))])
  await client.putConsumer({ params, body: { spec: {} } })
  await expect(client.createKey({ params })).rejects.toMatchObject({ code: 'SECRET_SHOWN_ONCE' })
  expect((await client.listKeys({ params })).items).toHaveLength(1)
})

test('a write that no node confirms is uncertain, and one that no node received is not', async () => {
  const cluster = await start(1)
  const mute = connect([await lossy(cluster, () => true)])
  await expect(putPlan(mute, 'a')).rejects.toMatchObject({ code: 'WRITE_UNCERTAIN' })
  const away = connect([`127.0.0.1:${await freePort()}`])
  await expect(putPlan(away, 'a')).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining('with `nodes`'),
  })
})

test('a write without an idempotency key skips a node that is down, but is not repeated after a lost response', async () => {
  const cluster = await start(1)
  let responses = 0
  const url = await lossy(cluster, () => ++responses > 0)
  const client = connect([`127.0.0.1:${await freePort()}`, url, cluster.url(0)])
  const topUp = client.topUpQuota({ params: { name: 'a', quota: 'daily' }, body: { amount: 1 } })
  // The last node would respond that there is no such Consumer.
  await expect(topUp).rejects.toMatchObject({ code: 'WRITE_UNCERTAIN' })
  expect(responses).toBe(1)
})

test('a signal and `close` end a call', async () => {
  const relay = await Relay.to(await freePort())
  onTestFinished(() => relay.close())
  const stop = new AbortController()
  const client = connect([`127.0.0.1:${relay.port}`])
  relay.onConnection = () => stop.abort(new Error('no longer needed'))
  await expect(client.getCluster({ signal: stop.signal })).rejects.toThrow('no longer needed')
  relay.onConnection = () => client.close()
  await expect(client.getCluster()).rejects.toThrow('the client is closed')
})

test('a watch whose snapshot or change is cut off yields each once', async () => {
  const cluster = await start(1)
  const writer = connect([cluster.url(0)])
  const first = await putPlan(writer, 'a')
  const [inSnapshot, inChange] = [once('"snapshot-end"'), once('"name":"c"')]
  const url = await lossy(
    cluster,
    (bytes) => inSnapshot(bytes) || inChange(bytes),
    (bytes) => bytes.slice(0, -20),
  )
  const interrupts: Error[] = []
  await using watch = connect([url]).watch({
    learnMembers: false,
    onInterrupt: (reason) => interrupts.push(reason),
  })
  expect(await next(watch)).toMatchObject({ type: 'snapshot', definitions: [first] })
  for (const name of ['b', 'c', 'd']) {
    const definition = await putPlan(writer, name)
    expect(await next(watch)).toMatchObject({ type: 'change', changes: [{ definition }] })
  }
  expect(interrupts).toHaveLength(2)
})

test('a watch leaves a node that is cut off from its cluster', async () => {
  const cluster = await startRelayed(3)
  onTestFinished(() => cluster.close())
  await using watch = connect([cluster.url(2), cluster.url(0)]).watch()
  await next(watch)
  await cluster.network.isolate(2)
  const { revision } = await putPlan(connect([cluster.url(0)]), 'a')
  expect(await next(watch)).toMatchObject({ type: 'change', revision })
})

test.each([1, 100])(
  'a watch from revision %i, which the cluster does not have, reports that and continues with a snapshot',
  async (from) => {
    const retention = { historyRevisions: 2, historyMs: 0, historyCheckMs: 10 }
    const cluster = await start(1, { bounds: { recentChangesBytesMax: 1 }, retention })
    const client = connect([cluster.url(0)])
    for (const step of 'abcde')
      await client.putPlan({ params, body: { labels: { step }, spec: {} } })
    await until('the compaction', () => cluster.node(0).state.compactedRevision === 3)
    const plan = await client.getPlan({ params })
    await using watch = client.watch({ from })
    expect(await next(watch)).toMatchObject({ type: 'compacted' })
    expect(await next(watch)).toMatchObject({ type: 'snapshot', definitions: [plan] })
    const { revision } = await putPlan(client, 'b')
    expect(await next(watch)).toMatchObject({ type: 'change', revision })
  },
)

test.each(['break', 'signal', 'dispose', 'close'])(
  '%s ends a watch and its connection',
  async (how) => {
    const relay = await Relay.to((await start(1)).node(0).apiPort)
    onTestFinished(() => relay.close())
    let isClosed = false
    relay.onConnection = (near) =>
      void near
        .once('close', () => (isClosed = true))
        .pipe(relay.dial(near))
        .pipe(near)
    const client = connect([`127.0.0.1:${relay.port}`])
    const stop = new AbortController()
    const watch = client.watch({ signal: stop.signal })
    const started = Promise.withResolvers<void>()
    const loop = (async () => {
      for await (const _ of watch) {
        started.resolve()
        if (how === 'break') break
      }
      return 'ended'
    })()
    await started.promise
    await client.getHealth()
    if (how === 'signal') stop.abort()
    if (how === 'dispose') await watch[Symbol.asyncDispose]()
    if (how === 'close') client.close()
    expect(await loop).toBe('ended')
    await until('the connection to close', () => isClosed)
  },
)

test('a watch throws if it reaches no node at the start, or when its token is deleted', async () => {
  await expect(
    connect([`127.0.0.1:${await freePort()}`])
      .watch()
      .next(),
  ).rejects.toMatchObject({ code: 'UNREACHABLE' })
  const cluster = await start(1, { auth: 'on' })
  const admin = connect([cluster.url(0)], { token: cluster.adminToken })
  const { token } = await admin.issueToken({ params, body: { spec: { role: 'viewer' } } })
  const watch = connect([cluster.url(0)], { token }).watch()
  await next(watch)
  await admin.deleteToken({ params })
  await expect(Array.fromAsync(watch)).rejects.toMatchObject({ status: 401 })
})
