import type { Identity } from '../../gateway/callers/consumers/identity.ts'
import type { RequestContext } from '../../gateway/request/context.ts'
import { without } from '../../gateway/http/hop-by-hop.ts'
import type { PluginServices } from '../../gateway/request/phases/plugin.ts'
import { pluginsOf } from '../../shared/routing/table.ts'
import { OWN_NAMES } from '../../shared/plugins/own.ts'
import type { PluginSet } from '../../shared/plugins/schema.ts'
import { digest } from './policy/variant.ts'

/** Claims that change with each token of one caller, and tell a target nothing about who calls. */
const OF_TOKEN = new Set(['exp', 'iat', 'jti', 'nbf'])

type Known = { readonly told: string; readonly caller: string }

/** There is one identity per credential, not per request. */
const KNOWN = new WeakMap<Identity, Known>()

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
  plugins: PluginSet,
  { current }: Pick<PluginServices, 'current'>,
): (context: RequestContext) => string | null {
  const ignored = ignoredBy(plugins)
  const runsCode = ['script', ...OWN_NAMES].some((name) => Object.hasOwn(plugins, name))
  // Most requests of a route get the same headers.
  let last = { edits: '', hash: '' }
  return (context) => {
    const caller = callerOf(context)
    const { added, calledBy, identity } = context
    const told = identity?.told?.text ?? ''
    const isUnedited = !runsCode && (added === told || without(added, ignored) === told)
    if (isUnedited && calledBy === null) return caller
    let given = editsOf(context, ignored)
    for (let outer = calledBy; outer?.route; outer = outer.calledBy) {
      given += editsOf(outer, ignoredBy(pluginsOf(current.table.defaults, outer.route) ?? {}))
    }
    const edits = context.secrets?.hashed(given) ?? given
    if (edits !== last.edits) last = { edits, hash: digest(edits) }
    return `${caller ?? ''}+${last.hash}`
  }
}

function editsOf({ added, dropped }: RequestContext, ignored: readonly string[]): string {
  return `${without(added, ignored)}${dropped?.filter((name) => !ignored.includes(name)).join()}\n`
}

/** Lower-case names of the headers that do not identify a caller. Those that `headers` sets from the request id always differ. */
function ignoredBy({ headers }: PluginSet): readonly string[] {
  const { add, default: usual, set } = headers?.request ?? {}
  const templates = [add, usual, set].flatMap((each) => Object.entries(each ?? {}))
  const names = templates.filter(([, text]) => /^[^{]*\{\{\s*request\.id\s*\}\}[^{]*$/.test(text))
  return [...HANDLED, ...names.map(([name]) => name.toLowerCase())]
}

/**
 * What stands for the caller of a request, if the target is told who calls: the credential, what its headers say, and its claims,
 * which templates may pass on. Null: nobody was identified.
 */
export function callerOf({
  identity,
  otherIdentities,
}: Pick<RequestContext, 'identity' | 'otherIdentities'>): string | null {
  if (identity === null) return null
  if (otherIdentities.length === 0) return one(identity)
  return [identity, ...otherIdentities].map(one).join(' ')
}

function one(identity: Identity): string {
  const told = identity.told?.text ?? ''
  const known = KNOWN.get(identity)
  if (known?.told === told) return known.caller
  const claims = Object.entries(identity.claims ?? {}).filter(([name]) => !OF_TOKEN.has(name))
  const caller = digest(JSON.stringify([identity.key, told, claims]))
  KNOWN.set(identity, { told, caller })
  return caller
}
