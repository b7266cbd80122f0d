// Goal: forwarded requests, with everything in their bodies, go only to members, not to every holder of a certificate.
// @module-tag slow
import { createServer as createPlainServer, type Server } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { FORWARD_CONNECTIONS_MAX, LeaderClient } from '#control-plane/api/cluster/leader-client.ts'
import { NOT_CONNECTED, type ForwardedRequest } from '#control-plane/api/cluster/forward.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { freePort } from '#test/free-port.ts'
import { anAuthority, aPair, TestCredentials, TestRevocations } from '../../tls/certificates.ts'

const closing: (() => unknown)[] = []
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

const PLANE = { state: { membershipOf: () => 'member' as const } }

/** A leader that responds with the request's body. */
async function startEcho(): Promise<{ server: Server; origin: string; connections: () => number }> {
  let connections = 0
  const server = createPlainServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => void chunks.push(chunk))
    request.on('end', () => response.setHeader('ETag', '"7"').end(Buffer.concat(chunks)))
  })
  server.on('connection', () => void connections++)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  closing.push(() => server.close())
  const { port } = server.address() as AddressInfo
  return { server, origin: `http://127.0.0.1:${port}`, connections: () => connections }
}

function put(origin: string, body: string): ForwardedRequest {
  const signal = AbortSignal.timeout(10_000)
  const bytes = Buffer.from(body)
  return { origin, method: 'PUT', target: '/v1/x', headers: {}, body: bytes, signal }
}

test('calls share a bounded pool of connections, and each one gets its own response', async () => {
  const { origin, connections } = await startEcho()
  const client = new LeaderClient({ tls: null, clock: SYSTEM_CLOCK, plane: PLANE })
  closing.push(() => client.close())
  const bodies = Array.from({ length: 300 }, (_, at) => 'x'.repeat(at * 20) + at)
  const answers = await Promise.all(bodies.map((body) => client.send(put(origin, body))))
  expect(answers.map(({ body }) => body)).toEqual(bodies.map((body) => Buffer.from(body)))
  expect(answers[0]).toMatchObject({ status: 200, headers: { etag: '"7"' } })
  await client.send(put(origin, 'later'))
  expect(connections()).toBe(FORWARD_CONNECTIONS_MAX)
})

test('an aborted call fails at once, even if it still waits for a connection', async () => {
  const { server, origin } = await startEcho()
  server.removeAllListeners('request')
  const client = new LeaderClient({ tls: null, clock: SYSTEM_CLOCK, plane: PLANE })
  closing.push(() => client.close())
  for (let i = 0; i < FORWARD_CONNECTIONS_MAX; i++) client.send(put(origin, 'a')).catch(() => {})
  const abort = new AbortController()
  const waiting = client.send({ ...put(origin, 'b'), signal: abort.signal })
  abort.abort(new Error('another node leads'))
  await expect(waiting).rejects.toThrow('another node leads')
})

test('a broken connection fails its pending calls; the next call gets a new one', async () => {
  const { server, origin } = await startEcho()
  const client = new LeaderClient({ tls: null, clock: SYSTEM_CLOCK, plane: PLANE })
  closing.push(() => client.close())
  server.once('request', (request) => request.socket.destroy())
  const calls = ['a', 'b', 'c'].map((body) => client.send(put(origin, body)))
  const outcomes = await Promise.allSettled(calls)
  expect(outcomes.map(({ status }) => status)).toContain('rejected')
  expect((await client.send(put(origin, 'd'))).body).toEqual(Buffer.from('d'))
})

test('without a connection the error says that nothing was sent', async () => {
  const client = new LeaderClient({ tls: null, clock: SYSTEM_CLOCK, plane: PLANE })
  closing.push(() => client.close())
  const nobody = `http://127.0.0.1:${await freePort()}`
  await expect(client.send(put(nobody, 'a'))).rejects.toMatchObject({ code: NOT_CONNECTED })
})

test('over TLS only a current member is accepted as the leader', async () => {
  const authority = await anAuthority()
  const credentials = new TestCredentials(authority, await aPair(authority, { nodeId: 1 }))
  const tls = {
    credentials,
    revocations: new TestRevocations(),
    given: null,
    forBrowsers: null,
    allowsPlainHttp: false,
  }
  const plane = {
    state: { membershipOf: (id: number) => (id === 2 ? 'member' : 'stranger') },
  } as const
  const client = new LeaderClient({ tls, clock: SYSTEM_CLOCK, plane })
  closing.push(() => client.close())
  const bodies: string[] = []

  async function send(pair: { readonly key: string; readonly cert: string }): Promise<number> {
    const server = createServer(pair, (request, response) => {
      request.on('data', (bytes: Buffer) => void bodies.push(bytes.toString()))
      request.on('end', () => response.end('{}'))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    closing.push(() => server.close())
    const { port } = server.address() as AddressInfo
    const { status } = await client.send({
      origin: `https://127.0.0.1:${port}`,
      method: 'PUT',
      target: '/v1/secrets/s',
      headers: {},
      body: Buffer.from('a secret'),
      signal: AbortSignal.timeout(5_000),
    })
    return status
  }

  // A certificate from a join token; its holder may never join.
  const stranger = await aPair(authority, { nodeId: 3, clusterId: null })
  await expect(send(stranger)).rejects.toThrow('n3 is not a member of this cluster')
  const gateway = await aPair(authority, { role: 'gateway', name: 'gw' })
  await expect(send(gateway)).rejects.toThrow(/purpose|not a node/)
  expect(bodies).toEqual([])
  expect(await send(await aPair(authority, { nodeId: 2 }))).toBe(200)
  expect(bodies).toEqual(['a secret'])
})
