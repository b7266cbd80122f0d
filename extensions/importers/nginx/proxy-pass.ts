import type { RouteSpec } from '../../../shared/definitions/api.ts'
import { PLACE } from '../source.ts'
import { addressIn, beginning, rewriteOf, writtenValue, type Address } from './address.ts'
import { Unsupported } from './conditions.ts'
import type { ForTarget } from './headers.ts'
import type { Directive } from './read/parse.ts'
import type { Remarks } from '../parts/remarks.ts'
import type { Decision, Region } from './script.ts'
import { refuseUnset, upstreamFor, type NamedUpstream } from './upstreams.ts'
import { expand, textOf, type Run, type Value } from './values.ts'

type Surroundings = {
  /** The `upstream` blocks by name. */
  readonly blocks: ReadonlyMap<string, Directive>
  readonly isRewritten: boolean
  readonly remarks: Remarks
  readonly read: (name: string) => string | undefined
}

type Proxied = {
  readonly rewrite?: RouteSpec['rewrite']
  readonly upstream: NamedUpstream
  readonly request: ForTarget['request']
}

/** Reads `proxy_pass` or `grpc_pass`: the upstream, and the address for it. Throws Untold if the request decides the target. */
export function proxied(
  { args: [url = ''], place }: Directive,
  decision: Extract<Decision, { type: 'serve' }>,
  region: Region,
  run: Run,
  { blocks, isRewritten, read, remarks }: Surroundings,
): Proxied {
  const { scheme, host, path } = targetOf(expand(url, run, place), decision.captured, run, place)
  if (isRewritten && url.includes('$request_uri'))
    throw new Unsupported(place, 'needs the address from before a rewrite')
  const isVariable = url.includes('$')
  const rewrite = pathFor({ path, isVariable, place }, decision, region, run)
  const prefix =
    rewrite?.prefix === undefined || region.type === 'matching'
      ? null
      : { from: region.text || '/', to: rewrite.prefix }
  const { name, request, spec } = upstreamFor(
    { scheme, host, place },
    { scope: decision.scope, run, remarks, blocks, read, prefix },
  )
  return { ...(rewrite && { rewrite }), upstream: { name, spec, [PLACE]: place }, request }
}

/** Parses the value of `proxy_pass`. `path` is empty if it has none. */
function targetOf(
  value: Value,
  captured: Address['from'],
  run: Run,
  place: string,
): { readonly scheme: string; readonly host: string; readonly path: Value } {
  const whole = textOf(value, run.known)
  const start = whole ?? beginning(value)
  const [, scheme = 'http', host = '', path = ''] =
    /^(?:(https?|grpcs?):\/\/)?(unix:[^:]*|[^/?]+)([^]*)$/.exec(start) ?? []
  const [, next] = value
  const variable = typeof next === 'object' ? next.variable : ''
  // `http://b$1` has a path if the group begins with a slash, or follows the port.
  const isGroup = /^\d$/.test(variable) || captured?.groups.includes(variable) === true
  const hasSlash = /:\d+$/.test(host) || /\((?:\?P?<\w+>)?\\?\//.test(captured?.source ?? '')
  const isPath = isGroup ? hasSlash : /^(?:request_uri|uri|document_uri)$/.test(variable)
  refuseUnset(writtenValue(value), place)
  if (host === '' || (whole === null && path === '' && !isPath)) {
    throw new Unsupported(place, 'has a target that depends on the request')
  }
  const fixed = path === '' ? [] : [path]
  return { scheme, host, path: whole === null ? [...fixed, ...value.slice(1)] : fixed }
}

/** The path in `proxy_pass`. `isVariable`: it has one, or the host does. */
type PassedPath = { readonly path: Value; readonly isVariable: boolean; readonly place: string }

/** The address for the target: a path in `proxy_pass` replaces that of the location, or with a variable all of it. */
function pathFor(
  { path, isVariable, place }: PassedPath,
  { address, captured, isFound }: Extract<Decision, { type: 'serve' }>,
  region: Region,
  run: Run,
): RouteSpec['rewrite'] {
  const written = writtenValue(path)
  // With variables, a path in `proxy_pass` replaces a rewritten one too, unless it is `$uri`.
  const isOwn = isVariable && written !== '' && !/^\$uri\b/.test(written)
  if (address !== null && !isOwn && (!isFound || path.length === 0 || isVariable)) {
    return rewriteOf(address, run.known, place)
  }
  if (address !== null && isOwn && /\$uri\b/.test(written))
    throw new Unsupported(place, 'changes a path that was rewritten before')
  if (path.length === 0) return undefined
  // The address stays as it is.
  if (/^\$(?:request_uri|uri(?:\$is_args\$args)?)$/.test(written)) return undefined
  if (address !== null && !isOwn) {
    const [first, ...rest] = address.path
    const length = region.type === 'matching' ? 0 : (region.location ?? '').length || 1
    const left = typeof first === 'string' ? first.slice(length) : ''
    return rewriteOf({ ...address, path: [...path, left, ...rest] }, run.known, place)
  }
  const isPrefix = region.type !== 'matching' && !isVariable
  if (isPrefix && !written.includes('?')) {
    if (written === (region.text || '/')) return undefined
    // `location /` is a prefix of whole segments here. nginx replaces just the slash.
    const isRoot = region.type === 'below' && region.text === ''
    return isRoot && !written.endsWith('/') ? { regex: '^/', to: written } : { prefix: written }
  }
  return rewriteOf(addressIn(written, captured, !isVariable), run.known, place)
}
