import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { FastConnection } from '#control-plane/api/fast-path/connection.ts'
import { API_HEADERS_MS_MAX } from '#control-plane/limits.ts'

test('a connection without a first request is kept until the request header timeout', async () => {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  onTestFinished(() => void client.destroy())
  const [socket] = (await once(server, 'connection')) as [Socket]
  let isHandedOver = false
  const connection = new FastConnection({
    socket,
    bodyBytesMax: 1_000,
    keepAliveMs: 5_000,
    takes: () => true,
    serve: () => {},
    handOver: () => {
      isHandedOver = true
    },
    onGone: () => {},
  })
  const openedMs = performance.now()
  connection.sweep(openedMs + API_HEADERS_MS_MAX - 1_000)
  expect(isHandedOver).toBe(false)
  connection.sweep(openedMs + API_HEADERS_MS_MAX + 1)
  expect(isHandedOver).toBe(true)
})
