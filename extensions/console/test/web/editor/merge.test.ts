// Goal: two users who edit the same definition lose nothing. Method: a table, then random changes of both.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { mergeChanges } from '#extensions/console/web/editor/merge.ts'

const BEFORE = {
  labels: { team: 'pets' },
  spec: { upstream: 'pets', routes: [{ path: '/a/' }, { path: '/b/' }, { path: '/c/' }] },
}

type Api = { labels?: object; spec: { upstream: string; routes: object[]; plugins?: object } }

function changed(change: (api: Api) => void): Api {
  const api: Api = structuredClone(BEFORE)
  change(api)
  return api
}

describe('changes of two users', () => {
  test('to different fields are both kept', () => {
    const mine = changed((api) => {
      api.spec.plugins = { 'key-auth': {} }
      api.spec.routes[2] = { path: '/c/', methods: ['GET'] }
    })
    const theirs = changed((api) => {
      delete api.labels
      api.spec.routes.shift()
    })
    expect(mergeChanges({ before: BEFORE, mine, theirs })).toEqual({
      clashes: [],
      value: {
        spec: {
          upstream: 'pets',
          routes: [{ path: '/b/' }, { path: '/c/', methods: ['GET'] }],
          plugins: { 'key-auth': {} },
        },
      },
    })
  })

  test('who each add a route keep both routes', () => {
    const mine = changed(({ spec }) => spec.routes.push({ path: '/mine/' }))
    const theirs = changed(({ spec }) => spec.routes.push({ path: '/theirs/' }))
    const { value, clashes } = mergeChanges({ before: BEFORE, mine, theirs })
    expect(clashes).toEqual([])
    expect((value as Api).spec.routes.slice(3)).toEqual([{ path: '/theirs/' }, { path: '/mine/' }])
  })

  test('to the same field are a conflict that shows both values', () => {
    const mine = changed(({ spec }) => (spec.upstream = 'mine'))
    const theirs = changed(({ spec }) => (spec.upstream = 'theirs'))
    const path = ['spec', 'upstream']
    const { value, clashes } = mergeChanges({ before: BEFORE, mine, theirs })
    expect(clashes).toEqual([{ path, before: 'pets', mine: 'mine', theirs: 'theirs' }])
    expect((value as Api).spec.upstream).toBe('mine')
  })

  test('conflict if one deletes what the other changes', () => {
    const mine = changed(({ spec }) => spec.routes.splice(1, 1))
    const theirs = changed(({ spec }) => (spec.routes[1] = { path: '/b2/' }))
    expect(mergeChanges({ before: BEFORE, mine, theirs }).clashes).toHaveLength(1)
  })
})

const json = fc.letrec<{ value: unknown }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.integer({ min: 0, max: 3 }),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('value'), { maxKeys: 3 }),
  ),
})).value

test('if only one user changed anything, the merge equals that change', () => {
  fc.assert(
    fc.property(json, json, (before, after) => {
      expect(mergeChanges({ before, mine: after, theirs: before })).toEqual({
        value: after,
        clashes: [],
      })
      expect(mergeChanges({ before, mine: before, theirs: after })).toEqual({
        value: after,
        clashes: [],
      })
    }),
  )
})
