import { defineService, type SupervisorHost } from 'raftway/plugin'
import type { Config } from '#shared/definitions/config-watch.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Action, Result } from '../contracts.ts'
import { WindowCounts } from '../window-counts.ts'

/** Calls of one gateway that wait for the leader, other than requests for codes. @limit Developer portal */
const PORTAL_CALLS_MAX = 64
/** Requests for codes that wait for the leader, for each of the two forms. They leave connections for the other calls. */
const SENDING_MAX = 6
/** Requests for codes that a gateway passes to the leader per minute, for each form of a portal. @limit Developer portal */
const PORTAL_CODES_PER_MINUTE_MAX = 600
/** The leader waits up to ten seconds for the mail server. */
const CALL_BOUNDS = { silenceMs: 20_000, responseBytesMax: 1 << 20 }
/** How long a page waits until this gateway serves a change. */
const APPLY_MS_MAX = 5_000

type Call = { readonly api: string; readonly client: string; readonly action: Action }

const BUSY = refusal('This portal is very busy, and nothing was saved. Try again in a minute.')
const UNAVAILABLE = refusal(
  'Accounts are not available right now. Your keys keep working. Try again in a few minutes.',
)
const UNCERTAIN = refusal(
  'Accounts are not available right now, so your change is not confirmed. Check your account in a few minutes.',
)

/** Passes the actions of visitors to the leader. `clients` counts the recent requests of clients in one worker. */
export const service = defineService({
  inSupervisor: (host) => ({ calls: { visit: createRelay(host) } }),
  inWorker: (_services, { call, config }) => ({
    visit: (each: Call) => call('visit', each),
    clients: new WindowCounts(60_000),
    plans: watchKind(config, 'Plan'),
    publications: watchKind(config, 'Publication'),
  }),
})

/** Returns a map that always has the current definitions of a kind, by name. */
function watchKind<K extends Kind>(config: Config, kind: K) {
  const byName = new Map<string, Extract<Definition, { readonly kind: K }>>()
  config.watch([kind], ({ puts, deletes }) => {
    for (const { name } of deletes) byName.delete(name)
    for (const each of puts) byName.set(each.name, each)
  })
  return byName
}

/** The result never rejects. */
function createRelay({
  node,
  now,
  warn,
  whenApplied,
}: SupervisorHost): (call: Call) => Promise<Result> {
  const inFlight = { 'send-code': 0, 'send-form': 0, other: 0 }
  const codes = new WindowCounts(60_000)
  return async (call) => {
    const { type } = call.action
    // Each form has its own bounds, because a flood of the one without a proof of work must not block logins.
    const kind = type === 'send-code' || type === 'send-form' ? type : 'other'
    if (inFlight[kind] >= (kind === 'other' ? PORTAL_CALLS_MAX : SENDING_MAX)) return BUSY
    if (kind !== 'other' && codes.add(`${kind} ${call.api}`, now()) > PORTAL_CODES_PER_MINUTE_MAX)
      return BUSY
    inFlight[kind] += 1
    try {
      if (node === null) throw new Error('the gateway has no control plane')
      const result = (await node.post('portal', call, CALL_BOUNDS)) as Result // By the contract of the call.
      // A new key then works at once, and a revoked one no longer does.
      if (result.type === 'account' && (result.secret !== undefined || type === 'revoke-key'))
        await whenApplied(result.account.revision, APPLY_MS_MAX)
      return result
    } catch (error) {
      warn({ api: call.api, reason: describeError(error) }, 'a portal cannot reach the leader')
      return 'revision' in call.action ? UNCERTAIN : UNAVAILABLE
    } finally {
      inFlight[kind] -= 1
    }
  }
}

function refusal(message: string): Result {
  return { type: 'refused', status: 503, message }
}
