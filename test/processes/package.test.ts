// Goal: `npm pack` creates a working program. Method: pack it, install it into an empty folder, and run it there.
// @module-tag packages
import { cp, mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { request } from 'undici'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { isTestFile } from '#deploy/bundle/sources.ts'
import manifest from '../../package.json' with { type: 'json' }
import { temporaryFolder } from '../kit/folders.ts'
import { startCluster } from '../nodes/cluster.ts'
import { blocksOf, shown } from '../pages.ts'
import { Command, isGone, pasteWell, ROOT } from './command.ts'
import { Fleet } from './processes.ts'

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
  expect(files).toContain('dist/types/sdk/plugin.d.ts')
  // It has the path of the Node that built it.
  expect(files).not.toContain('dist/raftway/bin/raftway')
  expect(files).toContain('dist/console/index.html')
  expect(files).toContain('examples/petstore.yaml')
  expect(files).toContain('bin/raftway.js')
  const sources = files.filter(
    (file) => /(?<!\.d)\.ts$/.test(file) && !/node_modules|^examples/.test(file),
  )
  expect(sources).toEqual([])
  expect(files.filter((file) => !file.includes('node_modules') && isTestFile(file))).toEqual([])
})

test('the console of the package has no code of the bundle for Node', async () => {
  const root = join(folder, 'node_modules/raftway/dist/console')
  const scripts = (await readdir(root)).filter((name) => name.endsWith('.js'))
  expect(scripts).not.toEqual([])
  const texts = await Promise.all(scripts.map((name) => readFile(join(root, name), 'utf8')))
  expect(scripts.filter((_, at) => texts[at]?.includes('__dirname'))).toEqual([])
})

test('plugins in any folder can import the package', async () => {
  await cp(join(ROOT, 'examples/plugins'), join(folder, 'plugins'), { recursive: true })
  const schema = raftway('schema', 'api', 'spec.plugins.token-exchange', '--plugins', 'plugins')
  expect((await schema.ended).code).toBe(0)
  expect(schema.out).toContain('Where tokens are swapped.')
})

test('every entry has its code and its types in the package, and the checkout keeps its sources', async () => {
  const exportsIn = async (root: string): Promise<Record<string, unknown>> =>
    JSON.parse(await readFile(join(root, 'package.json'), 'utf8')).exports
  expect(await exportsIn(ROOT)).toEqual(manifest.exports)
  const root = join(folder, 'node_modules/raftway')
  const { './package.json': _, ...entries } = await exportsIn(root)
  const files = (await readdir(join(root, 'dist'), { recursive: true })).map(
    (file) => `./dist/${file}`,
  )
  for (const [entry, targets] of Object.entries(entries)) {
    expect(files).toEqual(expect.arrayContaining(Object.values(Object(targets))))
    await pasteWell(`${process.execPath} -e "import('raftway${entry.slice(1)}')"`, folder)
  }
})

/** The plugins that are models for those of operators. */
const MODELS = [
  'plugins/cors',
  'plugins/auth/key-auth',
  'plugins/graphql',
  'extensions/cache/plugin',
]

test.each([...MODELS, 'plugins/script'])(
  'every file of a copy of %s loads with the package',
  async (path) => {
    const copy = join(folder, 'copies', path)
    await cp(join(ROOT, path), copy, { recursive: true })
    await writeFile(join(copy, 'package.json'), '{"type":"module"}')
    const files = await readdir(copy, { recursive: true })
    const imports = files
      .filter((file) => /(?<!-thread|\.d)\.ts$/.test(file) && !isTestFile(file))
      .map((file) => `import './${file}'\n`)
    expect(imports).toContain("import './setup.ts'\n")
    await writeFile(join(copy, 'all.js'), imports.join(''))
    await pasteWell(`${process.execPath} all.js`, copy)
  },
)

test('copies of cors, key-auth, cache and graphql pass their tests with the package', async () => {
  const project = join(folder, 'project')
  const filter = (path: string): boolean => !/\/(bench|in-checkout)$/.test(path)
  for (const path of [...MODELS, 'extensions/cache/test/plugin'])
    await cp(join(ROOT, path), join(project, path), { recursive: true, filter })
  // Only `raftway` comes from the package.
  await symlink(join(ROOT, 'node_modules'), join(project, 'node_modules'))
  const own = { type: 'module', imports: { '#extensions/*': './extensions/*' } }
  await writeFile(join(project, 'package.json'), JSON.stringify(own))
  await writeFile(
    join(project, 'vitest.config.js'),
    'export default { test: { strictTags: false } }',
  )
  const options =
    '--maxWorkers 2 --testTimeout 120000 --expect.poll.timeout 60000 --no-cache --no-color'
  const out = await pasteWell(
    `${process.execPath} node_modules/vitest/vitest.mjs run ${options}`,
    project,
  )
  expect(out).toMatch(/Tests +\d{3,} passed \(/)
})

test('the example of the guide to testing passes with the package', async () => {
  const project = join(folder, 'guide')
  await mkdir(join(project, 'my-plugins'), { recursive: true })
  await writeFile(join(project, 'package.json'), '{"type":"module"}')
  for (const { mark, text } of blocksOf('docs/guides/testing-plugins.md'))
    await writeFile(join(project, mark), text)
  expect(await pasteWell(`${process.execPath} --test`, project)).toMatch(/pass 6\n.* fail 0\n/)
})

test('the guide to testing definitions leads from an empty folder to two clusters with different limits', async () => {
  const project = join(folder, 'repository')
  await mkdir(project)
  const clusters = [new Fleet(), new Fleet()] as const
  for (const fleet of clusters) {
    onTestFinished(() => fleet.close())
    fleet.launcher = join(folder, 'node_modules/raftway/bin/raftway.js')
    await fleet.form(1)
    await (await fleet.gateway()).ready()
  }
  const [staging, production] = clusters.map(({ nodes }) => nodes[0]?.url)
  const setup = `set -e; export PATH=${dirname(process.execPath)}:${dirname(command)}:$PATH RAFTWAY_CONFIG_DIR=${temporaryFolder()} STAGING=${staging} PRODUCTION=${production}`
  const blocks = blocksOf('docs/guides/testing-definitions.md')
  for (const [at, { mark, text }] of blocks.entries()) {
    if (mark.endsWith('.yaml')) await writeFile(join(project, mark), text)
    if (mark !== 'package') continue
    expect(await pasteWell(`${setup}\n${text}`, project)).toMatch(
      shown(blocks[at + 1]?.text ?? 'its output'),
    )
  }
  expect(await readFile(join(project, 'report.xml'), 'utf8')).toContain('tests="6" failures="0"')
  const limits = await Promise.all(
    [clusters[0], clusters[1]].map(async ({ gateways: [gateway] }, at) => {
      const headers = { host: at === 0 ? 'shop.staging.example.com' : 'shop.example.com' }
      const response = await request(`${gateway?.traffic}/products`, { headers })
      await response.body.dump()
      return /q=(\d+)/.exec(String(response.headers['ratelimit-policy']))?.[1]
    }),
  )
  expect(limits).toEqual(['10', '100'])
})

test('a plugin from `raftway init plugin` passes its test, type-checks and loads with the package', async () => {
  expect((await raftway('init', 'plugin', 'my-check', '--dir', 'created').ended).code).toBe(0)
  const project = join(folder, 'created/my-check')
  expect(await pasteWell(`${process.execPath} --test`, project)).toMatch(/pass 2\n.* fail 0\n/)
  await mkdir(join(project, 'node_modules/@types'), { recursive: true })
  await symlink(join(ROOT, 'node_modules/@types/node'), join(project, 'node_modules/@types/node'))
  await pasteWell(`${join(ROOT, 'node_modules/.bin/tsc')} --checkers 1`, project)
  const schema = raftway('schema', 'api', 'spec.plugins.my-check', '--plugins', 'created')
  expect((await schema.ended).code).toBe(0)
  expect(schema.out).toContain('The required header.')
})

test('the examples of the guides type-check against the package, with a kind of their own', async () => {
  const project = join(folder, 'typed')
  await mkdir(join(project, 'my-plugins'), { recursive: true })
  await mkdir(join(project, 'node_modules/@types'), { recursive: true })
  await symlink(join(ROOT, 'node_modules/@types/node'), join(project, 'node_modules/@types/node'))
  await writeFile(join(project, 'package.json'), '{"type":"module"}')
  for (const { mark, text } of blocksOf('docs/guides/testing-plugins.md'))
    await writeFile(join(project, mark), text)
  const example = await readFile(join(ROOT, 'examples/extensions/maintenance.ts'), 'utf8')
  const withSpec = example.replace("groups: () => ['*']", 'groups: (spec) => [spec.api]')
  expect(withSpec).not.toBe(example)
  await writeFile(join(project, 'maintenance.ts'), withSpec)
  await pasteWell(`${join(ROOT, 'node_modules/.bin/tsc')} --checkers 1`, project)
})

test('the guide to definitions in TypeScript type-checks and runs with the package, and a typo does not', async () => {
  const project = join(folder, 'config')
  await mkdir(project)
  for (const { mark, text } of blocksOf('docs/guides/typescript.md'))
    if (/^[\w-]+\.\w+$/.test(mark)) await writeFile(join(project, mark), text)
  await writeFile(join(project, 'package.json'), '{"type":"module"}')
  const check = `${join(ROOT, 'node_modules/.bin/tsc')} --checkers 1 --skipLibCheck false`
  await pasteWell(check, project)
  await pasteWell(
    `${process.execPath} ${command} validate -f raftway.ts --variables staging.env`,
    project,
  )
  const text = await readFile(join(project, 'raftway.ts'), 'utf8')
  await writeFile(join(project, 'raftway.ts'), text.replace('hosts:', 'host:'))
  await expect(pasteWell(check, project)).rejects.toThrow("'host' does not exist")
})

test('the examples of the client type-check against the package, mistakes do not, and a program runs', async () => {
  const project = join(folder, 'client')
  await mkdir(join(project, 'node_modules/@types'), { recursive: true })
  await symlink(join(ROOT, 'node_modules/@types/node'), join(project, 'node_modules/@types/node'))
  await writeFile(join(project, 'package.json'), '{"type":"module"}')
  const compilerOptions = {
    module: 'nodenext',
    strict: true,
    noEmit: true,
    types: ['node'],
    skipLibCheck: false,
  }
  await writeFile(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  for (const { mark, text } of blocksOf('docs/guides/typescript-client.md'))
    if (mark.endsWith('.mts')) await writeFile(join(project, mark), text)
  await cp(join(ROOT, 'test/sdk/client-types.ts'), join(project, 'client-types.ts'))
  await pasteWell(`${join(ROOT, 'node_modules/.bin/tsc')} --checkers 1`, project)
  await using stack = new AsyncDisposableStack()
  const cluster = stack.adopt(await startCluster(1), (started) => started.close())
  const program = `import { createClient } from 'raftway/client'
console.log((await createClient({ nodes: '${cluster.url(0)}' }).getCluster()).leader)`
  await writeFile(join(project, 'leader.js'), program)
  expect(await pasteWell(`${process.execPath} leader.js`, project)).toBe('n1\n')
})

test('a plugin without installed packages gets zod and the entries, in its threads too', async () => {
  const plugins = temporaryFolder()
  await mkdir(join(plugins, 'threaded'))
  // No entry may read the catalog while it loads, because the plugin would then come too late.
  const imports = Object.keys(manifest.exports)
    .filter((entry) => !['./package.json', './testing'].includes(entry))
    .map((entry) => `import 'raftway${entry.slice(1)}'`)
  const plugin = `${imports.join('\n')}
import { once } from 'node:events'
import { definePlugin } from 'raftway/plugin'
import { startThread } from 'raftway/util'
import { z } from 'zod'
const [text] = await once(startThread('./thread.mjs', import.meta.url), 'message')
export default definePlugin({ name: 'threaded', options: z.object({ a: z.string().describe(text) }), setup: () => ({}) })`
  const thread = `import { parentPort } from 'node:worker_threads'
import { describeError } from 'raftway/util'
parentPort.postMessage(describeError(new Error('Sent by the thread.')))`
  await writeFile(join(plugins, 'threaded/plugin.mjs'), plugin)
  await writeFile(join(plugins, 'threaded/thread.mjs'), thread)
  const schema = raftway('schema', 'api', 'spec.plugins.threaded', '--plugins', plugins)
  expect((await schema.ended).code).toBe(0)
  expect(schema.out).toContain('Sent by the thread.')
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
