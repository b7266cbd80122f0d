// Goal: `npm pack` creates a working program. Method: pack it, install it into an empty folder, and run it there.
import { cp, readdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { request } from 'undici'
import { beforeAll, expect, test } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { temporaryFolder } from '../kit/folders.ts'
import { Command, isGone, pasteWell, ROOT } from './command.ts'

let folder = ''
let command = ''

beforeAll(async () => {
  folder = temporaryFolder()
  await pasteWell(`npm pack --pack-destination ${folder}`, ROOT)
  await writeFile(join(folder, 'package.json'), '{"name":"empty","private":true}')
  const tarball = join(folder, `raftway-${manifest.version}.tgz`)
  const install = `npm install --prefer-offline --no-audit --no-fund ${tarball}`
  await pasteWell(install, folder)
  command = join(folder, 'node_modules/.bin/raftway')
}, 300_000)

/** Runs the installed command on the Node of this test, because other versions may be too old. */
function raftway(...args: readonly string[]): Command {
  const PATH = `${dirname(process.execPath)}:${process.env['PATH']}`
  return new Command(command, args, folder, { ...process.env, PATH })
}

test('the package has the bundle and the examples, but no source', async () => {
  const root = join(folder, 'node_modules/raftway')
  const files = await readdir(root, { recursive: true })
  expect(files).toContain('dist/raftway/main.js')
  expect(files).toContain(
    `dist/raftway/cache/${process.version}-${process.platform}-${process.arch}/main.js.bin`,
  )
  expect(files).toContain('dist/types/gateway/plugin-package.d.ts')
  // It has the path of the Node that built it.
  expect(files).not.toContain('dist/raftway/bin/raftway')
  expect(files).toContain('dist/console/index.html')
  expect(files).toContain('examples/petstore.yaml')
  expect(files).toContain('bin/raftway.js')
  const sources = files.filter(
    (file) => /(?<!\.d)\.ts$/.test(file) && !/node_modules|^examples/.test(file),
  )
  expect(sources).toEqual([])
})

test('plugins in any folder can import the package', async () => {
  await cp(join(ROOT, 'examples/plugins'), join(folder, 'plugins'), { recursive: true })
  const schema = raftway('schema', 'api', 'spec.plugins.token-exchange', '--plugins', 'plugins')
  expect((await schema.ended).code).toBe(0)
  expect(schema.out).toContain('Where tokens are swapped.')
})

test('raftway version prints the version of the package', async () => {
  const version = raftway('version', '-o', 'json', '--control', 'http://127.0.0.1:1')
  expect((await version.ended).code).toBe(0)
  expect(JSON.parse(version.out)).toMatchObject({
    client: { version: manifest.version },
    server: null,
  })
})

test('raftway dev serves a request and stops', async () => {
  const dev = raftway('dev', '--ports', 'auto', '--data-dir', 'data', '-o', 'json')
  await dev.says(/^\}\n$/m)
  const {
    console: url,
    gateways,
    pids,
    commands,
  } = JSON.parse(dev.out) as {
    console: string
    gateways: { http: number }[]
    pids: { pid: number }[]
    commands: { line: string }[]
  }
  try {
    expect(commands[0]?.line).toMatch(/^npx raftway cluster status /)
    expect(await (await fetch(`${url}docs/`)).text()).toContain('<h1 id=')
    const answer = await request(`http://127.0.0.1:${gateways[0]?.http}/pets/7`, {
      headers: { host: 'api.example.com' },
    })
    expect(answer.statusCode).toBe(200)
    expect(await answer.body.json()).toMatchObject({ method: 'GET', path: '/v2/7' })
  } finally {
    dev.process.kill('SIGINT')
  }
  expect((await dev.ended).code).toBe(0)
  expect(pids.filter(({ pid }) => !isGone(pid))).toEqual([])
})
