// Goal: compression is cheap for small bodies, and large ones of one API do not delay those of another.
import { randomBytes } from 'node:crypto'
import { brotliDecompressSync, gunzipSync, gzipSync, zstdDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import type { RequestContext } from '#gateway/request/context.ts'
import { COMPRESSED_AT_ONCE_BYTES_MAX, compressWhole } from '../codecs.ts'
import { PoolTurns } from '../pool-turns.ts'
import { reusedGzip } from '../reused-gzip.ts'
import { bodyBench } from '#test/gateway/support/body-bench.ts'

const TEXT = Buffer.from(JSON.stringify(Array.from({ length: 50_000 }, (_, at) => at)))
const SIZES = [COMPRESSED_AT_ONCE_BYTES_MAX, 0, 1, 10_000, 1_008, 1_009]

test('Node still lets one gzip context compress many bodies, and none affects the next', () => {
  const gzip = reusedGzip({ level: 4 }, COMPRESSED_AT_ONCE_BYTES_MAX)
  const bodies = SIZES.flatMap((size) => [TEXT.subarray(0, size), randomBytes(size)])
  const results = bodies.map((body) => gzip(body) ?? Buffer.alloc(0))
  expect(results.map((each) => gunzipSync(each).toString('hex'))).toEqual(
    bodies.map((body) => body.toString('hex')),
  )
  expect(results[0]?.length).toBe(gzipSync(bodies[0] ?? '', { level: 4 }).length)
  expect(gzip(TEXT)).toBeNull()
})

test.each([
  ['gzip', gunzipSync],
  ['br', brotliDecompressSync],
  ['zstd', zstdDecompressSync],
] as const)('%s: complete bodies of any size can be read', (coding, decompress) => {
  for (const size of [...SIZES, TEXT.length]) {
    const body = TEXT.subarray(0, size)
    expect(decompress(compressWhole(coding, body)).toString()).toBe(body.toString())
  }
})

test("a block waits for a few blocks of another API, not for that API's backlog", () => {
  const turns = new PoolTurns()
  const [started, releases]: [string[], (() => void)[]] = [[], []]
  for (const api of [...Array.from({ length: 100 }, () => 'busy'), 'other']) {
    const context = {
      route: { api, traits: { team: 'default' } },
      identity: null,
      exchange: { clientAddress: '127.0.0.1' },
    }
    turns.add(context as RequestContext, 32 * 1_024, (release) => {
      started.push(api)
      releases.push(release)
    })
  }
  expect(started).toHaveLength(4)
  for (const release of releases) release()
  expect(started).toHaveLength(101)
  expect(started.indexOf('other')).toBeLessThan(7)
})

test('responses that fail or are abandoned give their turns in the pool back', async () => {
  const damaged = gzipSync(TEXT).fill(255, 20_000)
  const bench = await bodyBench({ compress: {} }, (response, request) => {
    const isDamaged = request.headers['x-damaged'] !== undefined
    const coding = isDamaged ? { 'Content-Encoding': 'gzip' } : {}
    response.writeHead(200, { 'Content-Type': 'text/plain', ...coding })
    response.end(isDamaged ? damaged : TEXT)
  })
  const { url } = bench.worker
  for (let round = 0; round < 8; round++) {
    const headers = { 'accept-encoding': 'identity', 'x-damaged': '1' }
    await expect(fetch(url, { headers }).then((each) => each.text())).rejects.toThrow(TypeError)
    await (await fetch(url)).body?.cancel()
  }
  const texts = await Promise.all(Array.from({ length: 12 }, async () => (await fetch(url)).text()))
  expect(texts.every((text) => text === TEXT.toString())).toBe(true)
})
