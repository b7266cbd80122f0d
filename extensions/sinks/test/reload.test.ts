// @module-tag processes
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { request } from 'undici'
import { expect, test } from 'vitest'
import { until } from '#test/kit/until.ts'
import {
  admin,
  fleet,
  prepareReloads,
  reload,
  shop,
  started,
  target,
  yaml,
} from '#test/processes/reloads.ts'

prepareReloads()

test('usage and records that neither process can deliver during a reload arrive later, once', async () => {
  await fleet.form(1)
  const [node] = fleet.nodes
  const sink = {
    kind: 'Sink',
    name: 'logs',
    spec: { http: { url: `http://${target.address}/records` } },
  }
  const plugins = { 'key-auth': {}, quota: { cost: 1 } }
  await admin('apply -f -', yaml([shop({ plugins }), sink]))
  await admin('consumer plan create gold --quota calls=100/month')
  await admin('consumer create alice --plan gold')
  const headers = { 'x-api-key': (await admin('key create alice --name laptop')).trim() }
  const gateway = await started(await fleet.gateway())
  const visit = (path: string) => request(`${gateway.traffic}${path}`, { headers, reset: true })
  await node?.kill('SIGKILL')
  target.collector.isUp = false

  await (await visit('/before')).body.dump()
  const events = await visit('/events')
  await reload(gateway)
  await (await visit('/after')).body.dump()
  target.endStreams()
  await events.body.dump()
  await until('the old process ends', () => !gateway.isRunning)

  target.collector.isUp = true
  node?.start()
  const paths = () => target.collector.text.match(/\/(before|events|after)/g)?.toSorted()
  await expect.poll(paths).toEqual(['/after', '/before', '/events'])
  await node?.ready()
  await expect.poll(() => admin('consumer usage alice -o json')).toMatch(/"used": ?3\b/)
  expect(await readdir(join(gateway.dataDir, 'draining'))).toEqual([])
})
