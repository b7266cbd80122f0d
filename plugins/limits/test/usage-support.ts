import { expect, onTestFinished } from 'vitest'
import type { TestGateway } from 'raftway/testing'
import type { LimitStore } from '#gateway/callers/limits/limit-store.ts'
import { startTestGateway } from '#sdk/testing/gateway.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'

/** An API with these plugins, whose clients can read their limits at /usage. */
export async function shop(
  plugins: PluginSet,
  definitions: readonly DefinitionInput[],
  limitStore?: LimitStore,
): Promise<TestGateway> {
  const usage = { path: '/usage', match: 'exact', plugins: { usage: {} } } as const
  const settings = { plugins, api: { routes: [{ path: '/' }, usage] }, definitions }
  // A store has its own clock.
  const gateway = await startTestGateway(
    { ...settings, ...(limitStore && { clock: Date.now }) },
    limitStore && { limitStore },
  )
  onTestFinished(() => gateway.stop())
  return gateway
}

/** Returns what a client reads at /usage. */
export async function told(bench: TestGateway, key = 'k'): Promise<unknown> {
  const { status, head, body } = await bench.send(`GET /usage HTTP/1.1\r\nX-Api-Key: ${key}\r\n`)
  expect([status, head.includes('Cache-Control: no-store')]).toEqual([200, true])
  return JSON.parse(body)
}
