import { expect } from 'vitest'
import type { Problem } from '#shared/api/problems.ts'
import { raftway } from './terminal.ts'

/** Runs `raftway doctor`, and returns its problems. */
export async function doctor(control: string, token?: string) {
  const env = { RAFTWAY_CONTROL: control, ...(token && { RAFTWAY_TOKEN: token }) }
  const { exit, out } = await raftway(['doctor', '-o', 'json'], { env })
  const { problems } = JSON.parse(out) as { problems: Problem[] }
  for (const { remedy } of problems) expect(remedy).not.toBe('')
  return { exit, problems, codes: problems.map(({ severity, code }) => `${severity} ${code}`) }
}
