import { expect, test } from 'vitest'
import { groupByCause } from '#extensions/console/web/overview/causes.ts'

test('problems share a row if a chain of causes connects them, and the worst leads', () => {
  const problems = [
    { name: 'certificate', severity: 'warning', causes: ['Certificate/a'] },
    { name: 'other target', severity: 'warning', causes: ['Upstream/b', 'http://x'] },
    { name: 'cart', severity: 'bad', causes: ['Api/cart', 'Upstream/b'] },
    { name: 'shop', severity: 'bad', causes: ['Api/shop', 'Upstream/a'] },
    { name: 'first', severity: 'accent' },
    { name: 'second', severity: 'accent' },
    { name: 'target', severity: 'bad', causes: ['Upstream/a', 'http://x'] },
  ] as const
  expect(groupByCause(problems).map((row) => row.map(({ name }) => name))).toEqual([
    ['cart', 'shop', 'target', 'other target'],
    ['certificate'],
    ['first'],
    ['second'],
  ])
})
