import { describe, expect, test } from 'vitest'
import { planChanges } from '#cli/plan.ts'
import { userPart } from '#shared/definitions/comparable.ts'

const definition = (name: string, url: string, more: object = {}) => ({
  kind: 'Upstream',
  name,
  spec: { targets: [{ url }] },
  ...more,
})

describe('a plan', () => {
  const standing = [
    definition('a', 'http://a', { revision: 3, createdRevision: 1 }),
    definition('b', 'http://b', { revision: 4, createdRevision: 4 }),
    definition('c', 'http://c', { revision: 5, createdRevision: 5 }),
  ]

  test('distinguishes created, changed and unchanged, in file order', () => {
    const wanted = [
      definition('d', 'http://d'),
      definition('b', 'http://new'),
      definition('a', 'http://a'),
    ]
    const plan = planChanges(wanted, standing, null)
    expect(plan.map(({ name, change }) => [name, change])).toEqual([
      ['d', 'created'],
      ['b', 'changed'],
      ['a', 'unchanged'],
    ])
  })

  test('deletes other definitions only if requested', () => {
    const wanted = [definition('a', 'http://a')]
    expect(planChanges(wanted, standing, null)).toHaveLength(1)
    const pruned = planChanges(wanted, standing, () => true)
    expect(pruned.map(({ name, change }) => [name, change])).toEqual([
      ['a', 'unchanged'],
      ['b', 'deleted'],
      ['c', 'deleted'],
    ])
  })

  test('ignores the order of members, and empty labels', () => {
    const wanted = [
      {
        kind: 'Upstream',
        name: 'a',
        labels: {},
        spec: { x: 2, targets: [{ weight: 1, url: 'http://a' }] },
      },
    ]
    const same = [
      { kind: 'Upstream', name: 'a', spec: { targets: [{ url: 'http://a', weight: 1 }], x: 2 } },
    ]
    expect(planChanges(wanted, same, () => true)[0]?.change).toBe('unchanged')
  })

  test('notices changed labels and the order of lists', () => {
    const was = { kind: 'Upstream', name: 'a', labels: { team: 'x' }, spec: { list: [1, 2] } }
    const change = (wanted: typeof was): string | undefined =>
      planChanges([wanted], [was], null)[0]?.change
    expect(change({ ...was, labels: { team: 'y' } })).toBe('changed')
    expect(change({ ...was, spec: { list: [2, 1] } })).toBe('changed')
    expect(change(was)).toBe('unchanged')
  })

  test('distinguishes kinds with the same name', () => {
    const wanted = [{ kind: 'Api', name: 'a', spec: {} }]
    expect(planChanges(wanted, standing, null)[0]?.change).toBe('created')
  })
})

test('the user part of a definition has no revisions', () => {
  const stored = definition('a', 'http://a', {
    revision: 3,
    createdRevision: 1,
    labels: { x: 'y' },
  })
  expect(Object.keys(userPart(stored))).toEqual(['kind', 'name', 'labels', 'spec'])
})
