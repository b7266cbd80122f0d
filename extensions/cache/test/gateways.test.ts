// @module-tag slow
/** Goal: after a purge no client gets an old response, whatever the gateway was doing. Method: whole gateways with two workers. */
import type { ServerResponse } from 'node:http'
import { expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PurgeSpec } from '../plugin/purge.ts'
import { cacheBench, type CacheBench } from './plugin/in-checkout/support.ts'
import { until } from '#test/kit/until.ts'

const STORED = { 'Cache-Control': 'max-age=60', 'Cache-Tag': 'home, product-7' }

function purge(purges: PurgeSpec['purges'], forgotten = 0): DefinitionInput {
  return { kind: 'Purge', name: 'recent', spec: { forgotten, purges } }
}

/** Writes the list of purges as a node does, and waits until the gateway has it. */
async function apply({ node }: CacheBench, list: DefinitionInput): Promise<void> {
  await node.reported(await node.putUnchecked(list))
}

async function started(): Promise<CacheBench> {
  const bench = await cacheBench()
  bench.answer = (_request, response) => {
    response.writeHead(200, STORED).end(`${bench.reached.length}`)
  }
  return bench
}

/** Connections are spread over the workers. */
async function bodies(bench: CacheBench, path = '/a'): Promise<ReadonlySet<string>> {
  const all = await Promise.all(Array.from({ length: 12 }, () => bench.get(path)))
  return new Set(all.map(({ body }) => body))
}

test('a purge drops what it selects in all workers, and nothing else', async () => {
  const bench = await started()
  expect(await bodies(bench, '/a')).toEqual(new Set(['1']))
  await apply(
    bench,
    purge([
      { at: 1, tag: 'other' },
      { at: 2, prefix: '/b' },
    ]),
  )
  expect(await bodies(bench, '/a')).toEqual(new Set(['1']))
  await apply(bench, purge([{ at: 3, api: 'shop', tag: 'product-7' }]))
  expect(await bodies(bench, '/a')).toEqual(new Set(['2']))
  await apply(bench, purge([{ at: 4 }]))
  expect(await bodies(bench, '/a')).toEqual(new Set(['3']))
})

test('a response that was requested before a purge is delivered, and not stored', async () => {
  const bench = await started()
  const late: ServerResponse[] = []
  bench.answer = (_request, response) => void late.push(response)
  const first = bench.get('/a')
  await until('the request', () => late.length === 1)
  await apply(bench, purge([{ at: 1 }]))
  late[0]?.writeHead(200, STORED).end('old')
  expect((await first).body).toBe('old')
  const second = bench.get('/a')
  await until('the next request', () => late.length === 2)
  late[1]?.writeHead(200, STORED).end('new')
  expect((await second).body).toBe('new')
  expect(await bodies(bench)).toEqual(new Set(['new']))
})

test('a gateway that was offline purges when it reconnects', async () => {
  const bench = await started()
  await bodies(bench)
  bench.node.disconnect()
  expect(await bodies(bench)).toEqual(new Set(['1']))
  const revision = await bench.node.putUnchecked(purge([{ at: 7, tag: 'home' }]))
  await bench.node.reconnect()
  await bench.node.reported(revision)
  expect(await bodies(bench)).toEqual(new Set(['2']))
})

test('a gateway that missed more purges than are kept drops everything', async () => {
  const bench = await started()
  await bodies(bench)
  await apply(bench, purge([{ at: 9, tag: 'other' }], 8))
  expect(await bodies(bench)).toEqual(new Set(['2']))
})

test('a purge of something else does not keep a response from being stored', async () => {
  const bench = await started()
  const late: ServerResponse[] = []
  bench.answer = (_request, response) => void late.push(response)
  const first = bench.get('/a')
  await until('the request', () => late.length === 1)
  await apply(bench, purge([{ at: 1, tag: 'other' }]))
  late[0]?.writeHead(200, STORED).end('same')
  await first
  expect(await bodies(bench)).toEqual(new Set(['same']))
  expect(late).toHaveLength(1)
})
