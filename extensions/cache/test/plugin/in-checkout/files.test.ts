// @module-tag slow
/** Goal: bodies above 64 KiB are stored in files, and reach clients unchanged. Method: whole gateways, and a real target. */
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { rm, truncate, writeFile } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { SmallDisk } from '#test/processes/chaos/small-disk.ts'
import { needs } from '#test/skips/needs.ts'
import { cacheBench } from './support.ts'
import { readAll } from '../support.ts'
import { until } from '#test/kit/until.ts'

const PUBLIC = { 'Cache-Control': 'public, max-age=60' }
const MIB = 1_048_576
const BODY = Buffer.from(
  Array.from({ length: MIB / 8 }, (_, at) => `${at}`.padStart(8, '.')).join(''),
)

describe.each([1, 2])('with %d workers', (workers) => {
  test('a large response is requested once, and ranges are served from its file', async () => {
    const bench = await cacheBench({ workers })
    bench.answer = (_request, response) => {
      response.writeHead(200, PUBLIC).write(BODY.subarray(0, 300_000))
      setTimeout(() => response.end(BODY.subarray(300_000)), 20)
    }
    const all = await Promise.all(Array.from({ length: 5 }, () => bench.get('/a')))
    for (const { body } of all) expect(body === BODY.toString()).toBe(true)
    const hits = await Promise.all(Array.from({ length: 5 }, () => bench.get('/a')))
    for (const { body, headers } of hits) {
      expect([headers['cache-status'], body === BODY.toString()]).toEqual(['raftway; hit', true])
    }
    const part = await bench.get('/a', { Range: 'bytes=200000-200007' })
    expect([part.status, part.body]).toEqual([206, BODY.toString('latin1', 200_000, 200_008)])
    const head = await bench.get('/a', {}, 'HEAD')
    expect([head.headers['content-length'], head.body]).toEqual([String(MIB), ''])
    expect(bench.reached).toHaveLength(1)
  })
})

test('a late client gets the beginning from the file, and the rest as it arrives', async () => {
  const bench = await cacheBench({ workers: 2 })
  let target: ServerResponse | null = null
  bench.answer = (_request, response) => {
    target = response
    response.writeHead(200, PUBLIC).write(BODY.subarray(0, 800_000))
  }
  const first = await bench.open('/a')
  let taken = 0
  first.on('data', (bytes: Buffer) => {
    taken += bytes.length
  })
  await until('most of the body', () => taken === 800_000)
  const late = await Promise.all(Array.from({ length: 5 }, () => bench.open('/a')))
  await Promise.all(late.map((response) => once(response, 'readable')))
  void target!.end(BODY.subarray(800_000))
  for (const { body } of await Promise.all(late.map(readAll))) {
    expect(body === BODY.toString()).toBe(true)
  }
  expect(bench.reached).toHaveLength(1)
})

test('a response whose file was removed is requested again', async () => {
  const bench = await cacheBench({ workers: 1 })
  bench.answer = (_request, response) => void response.writeHead(200, PUBLIC).end(BODY)
  await bench.get('/a')
  const directory = join(bench.dataDir, 'cache')
  expect(readdirSync(directory)).toHaveLength(1)
  await rm(directory, { recursive: true })
  const states: unknown[] = []
  for (let times = 0; times < 3; times++) {
    const { body, headers } = await bench.get('/a')
    expect(body === BODY.toString()).toBe(true)
    states.push(headers['cache-status'])
  }
  expect(states).toEqual(['raftway; fwd=miss', 'raftway; fwd=miss; stored', 'raftway; hit'])
  expect(bench.reached).toHaveLength(3)
})

test.each([0, 1_000])('a file that was truncated to %d bytes is not sent', async (bytes) => {
  const bench = await cacheBench({ workers: 1 })
  bench.answer = (_request, response) => void response.writeHead(200, PUBLIC).end(BODY)
  await expect.poll(async () => (await bench.get('/a')).headers['cache-status']).toContain('hit')
  const directory = join(bench.dataDir, 'cache')
  for (const name of readdirSync(directory)) await truncate(join(directory, name), bytes)
  const { body, headers } = await bench.get('/a')
  expect([headers['cache-status'], body === BODY.toString()]).toEqual(['raftway; fwd=miss', true])
})

test('a response is not stored while the disk is full', needs('root'), async () => {
  const disk = await SmallDisk.mount(join(tmpdir(), `raftway-cache-disk-${process.pid}`), 4)
  onTestFinished(() => disk.unmount())
  const bench = await cacheBench({ workers: 1, dataDir: disk.path })
  const sent = BODY.toString('latin1', 0, 100_000)
  bench.answer = (_request, response) => void response.writeHead(200, PUBLIC).end(sent)
  await disk.fill(0)
  for (let count = 1; count <= 3; count++) {
    expect((await bench.get('/a')).body === sent).toBe(true)
    expect(bench.reached).toHaveLength(count)
  }
  await disk.empty()
  await expect.poll(async () => (await bench.get('/b')).headers['cache-status']).toContain('hit')
})

test('without disk space, large responses pass through and small ones are stored', async () => {
  const bench = await cacheBench({ workers: 1, pluginOptions: { 'cache-disk-mib': 0 } })
  bench.answer = ({ url }, response) => {
    response.writeHead(200, PUBLIC).end(url === '/large' ? BODY : 'small')
  }
  for (const path of ['/large', '/large', '/small', '/small']) await bench.get(path)
  expect(bench.reached.map(({ url }) => url)).toEqual(['/large', '/large', '/small'])
})

test('without a cache directory, large responses pass through and small ones are stored', async () => {
  const bench = await cacheBench({ workers: 1 })
  await writeFile(join(bench.dataDir, 'cache'), 'in the way')
  bench.answer = ({ url }, response) => {
    response.writeHead(200, PUBLIC).end(url === '/large' ? BODY : 'small')
  }
  for (const path of ['/large', '/large', '/small', '/small']) {
    expect(await bench.get(path)).toMatchObject({ status: 200 })
  }
  expect(bench.reached.map(({ url }) => url)).toEqual(['/large', '/large', '/small'])
  const metrics = await fetch(`http://127.0.0.1:${bench.gateway.statusPort}/metrics`)
  const text = await metrics.text()
  expect(text).toMatch(/cache_not_stored_total\{reason="no-disk"\} [12]\n/)
  expect(text).toMatch(/cache_not_stored_total\{reason="too-large"\} 0\n/)
})
