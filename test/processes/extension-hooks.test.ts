// Goal: an extension needs nothing but its folder and one line in the list. Method: add one with a kind, an admin call, a
// command and a leader task to a copy of the checkout, and run it.
// @module-tag processes
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { call, Fleet } from './processes.ts'
import { Checkout, proxyOnce } from '../removable/checkout.ts'

const FILES = {
  'manifest.ts': `
    import { defineExtension } from '#shared/registry/extension.ts'
    export const notes = defineExtension({
      name: 'notes',
      kinds: {
        Note: { plural: 'notes', summary: 'A note.', schema: async () => (await import('./contracts.ts')).noteSchema },
      },
      commands: { ticks: async () => (await import('./command.ts')).COMMANDS },
      node: () => import('./node.ts'),
      supervisor: () => import('./gateway.ts'),
      worker: () => import('./gateway.ts'),
    })`,
  'contracts.ts': `
    import { z } from 'zod'
    import { defineContracts } from '#shared/api/contract.ts'
    export const noteSchema = z.strictObject({ text: z.string() })
    declare module '#shared/registry/kind-spec.ts' {
      interface Specs { Note: z.infer<typeof noteSchema> }
    }
    export const NOTES = defineContracts('Notes', {
      getTicks: {
        route: 'GET /v1/ticks',
        need: { right: 'read', kind: 'Note' },
        summary: 'Count the runs of the leader task',
        response: z.strictObject({ ticks: z.int() }),
      },
    })`,
  'node.ts': `
    import { localCall } from '#control-plane/api/calls.ts'
    import type { NodeHost } from '#control-plane/api/extensions.ts'
    import { NOTES } from './contracts.ts'
    let ticks = 0
    async function run(): Promise<void> {
      if (++ticks === 1) throw new Error('the first run fails')
    }
    export const calls = [localCall(NOTES.getTicks, () => ({ ticks }))]
    export function start({ repeatAsLeader }: NodeHost): void {
      repeatAsLeader('ticks', 10, run)
    }`,
  'gateway.ts': `
    import type { SupervisorHost, WorkerHost } from '#gateway/process/extensions.ts'
    export function start(host: SupervisorHost | WorkerHost): Disposable {
      const part = 'worker' in host ? 'worker' : 'supervisor'
      host.config.watch(['Api'], ({ puts }) => host.warn({ part }, part + ' sees ' + puts[0]?.spec.routes[0]?.path))
      return { [Symbol.dispose]: () => host.warn({ part }, part + ' stops') }
    }`,
  'command.ts': `
    import { CONTROL_OPTION, withClient } from '#cli/client/client-options.ts'
    import { defineCommand } from '#shared/registry/command.ts'
    import { EXIT } from '#shared/registry/exit-codes.ts'
    import { NOTES } from './contracts.ts'
    export const COMMANDS = [
      defineCommand({
        usage: 'ticks',
        summary: 'Count the runs of the leader task',
        examples: [['raftway ticks', 'On the first node']],
        positionals: {},
        options: CONTROL_OPTION,
        async run(args, terminal) {
          terminal.out(String((await withClient(args, terminal, (client) => client.call(NOTES.getTicks))).ticks))
          return EXIT.ok
        },
      }),
    ]`,
}

test('an extension adds a kind, an admin call, a command, a leader task, and parts of gateways', async () => {
  using checkout = new Checkout()
  mkdirSync(join(checkout.dir, 'extensions/notes'))
  for (const [name, text] of Object.entries(FILES))
    writeFileSync(join(checkout.dir, 'extensions/notes', name), text)
  appendFileSync(
    join(checkout.dir, 'extensions/list.ts'),
    "export { notes } from './notes/manifest.ts'\n",
  )
  checkout.checkTypes()
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  fleet.launcher = checkout.launcher
  await fleet.form(1)
  const leader = fleet.nodes[0]!
  const raftway = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [checkout.launcher, ...words, '--control', leader.url], {
      encoding: 'utf8',
    })

  const put = (spec: object) => call(`${leader.url}/v1/notes/a`, 'PUT', { spec })
  expect((await put({ text: 1 })).body['issues']).toMatchObject([{ path: 'spec.text' }])
  expect((await put({ text: 'hello' })).status).toBe(201)
  expect(raftway('get', 'notes', '-o', 'yaml')).toContain('text: hello')
  const gateway = await fleet.gateway()
  await gateway.ready()
  expect(await proxyOnce(fleet)).toBe(200)
  await gateway.kill('SIGTERM')
  expect(gateway.output.match(/(supervisor|worker) (sees \/|stops)/g)).toEqual([
    'supervisor sees /',
    'worker sees /',
    'worker stops',
    'supervisor stops',
  ])
  const { paths } = (await call(`${leader.url}/openapi.json`)).body
  expect(Object.keys(Object(paths))).toEqual(
    expect.arrayContaining(['/v1/ticks', '/v1/notes/{name}']),
  )

  const follower = await fleet.another()
  await follower.ready()
  const ticks = Number(raftway('ticks'))
  await expect.poll(() => Number(raftway('ticks'))).toBeGreaterThan(ticks + 1)
  expect(leader.output).toContain('the first run fails')
  expect((await call(`${follower.url}/v1/ticks`)).body).toEqual({ ticks: 0 })
})
