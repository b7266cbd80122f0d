import { RequestState, type RequestContext } from '#gateway/request/context.ts'
import { dropCookies } from '#gateway/request/phases/header-edits.ts'
import { parameterName } from '#shared/routing/match/query-parameters.ts'
import { normalHeaderName, normalParameterName } from '#shared/text/name-spellings.ts'

/** Where a request carries a credential. The name of a header is in lower case. */
export type CredentialLocation = {
  readonly place: 'header' | 'query' | 'cookie'
  readonly name: string
}

const KEPT = new RequestState<readonly CredentialLocation[]>()

/** Lets the target get the first value at this location. Call it only for a credential that must be valid for the request to pass. */
export function keepCredential(context: RequestContext, location: CredentialLocation): void {
  KEPT.set(context, [...(KEPT.get(context) ?? []), location])
}

/** Returns the function that removes all values at a location, in every spelling, except the one of `keepCredential`. */
export function unverifiedRemover({
  place,
  name,
}: CredentialLocation): (context: RequestContext) => void {
  const remove = { header: headerRemover, query: queryRemover, cookie: cookieRemover }[place](name)
  return (context) => {
    const isKept = KEPT.get(context)?.some((each) => each.place === place && each.name === name)
    remove(context, isKept === true ? name : null)
  }
}

/** `kept` is the exact name of the value that stays. Null: none does. */
type Remover = (context: RequestContext, kept: string | null) => void

function headerRemover(name: string): Remover {
  const names = [normalHeaderName(name)]
  const isAlike = (given: string): boolean =>
    given.length === name.length && normalHeaderName(given) === names[0]
  return (context, kept) => {
    const { request } = context
    // Repeated headers were joined before they were verified.
    if (kept !== null) removeOtherSpellings(context, kept)
    else if (request.receivedHeaders.has(name) || request.receivedHeaders.rawNames().some(isAlike))
      request.removeReceived(names)
  }
}

function queryRemover(name: string): Remover {
  return ({ exchange, outgoing }, kept) => {
    const pairs = (outgoing.query ?? exchange.query).split('&')
    const isUnverified = selectUnverified(name, kept)
    const left = pairs.filter((pair) => !isUnverified(parameterName(pair)))
    if (left.length < pairs.length) outgoing.query = left.join('&')
  }
}

function cookieRemover(name: string): Remover {
  return (context, kept) => dropCookies(context, selectUnverified(name, kept))
}

/** Call the result once for each name of a request, in order. */
function selectUnverified(name: string, kept: string | null): (given: string) => boolean {
  const normal = normalParameterName(name)
  // `auth[token]` is not another spelling of `auth[user]`.
  const isAlike = (given: string): boolean =>
    name.includes('[') ? given === name : normalParameterName(given) === normal
  let awaited = kept
  return (given) => {
    if (given !== awaited) return isAlike(given)
    awaited = null
    return false
  }
}

/**
 * Removes the client's headers that a server may take for the one with this lower-case name, such as `X_Key` for `x-key`. Later plugins
 * do not see them either. Call it in the phase `request`.
 */
function removeOtherSpellings({ internal }: RequestContext, name: string): void {
  const { fields } = internal.exchange
  const names = [normalHeaderName(name)]
  const isOther = (at: number): boolean =>
    fields.isNamed(at, names) && fields.nameAt(at).toLowerCase() !== name
  for (let at = 0; at < fields.count; at++)
    if (isOther(at)) return fields.keep((each) => !isOther(each))
}
