import { expect, test } from 'vitest'
import { pluginBench } from './support.ts'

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
