// Goal: `raftway/testing` runs plugins that are not built in. Method: scripts in processes of their own, since a process fixes its plugins once.
// @module-tag slow
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import { blocksOf } from '../pages.ts'
import { pasteWell, ROOT } from '../processes/command.ts'

/** Runs Node in a project whose package `raftway` is this checkout. Returns its output. */
async function runNode(args: string, files: Readonly<Record<string, string>>): Promise<string> {
  const folder = temporaryFolder()
  for (const name of ['node_modules', 'my-plugins']) await mkdir(join(folder, name))
  await symlink(ROOT, join(folder, 'node_modules/raftway'))
  await symlink(join(ROOT, 'node_modules/zod'), join(folder, 'node_modules/zod'))
  for (const [name, text] of Object.entries({ 'package.json': '{"type":"module"}', ...files }))
    await writeFile(join(folder, name), text)
  // In the package, each entry registers the modules itself.
  return pasteWell(`${process.execPath} --import ${ROOT}/bin/modules.ts ${args}`, folder)
}

test('the example of the guide passes', async () => {
  const files = blocksOf('docs/guides/testing-plugins.md').map(({ mark, text }) => [mark, text])
  expect(await runNode('--test', Object.fromEntries(files))).toMatch(/pass 6\n.* fail 0\n/)
})

test('services, flags, Secrets, metrics and warnings work, a copy replaces its original, and a late plugin is refused', async () => {
  const script = `
import { definePlugin, defineService, reply } from 'raftway/plugin'
import { registerPlugins, secret, testGateway, testPlugin } from 'raftway/testing'

const seen = {}
const service = defineService({
  inSupervisor: ({ options }) => ({ calls: { greet: () => options['probe-greeting'] }, close: () => void (seen.isClosed = true) }),
  inWorker: (_services, { call }) => ({ greet: () => call('greet') }),
})
const probe = definePlugin({
  name: 'probe',
  service,
  flags: { 'probe-greeting': { type: 'text', description: 'a greeting' } },
  metrics: { calls: { type: 'counter', name: 'probe_calls_total', help: 'Calls.' } },
  setup: (_options, host) => ({
    async request({ request }) {
      host.metrics.calls.add(1)
      if (request.path === '/throw') throw new Error('planted')
      return reply({ status: 200, body: [await host.service(service).greet(), host.secrets.get('name')].join(' ') })
    },
  }),
})
registerPlugins(definePlugin({ name: 'cors', setup: () => ({ request: () => reply({ status: 418 }) }) }))
{
  const settings = { definitions: [secret('name', 'ada')], options: { pluginOptions: { 'probe-greeting': 'hello' } } }
  await using gateway = await testPlugin(probe, {}, settings)
  seen.body = await (await gateway.fetch('/')).text()
  await gateway.fetch('/throw')
  seen.calls = gateway.metrics().probe_calls_total
  seen.warnings = gateway.warnings
}
await using copy = await testGateway({ plugins: { cors: {} } })
seen.status = (await copy.get()).status
seen.late = await testPlugin({ ...probe, name: 'late' }).catch(({ message }) => message)
console.log(JSON.stringify(seen))`
  expect(JSON.parse(await runNode('main.js', { 'main.js': script }))).toEqual({
    body: 'hello ada',
    calls: 2,
    warnings: [expect.objectContaining({ plugin: 'probe', message: 'a plugin threw an error' })],
    isClosed: true,
    status: 418,
    late: expect.stringMatching(/"late" comes too late.*registerPlugins/),
  })
})
