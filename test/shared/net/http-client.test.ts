import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTcpServer, type AddressInfo, type Server } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { closePool, httpRequest } from '#shared/net/http-client.ts'
import { withPrecondition } from '#shared/process/precondition.ts'

const CALL = { guard: null, timeoutMs: 30_000, responseBytesMax: 100 }

async function hostOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a response beyond the bound fails the call, unless it may be truncated', async () => {
  const url = `http://${await hostOf(createServer((_, response) => response.write('x'.repeat(101))))}`
  await expect(httpRequest({ ...CALL, url })).rejects.toThrow('too large')
  expect(await httpRequest({ ...CALL, url, truncates: true })).toMatchObject({ status: 200 })
})

test('redirects are followed only on request', async () => {
  const server = createServer(({ url }, response) =>
    response.writeHead(url === '/' ? 302 : 200, { location: '/b' }).end(url),
  )
  const url = `http://${await hostOf(server)}`
  expect(await httpRequest({ ...CALL, url })).toMatchObject({ status: 302 })
  expect(await httpRequest({ ...CALL, url, followsRedirects: true })).toMatchObject({ text: '/b' })
})

test.each([{}, { pool: {} }])('the timeout includes the TLS handshake: %j', async (pooled) => {
  const url = `https://${await hostOf(createTcpServer())}`
  const sent = httpRequest({ ...CALL, ...pooled, url, timeoutMs: 50 })
  await expect(sent).rejects.toMatchObject({ name: 'TimeoutError' })
  await closePool(pooled.pool ?? {})
})

test.each([
  [{ method: 'GET' }, 200],
  [{ method: 'POST', isIdempotent: true }, 200],
  [{ method: 'POST' }, 'UND_ERR_SOCKET'],
])('if a server closes a connection just as it is reused, %j gets %s', async (call, outcome) => {
  const used = new WeakSet<object>()
  const server = createServer(({ socket }, response) => {
    if (used.has(socket)) socket.destroy()
    else response.end()
    used.add(socket)
  })
  const pool = {}
  onTestFinished(() => closePool(pool))
  const pooled = {
    ...CALL,
    ...call,
    url: `http://${await hostOf(server)}`,
    pool,
    connectionsMax: 1,
  }
  await httpRequest(pooled)
  const second = await httpRequest(pooled).then(
    ({ status }) => status,
    ({ code }: { readonly code: string }) => code,
  )
  expect(second).toBe(outcome)
})

test.each([{}, { pool: {} }])('cancelled work opens no connection: %j', async (pooled) => {
  const server = createServer((_, response) => response.end())
  let connections = 0
  server.on('connection', () => connections++)
  const call = { ...CALL, ...pooled, url: `http://${await hostOf(server)}` }
  const reason = new Error('cancelled')
  await expect(httpRequest({ ...call, signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
  const fail = (): void => {
    throw reason
  }
  await expect(withPrecondition(fail, () => httpRequest(call))).rejects.toBe(reason)
  // Connections are accepted in order, so an earlier one would be counted by now.
  await withPrecondition(fail, () =>
    withPrecondition(null, () => httpRequest({ ...call, pool: {} })),
  )
  expect(connections).toBe(1)
  server.closeAllConnections()
})
