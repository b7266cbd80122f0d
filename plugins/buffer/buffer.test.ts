import { expect, onTestFinished, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import buffer from './plugin.ts'
import { openRaw, readUntil } from '#test/gateway/support/raw-client.ts'

const CHUNKED = 'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n'

test('a chunked body reaches the target with its length', async () => {
  await using gateway = await testPlugin(buffer, { bytesMax: 10 })
  expect((await gateway.send(CHUNKED, '5\r\nhello\r\n3\r\nyou\r\n0\r\n\r\n')).status).toBe(200)
  expect(gateway.target.requests.map(({ raw }) => raw).join('')).toMatch(
    /\r\nContent-Length: 8\r\n(?:[^]*\r\n)?\r\nhelloyou$/i,
  )
  expect(gateway.target.requests.map(({ raw }) => raw).join('')).not.toMatch(/transfer-encoding/i)
})

test('a body that is too large is refused before the target is called', async () => {
  await using gateway = await testPlugin(buffer, { bytesMax: 4 })
  expect((await gateway.send(CHUNKED, '5\r\nhello\r\n0\r\n\r\n')).code).toBe('BODY_TOO_LARGE')
  expect(gateway.target.requests).toEqual([])
})

test('an empty body has the length 0, and a request without one stays as it is', async () => {
  await using gateway = await testPlugin(buffer, { bytesMax: 4 })
  await gateway.send(CHUNKED, '0\r\n\r\n')
  expect(gateway.target.requests[0]?.raw).toMatch(/\r\nContent-Length: 0\r\n/i)
  await gateway.get()
  expect(gateway.target.requests[1]?.raw).not.toMatch(/content-length|transfer-encoding/i)
})

test('`larger: stream` collects only what fits, so a cancelled upload of that size never reaches the target', async () => {
  const bytesMax = 64 * 1_024 * 1_024
  await using gateway = await testPlugin(buffer, { bytesMax, larger: 'stream' })
  const begin = async (path: string, length: number, more = '') => {
    const socket = await openRaw(gateway.port)
    onTestFinished(() => void socket.destroy())
    socket.write(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n${more}\r\n`)
    return socket
  }
  const paths = () =>
    gateway.target.requests.map(({ raw }) => raw).map((head) => head.split(' ')[1])
  const collect = async (path: string) => {
    const socket = await begin(path, bytesMax, 'Expect: 100-continue\r\n')
    await readUntil(socket, (text) => text.includes('100 Continue'))
    return socket
  }
  const larger = await begin('/larger', bytesMax + 1)
  larger.write('a')
  await expect.poll(paths).toContain('/larger')
  const cancelled = await collect('/cancelled')
  const crowded = await begin('/crowded', 2)
  crowded.write('a')
  await expect.poll(paths).toContain('/crowded')
  cancelled.end('a')
  await expect.poll(() => gateway.records().map(({ path }) => path)).toContain('/cancelled')
  const next = await collect('/next')
  expect(paths().filter(Boolean)).toEqual(['/larger', '/crowded'])
  for (const socket of [larger, crowded, next]) socket.destroy()
})
