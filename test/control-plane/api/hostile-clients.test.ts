// Goal: no client can stop a node by the way it sends requests. Method: real connections to the API, while another
// client writes.
// @module-tag isolated
// @module-tag slow
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { BodyBudget } from '#control-plane/api/bodies/body-budget.ts'
import { apiSpec, call } from '../../conformance/api-client.ts'
import { processorMs } from '../../processor-time.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { callAs } from '../../nodes/tokens.ts'
import { until } from '../../kit/until.ts'

const MIB = 1024 * 1024

let running: Cluster
const sockets: Socket[] = []

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  await running.close()
})

type Line = { readonly socket: Socket; readonly text: () => string }

function dial(): Line {
  const socket = connect({
    port: Number(new URL(running.url(0)).port),
    host: '127.0.0.1',
    noDelay: true,
  })
  sockets.push(socket)
  let text = ''
  socket.on('data', (data) => {
    text += data.toString()
  })
  socket.on('error', () => {})
  return { socket, text: () => text }
}

function head(line: string, length: number): string {
  return `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: ${length}\r\n\r\n`
}

test('a caller without rights is refused before it sends a body', async () => {
  running = await startCluster(1, { auth: 'on' })
  for (const length of [100, 10 * MIB]) {
    const { socket, text } = dial()
    socket.write(head('POST /v1/transactions', length))
    await until(() => text() !== '')
    expect(text()).toMatch(/^HTTP\/1\.1 401 /)
  }
})

test('a client that sends Expect: 100-continue gets 100 only if it is authorized', async () => {
  running = await startCluster(1, { auth: 'on' })
  const ask = head('POST /v1/transactions', MIB).replace('\r\n', '\r\nExpect: 100-continue\r\n')
  const stranger = dial()
  stranger.socket.write(ask)
  await until(() => stranger.text().includes('UNAUTHENTICATED'))
  expect(stranger.text()).not.toContain('100 Continue')
  const admin = dial()
  admin.socket.write(ask.replace('\r\n', `\r\nAuthorization: Bearer ${running.adminToken}\r\n`))
  await until(() => admin.text().includes('100 Continue'))
})

test('a body whose end arrives byte by byte costs no extra processor time', async () => {
  running = await startCluster(1)
  const drip = async (length: number): Promise<number> => {
    const { socket, text } = dial()
    const last = 3_000
    socket.write(head('PUT /v1/apis/a', length) + ' '.repeat(length - last))
    const ms = await processorMs(async () => {
      for (let at = 0; at < last; at++) {
        socket.write(' ')
        await new Promise(setImmediate)
      }
      await until(() => text().startsWith('HTTP/1.1 '))
    })
    return ms
  }
  await drip(4_000)
  for (const length of [60_000, MIB]) {
    const short = await drip(4_000)
    expect(await drip(length), `${length} bytes`).toBeLessThan(3 * short)
  }
})

test('unfinished bodies share a bound, and other clients can still write', async () => {
  running = await startCluster(1)
  const before = process.memoryUsage().arrayBuffers
  const lines = Array.from({ length: 150 }, dial)
  const unfinished = Buffer.alloc(MIB - 1, ' ')
  for (const { socket } of lines) {
    socket.write(head('PUT /v1/apis/a', MIB))
    socket.write(unfinished)
  }
  await until(() => lines.some(({ text }) => text().includes('OVERLOADED')))
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(100 * MIB)
  const small = await call(running.url(0), 'PUT /v1/apis/a', { json: { spec: apiSpec('a') } })
  expect(small.status).toBe(201)
  // Stalled senders are refused first.
  const json = { spec: { ...apiSpec('a'), ignored: 'x'.repeat(MIB) } }
  await until(async () => (await call(running.url(0), 'PUT /v1/apis/a', { json })).status === 422)
})

test('a short body finds room when unfinished ones have just filled the bound', async () => {
  const budget = new BodyBudget(100)
  const [unfinished, short] = [budget.open(101), budget.open(2)]
  unfinished.add(Buffer.alloc(100))
  short.add(Buffer.from('{}'))
  short.end()
  expect(String(await short.whole)).toBe('{}')
  await expect(unfinished.whole).rejects.toMatchObject({ code: 'OVERLOADED' })
})

test('a client that pipelines requests and reads no responses is disconnected', async () => {
  running = await startCluster(1)
  const { socket, text } = dial()
  socket.write('GET /nothing HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(1_000))
  await once(socket, 'close')
  expect(text().split('UNKNOWN_CALL').length).toBeLessThan(100)
  expect((await call(running.url(0), 'GET /healthz')).status).toBe(200)
})

test('a refused client that keeps its side open is disconnected', async () => {
  running = await startCluster(1)
  const { port } = new URL(running.url(0))
  const requests = [
    'rubbish\r\n\r\n',
    `GET /healthz HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${MIB}\r\n\r\n`,
  ]
  const linger = async (request: string): Promise<void> => {
    const socket = connect({ port: Number(port), host: '127.0.0.1', allowHalfOpen: true })
    sockets.push(socket)
    socket.on('error', () => {})
    socket.write(request)
    await once(socket, 'data')
    // Only a write shows that the connection is closed.
    await until(() => {
      if (!socket.destroyed) socket.write(' ')
      return socket.destroyed
    })
  }
  await Promise.all(requests.map(linger))
  expect((await call(running.url(0), 'GET /healthz')).status).toBe(200)
})

test('unauthenticated connections never displace authenticated ones', async () => {
  running = await startCluster(1, { auth: 'on', bounds: { strangersMax: 10 } })
  const known = dial()
  const request = `GET /v1/apis/a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${running.adminToken}\r\n\r\n`
  known.socket.write(request)
  await until(() => known.text().includes('DEFINITION_NOT_FOUND'))
  const strangers: Line[] = []
  for (let at = 0; at < 30; at++) {
    const line = dial()
    strangers.push(line)
    // Half of them stay silent. The others send a request that needs no token.
    if (at % 2 === 0) line.socket.write('GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n')
    await once(line.socket, 'connect')
  }
  await until(() => strangers.filter(({ socket }) => !socket.destroyed).length === 10)
  expect((await callAs(running.adminToken, running.url(0), 'GET /v1/apis')).status).toBe(200)
  expect(known.socket.destroyed).toBe(false)
  known.socket.write(request)
  await until(() => known.text().split('DEFINITION_NOT_FOUND').length === 3)
})
