import type { Action, Result } from '../contracts.ts'
import { resolveLimits } from '../settings.ts'
import { clientNetwork } from '../window-counts.ts'
import type { Visit } from './page.ts'
import { service } from './service.ts'

/** Challenges, proofs and calls to the leader per minute, for one client in one worker. @limit Developer portal */
const PORTAL_CLIENT_CALLS_MAX = 300

export type Refusal = Extract<Result, { type: 'refused' }>

/** The refusal for a client that has exceeded a limit of this gateway. */
export const TOO_MANY: Refusal = {
  type: 'refused',
  status: 429,
  message: 'There are too many requests from your network. Try again later.',
}

/** Passes an action to the leader, unless the client has sent too many. Failures are refusals too. */
export async function callLeader(visit: Visit, action: Action): Promise<Result> {
  const { api, context, options, services } = visit
  // The leader applies this limit per hour, so it would refuse whatever exceeds it in a minute.
  const isAdmitted = action.type.startsWith('send-')
    ? countOf(visit, 'codes') <= resolveLimits(options).codesPerClientHour
    : admits(visit)
  if (!isAdmitted) return TOO_MANY
  return services.service(service).visit({ api, client: context.exchange.clientAddress, action })
}

/** Counts a costly request, and returns whether its client is within the limit. */
export function admits(visit: Visit): boolean {
  return countOf(visit, 'calls') <= PORTAL_CLIENT_CALLS_MAX
}

/** For a result that is not the expected one. Only a leader of another version returns anything but a refusal. */
export function toRefusal(result: Result): Refusal {
  if (result.type === 'refused') return result
  return { type: 'refused', status: 502, message: 'Something went wrong. Try again later.' }
}

function countOf({ api, context, services }: Visit, kind: string): number {
  const key = `${kind} ${api} ${clientNetwork(context.exchange.clientAddress)}`
  return services.service(service).clients.add(key, services.now())
}
