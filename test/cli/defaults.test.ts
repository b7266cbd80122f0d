// Goal: Defaults are written, read, compared, exported and pruned like every other kind, and explain names them. Method:
// run the commands in this process against a real node.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { CommandBench } from './command-bench.ts'

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open()
})
afterAll(() => node.close())
beforeEach(() => node.empty())

const API = `
kind: Api
name: shop
spec: { routes: [{ path: / }], upstream: "http://127.0.0.1:9000" }
`
const DEFAULTS = `
kind: Defaults
name: default
spec: { plugins: { key-auth: {} } }
---${API}`

async function file(name: string, text: string): Promise<string> {
  const path = join(node.folder, name)
  await writeFile(path, text)
  return path
}

test('Defaults are applied with APIs, compared, exported and pruned', async () => {
  const both = await file('both.yaml', DEFAULTS)
  expect((await node.run(`apply -f ${both}`)).exit).toBe(0)
  expect((await node.run('get defaults')).out).toContain('default')
  expect((await node.run(`diff -f ${both}`)).exit).toBe(0)
  const exported = await file('exported.yaml', (await node.run('get all')).out)
  expect((await node.run(`diff -f ${exported}`)).exit).toBe(0)
  const explained = await node.run('explain GET /')
  expect(explained.out).toContain('  plugins.key-auth: from Defaults\n')
  const alone = await file('alone.yaml', API)
  expect((await node.run(`apply -f ${alone} --prune --kinds Api,Defaults`)).exit).toBe(0)
  expect((await node.run('explain GET /')).out).not.toContain('Defaults')
})

test('explain reports that a route has no target', async () => {
  const text = API.replace(/upstream: .*(?= })/, 'plugins: { reply: { status: 204 } }')
  const alone = await file('reply.yaml', text)
  expect((await node.run(`apply -f ${alone}`)).exit).toBe(0)
  const { out } = await node.run('explain GET /')
  expect(out).toContain(
    '  the gateway responds itself with 204, by plugins.reply\n  plugins.reply: from the Api\n',
  )
})

test('there is only one Defaults, and the error for a wrong name gives the right one', async () => {
  const wrong = await file('wrong.yaml', DEFAULTS.replace('name: default', 'name: defaults'))
  const { exit, said } = await node.run(`apply -f ${wrong}`)
  expect(exit).toBe(8)
  expect(said).toContain('name: must be "default": there is one Defaults for all APIs')
})
