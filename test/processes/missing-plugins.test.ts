// Goal: if nodes or gateways lack a custom plugin, every error names them and the remedy. Method: real processes, which get the plugin of
// `raftway init plugin` one after another.
// @module-tag processes
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Command, LAUNCHER } from './command.ts'
import { call, Fleet, type Json, type Process } from './processes.ts'

test('errors name the nodes and gateways that lack a plugin', async () => {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  const plugins = ['--plugins', join(fleet.dir, 'plugins')]
  await fleet.form(3)
  const [n1, n2, n3] = fleet.nodes as [Process, Process, Process]
  const raftway = async (...args: readonly string[]) => {
    const env = { ...process.env, RAFTWAY_CONTROL: n2.url }
    const command = new Command(process.execPath, [LAUNCHER, ...args], fleet.dir, env)
    return [(await command.ended).code, command.out + command.said]
  }
  const apply = (...args: readonly string[]) =>
    raftway('apply', '-f', 'a.json', ...plugins, ...args)
  const ended = (code: number, text: string | RegExp) => [code, expect.stringMatching(text)]
  const restart = async (node: Process, options: readonly string[]) => {
    await node.kill('SIGTERM')
    node.start(options)
    await node.ready()
    const isAnnounced = async ({ url }: Process) =>
      ((await call(`${url}/v1/cluster`)).body['members'] as Json[]).some(
        (each) => each['name'] === node.name && 'plugins' in each === options.length > 0,
      )
    for (const each of fleet.nodes) await expect.poll(() => isAnnounced(each)).toBe(true)
  }
  const lead = async ({ name }: Process) => {
    await expect
      .poll(async () => {
        await call(`${n2.url}/v1/cluster/leader`, 'POST', { name })
        return (await fleet.leader()).name
      })
      .toBe(name)
  }
  expect(await raftway('init', 'plugin', 'tenant')).toEqual(ended(0, 'created'))
  const upstream = { targets: [{ url: await fleet.target('shop') }] }
  const spec = { upstream, routes: [{ path: '/', plugins: { tenant: { header: 'X-Tenant' } } }] }
  writeFileSync(join(fleet.dir, 'a.json'), JSON.stringify({ kind: 'Api', name: 'shop', spec }))

  // Only the command has it.
  expect(await apply()).toEqual(ended(8, /plugins\.tenant.*restart n1, n2, n3 with .* --plugins/))

  // A follower has it, and then the leader.
  await restart(n1, plugins)
  await lead(n3)
  expect(await apply()).toEqual(ended(8, /plugins\.tenant.*restart n2, n3 with .* --plugins/))
  await lead(n1)
  const refused = /the plugin "tenant": restart n2, n3 with .* --plugins/
  expect(await apply()).toEqual(ended(4, refused))
  expect(await apply('--dry-run')).toEqual(ended(4, refused))
  expect(await raftway('doctor')).toEqual(
    ended(0, /PLUGIN_MISSING[^]*Restart n2, n3 [^]*--plugins/),
  )

  // All nodes have it, but only one of two gateways.
  await restart(n2, plugins)
  await restart(n3, plugins)
  const gateways = [await fleet.gateway(plugins), await fleet.gateway()]
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  await fleet.connected(2)
  const quarantine = /gw2.*Api\/shop.*unknown plugin "tenant".*--plugins/
  let asked: unknown[] = []
  await expect
    .poll(async () => (asked = await apply('--dry-run')))
    .toEqual(ended(4, /PLUGIN_MISSING: Api\/shop .*"tenant".* restart gw2 .* --plugins/))
  const [, digest = ''] = /--confirm (\w+)/.exec(String(asked[1])) ?? []
  expect(await apply('--wait', '--confirm', digest)).toEqual(ended(6, quarantine))
  expect(await raftway('get', 'gateways')).toEqual(ended(0, quarantine))
  expect(await raftway('doctor')).toEqual(ended(1, /gw2 cannot use Api\/shop[^]*--plugins/))

  // A node loses it.
  await restart(n3, [])
  expect(await raftway('doctor')).toEqual(ended(1, /"tenant" is in use, but is missing on n3/))
})
