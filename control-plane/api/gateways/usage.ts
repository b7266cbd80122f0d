import { CONSUMERS } from '#shared/api/consumers.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { fromParts, toParts } from '#shared/schemas/model-counts.ts'
import { quotasGivenBy, readCounted } from '#shared/callers/quota-count.ts'
import { findAmountIssue } from '#shared/schemas/counted.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { consumerUsage, resolveEntitlements } from '../../fleet/consumer-usage.ts'
import type { ControlPlane } from '../../ports.ts'
import { type Call, type IncomingCall, leaderCall, localCall } from '../calls.ts'
import { findShown, seenBy } from '../definitions/shown.ts'

/** Calls that read and change the quota usage of Consumers. */
export const USAGE_CALLS: readonly Call[] = [
  localCall(CONSUMERS.getUsage, ({ api, request, params: { name } }) =>
    consumerUsage(
      api.plane,
      findShown(api, request, { kind: 'Consumer', name }),
      seenBy(api, request),
    ),
  ),
  leaderCall(CONSUMERS.resetQuota, (call) => adjust(call, null)),
  leaderCall(CONSUMERS.topUpQuota, (call, { amount }) => adjust(call, amount)),
]

async function adjust(
  {
    api,
    request,
    params: { name: consumer, quota },
  }: Omit<IncomingCall<typeof CONSUMERS.resetQuota>, 'contract'>,
  amount: number | null,
) {
  const found = findShown(api, request, { kind: 'Consumer', name: consumer })
  const count = findQuota(api.plane.state, found, quota)?.count
  const issue = findAmountIssue(amount ?? 0, count)
  if (issue !== null) throw new RaftwayError('INVALID_REQUEST', `The amount ${issue}.`)
  const parts = amount === null ? null : toParts(amount, count)
  const [total] = (await api.plane.node.usage.adjust({ consumer, quota, amount: parts })).totals
  if (total === undefined)
    throw new RaftwayError(
      'DEFINITION_NOT_FOUND',
      `${consumer} has no usage of a quota ${quota} yet.`,
    )
  // The period of a quota that never renews starts in 1970.
  const startedAt = total.startMs === 0 ? null : new Date(total.startMs).toISOString()
  return { consumer, quota, used: fromParts(total.used, count), startedAt }
}

/** Finds the quota of a count by its name, such as `calls@shop/main`. */
function findQuota(
  state: ControlPlane['state'],
  consumer: Extract<Definition, { kind: 'Consumer' }>,
  counted: string,
): QuotaSpec | undefined {
  const [name, api] = readCounted(counted).quota.split('@')
  const isMeant = (quota: QuotaSpec): boolean => quota.name === name
  if (api !== undefined) {
    const sources = [state.get('Api', api), state.get('Defaults', 'default')]
    return sources.flatMap((source) => quotasGivenBy(source ?? undefined)).find(isMeant)
  }
  const own = resolveEntitlements(state, consumer).quotas.map(({ quota }) => quota)
  // A token can assign a Plan that the Consumer does not list.
  return own.find(isMeant) ?? [...state.view('Plan')].flatMap(quotasGivenBy).find(isMeant)
}
