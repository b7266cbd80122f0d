import { expect, onTestFinished, test } from 'vitest'
import { openRaw, readUntil } from '../../gateway/support/raw-client.ts'
import { pluginBench } from '../../gateway/support/plugin-bench.ts'

const CHUNKED = 'POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n'

test('a chunked body reaches the target with its length', async () => {
  const bench = await pluginBench({ buffer: { bytesMax: 10 } })
  expect((await bench.ask(CHUNKED, '5\r\nhello\r\n3\r\nyou\r\n0\r\n\r\n')).status).toBe(200)
  expect(bench.reached.join('')).toMatch(/\r\nContent-Length: 8\r\n(?:[^]*\r\n)?\r\nhelloyou$/i)
  expect(bench.reached.join('')).not.toMatch(/transfer-encoding/i)
})

test('a body that is too large is refused before the target is called', async () => {
  const bench = await pluginBench({ buffer: { bytesMax: 4 } })
  expect((await bench.ask(CHUNKED, '5\r\nhello\r\n0\r\n\r\n')).code).toBe('BODY_TOO_LARGE')
  expect(bench.reached).toEqual([])
})

test('an empty body has the length 0, and a request without one stays as it is', async () => {
  const bench = await pluginBench({ buffer: { bytesMax: 4 } })
  await bench.ask(CHUNKED, '0\r\n\r\n')
  expect(bench.reached[0]).toMatch(/\r\nContent-Length: 0\r\n/i)
  await bench.get()
  expect(bench.reached[1]).not.toMatch(/content-length|transfer-encoding/i)
})

test('`larger: stream` collects only what fits, so a cancelled upload of that size never reaches the target', async () => {
  const bytesMax = 64 * 1_024 * 1_024
  const bench = await pluginBench({ buffer: { bytesMax, larger: 'stream' } })
  const begin = async (path: string, length: number, more = '') => {
    const socket = await openRaw(bench.worker.port)
    onTestFinished(() => void socket.destroy())
    socket.write(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n${more}\r\n`)
    return socket
  }
  const paths = () => bench.reached.map((head) => head.split(' ')[1])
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
  await expect.poll(() => bench.worker.allRecords().map(({ path }) => path)).toContain('/cancelled')
  const next = await collect('/next')
  expect(paths().filter(Boolean)).toEqual(['/larger', '/crowded'])
  for (const socket of [larger, crowded, next]) socket.destroy()
})
