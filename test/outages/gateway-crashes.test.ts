// @module-tag outages
import { existsSync } from 'node:fs'
import { readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { eventually, until } from '../kit/until.ts'
import { ask, crash, listQuarantined, serves, startFleet } from './faulty-gateways.ts'

test.concurrent.for([1, 2])(
  'an API crashes %i workers some time after it was written',
  async (workers, context) => {
    const { addGateway, node, putApi, putKey, raftway, write } = await startFleet(context)
    await Promise.all([putApi('shop'), putApi('keyed', { 'key-auth': {} }), putKey('ada')])
    const gateway = await addGateway(workers)
    await serves(gateway, '/keyed', 200, 'ada')
    // The previous version has no key-auth, so it must not return.
    const { revision } = await putApi('shop', { faulty: { onLoad: 'throw later' }, 'key-auth': {} })
    await write('consumers/ada')
    await serves(gateway, '/shop', 'QUARANTINED')
    await serves(gateway, '/', 200)
    await serves(gateway, '/keyed', 401, 'ada')
    const reason = expect.stringContaining(`revision ${String(revision)},`)
    expect(await listQuarantined(gateway)).toEqual([{ kind: 'Api', name: 'shop', reason }])
    expect(await raftway('doctor')).toEqual({ code: 1, text: expect.stringContaining('Api/shop') })

    await gateway.kill('SIGTERM')
    await node.kill('SIGTERM')
    expect(await serves(gateway, '/shop', 'QUARANTINED')).toBe(1)
    node.start()
    await node.ready()
    await putApi('shop')
    await serves(gateway, '/shop', 200)
    expect(await listQuarantined(gateway)).toEqual([])
  },
)

test.concurrent.for([1, 2])(
  'a new pod with %i workers crashes while it loads its first config',
  async (workers, context) => {
    const { addGateway, putApi } = await startFleet(context)
    await putApi('shop', { faulty: { onLoad: 'throw' } })
    const gateway = await addGateway(workers)
    await serves(gateway, '/shop', 'QUARANTINED')
    expect(await serves(gateway, '/', 200)).toBe(0)
  },
)

test.concurrent('Defaults crash a gateway', async (context) => {
  const { addGateway, write } = await startFleet(context)
  const gateway = await addGateway()
  await gateway.ready()
  await write('defaults/default?wait=applied', { plugins: { faulty: {} } })
  for (let count = 0; count < 3; count++) await crash(gateway, '')
  expect(await ask(`${gateway.traffic}/crash`)).toBe(200)
  await context.expect.poll(() => listQuarantined(gateway)).toMatchObject([{ kind: 'Defaults' }])
})

test.concurrent('SIGKILL after a write, or a client under an old config, ends a gateway repeatedly', async (context) => {
  const { addGateway, putApi } = await startFleet(context)
  const gateway = await addGateway()
  await gateway.ready()
  await putApi('shop', { faulty: {} })
  for (let count = 0; count < 5; count++) {
    await gateway.kill('SIGKILL')
    await serves(gateway, '/shop', 200)
  }
  expect(await listQuarantined(gateway)).toEqual([])

  // Without a history, a config is as old as its file.
  await gateway.kill('SIGTERM')
  await rm(join(gateway.dataDir, 'crashes'))
  const old = new Date(Date.now() - 11 * 60_000)
  await utimes(join(gateway.dataDir, 'last-good.json'), old, old)
  await serves(gateway, '/shop', 200)
  for (let count = 0; count < 4; count++) await crash(gateway, '/shop')
  expect(await ask(`${gateway.traffic}/shop`)).toBe(200)
})

test.concurrent('the stored config kills every start, as one that exceeds the memory does', async (context) => {
  const { fleet, putApi } = await startFleet(context)
  await putApi('shop', { faulty: { onLoad: 'kill' } })
  // Without the plugin, the gateway lives to store the config.
  const gateway = await fleet.gateway()
  await serves(gateway, '/shop', 'QUARANTINED')
  await gateway.kill('SIGTERM')
  await putApi('shop')
  const plugins = ['--plugins', join(fleet.dir, 'plugins')]
  gateway.start(plugins)
  await until(() => !gateway.isRunning)
  gateway.start(plugins)
  await gateway.ready()
  expect(await ask(`${gateway.traffic}/shop`)).toBe(200)
  await until(() => !existsSync(join(gateway.dataDir, 'starting')))
})

test.concurrent('after a failed start, the node is frozen, is down, or has lost its disk', async (context) => {
  const { addGateway, node, putApi } = await startFleet(context)
  const gateway = await addGateway()
  await gateway.ready()
  const restart = async (): Promise<void> => {
    await gateway.kill('SIGTERM')
    await writeFile(join(gateway.dataDir, 'starting'), '')
    expect(await serves(gateway, '/', 200)).toBe(1)
  }
  node.signal('SIGSTOP')
  await restart()
  node.signal('SIGCONT')
  await eventually('a write', () => putApi('shop', { 'key-auth': {} }))
  await serves(gateway, '/shop', 401)
  await node.kill('SIGKILL')
  await restart()
  await rm(node.dataDir, { recursive: true })
  node.start()
  await node.ready()
  await restart()
  await until(() => gateway.output.includes('another cluster'))
  expect(await ask(`${gateway.traffic}/shop`)).toBe(401)
})

test.concurrent('the stored config is damaged after a key was revoked', async (context) => {
  const { addGateway, node, putApi, putKey, write } = await startFleet(context)
  await Promise.all([putApi('keyed', { 'key-auth': {} }), putKey('ada')])
  const gateway = await addGateway()
  const path = join(gateway.dataDir, 'last-good.json')
  await eventually('the save', async () => (await readFile(path, 'utf8')).includes('"ada"'))
  await write('consumers/ada')
  await serves(gateway, '/keyed', 401, 'ada')
  await gateway.kill('SIGTERM')
  await node.kill('SIGKILL')
  await writeFile(path, 'damage')
  expect(await serves(gateway, '/keyed', 'NO_CONFIG', 'ada')).toBe(1)
})

test.concurrent('Defaults use a plugin that gateways lack', async (context) => {
  const { fleet, putApi, write } = await startFleet(context)
  await putApi('shop')
  const running = await fleet.gateway()
  await running.ready()
  await write('defaults/default', { plugins: { faulty: {} } })
  await putApi('shop', { 'key-auth': {} })
  await serves(running, '/shop', 'QUARANTINED')
  expect([await ask(running.traffic), await ask(`${running.url}/readyz`)]).toEqual([200, 200])
  const added = await fleet.gateway()
  await serves(added, '/', 'QUARANTINED')
  expect(await ask(`${added.url}/readyz`)).toBe('NO_CONFIG')
  await write('defaults/default')
  await added.ready()
  for (const gateway of [running, added]) await serves(gateway, '/shop', 401)
})
