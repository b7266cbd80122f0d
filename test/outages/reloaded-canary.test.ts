// @module-tag outages
import { expect, test } from 'vitest'
import { call } from '../processes/processes.ts'
import { admin, fleet, prepareReloads, reload, shop, started, yaml } from '../processes/reloads.ts'

prepareReloads()

test('a canary is reloaded during a rollout: its new process replaces it', async () => {
  await fleet.form(1)
  const gateway = await started(await fleet.gateway())
  await fleet.connected(1)
  const output = await admin('apply -f - --rollout 50 --detach -o json', yaml([shop()]))
  const { id } = JSON.parse(output)
  const read = async () => (await call(`${fleet.nodes[0]?.url}/v1/rollouts/${id}`)).body
  await expect.poll(read).toMatchObject({ step: 1 })
  const { revision } = await read()
  await reload(gateway)
  await expect.poll(read).not.toMatchObject({ revision })
  await expect.poll(read).toMatchObject({ state: 'running', step: 1, canaries: [gateway.name] })
  await expect.poll(async () => (await fetch(gateway.traffic)).text()).toBe('ok')
})
