import { expect, test } from 'vitest'
import { makePlan, type DevPlan } from '#cli/dev/plan.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

function listPorts({ nodes, gateways, target }: DevPlan): number[] {
  return [
    ...nodes.flatMap(({ api, peer }) => [api, peer]),
    ...gateways.flatMap(({ http, https, status }) => [http, https, status]),
    target,
  ]
}

test('--ports auto chooses different ports that no outgoing connection can take, also when the cluster grows', async () => {
  const request = { dataDir: temporaryFolder(), ports: 'auto', reset: false } as const
  const first = await makePlan({ ...request, nodes: 3, gateways: 1 })
  const ports = listPorts(await makePlan({ ...request, nodes: 7, gateways: 16 }))
  expect(ports).toEqual(expect.arrayContaining(listPorts(first)))
  expect(new Set(ports).size).toBe(63)
  // Linux has the lowest default range of ephemeral ports.
  expect(Math.max(...ports)).toBeLessThan(32_768)
})
