import { DEFAULT_CURRENCY } from '#shared/schemas/model-counts.ts'
import { type CallerInfo, NODE, SHOWN_RIGHTS } from '#shared/api/cluster.ts'
import { isRaftwayError, type RaftwayError } from '#shared/base/errors.ts'
import type { Caller } from '../access/caller.ts'
import { missingRight } from '../access/rights.ts'
import { localCall } from './calls.ts'
import type { ApiContext } from './context.ts'
import type { RequestHead } from './request-head.ts'

/** `GET /v1/session`. It needs no credentials, and reports invalid ones as a null caller. */
export const CALLER_INFO_CALL = localCall(NODE.getSession, async ({ api, request }) =>
  describeCaller(api, (await identifyCaller(api, request)).caller),
)

/** Authenticates the caller of a call that is open to all. Returns the refusal instead of throwing it. */
export async function identifyCaller(
  api: ApiContext,
  request: RequestHead,
): Promise<{ readonly caller: Caller | null; readonly refusal: RaftwayError | null }> {
  try {
    const { caller } = await api.authenticator.admit(request, { right: 'discover' })
    return { caller, refusal: null }
  } catch (error) {
    if (!isRaftwayError(error)) throw error
    return { caller: null, refusal: error }
  }
}

/** Returns the identity and the permissions of a caller, as this node sees them. */
export function describeCaller({ plane, version }: ApiContext, caller: Caller | null): CallerInfo {
  return {
    node: plane.self.name,
    version,
    caller: caller && {
      name: caller.name,
      via: caller.via,
      role: caller.role,
      rights: SHOWN_RIGHTS.filter((right) => missingRight(caller, { right }) === null),
    },
    ...(caller && { currency: readCurrency(plane) }),
  }
}

/** Returns the unit of prices, costs and budgets. */
export function readCurrency({ state }: ApiContext['plane']): string {
  const defaults = state.get('Defaults', 'default')
  return (defaults?.kind === 'Defaults' && defaults.spec.currency) || DEFAULT_CURRENCY
}
