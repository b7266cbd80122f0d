// @module-tag slow
import { expect, test } from 'vitest'
import { PurgeLog, PURGES_KNOWN_MAX } from '../plugin/store/worker-cache.ts'
import { withPurge } from '../purge-list.ts'
import { type PurgeSpec } from '../plugin/purge.ts'
import { AUTHENTICATING_API, indexOf, storedAt } from '#test/shared/routing/group-indexes.ts'
import { hashed } from '#shared/routing/groups/group-index.ts'
import { parseChange } from '#gateway/base/definition-text.ts'
import { runToEnd } from '#shared/base/steps.ts'

function told(log: PurgeLog, purges: PurgeSpec['purges'], forgotten = 0): PurgeLog {
  const spec = { forgotten, purges }
  log.adopt(
    parseChange([JSON.stringify({ kind: 'Purge', name: 'recent', spec, revision: 1 })]).puts,
  )
  return log
}

const PAGE = { api: 'shop', url: 'http://shop.example/products/7?a=1', tags: ['product-7', 'home'] }

test.each([
  [{}, true],
  [{ api: 'shop' }, true],
  [{ api: 'other' }, false],
  [{ tag: 'product-7' }, true],
  [{ tag: 'home' }, true],
  [{ tag: 'product' }, false],
  [{ prefix: '/products/' }, true],
  [{ prefix: '/products/7?a=1' }, true],
  [{ prefix: '/products/7?a=12' }, false],
  [{ prefix: '/product-' }, false],
  // Equivalent escapes do not protect a response from a purge.
  [{ prefix: '/%70roducts/' }, true],
  [{ prefix: 'http://shop.example/products/' }, true],
  [{ prefix: 'http://SHOP.example/' }, true],
  [{ prefix: 'http://shop.example' }, true],
  [{ prefix: 'https://shop.example/' }, false],
  [{ api: 'shop', tag: 'home', prefix: '/products/' }, true],
  [{ api: 'shop', tag: 'other', prefix: '/products/' }, false],
  [{ api: 'other', tag: 'home' }, false],
])('a purge of %j drops a response: %s', (selection, isGone) => {
  const log = told(new PurgeLog(), [{ at: 5, ...selection }])
  expect(log.newest).toBe(5)
  expect(log.covers(PAGE, 4)).toBe(isGone)
  expect(log.covers(PAGE, 5)).toBe(false)
})

test('a response whose URL is spelled another way is dropped with the others', () => {
  const log = told(new PurgeLog(), [{ at: 5, prefix: '/products/' }])
  const url = 'http://shop.example/%70roducts/7'
  expect(log.covers({ ...PAGE, url }, 4)).toBe(true)
  expect(log.covers({ ...PAGE, url: 'http://shop.example/%2Fproducts/7' }, 4)).toBe(false)
})

test('later purges are added to earlier ones, and old lists change nothing', () => {
  const log = told(new PurgeLog(), [{ at: 5, tag: 'a' }])
  told(log, [
    { at: 5, tag: 'a' },
    { at: 7, tag: 'home' },
  ])
  told(log, [{ at: 5, tag: 'a' }])
  expect(log.newest).toBe(7)
  expect(log.covers(PAGE, 6)).toBe(true)
  expect(log.covers(PAGE, 7)).toBe(false)
  expect(log.covers({ ...PAGE, tags: ['a'] }, 4)).toBe(true)
})

test('a worker that missed forgotten purges drops all that it had then', () => {
  const log = told(new PurgeLog(), [{ at: 5, tag: 'a' }])
  told(log, [{ at: 9, tag: 'b' }], 8)
  expect(log.covers({ ...PAGE, tags: [] }, 7)).toBe(true)
  expect(log.covers({ ...PAGE, tags: [] }, 8)).toBe(false)
})

test('a worker that knows the forgotten purges keeps what they did not select', () => {
  const log = told(new PurgeLog(), [
    { at: 5, tag: 'a' },
    { at: 8, tag: 'b' },
  ])
  told(log, [{ at: 9, tag: 'c' }], 8)
  expect(log.covers(PAGE, 1)).toBe(false)
  expect(log.covers({ ...PAGE, tags: ['a'] }, 1)).toBe(true)
})

test('responses older than the oldest purge that a worker remembers are dropped', () => {
  const log = new PurgeLog()
  for (let at = 1; at <= PURGES_KNOWN_MAX + 10; at += 200) {
    told(
      log,
      Array.from({ length: 200 }, (_, i) => ({ at: at + i, tag: `t${at + i}` })),
    )
  }
  expect(log.covers(PAGE, 1)).toBe(true)
  expect(log.covers(PAGE, log.newest - 10)).toBe(false)
})

test('other definitions are ignored', () => {
  const log = new PurgeLog()
  log.adopt(parseChange(['{"kind":"Api","name":"shop","spec":{}}', 'no definition']).puts)
  expect(log.newest).toBe(0)
})

test('purges in other groups never clear the cache of a connected worker, but of one that missed too many', () => {
  const index = indexOf([
    AUTHENTICATING_API,
    { ...AUTHENTICATING_API, name: 'other', spec: { ...AUTHENTICATING_API.spec, groups: ['b'] } },
  ])
  const texts = () => index.definitionsOf('default').map(({ text }) => text)
  const [connected, away] = [new PurgeLog(), new PurgeLog()]
  let spec: PurgeSpec = { forgotten: 0, purges: [] }
  for (let at = 1; at <= 350; at++) {
    spec = withPurge(spec, at === 10 ? { api: 'shop', tag: 'sale' } : { api: 'other' }, at)
    const definition = hashed(storedAt({ kind: 'Purge', name: 'recent', spec }, at))
    runToEnd(index.apply([{ op: 'put', definition }]))
    connected.adopt(parseChange(texts()).puts)
  }
  away.adopt(parseChange(texts()).puts)
  const onSale = { ...PAGE, tags: ['sale'] }
  expect([connected.covers(PAGE, 0), connected.covers(onSale, 0), away.covers(onSale, 0)]).toEqual([
    false,
    true,
    true,
  ])
})

test('an API that returns to the group brings the purges that the worker has missed', () => {
  const log = told(new PurgeLog(), [{ at: 9, api: 'other' }])
  told(log, [{ at: 5, api: 'shop' }])
  expect([log.newest, log.covers(PAGE, 4)]).toEqual([9, true])
})
