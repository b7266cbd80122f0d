// Reads the reason in the access record of a request.
import { expect } from 'vitest'
import { type PluginBench } from '../support/plugin-bench.ts'

export const SECRET = 'hunter2-hunter2-hunter2'

/** Sends a request, and returns the reason in its record. */
export async function reasonOf(
  bench: PluginBench,
  ...fields: readonly string[]
): Promise<string | null> {
  const lines = [`GET /?key=${SECRET} HTTP/1.1`, ...fields].map((line) => `${line}\r\n`)
  const { code } = await bench.ask(lines.join(''))
  const record = bench.worker.allRecords().at(-1)
  expect(record?.code).toBe(code)
  expect(JSON.stringify(record)).not.toContain(SECRET)
  return record?.reason ?? null
}
