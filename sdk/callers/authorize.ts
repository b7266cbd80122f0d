import type { Consumer } from '#gateway/callers/consumers/consumer.ts'
import { isStricterFor, mayCall, type Entitlements } from '#gateway/callers/consumers/grants.ts'
import type { Identity } from '#gateway/callers/consumers/identity.ts'
import { errorReply, withReason, type Reply } from '#gateway/http/reply.ts'
import { refuseAmbiguousPath } from '#gateway/request/ambiguous-path.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import type { PluginServices } from '#gateway/request/phases/plugin.ts'

const CONSUMER_DISABLED = errorReply('CONSUMER_DISABLED')
const CONSUMER_EXPIRED = errorReply('CONSUMER_EXPIRED')
const NOT_FROM_HERE = errorReply('ACCESS_DENIED.consumer-place')
const OTHER_NETWORK = withReason(
  NOT_FROM_HERE,
  'the address of the client is not in the networks of the Consumer',
)
const OTHER_PAGE = withReason(
  NOT_FROM_HERE,
  'neither Referer nor Origin matches the referers of the Consumer',
)
const NOT_IN_PLAN = errorReply('ACCESS_DENIED.plans')
const NOT_FOR_API = errorReply('ACCESS_DENIED.key')

/**
 * Checks whether a caller may send a request: the state, networks and referers of its Consumer, the APIs of its key, and its Plans.
 * Returns the refusal. Otherwise it sets `context.identity` and `context.access.entitlements`, which limits, quotas and roles use.
 *
 * @example
 * request: (context) => {
 *   const key = host.consumers.byApiKey(context.request.headers.get('x-token') ?? '')
 *   const isValid = key !== null && key.isEnabled && key.expiresAtMs > host.epochMs()
 *   return isValid ? authorize(context, key.identity, host) : host.refuse('TOKEN_UNKNOWN')
 * }
 */
export function authorize(
  context: RequestContext,
  identity: Identity,
  host: PluginServices,
): Reply | undefined {
  const { consumer } = identity
  const refusal = consumer === null ? undefined : checkConsumer(consumer, context, host)
  if (refusal !== undefined) return refusal
  const outside = refuseOtherApi(context, identity, host)
  if (outside !== undefined) return outside
  const { route, exchange } = context
  const entitlements = identity.entitlements(host.current.table.plans)
  const { method } = exchange
  if (route !== null && !mayCall(entitlements, route, method)) return notInPlan(entitlements)
  const ambiguous = refuseAmbiguousPath(
    context,
    { current: host.current, metrics: host.workerMetrics },
    (other, chosen) => isStricterFor(entitlements, { other, chosen }, method),
  )
  if (ambiguous !== undefined) return ambiguous
  context.identity = identity
  context.access.entitlements = entitlements
  return undefined
}

/** Refuses a request with a key that is restricted to other APIs. With `require: all`, the key need not come first. */
function refuseOtherApi(
  context: RequestContext,
  identity: Identity,
  host: PluginServices,
): Reply | undefined {
  const { others } = context.access
  const apis = identity.apis ?? (others.length === 0 ? null : others.find(hasApis)?.apis) ?? null
  if (apis === null) return undefined
  // A key for an API is also valid for the internal APIs that it calls.
  for (let at: RequestContext | null = context; at !== null; at = at.calledBy) {
    if (at.route === null || !apis.includes(at.route.api)) continue
    if (at !== context) return undefined
    return refuseAmbiguousPath(
      context,
      { current: host.current, metrics: host.workerMetrics },
      ({ api }) => !apis.includes(api),
    )
  }
  return withReason(NOT_FOR_API, `the key is restricted to these APIs: ${apis.join(', ')}`)
}

function hasApis({ apis }: Identity): boolean {
  return apis !== null
}

function notInPlan({ plans }: Entitlements): Reply {
  const names = [...plans].join(', ') || 'none'
  return withReason(NOT_IN_PLAN, `no Plan of the caller permits this request; its Plans: ${names}`)
}

function checkConsumer(
  consumer: Consumer,
  { exchange }: RequestContext,
  { epochMs }: PluginServices,
): Reply | undefined {
  if (!consumer.isEnabled) return CONSUMER_DISABLED
  if (consumer.expiresAtMs !== Infinity && consumer.expiresAtMs <= epochMs())
    return CONSUMER_EXPIRED
  const { networks, referers } = consumer
  if (networks !== null && !networks.hasText(exchange.clientAddress)) return OTHER_NETWORK
  if (referers === null) return undefined
  const isAllowed = referers.has(exchange.header('referer'), exchange.header('origin'))
  return isAllowed ? undefined : OTHER_PAGE
}
