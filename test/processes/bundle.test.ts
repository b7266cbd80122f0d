// Goal: the bundle does everything that needs more than its own chunks: threads, processes, native code, WebAssembly and
// operators' plugins. Method: build it, and run a node and gateways from it.
// @module-tag processes
import { execFile } from 'node:child_process'
import { mkdir, readdir, rename, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import { SOURCE_LAUNCHER, pasteWell, ROOT } from './command.ts'
import { call, Fleet, type Process } from './processes.ts'

const PLUGINS = ['--plugins', join(ROOT, 'test/processes/custom-plugins/faults')]

let dir = ''
let raftway = ''
let fleet: Fleet
let node: Process

beforeAll(async () => {
  // The bundle finds the console and the installed libraries from its place in `dist`.
  await mkdir(join(ROOT, 'dist'), { recursive: true })
  dir = temporaryFolder(join(ROOT, 'dist'))
  raftway = join(dir, 'bin/raftway')
  fleet = new Fleet()
  fleet.launcher = raftway
  await pasteWell(`${process.execPath} deploy/bundle/main.ts ${dir}`, ROOT)
  await fleet.form(1, ['--analytics', 'on', ...PLUGINS])
  node = await fleet.leader()
  const yaml = `spec:
  upstream: { targets: [{ url: "${await fleet.target('a')}" }] }
  routes:
    - { path: /, plugins: { faulty: {} } }
    - { path: /script, plugins: { script: { source: "function request() { return { status: 201, body: '{}' } }" } } }
    - { path: /validate, plugins: { validate: { query: { type: object, required: [id] } } } }
`
  const headers = { 'content-type': 'application/yaml' }
  const response = await fetch(`${node.url}/v1/apis/a`, { method: 'PUT', headers, body: yaml })
  if (!response.ok) throw new Error(await response.text())
}, 300_000)

afterAll(async () => {
  await fleet.close()
})

test.each([
  ['1', 418],
  ['2', 200],
])("a gateway with --workers %s runs built-in and operators' plugins", async (workers, inMain) => {
  const gateway = await fleet.gateway(['--workers', workers, ...PLUGINS])
  await gateway.ready()
  const paths = ['/', '/in-main-thread', '/script', '/validate', '/validate?id=1']
  const responses = await Promise.all(paths.map((path) => call(gateway.traffic + path)))
  expect(responses.map(({ status }) => status)).toEqual([200, inMain, 201, 400, 200])
  expect(await gateway.kill('SIGTERM')).toBe(0)
})

test('the node serves its console, its OpenAPI document and analytics', async () => {
  expect(await (await fetch(`${node.url}/console/`)).text()).toContain('<script')
  expect(await (await fetch(`${node.url}/console/docs/`)).text()).toContain('<h1 id=')
  expect(await (await fetch(`${node.url}/console/docs/search.json`)).text()).toContain('NO_LEADER')
  expect((await call(`${node.url}/openapi.json`)).body).toHaveProperty('paths')
  await expect
    .poll(async () => (await call(`${node.url}/v1/analytics`)).body['missing'])
    .toEqual([])
})

test('commands print what those of the checkout print', async () => {
  const lines = ['--help', 'apply --help', 'schema api', `get apis --control ${node.url}`]
  const outputs = (command: string) =>
    Promise.all(lines.map((line) => pasteWell(`${command} ${line}`, ROOT)))
  expect(await outputs(raftway)).toEqual(await outputs(`${process.execPath} ${SOURCE_LAUNCHER}`))
})

test('every chunk loads', async () => {
  const chunks = (await readdir(join(dir, 'chunks'))).filter(
    (name) => !/^(main|thread|.*-(thread|process))\.js$/.test(name),
  )
  const code = `const { load } = require('./loader.cjs')
  load('./modules.js').then(() => ${JSON.stringify(chunks)}.forEach((name) => load('./' + name)))`
  const { stderr } = await promisify(execFile)(process.execPath, ['--eval', code], { cwd: dir })
  expect(stderr).toBe('')
})

/** Starts a gateway, and returns `cachedDataRejected` of the chunks that it has loaded: null if there was no cache. */
async function rejections(): Promise<ReadonlySet<boolean | null>> {
  const hook = join(fleet.dir, 'rejections.cjs')
  await writeFile(
    hook,
    `const { scripts } = require(${JSON.stringify(join(dir, 'loader.cjs'))})
    process.on('SIGHUP', () => console.log('rejected', JSON.stringify([...scripts.values()].map((each) => each.cachedDataRejected ?? null))))`,
  )
  const gateway = await fleet.gateway([], [node], { NODE_OPTIONS: `--require=${hook}` })
  await gateway.ready()
  gateway.signal('SIGHUP')
  await expect.poll(() => gateway.output).toMatch(/^rejected .*\]$/m)
  return new Set(JSON.parse(/^rejected (.*)$/m.exec(gateway.output)?.[1] ?? '') as boolean[])
}

test('V8 accepts the code cache of a gateway, which also starts with an unusable cache or none', async () => {
  await call(`${node.url}/v1/apis/a`, 'DELETE')
  expect(await rejections()).toEqual(new Set([false]))
  const [name = ''] = await readdir(join(dir, 'cache'))
  const cache = join(dir, 'cache', name)
  for (const file of await readdir(cache)) {
    expect((await stat(join(cache, file))).mode & 0o004).toBe(0o004)
    await writeFile(join(cache, file), 'from another version of V8')
  }
  expect(await rejections()).toEqual(new Set([true]))
  await rename(cache, join(dir, 'cache', 'v99.0.0-linux-s390x'))
  expect(await rejections()).toEqual(new Set([null]))
})
