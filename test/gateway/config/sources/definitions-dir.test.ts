// @module-tag slow
import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  DefinitionsDirectory,
  type DirectoryConfig,
} from '#gateway/config/sources/definitions-dir.ts'
import { readableJson } from '#shared/text/canonical-json.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let directory: string
let reader: DefinitionsDirectory | null = null
let configs: DirectoryConfig[]
let errors: { readonly fields: object; readonly message: string }[]

beforeEach(() => {
  directory = temporaryFolder()
  configs = []
  errors = []
})

afterEach(async () => {
  await reader?.stop()
})

async function start(path = directory, group = 'default', emptiedMs = 600_000): Promise<void> {
  const logger: Logger = {
    debug() {},
    info() {},
    warn() {},
    error: (fields, message) => void errors.push({ fields, message }),
  }
  reader = new DefinitionsDirectory(path, logger, (config) => void configs.push(config), {
    group,
    emptiedMs,
  })
  await reader.start()
}

async function write(path: string, text: string): Promise<void> {
  await mkdir(join(directory, path, '..'), { recursive: true })
  await writeFile(join(directory, path), text)
}

function definition(name: string, path: string): object {
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  return { kind: 'Api', name, spec: { routes: [{ path }], upstream } }
}

function names(): string[] {
  return (configs.at(-1)?.texts ?? []).map((text) => (JSON.parse(text) as { name: string }).name)
}

test('reads files written by nodes, with their revision', async () => {
  const numbers = { revision: 41, createdRevision: 7 }
  await write('api/a.json', readableJson({ ...definition('a', '/a'), ...numbers }))
  await write('api/b.json', readableJson({ ...definition('b', '/b'), ...numbers }))
  await write('REVISION', '42\n')
  await start()
  expect(configs).toHaveLength(1)
  expect(configs[0]?.revision).toBe(42)
  expect(JSON.parse(configs[0]?.texts[0] ?? '')).toMatchObject(numbers)
})

test('reads hand-written files: YAML, several definitions in one file, any subdirectory', async () => {
  await write(
    'team/pets.yaml',
    'kind: Api\nname: a\nspec:\n  routes: [{ path: /a }]\n  upstream: u\n',
  )
  await write(
    'more.yml',
    'kind: Upstream\nname: u\nspec: { targets: [{ url: "http://h:1" }] }\n---\nkind: Api\nname: b\nspec: { routes: [{ path: /b }], upstream: u }\n',
  )
  await write('notes.txt', 'not read')
  await start()
  expect(names().toSorted()).toEqual(['a', 'b', 'u'])
})

test('a changed file changes the config', async () => {
  await write('a.json', JSON.stringify(definition('a', '/a')))
  await start()
  await write('b.json', JSON.stringify(definition('b', '/b')))
  await until('the second', () => names().length === 2)
  expect(configs.at(-1)?.revision).toBe(2)
  await rm(join(directory, 'a.json'))
  await until('the removal', () => names().join() === 'b')
  await write('b.json.new', JSON.stringify(definition('b', '/elsewhere')))
  await rename(join(directory, 'b.json.new'), join(directory, 'b.json'))
  await until('the replacement', () => configs.at(-1)?.texts[0]?.includes('/elsewhere'))
})

test('one invalid file keeps the old config, and the log has every issue', async () => {
  await write('a.json', JSON.stringify(definition('a', '/a')))
  await start()
  await write('b.json', JSON.stringify({ ...definition('b', '/b'), spek: {} }))
  await write('c.json', '{ not json')
  await write('d.json', JSON.stringify(definition('a', '/again')))
  await until('the refusal', () => JSON.stringify(errors).includes('c.json') && errors.length > 0)
  const issues = JSON.stringify(errors.at(-1)?.fields)
  expect(issues).toMatch(/"path":"spek".*?b\.json:1:\d+"/)
  expect(issues).toContain('c.json:1:3')
  expect(issues).toMatch(/Api\/a comes twice: .*a\.json:1:1 and .*d\.json:1:1/)
  expect(configs).toHaveLength(1)
  await rm(join(directory, 'b.json'))
  await rm(join(directory, 'c.json'))
  await writeFile(join(directory, 'd.json'), JSON.stringify(definition('d', '/d')))
  await until('the repair', () => configs.length === 2)
  expect(names().toSorted()).toEqual(['a', 'd'])
})

test('definitions that do not compile together are refused together', async () => {
  const spec = { routes: [{ path: '/a' }], upstream: 'missing' }
  await write('a.json', JSON.stringify({ kind: 'Api', name: 'a', spec }))
  await expect(start()).rejects.toMatchObject({
    code: 'INVALID_DEFINITION',
    message: expect.stringMatching(/a\.json:1:\d+: spec\.upstream: .*missing/) as string,
  })
  expect(configs).toHaveLength(0)
})

test.for([
  ['a path that is not there', 'later', /cannot read .*later: no such file/],
  ['a folder without a file of definitions', '.', /contains no \*\.yaml/],
  ['a file that is no definition', 'notes.txt', /notes\.txt:1:1: must be an object/],
] as const)('%s fails startup', async ([, path, reason]) => {
  await write('notes.txt', 'no definition')
  await expect(start(join(directory, path))).rejects.toThrow(reason)
})

test('a file that is emptied and then written keeps its definitions meanwhile', async () => {
  await write('a.yaml', JSON.stringify(definition('a', '/a')))
  await write('b.yaml', JSON.stringify(definition('b', '/b')))
  await start()
  await write('a.yaml', '')
  // A second reader sees the change at least as late as the first.
  const seen: DirectoryConfig[] = []
  const other = new DefinitionsDirectory(directory, SILENT, (config) => void seen.push(config))
  await other.start()
  await write('b.yaml', JSON.stringify(definition('b', '/other')))
  await until(() => seen.length === 2)
  await other.stop()
  await write('a.yaml', JSON.stringify(definition('a', '/new')))
  await until(() => configs.at(-1)?.texts[0]?.includes('/new'))
  expect(configs.map(({ texts }) => texts.length)).toEqual([2, 2])
})

test('a file that stays empty loses its definitions', async () => {
  await write('a.yaml', JSON.stringify(definition('a', '/a')))
  await write('b.yaml', JSON.stringify(definition('b', '/b')))
  await start(directory, 'default', 1)
  await write('a.yaml', '')
  await expect.poll(names).toEqual(['b'])
})

test('an empty config from a node is a valid config', async () => {
  await write('REVISION', '7\n')
  await start()
  expect(configs).toMatchObject([{ revision: 7, texts: [] }])
})

test('reads a ConfigMap mounted by Kubernetes, and its next version', async () => {
  const mount = async (version: string, path: string): Promise<void> => {
    await write(`${version}/a.yaml`, `${JSON.stringify(definition('a', path))}\n---\n`)
    await symlink(version, join(directory, '..data_tmp'))
    await rename(join(directory, '..data_tmp'), join(directory, '..data'))
  }
  await mount('..2026_01', '/a')
  await symlink('..data/a.yaml', join(directory, 'a.yaml'))
  await write('.github/workflows/ci.yaml', 'on: push\n')
  await start()
  expect(names()).toEqual(['a'])
  await mount('..2026_02', '/next')
  await until('the next version', () => configs.at(-1)?.texts[0]?.includes('/next'))
  expect(errors).toEqual([])
})

test('reads a single file, which may be a list or an export, and its replacement', async () => {
  const file = join(directory, 'all.json')
  await write('all.json', JSON.stringify({ revision: 3, definitions: [definition('a', '/a')] }))
  await write('other.json', '{ not read')
  await start(file)
  expect(names()).toEqual(['a'])
  await write('next', JSON.stringify([definition('b', '/b'), definition('c', '/c')]))
  await rename(join(directory, 'next'), file)
  await until('the replacement', () => names().join() === 'b,c')
})

test('deleted files leave the config unchanged, and are logged once', async () => {
  await write('sub/a.json', JSON.stringify(definition('a', '/a')))
  await start(join(directory, 'sub'))
  await rename(join(directory, 'sub'), join(directory, 'away'))
  await until('the message', () => errors.length === 1)
  await rename(join(directory, 'away'), join(directory, 'sub'))
  await write('sub/b.json', JSON.stringify(definition('b', '/b')))
  await until('the return', () => names().length === 2)
  expect(configs).toHaveLength(2)
  expect(errors).toHaveLength(1)
})

test('a gateway takes only its own group from the files', async () => {
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  for (const name of ['a', 'b']) {
    await write(
      `${name}-targets.json`,
      JSON.stringify({ kind: 'Upstream', name: `${name}-targets`, spec: upstream }),
    )
    const spec = { groups: [name], routes: [{ path: '/' }], upstream: `${name}-targets` }
    await write(`${name}.json`, JSON.stringify({ kind: 'Api', name, spec }))
  }
  await start(directory, 'b')
  expect(names().toSorted()).toEqual(['b', 'b-targets'])
})
