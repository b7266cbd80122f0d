import { defineService, type SupervisorHost } from 'raftway/plugin'
import { describeError } from 'raftway/util'
import type { EndedSession } from './ended-sessions.ts'
import { EndedTable } from './ended-table.ts'
import { RENEWAL_RESULT_CHARS_MAX } from './bounds.ts'
import type { RenewalCall, RenewalState } from './renewal-protocol.ts'
import { RenewalTable } from './renewal-table.ts'
import { SessionKeeper } from './session-keeper.ts'

/** How often a gateway asks for sessions that have ended at other gateways. */
const ENDED_SESSIONS_MS = 1_000
const RENEWAL_BOUNDS = { silenceMs: 3_000, responseBytesMax: 2 * RENEWAL_RESULT_CHARS_MAX }

/** Claims the renewal of a session, or publishes its result. Never rejects. */
export type Renewals = (call: RenewalCall) => Promise<RenewalState>

/** Shares logouts and session renewals among the workers, and through the control plane among gateways. */
export const service = defineService({
  async inSupervisor(host) {
    const keeper = new SessionKeeper(host)
    await keeper.open()
    const exchange = host.exchangeCounts(keeper)
    const endSessions = (ended: readonly EndedSession[]): void => {
      keeper.end(ended)
      exchange(ENDED_SESSIONS_MS)
    }
    const calls = { endSessions, renew: renewalRelay(host) }
    return {
      shared: keeper.memory,
      calls,
      onReload: () => keeper.sync(),
      close: () => keeper.close(),
    }
  },
  inWorker: (_services, { call, shared, worker }) => ({
    endedSessions: new EndedTable(shared, worker, (ended) => void call('endSessions', ended)),
    renewals: (renewal: RenewalCall) => call('renew', renewal),
  }),
})

/** Passes calls about renewals to a node. A gateway without a control plane decides them itself. */
function renewalRelay({ node, now, warn }: SupervisorHost): Renewals {
  // With a control plane, it holds only this gateway's results, which then outlast a lost leader.
  const table = new RenewalTable()
  return async (call) => {
    if (node === null) return table.apply(call, now())
    const known = table.find(call, now())
    if (known !== null) return known
    if (call.type === 'finish') table.apply(call, now())
    try {
      const response = await node.post('renewals', call, RENEWAL_BOUNDS)
      const { type, result } = Object(response) as Readonly<Record<string, unknown>>
      if (type === 'done' && typeof result === 'string') return { type, result }
      return { type: type === 'granted' || type === 'pending' ? type : 'unknown' }
    } catch (error) {
      const message = 'sessions cannot be renewed; users log in again when their tokens expire'
      warn({ reason: describeError(error) }, message)
      return { type: 'unknown' }
    }
  }
}
