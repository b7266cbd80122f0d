// Goal: the order of imports does not matter, because modules read the registry on first use. Method: a process that registers nothing
// imports every module of the core, the command line and the public entries.
import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const ROOT = join(import.meta.dirname, '../../..')

/** These files are programs. */
const PROGRAM = /(-thread|-process|\/example)\.ts$/

const IMPORT_ALL = String.raw`
const failures = new Set()
for (const file of process.argv.slice(1))
  await import('#' + file).catch(({ stack }) => failures.add(stack))
console.log(JSON.stringify([...failures]))`

test('no module reads the registry while it loads', async () => {
  const files = globSync('{shared,control-plane,gateway,cli,sdk}/**/*.ts', { cwd: ROOT })
  const modules = files.filter((file) => !PROGRAM.test(file))
  expect(modules).toContain('shared/registry/declared.ts')
  const args = ['--input-type=module', '--eval', IMPORT_ALL, ...modules]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT })
  expect(JSON.parse(stdout)).toEqual([])
}, 120_000)

const READ_RESPONSES = `
import '#bin/modules.ts'
import { z } from 'zod'
let count = 0
for (const file of process.argv.slice(1)) {
  for (const group of Object.values(await import('#' + file))) {
    for (const contract of group instanceof z.ZodType ? [] : Object.values(group)) {
      if (!(contract?.response instanceof z.ZodType)) continue
      z.toJSONSchema(contract.response, { unrepresentable: 'any' })
      count++
    }
  }
}
console.log(count)`

test('a command can check the response to any call without loading schemas first', async () => {
  const files = globSync(['shared/api/*.ts', 'extensions/*/contracts.ts'], { cwd: ROOT })
  const args = ['--input-type=module', '--eval', READ_RESPONSES, ...files]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT })
  expect(Number(stdout)).toBeGreaterThan(30)
}, 120_000)
