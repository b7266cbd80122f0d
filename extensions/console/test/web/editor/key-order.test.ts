import { expect, test } from 'vitest'
import { inDocumentedOrder, placedEdit } from '#extensions/console/web/editor/schema/key-order.ts'
import { readDraft } from '#extensions/console/web/editor/text/draft.ts'
import { editText } from '#extensions/console/web/editor/text/edit-text.ts'
import { canonical } from '#shared/text/canonical-json.ts'
import { API, SCHEMAS } from './schemas.ts'

test('a stored definition is shown in the documented order, with unknown fields last', () => {
  const spec = {
    hosts: ['a.example.com'],
    routes: [{ path: '/a', match: 'exact', methods: ['GET'], later: null }],
    upstream: { targets: [{ url: 'http://a', weight: 2 }], balance: 'ip-hash' },
    plugins: {
      'rate-limit': { limits: [{ name: 'a', limit: 1, window: '1ms', by: 'ip' }] },
      cache: false,
    },
  }
  const shown = inDocumentedOrder(SCHEMAS, { kind: 'Api', name: 'a', spec: canonical(spec) })
  expect(JSON.stringify(shown.spec)).toBe(JSON.stringify(spec))
})

test('an edit creates missing parents at their documented position', () => {
  const text = 'spec:\n  routes:\n    - path: /a\n      plugins: {}\n'
  const edit = { path: ['spec', 'routes', 0, 'rewrite', 'prefix'], value: '/b' }
  expect(
    editText(text, placedEdit(SCHEMAS, { schema: API, value: readDraft(text).value }, edit)),
  ).toBe(
    'spec:\n  routes:\n    - path: /a\n      rewrite:\n        prefix: /b\n      plugins: {}\n',
  )
})
