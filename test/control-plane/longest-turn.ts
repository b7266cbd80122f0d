// Measures how long a call blocks a node, in processor time. Wall time would measure what else runs on the machine.
import { request } from 'undici'
import { expect } from 'vitest'
import { leastMs, longestTurnMs } from '../processor-time.ts'
import { type Cluster } from '../nodes/cluster.ts'

export const HOLD_MS_MAX = 50

export type Call = {
  readonly line: string
  readonly json: object
  readonly statuses: readonly number[]
}

/** Returns the longest turn of the event loop during a call. A long one gets two more attempts, because the first also compiles code. */
export async function holdOf(cluster: Cluster, makeCall: () => Call): Promise<number> {
  return leastMs(HOLD_MS_MAX, async () => {
    const { line, json, statuses } = makeCall()
    const [method = '', path = ''] = line.split(' ')
    const body = JSON.stringify(json)
    const headers = { 'content-type': 'application/json' }
    return longestTurnMs(async () => {
      const reply = await request(cluster.url(0) + path, {
        method: method as 'PUT',
        headers,
        body,
        reset: true,
      })
      await reply.body.dump()
      expect(statuses).toContain(reply.statusCode)
    })
  })
}
