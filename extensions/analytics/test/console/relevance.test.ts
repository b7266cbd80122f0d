// @module-tag browser
import { expect, test } from 'vitest'
import { isRelevant } from '../../console/relevance.ts'

const CHANGES = [
  'Defaults/default',
  'Api/shop',
  'Api/idle',
  'Upstream/carts',
  'Upstream/unused',
  'Consumer/ann',
  'Plan/gold',
  'Plan/free',
  'Certificate/www',
  'Token/ci',
]
const OF_SHOP = ['Defaults/default', 'Api/shop', 'Upstream/carts']

test.each([
  [[], [...OF_SHOP, 'Plan/gold', 'Plan/free', 'Certificate/www']],
  [['api:shop'], OF_SHOP],
  [['consumer:ann'], [...OF_SHOP, 'Consumer/ann', 'Plan/gold']],
  [['upstream:Upstream/unused'], ['Defaults/default', 'Api/shop', 'Upstream/unused']],
])('a chart with the filters %j marks %j', (filters, expected) => {
  const subject = { filters, apis: ['shop'], consumers: [], references: new Set(['carts', 'gold']) }
  const marked = CHANGES.filter((change) => {
    const [kind = '', name = ''] = change.split('/')
    return isRelevant({ op: 'put', kind, name, effect: 'changed' }, subject)
  })
  expect(marked).toEqual(expected)
})
