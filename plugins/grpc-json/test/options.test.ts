// Goal: descriptors that cannot work are refused with the place and the remedy, and a binary file reaches every command.
// @module-tag slow
import { execFileSync } from 'node:child_process'
import { copyFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import {
  FileDescriptorSetSchema,
  MethodOptionsSchema,
  type FileDescriptorSet,
} from '@bufbuild/protobuf/wkt'
import { expect, test } from 'vitest'
import { schema } from '../options.ts'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { DESCRIPTORS, SHOP_FILE } from './shop-server.ts'

function changed(change: (set: FileDescriptorSet) => void): string {
  const set = fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTORS, 'base64'))
  change(set)
  return Buffer.from(toBinary(FileDescriptorSetSchema, set)).toString('base64')
}

/** Replaces the rule of shop.Admin/Reset. */
function withRule(get: string, body = '', responseBody = ''): string {
  const rule = new BinaryWriter().fork().tag(2, 2).string(get).tag(7, 2).string(body)
  const data = rule.tag(12, 2).string(responseBody).join().finish()
  const options = create(MethodOptionsSchema)
  options.$unknown = [{ no: 72_295_728, wireType: 2, data }]
  return changed(({ file }) => Object.assign(file.at(-1)?.service[1]?.method[0] ?? {}, { options }))
}

test.for<[string, string]>([
  ['is not base64: create it with `protoc --include_imports', 'shop.binpb'],
  ['is not a valid descriptor set', btoa('syntax = "proto3";')],
  [
    'lacks google/api/annotations.proto, which shop.proto imports',
    changed((set) => void (set.file = set.file.slice(-1))),
  ],
  ['has no method with an HTTP rule', changed((set) => void set.file.pop())],
  ['is larger than 720 KiB', 'A'.repeat(1_000_000)],
  ['shop.Admin/Reset: the path "a" must start with /', withRule('a')],
  ['is malformed at "/{id"', withRule('/a/{id')],
  ['GRPC_RULE_CHARS_MAX', withRule('/a'.repeat(257))],
  [
    'GRPC_NAME_CHARS_MAX',
    changed(({ file }) => Object.assign(file[0] ?? {}, { package: 'a'.repeat(513) })),
  ],
  [
    'has two fields with the number',
    changed(({ file }) => {
      const fields = file.at(-1)?.messageType[0]?.field ?? []
      fields.push(...fields.slice(0, 1))
    }),
  ],
  ['has more than one **', withRule('/**/a/**')],
  ['{name} is not a field of shop.Item', withRule('/a/{name}')],
  ['{tags} is a list, a map or a message', withRule('/a/{tags}')],
  ['the body "x" is not a field', withRule('/a', 'x')],
  ['the response_body "x" is not a field', withRule('/a', '', 'x')],
  [
    'several rules for GET /items/*, in shop.Shop/Get and shop.Admin/Reset',
    withRule('/items/{serial}'),
  ],
])('refuses descriptors: %s', ([message, descriptors]) => {
  expect(schema.safeParse({ descriptors }).error?.issues).toMatchObject([
    { path: ['descriptors'], message: expect.stringContaining(message) },
  ])
})

test('only the rules of the chosen services count, and an unknown service is refused', () => {
  const descriptors = withRule('a')
  expect(schema.safeParse({ descriptors, services: ['shop.Shop'] }).error).toBeUndefined()
  expect(schema.safeParse({ descriptors, services: ['Shop'] }).error?.issues).toMatchObject([
    { path: ['services', 0], message: 'is not a service in descriptors: write shop.Shop' },
  ])
})

test('{file: PATH} reads the binary file, in YAML and in TypeScript, and base64 works as in an export', async () => {
  const folder = temporaryFolder()
  await copyFile(SHOP_FILE, join(folder, 'shop.binpb'))
  const define = (descriptors: unknown): string => {
    const routes = [{ path: '/', plugins: { 'grpc-json': { descriptors } } }]
    return JSON.stringify({
      kind: 'Api',
      name: 'a',
      spec: { routes, upstream: 'http://shop.test' },
    })
  }
  for (const [name, text] of Object.entries({
    'a.yaml': define({ file: 'shop.binpb' }),
    'a.ts': `export default [${define({ file: 'shop.binpb' })}]`,
    'a.json': define(DESCRIPTORS),
  })) {
    await writeFile(join(folder, name), text)
    expect(await raftway(['validate', '-f', join(folder, name)])).toMatchObject({
      exit: 0,
      said: '',
    })
  }
})

test('the library loads only when a definition uses the plugin', () => {
  const script = `await import('#bin/modules.ts')
    const { example, schema } = await import('#plugins/grpc-json/options.ts')
    const { cache } = (await import('node:module')).createRequire(process.cwd() + '/')
    const isLoaded = () => Object.keys(cache).some((file) => file.includes('@bufbuild'))
    console.log(isLoaded(), schema.safeParse(example).success, isLoaded())`
  const options = { cwd: join(import.meta.dirname, '../../..'), encoding: 'utf8' } as const
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', script], options)
  expect(printed).toBe('false true true\n')
})

test('a rule that takes most paths of another gets a note', async () => {
  const file = join(temporaryFolder(), 'a.json')
  const plugins = { 'grpc-json': { descriptors: withRule('/files/**/{id}') } }
  const spec = { routes: [{ path: '/', plugins }], upstream: 'http://shop.test' }
  await writeFile(file, JSON.stringify({ kind: 'Api', name: 'a', spec }))
  expect(await raftway(['validate', '-f', file])).toMatchObject({
    exit: 0,
    said: expect.stringContaining('overlapping rules in shop.Shop/Get and shop.Admin/Reset'),
  })
})
