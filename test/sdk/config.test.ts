// Goal: the types of `raftway/config` accept what the schemas accept. Method: `tsc` checks this file, and the schemas check its values.
// @module-tag slow
import { readFileSync } from 'node:fs'
import { defineConfig, type ApiRoute, type Definition } from 'raftway/config'
import { expect, test } from 'vitest'
import { configTypes } from '#docs/generator/config-types.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'

const api = (route: ApiRoute): Definition<'Api'> => ({
  kind: 'Api',
  name: 'a',
  spec: { routes: [route], upstream: 'http://127.0.0.1:1' },
})

test('the built types match the schemas; `npm run setup` updates them', () => {
  for (const [name, text] of configTypes())
    expect(
      readFileSync(new URL(`../../sdk/config/generated/${name}`, import.meta.url), 'utf8'),
    ).toBe(text)
})

test('what the types accept is valid', () => {
  const definitions = defineConfig([
    api({ path: '/', methods: ['GET'], plugins: { 'key-auth': {}, cors: false } }),
    { kind: 'Defaults', name: 'default', spec: { errors: { statuses: { NOT_FOUND: 410 } } } },
    { kind: 'Plan', name: 'a', spec: { quotas: [{ name: 'a', limit: 1, period: 'day' }] } },
  ])
  expect([definitions].flat().filter((each) => !parseDefinition(each).ok)).toEqual([])
})

test('what the types reject is invalid', () => {
  const definitions = [
    // @ts-expect-error -- an unknown field
    api({ path: '/', method: ['GET'] }),
    // @ts-expect-error -- an unknown plugin
    api({ path: '/', plugins: { 'key-aut': {} } }),
    // @ts-expect-error -- an unknown option
    api({ path: '/', plugins: { 'key-auth': { header: 'a', heder: 'a' } } }),
    // @ts-expect-error -- a wrong type
    api({ path: '/', bodyBytesMax: '1' }),
    // @ts-expect-error -- an unknown choice
    api({ path: '/', match: 'suffix' }),
    // @ts-expect-error -- Defaults have nothing to disable
    defineConfig({ kind: 'Defaults', name: 'default', spec: { plugins: { cors: false } } }),
    // @ts-expect-error -- the spec of another kind
    defineConfig({ kind: 'Upstream', name: 'a', spec: { port: 1 } }),
  ]
  expect(definitions.filter((each) => parseDefinition(each).ok)).toEqual([])
})
