// Goal: an operator's extension works in nodes, gateways and commands, and a cluster is safe while only some of them have it.
// Method: the extension of the guide, in real processes.
// @module-tag slow
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import { blocksOf } from '../pages.ts'
import { Command, LAUNCHER, ROOT } from './command.ts'
import { call, Fleet } from './processes.ts'

const PLUGINS = ['--plugins', join(ROOT, 'examples/extensions')]
const WINDOW = { spec: { api: 'shop', until: '2099-01-01T00:00:00Z' } }
const GUIDE = new Map(
  blocksOf('docs/guides/custom-extensions.md').map(({ mark, text }) => [mark, text]),
)

async function raftway(...args: readonly string[]) {
  const command = new Command(process.execPath, [LAUNCHER, ...args], ROOT)
  const { code } = await command.ended
  return { code, out: command.out, said: command.said }
}

function createFleet(): Fleet {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  return fleet
}

test('the guide shows the example', () => {
  const example = readFileSync(join(ROOT, 'examples/extensions/maintenance.ts'), 'utf8')
  expect(GUIDE.get('maintenance.ts')?.trim()).toBe(example.trim())
})

test('an extension adds a kind, a service for its plugin, an admin call and a command', async () => {
  const fleet = createFleet()
  await fleet.form(1, PLUGINS)
  const node = fleet.nodes[0]!
  const gateway = await fleet.gateway([...PLUGINS, '--workers', '2'])
  const without = await fleet.gateway()
  await Promise.all([gateway.ready(), without.ready()])
  await fleet.connected(2)
  const run = (...args: readonly string[]) => raftway(...args, '--control', node.url, ...PLUGINS)
  const target = await fleet.target('shop')
  const file = join(fleet.dir, 'shop.yaml')
  writeFileSync(file, GUIDE.get('shop.yaml')!.replace('http://127.0.0.1:9000', target))
  const status = async (url: string) =>
    (await fetch(url, { headers: { connection: 'close' } })).status

  // One of the gateways lacks the plugin.
  const asked = await run('apply', '-f', file)
  expect(asked.code).toBe(4)
  const [, digest = ''] = /--confirm (\w+)/.exec(asked.said) ?? []
  expect(await run('apply', '-f', file, '--confirm', digest)).toMatchObject({ code: 0 })
  await expect.poll(() => status(`${gateway.traffic}/shop/`)).toBe(503)
  await expect.poll(() => gateway.output).toContain('an API is down for maintenance')
  expect(await run('downtime')).toMatchObject({ code: 0, out: 'shop until 2099-01-01T00:00:00Z\n' })
  const invalid = await call(`${node.url}/v1/maintenances/a`, 'PUT', { spec: { api: 'shop' } })
  expect(invalid.body['issues']).toMatchObject([{ path: 'spec.until' }])
  expect((await call(`${node.url}/openapi.json`)).body['paths']).toHaveProperty(['/v1/downtime'])

  // A gateway and a command without the extension continue to work.
  const spec = { routes: [{ path: '/other/' }], upstream: { targets: [{ url: target }] } }
  await call(`${node.url}/v1/apis/other`, 'PUT', { spec })
  await expect.poll(() => status(`${without.traffic}/other/`)).toBe(200)
  const hashOf = async (url: string) => (await call(`${url}/status`)).body['hash']
  await expect
    .poll(async () => (await hashOf(without.url)) === (await hashOf(gateway.url)))
    .toBe(true)
  expect((await raftway('get', 'all', '--control', node.url)).out).toContain('kind: Maintenance')

  // The watch of a restarted node begins with what it has stored.
  await node.kill('SIGTERM')
  node.start()
  await node.ready()
  expect((await call(`${node.url}/v1/downtime`)).body).toEqual({ items: [WINDOW.spec] })

  expect(await run('delete', 'maintenance', 'new-database')).toMatchObject({ code: 0 })
  await expect.poll(() => status(`${gateway.traffic}/shop/`)).toBe(200)
  expect((await call(`${node.url}/v1/downtime`)).body).toEqual({ items: [] })
})

test('an admission rule of an extension refuses a write, through any node', async () => {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'require-owner.ts'), GUIDE.get('require-owner.ts')!)
  const fleet = createFleet()
  await fleet.form(2, ['--plugins', folder])
  const spec = { routes: [{ path: '/a/' }], upstream: { targets: [{ url: 'http://a.example' }] } }
  const message = 'is required: add the name of your team'
  for (const { url } of fleet.nodes) {
    for (const query of ['', '?dryRun=true']) {
      expect(await call(`${url}/v1/apis/a${query}`, 'PUT', { spec })).toMatchObject({
        status: 422,
        body: { issues: [{ path: 'labels.owner', message }] },
      })
    }
  }
  const { url } = fleet.nodes[0]!
  const file = join(fleet.dir, 'a.yaml')
  writeFileSync(file, `kind: Api\nname: a\nspec: ${JSON.stringify(spec)}\n`)
  const refused = await raftway('apply', '-f', file, '--control', url)
  expect(refused.said).toMatch(/a\.yaml:\d+.*labels\.owner/)
  const owned = await call(`${url}/v1/apis/a`, 'PUT', { labels: { owner: 'shop' }, spec })
  expect(owned).toMatchObject({ status: 201, body: { revision: 1 } })
})

test('raftway dev passes extensions to its nodes, and starts even if one refuses its sample', async () => {
  const folder = temporaryFolder()
  for (const name of ['maintenance.ts', 'require-owner.ts'])
    writeFileSync(join(folder, name), GUIDE.get(name)!)
  const options = [...'--nodes 1 --ports auto --data-dir data -o json --plugins'.split(' '), folder]
  const dev = new Command(process.execPath, [LAUNCHER, 'dev', ...options], temporaryFolder())
  onTestFinished(async () => {
    dev.signalGroup('SIGINT')
    await dev.ended
  })
  const [, port] = await dev.says(/"api": ?(\d+)\D/)
  expect((await call(`http://127.0.0.1:${port}/v1/downtime`)).body).toEqual({ items: [] })
  expect(dev.said).toContain('the sample was refused')
})

test('a kind can be written only while all members have it', async () => {
  const fleet = createFleet()
  await fleet.addFounders(3, [])
  const [first, , last] = fleet.nodes
  for (const node of fleet.nodes) node.start(node === last ? [] : PLUGINS)
  await Promise.all(fleet.nodes.map((node) => node.ready()))
  const leader = await fleet.leader()
  if (leader === last) await call(`${leader.url}/v1/cluster/leader`, 'POST', { name: 'n1' })
  const spec = { routes: [{ path: '/' }], upstream: { targets: [{ url: 'http://shop.example' }] } }
  expect((await call(`${first!.url}/v1/apis/shop`, 'PUT', { spec })).status).toBe(201)
  const write = () => call(`${first!.url}/v1/maintenances/a`, 'PUT', WINDOW)

  expect((await write()).body).toMatchObject({
    code: 'FEATURE_UNAVAILABLE',
    behind: [{ name: 'n3' }],
  })
  await last!.kill('SIGTERM')
  last!.start(PLUGINS)
  await last!.ready()
  await expect.poll(async () => (await write()).status).toBe(201)
  const downtime = async () => (await call(`${last!.url}/v1/downtime`)).body
  await expect.poll(downtime).toEqual({ items: [WINDOW.spec] })

  const newcomer = await fleet.another()
  await expect
    .poll(() => newcomer.output)
    .toContain('lacks the extension with the kind Maintenance')

  await last!.kill('SIGTERM')
  last!.start()
  await expect.poll(() => last!.isRunning).toBe(false)
  expect(last!.output).toMatch(/Maintenance.*--plugins/)
  last!.start(PLUGINS)
  await last!.ready()
  expect(await downtime()).toEqual({ items: [WINDOW.spec] })
})

const kind = (name: string, plural: string): string =>
  `kinds: { ${name}: { plural: '${plural}', summary: 'A.', schema: async () => z.object({}) } }`

function folderWith(members: string): string {
  const folder = temporaryFolder()
  const imports = "import { defineExtension } from 'raftway/extension'\nimport { z } from 'zod'"
  writeFileSync(
    join(folder, 'own.mjs'),
    `${imports}\nexport default defineExtension({ name: 'own', ${members} })`,
  )
  return folder
}

test.each([
  ['setup() {}', /own\.mjs cannot be loaded: "setup" is not one of name, kinds/],
  ['worker: { start() {} }', /worker must be a function that returns the part/],
  [kind('note', 'notes'), /kinds\.note: the name must be in PascalCase/],
  [kind('API', 'notes'), /own\.mjs .* kinds\.API: the kind Api already has this name or plural/],
  [kind('Note', 'plans'), /the kind Plan already has/],
  ["needs: ['mail']", /own\.mjs .* needs: there is no extension "mail": add it to the folder/],
  ["needsPlugins: ['mail']", /there is no plugin "mail"/],
  [
    'commands: { apply: async () => [] }',
    /"own" .* commands\.apply: there is already such a command/,
  ],
])('an invalid extension is refused: %s', async (members, message) => {
  const { code, said } = await raftway('schema', '--plugins', folderWith(members))
  expect(said).toMatch(message)
  expect(code).not.toBe(0)
})

test('a node refuses a kind whose plural is the path of a call', async () => {
  const fleet = createFleet()
  await fleet.addFounders(1, ['--plugins', folderWith(kind('Story', 'history'))])
  const node = fleet.nodes[0]!
  node.start()
  await expect.poll(() => node.isRunning).toBe(false)
  expect(node.output).toContain('kinds.Story: the call GET /v1/history has the path of its plural')
})

test('an extension may import every entry before its kinds are added', async () => {
  const folder = folderWith(kind('Note', 'notes'))
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    exports: object
  }
  const imports = Object.keys(exports)
    .filter((entry) => !['./package.json', './testing'].includes(entry))
    .map((entry) => `\nimport 'raftway${entry.slice(1)}'`)
  writeFileSync(join(folder, 'own.mjs'), imports.join(''), { flag: 'a' })
  expect((await raftway('schema', 'note', '--plugins', folder)).out).toContain('Note: A.')
})
