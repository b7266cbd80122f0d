// The rule does not know that the message shows the response.
// @module-tag slow
/* oxlint-disable vitest/valid-expect */
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { localCaller } from '#control-plane/access/caller.ts'
import { Forwarder } from '#control-plane/api/cluster/forward.ts'
import { LeaderClient } from '#control-plane/api/cluster/leader-client.ts'
import { toProblem } from '#control-plane/api/problem.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { SILENT } from '#shared/base/logger.ts'
import { apiSpec, call } from '#test/conformance/api-client.ts'
import { startRelayed, type Network, type RelayedCluster } from '#test/nodes/network.ts'
import type { NodeOptions } from '#test/nodes/node.ts'
import { until } from '#test/kit/until.ts'
import { tryPut } from '#test/kit/put.ts'

// Three real nodes, of which n1 leads. Relays between them drop Raft messages, and break or hold forwarded requests.

let running: RelayedCluster
let network: Network

/** A request searches for a leader for two election timeouts. This is the shortest search: one second. */
const SHORT_SEARCH = { electionMs: 500 }

async function start(options: NodeOptions = { electionMs: 2_000 }): Promise<void> {
  running = await startRelayed(3, options)
  ;({ network } = running)
}

afterEach(async () => {
  vi.restoreAllMocks()
  await running.close()
})

/** Requests that other nodes forward to n1 end in the relay. */
function intercept(onRequest: (socket: Socket, head: string) => void): void {
  network.api(0).onConnection = (socket) => {
    socket.on('data', (data) => {
      if (/^(PUT|POST) /.test(data.toString())) onRequest(socket, data.toString())
    })
  }
}

/** Cuts n1 off, and lets no other node win an election. */
function loseLeader(): Promise<void> {
  network.mayCampaign = () => false
  return network.isolate(0)
}

async function untilForwarded(at: number, outcome: 'broken' | 'refused'): Promise<void> {
  const counted = new RegExp(`raftway_api_forwarded_total\\{outcome="${outcome}"\\} [1-9]`)
  await until(async () => counted.test((await call(running.url(at), 'GET /metrics')).text))
}

test('a forwarded request is never forwarded again', async () => {
  await start()
  const reply = await tryPut(running.url(1), 'apis/a', apiSpec('a'), {
    headers: { 'raftway-forwarded': 'n3' },
  })
  expect(reply.status).toBe(503)
  expect(reply.body).toMatchObject({ code: 'NOT_LEADER', leader: 'n1' })
  expect(reply.headers['retry-after']).toBe('1')
  expect(running.node(0).state.revision).toBe(0)
})

test('without a leader a request is refused after the timeout, and may be retried', async () => {
  await start(SHORT_SEARCH)
  await loseLeader()
  const refuses = async (line: string): Promise<void> => {
    const startMs = performance.now()
    const json = line.startsWith('PUT') ? { spec: apiSpec('a') } : undefined
    const reply = await call(running.url(1), line, json === undefined ? {} : { json })
    expect(reply.body).toMatchObject({ status: 503, code: 'NO_LEADER' })
    expect(reply.headers['retry-after']).toBe('1')
    expect(performance.now() - startMs).toBeGreaterThan(900)
  }
  await Promise.all(['PUT /v1/apis/a', 'GET /v1/apis/a', 'POST /v1/cluster/leader'].map(refuses))
  const stale = await call(running.url(1), 'GET /v1/apis?consistency=stale')
  expect(stale.status).toBe(200)
  const ready = await call(running.url(1), 'GET /readyz')
  expect([ready.status, ready.body.reason]).toEqual([503, 'no leader is known'])
})

test('a request waits for a leader that is elected in time', async () => {
  await start()
  await loseLeader()
  const waits = vi.spyOn(running.node(1).plane.node, 'waitForLeader')
  const writes = vi.spyOn(running.node(2).plane.node, 'write')
  const pending = tryPut(running.url(1), 'apis/a', apiSpec('a'))
  await until(() => waits.mock.calls.length > 0)
  network.mayCampaign = (from) => from === 2
  expect((await pending).status).toBe(201)
  expect(writes).toHaveBeenCalledOnce()
})

test.each([
  ['a follower', 1],
  ['the leader', 0],
])(
  'a guarded write through %s that was replicated before leadership was lost happens once',
  async (_, at) => {
    await start()
    network.drops = ({ type }, to) => type === 'app-resp' && to === 0
    const pending = tryPut(running.url(at), 'apis/a', apiSpec('a'), {
      headers: { 'if-none-match': '*' },
    })
    await until(() => running.nodes.every((node) => node.raftLogText().includes('a.example.com')))
    network.mayCampaign = (from) => from === 2
    await network.isolate(0)
    await until(() => running.node(2).isLeader)
    network.drops = () => false
    await network.reconnect(0)
    const reply = await pending
    expect(reply.status, reply.text).toBe(201)
    const history = await call(running.url(1), 'GET /v1/history?kind=Api&name=a')
    expect(history.body.items).toHaveLength(1)
    expect(reply.body.revision).toBe(history.body.items[0].revision)
  },
)

test('a write that the leader refused because it lost leadership goes to the next leader', async () => {
  await start()
  const writes = running.nodes.map(({ plane }) => vi.spyOn(plane.node, 'write'))
  // n3 is not notified of the transfer, so it forwards to the old leader.
  network.drops = (_, to) => to === 2
  await running.lead(1, running.nodes.slice(0, 2))
  const pending = tryPut(running.url(2), 'apis/a', apiSpec('a'))
  await untilForwarded(2, 'refused')
  network.drops = () => false
  expect((await pending).status).toBe(201)
  expect(writes.map(({ mock }) => mock.calls.length)).toEqual([0, 1, 0])
})

test('a write whose connection broke is retried with the same key', async () => {
  await start()
  const keys: string[] = []
  const second = Promise.withResolvers<Socket>()
  intercept((socket, head) => {
    keys.push(/idempotency-key: (\S+)/i.exec(head)?.[1] ?? '')
    if (keys.length === 1) socket.destroy()
    else second.resolve(socket)
  })
  const writes = vi.spyOn(running.node(2).plane.node, 'write')
  const pending = tryPut(running.url(1), 'apis/a', apiSpec('a'))
  const socket = await second.promise
  await running.lead(2)
  socket.destroy()
  expect((await pending).status).toBe(201)
  keys.push(...writes.mock.calls.map(([{ key }]) => key ?? ''))
  expect(keys).toHaveLength(3)
  expect(new Set(keys).size).toBe(1)
  expect(keys[0]).toMatch(/^[0-9a-f-]{36}$/)
})

test('a write that may have happened before all leaders were lost is reported as uncertain', async () => {
  await start(SHORT_SEARCH)
  const arrived = Promise.withResolvers<Socket>()
  intercept(arrived.resolve)
  const pending = tryPut(running.url(1), 'apis/a', apiSpec('a'))
  const socket = await arrived.promise
  await loseLeader()
  socket.destroy()
  const reply = await pending
  expect(reply.body).toMatchObject({ status: 503, code: 'WRITE_UNCERTAIN' })
  expect(reply.headers['retry-after']).toBe('1')
})

// The last three codes depend on the current state, and the first attempt may still be in the log of another node.
const REFUSALS = [
  'STOPPING',
  'OVERLOADED',
  'TIMEOUT',
  'REVISION_CONFLICT',
  'DEFINITION_NOT_FOUND',
  'INVALID_DEFINITION',
] as const

test('a forwarded write that may have happened stays uncertain when the retry is refused', async () => {
  await start(SHORT_SEARCH)
  for (const code of REFUSALS) {
    let attempts = 0
    const problem = toProblem(new RaftwayError(code, 'not now'))
    const text = JSON.stringify(problem)
    const head = `HTTP/1.1 ${problem.status} Refused\r\nRaftway-Revision: 0\r\nConnection: close`
    intercept((socket) => {
      if (++attempts === 1) socket.destroy()
      else socket.end(`${head}\r\nContent-Length: ${text.length}\r\n\r\n${text}`)
    })
    const reply = await tryPut(running.url(1), 'apis/a', apiSpec('a'))
    expect([code, reply.body.code, attempts > 1]).toEqual([code, 'WRITE_UNCERTAIN', true])
  }
})

test('a write of the leader that may have happened stays uncertain when the retry is refused', async () => {
  await start()
  const parts = { plane: running.node(0).plane, clock: SYSTEM_CLOCK }
  const forwarder = new Forwarder({
    ...parts,
    port: new LeaderClient({ ...parts, tls: null }),
    metrics: { onForwarded() {} },
    logger: SILENT,
    leaderWaitMs: 20_000,
  })
  onTestFinished(() => forwarder.close())
  const request = { method: 'PUT', target: '/v1/apis/a', headers: {}, body: Buffer.of() } as const
  for (const code of REFUSALS) {
    let attempts = 0
    const local = () =>
      Promise.reject(new RaftwayError(++attempts === 1 ? 'WRITE_UNCERTAIN' : code, 'not now'))
    const how = { isForwarded: false, isRepeatable: true, caller: localCaller(''), local }
    await expect(forwarder.carryOut({ ...request, ...how })).rejects.toMatchObject({
      code: 'WRITE_UNCERTAIN',
    })
    expect([code, attempts]).toEqual([code, 2])
  }
})

test('a failed guard on a missing definition is reported only after a read barrier', async () => {
  await start()
  const barriers = vi.spyOn(running.node(0).plane.node, 'readBarrier')
  const reply = await tryPut(running.url(0), 'apis/a', apiSpec('a'), {
    headers: { 'if-match': '*' },
  })
  expect(reply.body).toMatchObject({ code: 'REVISION_CONFLICT', currentRevision: 0 })
  expect(barriers).toHaveBeenCalledOnce()
})

test('a request does not wait for a partitioned leader whose connection is still open', async () => {
  await start()
  const arrived = Promise.withResolvers<Socket>()
  intercept(arrived.resolve)
  const pending = tryPut(running.url(1), 'apis/a', apiSpec('a'))
  await arrived.promise
  await running.lead(2)
  expect((await pending).status).toBe(201)
  // The follower gave up the first attempt, instead of running into its timeout.
  const failures = running.node(1).log.lines.filter((line) => line.startsWith('forwarding failed'))
  expect(failures).toEqual([expect.stringContaining('the connection to the leader was closed')])
})

test('the response of a leader that transfers leadership on request is awaited', async () => {
  await start()
  const relay = network.api(0)
  const held = Promise.withResolvers<() => void>()
  relay.onConnection = (near) => {
    const far = near.pipe(relay.dial(near))
    held.resolve(() => far.pipe(near))
  }
  const moved = call(running.url(1), 'POST /v1/cluster/leader', { json: { name: 'n3' } })
  const release = await held.promise
  await until(() => running.node(1).plane.leader()?.name === 'n3')
  // A slow link. Meanwhile the follower would abort a repeatable request several times over.
  await delay(200)
  release()
  expect(await moved).toMatchObject({ status: 200, body: { leader: 'n3' } })
})

test('a membership change is retried only if it was certainly not carried out', async () => {
  await start()
  const { peer, server } = await running.start('n4', { join: ['127.0.0.1:1'] })
  const json = { peer }
  // A learner that catches up is promoted without a request.
  network.drops = ({ type }, to) => type === 'app' && to === 3
  network.api(0).close()
  const refused = call(running.url(1), 'POST /v1/cluster/members', { json })
  await untilForwarded(1, 'broken')
  await network.api(0).open()
  const added = await refused
  expect([added.status, added.body.member.peer]).toEqual([201, peer])
  const promoted = await call(running.url(2), 'POST /v1/cluster/members/n4/promote')
  expect([promoted.status, promoted.body]).toEqual([200, { name: 'n4' }])
  await server.formed
  const again = await call(running.url(1), 'POST /v1/cluster/members', { json })
  expect(again.body).toMatchObject({ status: 409, code: 'MEMBER_EXISTS' })
  const removed = await call(running.url(1), 'DELETE /v1/cluster/members/n4')
  expect([removed.status, removed.body]).toEqual([200, { name: 'n4' }])

  let asked = 0
  intercept((socket) => {
    asked++
    socket.destroy()
  })
  // After a round trip to the leader, n3 has seen the end of its old connection and opens a new one.
  network.api(0).cut()
  await running.node(2).plane.node.readBarrier(20_000)
  const lost = await call(running.url(2), 'POST /v1/cluster/members', { json })
  expect(lost.body).toMatchObject({ status: 503, code: 'WRITE_UNCERTAIN' })
  expect(asked).toBe(1)
})

test('a node that has not applied its own acknowledged write reports TIMEOUT with the revision', async () => {
  await start({ ...SHORT_SEARCH, bounds: { catchUpMs: 200 } })
  await network.hold(1)
  const reply = await tryPut(running.url(1), 'apis/a', apiSpec('a'))
  expect(reply.body).toMatchObject({ status: 504, code: 'TIMEOUT', revision: 1 })
  const read = await call(running.url(1), 'GET /v1/apis/a')
  expect(read.body).toMatchObject({ status: 504, code: 'TIMEOUT' })
  const stale = await call(running.url(1), 'GET /v1/apis/a?consistency=stale')
  expect([stale.status, stale.headers['raftway-revision']]).toEqual([404, '0'])
  network.release(1)
  await running.settled()
  expect((await call(running.url(1), 'GET /v1/apis/a')).status).toBe(200)
})

test('a committed write is not reported as failed by a node that stops before it applied the write', async () => {
  await start({ bounds: { catchUpMs: 60_000 } })
  await network.hold(1)
  const waits = vi.spyOn(running.node(1).plane.node, 'waitForRevision')
  const pending = tryPut(running.url(1), 'apis/a', apiSpec('a'))
  await until(() => waits.mock.calls.length > 0)
  // A member stops as soon as it learns of its removal.
  expect((await call(running.url(0), 'DELETE /v1/cluster/members/n2')).status).toBe(200)
  expect((await pending).body).toMatchObject({ status: 504, code: 'TIMEOUT', revision: 1 })
})

test('a stale read causes no read barrier', async () => {
  await start()
  const barriers = vi.spyOn(running.node(1).plane.node, 'readBarrier')
  await call(running.url(1), 'GET /v1/config?consistency=stale')
  expect(barriers).not.toHaveBeenCalled()
  await call(running.url(1), 'GET /v1/config')
  expect(barriers).toHaveBeenCalledOnce()
})
