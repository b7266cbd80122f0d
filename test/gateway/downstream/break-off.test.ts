import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { breakOff } from '#gateway/http/break-off.ts'
import { until } from '../../kit/until.ts'

test('a socket that is in the middle of ending is closed, and does not leak', async () => {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {})
  onTestFinished(() => void client.destroy())
  const [socket] = (await once(server, 'connection')) as [Socket]
  const events: string[] = []
  socket.on('error', ({ message }) => events.push(message)).on('close', () => events.push('close'))
  socket.end()
  process.nextTick(() => breakOff(socket))
  await until('an event', () => events.length > 0)
  expect(events).toEqual(['close'])
})
