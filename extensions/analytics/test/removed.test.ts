// Goal: a gateway treats a node without this extension like one that has analytics switched off.
// @module-tag processes
import { expect, onTestFinished, test } from 'vitest'
import { Fleet } from '#test/processes/processes.ts'
import { Checkout, proxyOnce } from '#test/removable/checkout.ts'

test('a gateway stops sending records when its node returns without the extension', async () => {
  using checkout = new Checkout()
  checkout.remove('extensions/analytics')
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  await fleet.addFounders(1, [])
  const node = fleet.nodes[0]!
  node.start(['--analytics', 'on'])
  await node.ready()
  const gateway = await fleet.gateway()
  await gateway.ready()
  const metrics = async () => (await fetch(`${gateway.url}/metrics`)).text()
  await expect.poll(metrics).toContain('to="nodes"')

  await node.kill('SIGTERM')
  node.launcher = checkout.launcher
  node.start()
  await node.ready()
  expect(await proxyOnce(fleet)).toBe(200)
  await expect.poll(() => gateway.output).toContain('records are no longer sent')
})
