// @module-tag slow
import { connect, type Socket } from 'node:net'
import { once } from 'node:events'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Logger } from '#shared/base/logger.ts'
import { apiSpec, call } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { until } from '../../kit/until.ts'

// The server around the calls: limits, failures, start and stop.

let running: Cluster
let log: { readonly level: string; readonly fields: object; readonly message: string }[]

const logger: Logger = {
  debug() {},
  info: (fields, message) => {
    // Successful calls are logged too, but that is the audit log, tested elsewhere.
    if (!('audit' in fields)) log.push({ level: 'info', fields, message })
  },
  warn: (fields, message) => log.push({ level: 'warn', fields, message }),
  error: (fields, message) => log.push({ level: 'error', fields, message }),
}

beforeEach(async () => {
  log = []
  running = await startCluster(1, { logger, bounds: { bodyBytesMax: 1_000 } })
  log.length = 0
})

afterEach(() => running.close())

/** Sends raw bytes. Resolves with everything that came until the server closed the connection. */
function dial(): { readonly socket: Socket; readonly text: () => string } {
  const socket = connect({ port: Number(new URL(running.url(0)).port), host: '127.0.0.1' })
  let text = ''
  socket.on('data', (data) => {
    text += data.toString()
  })
  socket.on('error', () => {})
  return { socket, text: () => text }
}

test('a body with a Content-Length above the limit is refused before it is sent', async () => {
  const { socket, text } = dial()
  socket.write('PUT /v1/apis/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1001\r\n\r\n')
  await until(() => text().includes('BODY_TOO_LARGE'))
  expect(text()).toMatch(/^HTTP\/1\.1 413 /)
  expect(text()).toMatch(/Connection: close/i)
  socket.write('x'.repeat(1_001))
  await once(socket, 'close')
})

test('a client that sends Expect: 100-continue is answered immediately', async () => {
  const { socket, text } = dial()
  const head = 'PUT /v1/apis/a HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n'
  socket.write(`${head}Content-Length: 1001\r\n\r\n`)
  await until(() => text().includes('BODY_TOO_LARGE'))
  expect(text()).not.toContain('100 Continue')
  socket.destroy()
  const small = dial()
  small.socket.write(`${head}Content-Type: application/json\r\nContent-Length: 2\r\n\r\n`)
  await until(() => small.text().includes('100 Continue'))
  small.socket.write('{}')
  await until(() => small.text().includes('INVALID_DEFINITION'))
  small.socket.destroy()
})

test('a body that exceeds the limit while it arrives is refused', async () => {
  const { socket, text } = dial()
  socket.write('PUT /v1/apis/a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n')
  for (let i = 0; i < 5; i++) socket.write(`100\r\n${' '.repeat(256)}\r\n`)
  await until(() => text().includes('BODY_TOO_LARGE'))
  expect(text()).toMatch(/^HTTP\/1\.1 413 /)
  socket.write('0\r\n\r\n')
  await once(socket, 'close')
  expect(running.node(0).state.revision).toBe(0)
})

test('invalid HTTP, and a head above the limit, get a response, then the connection closes', async () => {
  for (const [bytes, status, code] of [
    ['rubbish\r\n\r\n', 400, 'BAD_REQUEST'],
    [
      `GET / HTTP/1.1\r\nHost: localhost\r\nX: ${'x'.repeat(40_000)}\r\n\r\n`,
      431,
      'HEAD_TOO_LARGE',
    ],
  ] as const) {
    const { socket, text } = dial()
    socket.write(bytes)
    await once(socket, 'close')
    expect(text()).toMatch(new RegExp(`^HTTP/1\\.1 ${status} `))
    expect(JSON.parse(text().split('\r\n\r\n')[1] ?? '')).toMatchObject({ status, code })
    expect(text()).toMatch(/Raftway-Revision: 0/)
  }
})

test('an internal error is written to the log, and not shown to the client', async () => {
  await call(running.url(0), 'PUT /v1/apis/a', { json: { spec: apiSpec('a') } })
  const { store } = running.node(0).server
  await store.written(1)
  await store.close()
  const reply = await call(running.url(0), 'GET /v1/history')
  expect(reply.body).toMatchObject({ status: 500, code: 'INTERNAL', issues: [] })
  expect(reply.text).not.toMatch(/not open|\.ts/)
  expect(log).toMatchObject([
    {
      level: 'error',
      fields: { call: 'GET /v1/history', error: expect.stringContaining('not open') },
    },
  ])
})

test('errors of clients are not logged', async () => {
  await call(running.url(0), 'PUT /v1/apis/a', { json: {} })
  await call(running.url(0), 'GET /nothing')
  expect(log).toEqual([])
})

test('a node without a cluster answers only health checks', async () => {
  const { url } = await running.start('n2', { join: ['127.0.0.1:1'] })
  for (const line of [
    'GET /v1/apis',
    'PUT /v1/apis/a',
    'GET /v1/watch',
    'POST /v1/cluster/leader',
  ]) {
    const reply = await call(url, line)
    expect(reply.body).toMatchObject({ status: 503, code: 'NOT_FORMED' })
    expect(reply.headers['retry-after']).toBe('1')
  }
  expect((await call(url, 'GET /healthz')).status).toBe(200)
  expect((await call(url, 'GET /metrics')).status).toBe(200)
  expect((await call(url, 'GET /v1/cluster')).status).toBe(200)
  const ready = await call(url, 'GET /readyz')
  expect([ready.status, ready.body.reason]).toEqual([503, 'the node has not joined a cluster yet'])
})

test('responses forbid scripts, framing, content sniffing and caching', async () => {
  const { headers } = await call(running.url(0), 'GET /v1/apis')
  expect(headers).toMatchObject({
    'content-security-policy': "default-src 'none';frame-ancestors 'none'",
    'x-content-type-options': 'nosniff',
    'x-frame-options': 'SAMEORIGIN',
    'cache-control': 'no-store',
  })
  expect(headers['x-powered-by']).toBeUndefined()
})

test('closing answers a write that waits for gateways, and refuses the next one', async () => {
  const json = { revision: 0, hash: '0'.repeat(64), version: '1', quarantined: [] }
  await call(running.url(0), 'POST /v1/gateways/g/report', { json })
  const line = 'PUT /v1/apis/a?wait=applied&timeoutMs=60000'
  const pending = call(running.url(0), line, { json: { spec: apiSpec('a') } })
  await until(async () => {
    const { text } = await call(running.url(0), 'GET /metrics')
    return text.includes('raftway_writes_waiting 1')
  })
  const closing = running.node(0).stop()
  expect((await pending).body.rollout).toMatchObject({ gateways: 1, applied: 0 })
  await closing
  await expect(call(running.url(0), 'GET /healthz')).rejects.toThrow(/ECONNREFUSED/)
})

test('an address in use fails the start', async () => {
  const again = running.start('n2', { api: { host: '127.0.0.1', port: running.node(0).apiPort } })
  await expect(again).rejects.toThrow(/EADDRINUSE/)
})
