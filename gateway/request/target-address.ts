import { isVisible } from '../http/http1/bytes.ts'
import { ADDRESS_CHARS_MAX, encoded } from '#shared/routing/rewrite/address.ts'
import { rewriteAddress, type AddressRewrite } from '#shared/routing/rewrite/address-rewrite.ts'
import type { RouteSettings } from '#shared/routing/types.ts'
import type { ChosenAddress, RequestContext } from './context.ts'
import { hasDotSegment } from './dot-segments.ts'
import { variableValue } from './phases/template-value.ts'
import { DOT_SEGMENT, errorReply, type Reply } from '../http/reply.ts'

const MALFORMED = errorReply('BAD_REQUEST.target')
const NO_VALUE = errorReply('BAD_REQUEST.address')
const TOO_LONG = errorReply('TARGET_LINE_TOO_LONG.rewrite')

/** Sets the method, path and query for the target. Returns a reply if there is no valid address for it. */
export function addressTarget(context: RequestContext): Reply | undefined {
  const { route } = context
  const { address: chosenAddress } = context.outgoing
  const rewrite = route === null ? null : route.traits.rewrite
  if (rewrite !== null) context.outgoing.method = methodFor(context, rewrite)
  if (chosenAddress === null) return followRoute(context)
  const refusal = chosenAddress.path === null ? followRoute(context) : undefined
  context.outgoing.path = withAddress(context.outgoing.path, chosenAddress)
  return refusal
}

/** Replaces the parts of a request target that a plugin has chosen. */
export function withAddress(target: string, { path, query }: ChosenAddress): string {
  if (path === null && query === null) return target
  return (path ?? target.replace(/\?.*/s, '')) + (query === null || query === '' ? '' : `?${query}`)
}

function followRoute(context: RequestContext): Reply | undefined {
  const { exchange, route } = context
  const { query } = context.outgoing
  if (route !== null && route.traits.rewrite !== null)
    return rewriteAll(context, route.traits, route.traits.rewrite)
  const path = route === null ? exchange.path : route.traits.rewritePath(exchange.path)
  return setAddress(context, path, query ?? exchange.query)
}

function methodFor(
  { exchange, outgoing: { upgrade } }: RequestContext,
  { method }: AddressRewrite,
): string {
  // A WebSocket handshake is a GET. HEAD is a GET without the body.
  const isKept = upgrade !== null || (method === 'GET' && exchange.method === 'HEAD')
  return method === null || isKept ? exchange.method : method
}

function rewriteAll(
  context: RequestContext,
  { rewritePath }: Pick<RouteSettings, 'rewritePath'>,
  rewrite: AddressRewrite,
): Reply | undefined {
  const { exchange } = context
  const requested = { path: exchange.path, query: context.outgoing.query ?? exchange.query }
  const address = rewriteAddress({ rewritePath, rewrite }, requested, (variable) => {
    const value = variableValue(variable, context)
    return value === null ? null : encoded(value)
  })
  if (address === 'no-value') return NO_VALUE
  if (address === 'too-long') return TOO_LONG
  return setAddress(context, address.path, address.query)
}

function setAddress(context: RequestContext, path: string, query: string): Reply | undefined {
  const { exchange } = context
  // A `?` without a query passes if the query was not edited.
  const isEdited = query !== exchange.query || context.outgoing.query !== null
  const isBare = query === '' && (isEdited || !exchange.hasQuery)
  context.outgoing.path = isBare ? path : `${path}?${query}`
  // A plugin may change it again. Then the last stage of the pipeline checks it.
  return path === exchange.path || context.internal.plugins !== null
    ? undefined
    : checkPathStage(context)
}

/** Applies the checks of a client's request target to the one that the target will get, whoever has changed it. */
export function checkPathStage({
  exchange,
  route,
  outgoing: { path: targetPath },
}: RequestContext): Reply | undefined {
  const question = targetPath.indexOf('?')
  const path = question < 0 ? targetPath : targetPath.slice(0, question)
  if (path === exchange.path && (question < 0 || targetPath.slice(question + 1) === exchange.query))
    return undefined
  if (!path.startsWith('/') || targetPath.includes('#') || !isVisible(targetPath)) return MALFORMED
  if (targetPath.length > ADDRESS_CHARS_MAX) return TOO_LONG
  // `matchStage` has checked the client's dot segments, and a new prefix does not change where they lead.
  const isChecked =
    route?.traits.allowsDots === true && path === route.traits.rewritePath(exchange.path)
  return !isChecked && hasDotSegment(path) ? DOT_SEGMENT : undefined
}
