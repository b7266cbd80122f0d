// Goal: a server that is slow to begin the TLS handshake is abandoned in time, but not too early. Method: a server accepts
// connections, and begins their handshakes only when the test says so.
import { once } from 'node:events'
import { createServer as createHttpsServer, get } from 'node:https'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { connectWithin } from '#shared/net/connect-within.ts'
import { TestAuthority } from '../../gateway/support/test-authority.ts'

async function busyServer() {
  const { certificate: cert, key } = await (await TestAuthority.make('busy')).issue(['busy.test'])
  const secure = createHttpsServer({ cert, key }, (_request, response) => response.end())
  const waiting: Socket[] = []
  const server = createServer({ pauseOnConnect: true }, (socket) => waiting.push(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    for (const socket of waiting) socket.destroy()
    server.close()
  })
  const { port } = server.address() as AddressInfo // A TCP server has a TCP address.
  return {
    call(ms: number, handshakeMs?: number) {
      const request = get({ host: '127.0.0.1', port, agent: false, rejectUnauthorized: false })
      connectWithin(request, ms, handshakeMs)
      return once(request, 'response')
    },
    serve: () => waiting.forEach((socket) => secure.emit('connection', socket)),
  }
}

test('a handshake with its own timeout may outlast the connect timeout', async () => {
  const server = await busyServer()
  const patient = server.call(500, 60_000)
  await expect(server.call(600)).rejects.toThrow('no connection in 600 ms')
  server.serve()
  expect(await patient).toMatchObject([{ statusCode: 200 }])
})

test('a handshake ends after its own timeout', async () => {
  const server = await busyServer()
  await expect(server.call(60_000, 50)).rejects.toThrow('no TLS handshake in 50 ms')
})
