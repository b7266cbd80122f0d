// Goal: an edit in the form changes one value, and leaves the rest of the text unchanged. Method: tables of texts, then random
// definitions against plain objects.
// @module-tag slow
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { definitionYaml } from '#shared/definitions/definition-yaml.ts'
import { readDraft } from '#extensions/console/web/editor/text/draft.ts'
import { editText, rewriteText } from '#extensions/console/web/editor/text/edit-text.ts'

const TEXT = `# Owned by the pets team.
kind: Api
name: petstore
spec:
  upstream: pets # the old cluster

  routes:
    # Everything but orders.
    - path: /pets/
      match: prefix
    - { path: /orders/, methods: [GET] }


  plugins:
      # Odd, and mine.
    script:
      source: |
        // keep this
        export default {}
    unknown-plugin: { x: 1 }
`

describe('an edit of one value', () => {
  test('keeps every other line', () => {
    const edited = editText(TEXT, { path: ['spec', 'upstream'], value: 'new' })
    expect(edited).toBe(TEXT.replace('upstream: pets', 'upstream: new'))
    const route = editText(TEXT, { path: ['spec', 'routes', 0, 'path'], value: '/p/' })
    expect(route).toBe(TEXT.replace('/pets/', '/p/'))
  })

  test('inserts a new field in schema order, and creates its parents', () => {
    const order = ['path', 'match', 'methods']
    const path = ['spec', 'routes', 0, 'methods']
    expect(editText('spec:\n  routes:\n    - path: /\n', { path, value: ['GET'], order })).toBe(
      'spec:\n  routes:\n    - path: /\n      methods:\n        - GET\n',
    )
    const labels = { path: ['labels', 'team'], value: 'pets' }
    expect(editText('kind: Api\nspec: {}\n', labels)).toBe(
      'kind: Api\nspec: {}\nlabels:\n  team: pets\n',
    )
    const first = { path: ['labels'], value: { a: 'b' }, order: ['kind', 'labels', 'spec'] }
    expect(editText('kind: Api\nspec: {}\n', first)).toBe('kind: Api\nlabels:\n  a: b\nspec: {}\n')
    expect(editText('spec:\n', { path: ['spec', 'hosts', 0], value: 'a' })).toBe(
      'spec:\n  hosts:\n    - a\n',
    )
  })

  test('removes only the given field or element', () => {
    const path = ['spec', 'plugins', 'script']
    expect(parse(editText(TEXT, { path, value: undefined })).spec.plugins).toEqual({
      'unknown-plugin': { x: 1 },
    })
    const routes = { path: ['spec', 'routes', 0], value: undefined }
    expect(parse(editText(TEXT, routes)).spec.routes).toEqual([
      { path: '/orders/', methods: ['GET'] },
    ])
  })

  test('quotes strings that look like other types', () => {
    for (const value of ['true', '12', 'null', '', '*', '{{path.id}}', '- a', 'a: b', 'a #b', '~'])
      expect(parse(editText('a: x\n', { path: ['a'], value }))).toEqual({ a: value })
    expect(editText('a: 1e3\n', { path: ['a'], value: 1000 })).toBe('a: 1000\n')
  })

  test('does not change other fields that share the value through an alias', () => {
    const shared = 'a: &x { url: one }\nb: *x\nc: *x\n'
    expect(parse(editText(shared, { path: ['b', 'url'], value: 'two' }))).toEqual({
      a: { url: 'one' },
      b: { url: 'two' },
      c: { url: 'one' },
    })
    expect(parse(editText(shared, { path: ['a', 'url'], value: 'two' }))).toEqual({
      a: { url: 'two' },
      b: { url: 'one' },
      c: { url: 'one' },
    })
  })
})

describe('a text that is rewritten for a new value', () => {
  const json = fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      fc.string({ maxLength: 6 }),
      fc.integer(),
      fc.boolean(),
      fc.array(tie('value'), { maxLength: 4 }),
      fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd.e', '1'), tie('value'), { maxKeys: 4 }),
    ),
  })).value

  test('parses to exactly the new value, for any value', () => {
    fc.assert(
      fc.property(json, json, (before, after) => {
        const text = rewriteText(stringify({ spec: before }), { spec: after })
        expect(parse(text)).toEqual({ spec: after })
      }),
      { numRuns: 500 },
    )
  })

  test('keeps comments beside parts that stay', () => {
    const wanted = parse(TEXT)
    wanted.spec.routes.push({ path: '/new/' })
    delete wanted.spec.plugins['unknown-plugin']
    const text = rewriteText(TEXT, wanted)
    expect(parse(text)).toEqual(wanted)
    for (const comment of ['Owned by', 'the old cluster', 'Everything but', 'keep this'])
      expect(text).toContain(comment)
  })
})

describe('a draft', () => {
  test('escapes placeholders in its text, but not in its value', () => {
    const value = { kind: 'Api', name: 'a', spec: { '${KEY}': '$${A} ${b} ${c:-d}' } }
    const text = definitionYaml(value)
    expect(text).toContain('$${KEY}: $$${A} ${b} $${c:-d}')
    expect(readDraft(text).value).toEqual(value)
    expect(rewriteText(text, value)).toBe(text)
    const edited = editText(text, { path: ['spec', '${KEY}'], value: '${NEW}' })
    expect(parse(edited).spec).toEqual({ '$${KEY}': '$${NEW}' })
  })

  test('with a YAML syntax error keeps the previous value, and reports the location of the error', () => {
    const text = 'spec:\n  a: 1\n  a: 2\n'
    const draft = readDraft(text, { spec: {} })
    expect(draft.value).toEqual({ spec: {} })
    expect(draft.faults).toEqual([{ from: 15, to: 16, message: 'is a duplicate key' }])
  })
})
