import { expect, test } from 'vitest'
import { placeIssues } from '#extensions/console/web/editor/text/positions.ts'

const TEXT =
  'kind: Api\nlabels:\n  a.b: 1\nspec:\n  routes:\n    - path: pets\n      match: exact\n'

test.each([
  ['a value, with its name', 'spec.routes.0.path', 'path: pets', 'wrong'],
  ['a name with a dot', 'labels.a.b', 'a.b: 1', 'wrong'],
  ['a list by its name', 'spec.routes', 'routes', 'wrong'],
  ['what is missing, at the part that lacks it', 'spec.upstream', 'spec', 'spec.upstream: wrong'],
  ['an element by its first line', 'spec.routes.0', 'path: pets', 'wrong'],
  ['the whole by its first line', '', 'kind: Api', 'wrong'],
])('an issue marks %s', (_what, path, marked, message) => {
  const [place] = placeIssues(TEXT, [{ path, message: 'wrong' }])
  expect([TEXT.slice(place?.from, place?.to), place?.message]).toEqual([marked, message])
})
