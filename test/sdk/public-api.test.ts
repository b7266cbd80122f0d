// Goal: the public entries are documented, and change only on purpose. Method: read their declarations from the sources.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { formatSnapshot, readEntries } from '#docs/generator/public-api.ts'

const entries = readEntries()
const names = entries.flatMap((entry) => entry.names)

test('the snapshot has every name and signature; `npm run docs` updates it', () => {
  const committed = readFileSync(new URL('../../sdk/api.txt', import.meta.url), 'utf8')
  expect(formatSnapshot(entries)).toBe(committed)
})

test('only six entries are public', () => {
  const promised = entries.filter(({ isInternal }) => !isInternal).map(({ name }) => name)
  expect(promised).toEqual(['plugin', 'schemas', 'extension', 'config', 'client', 'testing'])
})

test('guides, examples and the templates of commands mention no internal entry', () => {
  const internal = entries.filter(({ isInternal }) => isInternal).map(({ name }) => name)
  const mention = new RegExp(`raftway/(${internal.join('|')})['"\`]`)
  const cwd = join(import.meta.dirname, '../..')
  const files = globSync('{cli,docs/guides,docs/reference,examples}/**/*.{md,ts}', { cwd })
  expect(files.filter((file) => mention.test(readFileSync(join(cwd, file), 'utf8')))).toEqual([])
})

test('every entry states its purpose, and every public name has a docstring', () => {
  expect(entries.filter(({ purpose }) => purpose === '').map(({ name }) => name)).toEqual([])
  expect(names.filter(({ description }) => description === '').map(({ name }) => name)).toEqual([])
})

test.each([
  'AddressThrottle',
  'BoundedMap',
  'RequestState',
  'Setup',
  'authorize',
  'compileQuotas',
  'compileRegex',
  'compileValue',
  'defineCall',
  'defineClientCommand',
  'defineExtension',
  'definePlugin',
  'defineService',
  'enforceOption',
  'errorReply',
  'httpRequest',
  'rateLimit',
  'secretNameSchema',
  'startThread',
  'withReason',
])('%s has an example', (name) => {
  expect(names.find((each) => each.name === name)?.example).toContain(name)
})

test.each(entries)('raftway/$name exports no value that the snapshot lacks', async (entry) => {
  const values = entry.names.filter(({ signature }) => !/^(type|interface) /.test(signature))
  const loaded: object = await import(`raftway/${entry.name}`)
  expect(Object.keys(loaded).toSorted()).toEqual(values.map(({ name }) => name).toSorted())
})

test('raftway/plugin stays small enough to read at once', () => {
  expect(entries.find(({ name }) => name === 'plugin')?.names.length).toBeLessThanOrEqual(60)
})
