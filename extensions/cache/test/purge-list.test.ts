import { expect, test } from 'vitest'
import { PURGES_KEPT_CHARS_MAX, withPurge } from '../purge-list.ts'
import {
  PURGES_KEPT_MAX,
  purgeSelectionSchema,
  purgeSpecSchema,
  type PurgeSpec,
} from '../plugin/purge.ts'

const NOTHING: PurgeSpec = { forgotten: 0, purges: [] }

test('purge numbers increase, even if the clock of the next leader is behind', () => {
  const first = withPurge(NOTHING, { api: 'a' }, 1_000)
  const second = withPurge(first, { tag: 't' }, 1_000)
  const third = withPurge(second, {}, 10)
  expect(third).toEqual({
    forgotten: 0,
    purges: [{ at: 1_000, api: 'a' }, { at: 1_001, tag: 't' }, { at: 1_002 }],
  })
})

test('the oldest purges are forgotten when there are too many', () => {
  let spec = NOTHING
  for (let at = 1; at <= PURGES_KEPT_MAX + 5; at++) spec = withPurge(spec, { api: 'a' }, at)
  const half = PURGES_KEPT_MAX / 2
  expect(spec).toMatchObject({ forgotten: half, known: PURGES_KEPT_MAX })
  expect(spec.purges[0]?.at).toBe(half + 1)
  expect(spec.purges).toHaveLength(half + 5)
  expect(withPurge({ forgotten: 500, purges: [] }, {}, 1).purges).toEqual([{ at: 501 }])
})

test('long purges are forgotten earlier, and the newest one always stays', () => {
  let spec = NOTHING
  for (let at = 1; at <= 100; at++) spec = withPurge(spec, { prefix: `/${'p'.repeat(1_000)}` }, at)
  expect(JSON.stringify(spec.purges).length).toBeLessThanOrEqual(PURGES_KEPT_CHARS_MAX)
  expect(spec.purges.at(-1)?.at).toBe(100)
  expect(spec.forgotten).toBe(100 - spec.purges.length)
  expect(purgeSpecSchema.safeParse(spec).success).toBe(true)
})

test.each([
  [{}, true],
  [{ api: 'shop', prefix: '/a?b=1', tag: 'x' }, true],
  [{ prefix: 'https://shop.example/a' }, true],
  [{ prefix: 'a' }, false],
  [{ prefix: '/a b' }, false],
  [{ prefix: '/ä' }, false],
  [{ tag: 'a,b' }, false],
  [{ tag: '' }, false],
  [{ url: '/a' }, false],
])('%j selects responses: %s', (selection, isGood) => {
  expect(purgeSelectionSchema.safeParse(selection).success).toBe(isGood)
})
