import { expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { importedYaml } from '../yaml.ts'

test('comments appear above the field that they describe', () => {
  const spec = { hosts: ['a.example'], routes: [{ path: '/a' }, { path: '/b', methods: ['GET'] }] }
  const text = importedYaml([
    {
      kind: 'Api',
      name: 'shop',
      spec,
      comments: [
        { path: [], text: 'From kong.yml.' },
        { path: ['spec', 'hosts'], text: 'Was a pattern.\nDecide.' },
        { path: ['spec', 'routes', 1], text: 'The second.' },
        { path: ['spec', 'routes', 1, 'methods'], text: 'Only these.' },
      ],
    },
    { kind: 'Upstream', name: 'orders', spec: { targets: ['http://orders:80'] } },
  ])
  expect(text).toBe(`# From kong.yml.
kind: Api
name: shop
spec:
  # Was a pattern.
  # Decide.
  hosts:
    - a.example
  routes:
    - path: /a
    # The second.
    - path: /b
      # Only these.
      methods:
        - GET
---
kind: Upstream
name: orders
spec:
  targets:
    - http://orders:80
`)
  expect(parseDocument(text.split('---')[0] ?? '').toJS()).toEqual({
    kind: 'Api',
    name: 'shop',
    spec,
  })
})
