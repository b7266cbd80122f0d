// @module-tag slow
import { Ajv2020 } from 'ajv/dist/2020.js'
import { expect, test } from 'vitest'
import { raftway, type Ran } from './terminal.ts'

const schema = (...args: readonly string[]): Promise<Ran> => raftway(['schema', ...args])

test('a part of a kind is listed field by field', async () => {
  const { out } = await schema('api', 'spec.routes')
  expect(out).toMatch(
    /^Paths and conditions.+\nlist of object\n\nFIELD +TYPE +DESCRIPTION\npath \* +string +Depends on /,
  )
  expect(out).toMatch(/\nmatch +prefix \| text-prefix \| exact/)
  expect((await schema('api', 'spec.plugins.jwt.keys')).out).toMatch(/\njwks +string/)
  expect((await schema('upstream', 'spec.timeouts.connect')).out).toContain('Default 3s')
})

test('an unknown field gets a suggestion', async () => {
  const { exit, said } = await schema('api', 'spec.plugins.jvt')
  expect([exit, said.split('\n')[0]]).toEqual([
    2,
    'spec.plugins.jvt is not a field; did you mean "jwt"?',
  ])
})

test('the list of plugins says what each one does', async () => {
  const { out } = await schema('api', 'spec.plugins')
  expect(out).toMatch(/\ncache +object \| false +Caches responses/)
  expect(out).not.toMatch(/false *$/m)
})

test.each([
  ['script', 'spec.plugins.script of an Api', 'source *'],
  ['rewrite', 'spec.routes.rewrite of an Api', 'prefix'],
  ['version', 'spec.version of an Api', 'value *'],
  ['hostHeader', 'spec.hostHeader of an Upstream', ''],
])('%s is found without its kind', async (name, place, field) => {
  const { out } = await schema(name)
  expect(out).toContain(`${place}\n`)
  expect(out).toContain(field)
})

test('an unknown name gets a suggestion', async () => {
  expect((await schema('upstraem')).said).toContain('did you mean "upstream"?')
})

test('a misspelt plugin gets a suggestion', async () => {
  const { exit, said } = await schema('cahce')
  expect([exit, said.split('\n')[0]]).toEqual([2, 'unknown kind "cahce", did you mean "cache"?'])
})

test('a kind is a table of the fields of its spec, and paths may be short', async () => {
  expect((await schema('plan')).out).toMatch(/^Plan: .+\n[^]*\nFIELD +TYPE +DESCRIPTION\npriority /)
  expect(await schema('plan', 'limits')).toEqual(await schema('plan', 'spec.limits'))
  expect((await schema('jwt', 'keys')).out).toMatch(
    /^spec.plugins.jwt.keys of an Api\n[^]*\njwks +string/,
  )
})

test('the JSON Schema accepts a file in place of a text', async () => {
  const ajv = new Ajv2020({
    strict: false,
    validateFormats: false,
    unicodeRegExp: false,
    code: { optimize: false },
  })
  const isValid = ajv.compile(JSON.parse((await schema('-o', 'json')).out))
  const accepts = (certificate: unknown): boolean =>
    isValid({ kind: 'Certificate', name: 'shop', spec: { certificate, key: { file: 'shop.key' } } })
  expect([{ file: 'shop.crt' }, '-----BEGIN CERTIFICATE-----'].map(accepts)).toEqual([true, true])
  expect([{}, { file: 1 }, { file: 'a', more: 1 }, 'not PEM'].filter(accepts)).toEqual([])
  const plugins = {
    validate: { openapi: { file: 'api.yaml' } },
    script: { source: { file: 'a.js' } },
  }
  const spec = { routes: [{ path: '/', plugins }], upstream: 'http://127.0.0.1:1' }
  expect(isValid({ kind: 'Api', name: 'shop', spec })).toBe(true)
})
