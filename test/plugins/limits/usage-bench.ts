import { expect } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/plugins/schema.ts'
import { benchOf, type PluginBench } from '../../gateway/support/plugin-bench.ts'

/** An API with these plugins, whose clients can read their limits at /usage. */
export function shop(
  plugins: PluginSet,
  definitions: readonly DefinitionInput[],
  options: Parameters<typeof benchOf>[1] = {},
): Promise<PluginBench> {
  const usage = { path: '/usage', match: 'exact', plugins: { usage: {} } } as const
  return benchOf({ plugins, routes: [{ path: '/' }, usage] }, options, definitions)
}

/** Returns what a client reads at /usage. */
export async function told(bench: PluginBench, key = 'k'): Promise<unknown> {
  const { status, head, body } = await bench.ask(`GET /usage HTTP/1.1\r\nX-Api-Key: ${key}\r\n`)
  expect([status, head.includes('Cache-Control: no-store')]).toEqual([200, true])
  return JSON.parse(body)
}
