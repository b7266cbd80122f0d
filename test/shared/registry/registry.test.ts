// Goal: the order of imports does not matter, because modules read the registry on first use. Method: a process that registers nothing
// imports every module of the core, and reports the module whose top level has caused each failure.
import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const ROOT = join(import.meta.dirname, '../../..')

/** These build a schema, a table of options or a list of calls from what plugins and extensions load. Do not add to them: use `lazy`. */
const EAGER = [
  'control-plane/api/definitions/definitions.ts',
  'control-plane/api/extensions.ts',
  'control-plane/options.ts',
  'gateway/process/options.ts',
  'shared/api/certificates.ts',
  'shared/api/common.ts',
  'shared/api/config.ts',
  'shared/definitions/certificate.ts',
  'shared/definitions/document-issues.ts',
  'shared/definitions/secrets/secret.ts',
  'shared/definitions/spec-schemas.ts',
  'shared/definitions/upstreams/discovery.ts',
  'shared/definitions/upstreams/upstream.ts',
  'shared/registry/declared.ts',
  'shared/protocols/watch-protocol.ts',
]

/** These files are programs. */
const PROGRAM = /(-thread|-process|\/example)\.ts$/

const IMPORT_ALL = String.raw`
Error.stackTraceLimit = Infinity
const readers = new Set()
for (const file of process.argv.slice(1)) {
  await import('#' + file).catch(({ stack }) => {
    const frames = [...stack.matchAll(/\/((?:shared|control-plane|gateway)\/[\w/.-]+\.ts):\d+/g)]
    readers.add(frames.at(-1)?.[1] ?? stack)
  })
}
console.log(JSON.stringify([...readers]))`

test('only the modules that build schemas, options and calls read the registry while they load', async () => {
  const files = globSync('{shared,control-plane,gateway}/**/*.ts', { cwd: ROOT })
  const modules = files.filter((file) => !PROGRAM.test(file))
  const args = ['--input-type=module', '--eval', IMPORT_ALL, ...modules]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT })
  const readers: readonly string[] = JSON.parse(stdout)
  expect(readers).toContain('shared/registry/declared.ts')
  expect(readers.filter((file) => !EAGER.includes(file))).toEqual([])
}, 120_000)
