import type { EndpointPath } from './endpoint-path.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import type { Effect, Endpoint, UrlRewrite } from '../model.ts'

/** The rules that apply to requests to an API's paths. */
export type Rules = {
  readonly endpoints: readonly Endpoint[]
  /** Paths that policies name. Each needs a route that Plans can name. */
  readonly ruled: readonly EndpointPath[]
  /** Whether callers must log in. Otherwise open endpoints are like others. */
  readonly hasLogin: boolean
}

/** What Tyk does with requests to a path. */
export type Outcome = {
  /** `refused`: the path is in no list of allowed ones. `closed`: a setting could not be converted. */
  readonly type: 'served' | 'blocked' | 'refused' | 'closed'
  readonly isOpen: boolean
  /** The path is blocked, but an open endpoint wins. It does so in APIs without a login too. */
  readonly overridesBlock?: boolean
  /** The endpoints whose settings apply, one of each kind. */
  readonly endpoints: readonly Endpoint[]
  /** Equal for requests that are treated alike. */
  readonly key: string
}

/** Sample paths that represent a region. A rule opens the region only if it matches all of them. */
export type Samples = readonly [string, ...string[]]

/** Returns what Tyk does with requests to a region. `method` null: one that no endpoint names. */
export function outcomeAt(paths: Samples, method: string | null, rules: Rules): Outcome {
  const fitting = rules.endpoints.filter((each) => fits(each, paths, method))
  const kinds = new Set(fitting.map(({ effect }) => effect.type))
  const causes = fitting.flatMap(({ effect }) => (effect.type === 'block' && effect.cause) || [])
  if (causes.includes('lost'))
    return { type: 'closed', isOpen: false, endpoints: [], key: 'closed' }
  const isOpen = kinds.has('open') && causes.length === 0
  const isBlocked = kinds.has('block')
  const hasAllowed = rules.endpoints.some(({ effect }) => effect.type === 'allow')
  const isAllowed = !hasAllowed || kinds.has('allow') || kinds.has('reply')
  // Open beats blocked, and blocked beats allowed.
  if (!isOpen && isBlocked) return { type: 'blocked', isOpen, endpoints: [], key: 'blocked' }
  if (!isOpen && !isAllowed) return { type: 'refused', isOpen, endpoints: [], key: 'refused' }
  const endpoints = firstOfEachKind(fitting.filter(({ effect }) => hasSettings(effect)))
  const ruled = rules.ruled.flatMap((each, at) =>
    paths.every((path) => each.fits(path)) ? at : [],
  )
  const places = endpoints.map((each) => rules.endpoints.indexOf(each))
  const isEarly = endpoints.some(({ effect }) => effect.type === 'reply' && effect.isOpen)
  const isLoginOff = (isOpen || isEarly) && rules.hasLogin
  const overridesBlock = isOpen && isBlocked
  const key = JSON.stringify([isLoginOff, overridesBlock, places, isLoginOff ? [] : ruled])
  return { type: 'served', isOpen: isLoginOff, overridesBlock, endpoints, key }
}

/** Returns the methods that endpoints name for a region. */
export function methodsAt(paths: Samples, { endpoints }: Rules): readonly string[] {
  const methods = endpoints.flatMap((each) =>
    each.method !== null && fits(each, paths, each.method) ? each.method : [],
  )
  return [...new Set(methods)]
}

function fits({ path, method, effect }: Endpoint, paths: Samples, by: string | null): boolean {
  if (method !== null && method !== by) return false
  // An open endpoint covers only its own path. Opening the paths below it was probably not intended.
  if (effect.type === 'open') return paths.every((each) => path.fitsWhole(each))
  if (effect.type === 'allow') return paths.every((each) => path.fits(each))
  return path.fits(paths[0]) && (effect.type !== 'rewrite' || isRewritten(effect.rewrites, paths))
}

/** A path that the expression does not match is not rewritten. */
function isRewritten([first]: readonly UrlRewrite[], paths: Samples): boolean {
  const compiled = compileRegex(first?.rewrite.regex ?? '')
  if (!compiled.ok) return false
  // Without a literal prefix, the expression has no region of its own, so it applies in the endpoint's region.
  return compiled.regex.literal === '' || paths.every(compiled.regex.test)
}

function hasSettings({ type }: Effect): boolean {
  return type !== 'open' && type !== 'allow' && type !== 'block'
}

/** In each list, Tyk uses the first matching endpoint. */
function firstOfEachKind(endpoints: readonly Endpoint[]): readonly Endpoint[] {
  const seen = new Set<string>()
  return endpoints.filter(({ effect }) => {
    const kind = effect.type === 'plugins' ? effect.name : effect.type
    const isNew = !seen.has(kind)
    seen.add(kind)
    return isNew
  })
}
