import { CONSUMERS } from '#shared/api/consumers.ts'
import { RaftwayError } from '#shared/errors.ts'
import { countOwner } from '#shared/callers/quota-count.ts'
import { ALL_GROUPS, groupsOutside, groupsText } from '#shared/groups.ts'
import { allowedGroups } from '#shared/routing/groups/credential-groups.ts'
import { consumerUsage } from '../../fleet/consumer-usage.ts'
import { type Call, type IncomingCall, leaderCall, localCall } from '../calls.ts'
import { findShown, seenBy } from '../definitions/shown.ts'

/** Calls that read and change the quota usage of Consumers. */
export const USAGE_CALLS: readonly Call[] = [
  localCall(CONSUMERS.getUsage, ({ api, request, params: { name } }) =>
    consumerUsage(api, findShown(api, request, { kind: 'Consumer', name }), seenBy(api, request)),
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
  const { spec } = findShown(api, request, { kind: 'Consumer', name: consumer })
  const { groups = [ALL_GROUPS] } = api.authenticator.admitted(request).caller
  // Consumers of any group may share a count by their labels.
  const isShared = countOwner(consumer, quota) !== consumer
  const owners = isShared
    ? [ALL_GROUPS]
    : allowedGroups(spec, (kind, name) => api.plane.state.get(kind, name))
  const others = groupsOutside(owners, groups)
  if (others.length > 0) {
    const detail = `The quota ${quota} of ${consumer} counts in ${groupsText(others)}, but this token is limited to ${groupsText(groups)}.`
    throw new RaftwayError('FORBIDDEN', detail)
  }
  const [total] = (await api.plane.usage.adjust({ consumer, quota, amount })).totals
  if (total === undefined)
    throw new RaftwayError(
      'DEFINITION_NOT_FOUND',
      `${consumer} has no usage of a quota ${quota} yet.`,
    )
  // The period of a quota that never renews starts in 1970.
  const startedAt = total.startMs === 0 ? null : new Date(total.startMs).toISOString()
  return { consumer, quota, used: total.used, startedAt }
}
