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
  expect((await schema('upstream', 'spec.timeouts.connectMs')).out).toContain('Default 3000')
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
