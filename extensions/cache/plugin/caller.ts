import type { Identity } from 'raftway/plugin'
import type { Effects, RequestContext } from 'raftway/plugin'
import { getPluginEffects } from 'raftway/routing'
import { digest } from './policy/variant.ts'

/** Claims that change with each token and do not identify the caller. */
const OF_TOKEN = new Set(['exp', 'iat', 'jti', 'nbf'])

type CachedCaller = { readonly told: string; readonly caller: string }

/** There is one identity per credential, not per request. */
const KNOWN = new WeakMap<Identity, CachedCaller>()

/** The cache handles these request headers itself, by Vary or by its own rules. */
const HANDLED = [
  'accept-encoding',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'range',
]

/**
 * Returns the function that identifies the caller of a request: by its credentials, and by every header that plugins have added or
 * removed, here or in an API that has called this one. A script may turn a cookie into a user name, and remove the cookie.
 */
export function compileCaller(
  effects: readonly Effects[],
): (context: RequestContext) => string | null {
  const ignored = ignoredBy(effects)
  const mayDiffer = effects.some((each) => each.runsCode || each.credentialsOf)
  const signers = effects.flatMap((each) => each.callerOf ?? [])
  // Most requests of a route get the same headers.
  let last = { edits: '', hash: '' }
  return (context) => {
    const caller = callerKey(context)
    const { calledBy, identity } = context
    const added = context.request.addedHeaders
    const sentLines = identity?.told?.headers.serialize() ?? ''
    const isUnedited =
      !mayDiffer &&
      (added.serialize() === sentLines || added.omit(ignored).serialize() === sentLines)
    const signed = signers.length === 0 ? '' : signers.map((each) => each(context)).join('\n')
    if (isUnedited && calledBy === null && signed === '') return caller
    let given = serializeEdits(context, ignored) + signed
    for (let outer = calledBy; outer?.route; outer = outer.calledBy) {
      given += serializeEdits(outer, ignoredBy(getPluginEffects(outer)))
    }
    const edits = context.outgoing.secrets?.hashed(given) ?? given
    if (edits !== last.edits) last = { edits, hash: digest(edits) }
    return `${caller ?? ''}+${last.hash}`
  }
}

function serializeEdits(context: RequestContext, ignored: readonly string[]): string {
  const { addedHeaders, removedNames } = context.request
  const removed = removedNames.filter((name) => !ignored.includes(name)).join()
  const credentials = getPluginEffects(context).flatMap(
    (each) => each.credentialsOf?.(context) ?? [],
  )
  return `${addedHeaders.omit(ignored).serialize()}${removed}\n${credentials.join('\n')}`
}

/** Lower-case names of the headers that do not identify a caller. Some differ with every request. */
function ignoredBy(effects: readonly Effects[]): readonly string[] {
  return [...HANDLED, ...effects.flatMap(({ uniqueHeaders = [] }) => uniqueHeaders)]
}

/**
 * Returns the cache's identifier for the caller, if the target receives the caller's identity. It covers the credential, its headers,
 * and its claims, which templates may forward. Null: no caller was identified.
 */
export function callerKey({
  identity,
  access,
}: {
  readonly identity: Identity | null
  readonly access: { readonly others: readonly Identity[] }
}): string | null {
  if (identity === null) return null
  if (access.others.length === 0) return one(identity)
  return [identity, ...access.others].map(one).join(' ')
}

function one(identity: Identity): string {
  const sentLines = identity.told?.headers.serialize() ?? ''
  const known = KNOWN.get(identity)
  if (known?.told === sentLines) return known.caller
  const claims = Object.entries(identity.claims ?? {}).filter(([name]) => !OF_TOKEN.has(name))
  const caller = digest(JSON.stringify([identity.key, sentLines, claims]))
  KNOWN.set(identity, { told: sentLines, caller })
  return caller
}
