import { unreachable } from '../../base/assert.ts'
import type { RouteSpec } from '../../definitions/api.ts'
import { REWRITE_REGEX_SIZE_MAX } from '../../base/bounds.ts'
import type { Report } from '../types.ts'
import { parseAddress, parseParameter, type Parameter, type Part } from './address.ts'
import type { AddressRewrite } from './address-rewrite.ts'
import { compileRegex, groupsPathMax, type Regex } from '../compile/regex.ts'
import {
  encodeRequestTarget,
  KEEP_PATH,
  replaceAll,
  replaceMatch,
  replaceSegments,
  replaceText,
  type PathRewrite,
} from '../compile/rewrite.ts'
import { listTemplateParameters } from '../compile/template.ts'

/** The compiled path of the route. */
type OfPath = { readonly texts: readonly [string, ...string[]]; readonly regex: Regex | null }

/** How a route changes addresses. `rewrite` is null if only a prefix changes, or nothing. */
export type CompiledRewrite = PathRewrite & { readonly rewrite: AddressRewrite | null }

const KEPT: CompiledRewrite = { ...KEEP_PATH, rewrite: null }

/** Compiles the `rewrite` of a route. Returns null if it has reported issues. */
export function compileRewrite(
  spec: RouteSpec,
  ofPath: OfPath,
  report: Report,
): CompiledRewrite | null {
  if (spec.rewrite === undefined) return KEPT
  const { prefix, to, query, method } = spec.rewrite
  const paths = prefix === undefined ? KEEP_PATH : compilePrefix(spec, prefix, ofPath, report)
  if (paths === null) return null
  // The route's expression must report the length of its match, not only whether it matches.
  const isMeasured = prefix !== undefined && spec.match === 'regex'
  if (to === undefined && query === undefined && method === undefined && !isMeasured) {
    return { ...paths, rewrite: null }
  }
  let isFaulty = false
  const reportHere: Report = (path, message) => {
    isFaulty = true
    report(`rewrite.${path}`, message)
  }
  const newAddress = to === undefined ? null : compileTo(spec, to, reportHere)
  // Parameters of a template may need an expression, too.
  const ofRoute = isMeasured || spec.match === 'template' ? ofPath.regex : null
  const rewrite = {
    method: method ?? null,
    to: newAddress,
    pathCharsMax: Math.min(groupsPathMax(ofRoute), groupsPathMax(newAddress?.regex ?? null)),
    query: {
      remove: new Set(query?.remove),
      replace: compileParameters(spec, 'replace', reportHere),
      set: compileParameters(spec, 'set', reportHere),
      default: compileParameters(spec, 'default', reportHere),
    },
  }
  if (isFaulty) return null
  const { restorePath } = plainPrefix(newAddress, ofPath) ?? paths
  return { ...paths, restorePath, rewrite }
}

/**
 * `{regex: ^/shop/, to: /v1/}` replaces a plain prefix. If all paths of a regex route begin with it, paths of the target can be
 * translated back.
 */
function plainPrefix(to: AddressRewrite['to'], { texts, regex }: OfPath): PathRewrite | null {
  if (to === null || to.regex === null || !to.regex.isAnchored) return null
  const { source, literal } = to.regex
  const [replacement, ...others] = to.path
  if (regex === null || !texts[0].startsWith(literal)) return null
  const isPlain = source.slice(1).replaceAll(/\\(\W)/g, '$1') === literal
  if (!isPlain || typeof replacement !== 'string' || others.length > 0) return null
  return replaceText(literal.length, replacement)
}

function compilePrefix(
  { match = 'prefix' }: RouteSpec,
  prefix: string,
  { texts, regex }: OfPath,
  report: Report,
): PathRewrite | null {
  const replacement = encodeRequestTarget(prefix)
  const { length } = texts[0]
  switch (match) {
    case 'prefix':
      return replaceSegments(length, replacement)
    case 'text-prefix':
    case 'template':
      return replaceText(length, replacement)
    case 'exact':
      return replaceAll(replacement)
    case 'regex':
      if (regex?.isAnchored === true) return replaceMatch(regex, replacement)
      report('rewrite', 'needs an expression that begins with "^", so that there is a prefix')
      return null
    default:
      return unreachable(match)
  }
}

function compileTo(spec: RouteSpec, to: string, report: Report): AddressRewrite['to'] {
  const source = spec.rewrite?.regex
  const compiled = source === undefined ? null : compileRegex(source, REWRITE_REGEX_SIZE_MAX)
  if (compiled?.ok === false) {
    report('regex', compiled.reason)
    return null
  }
  const regex = compiled?.regex ?? null
  const parsed = parseAddress(to, regex?.groupCount ?? null)
  if (!parsed.ok) {
    report('to', parsed.reason)
    return null
  }
  const { path, parameters } = parsed.value
  checkNames(spec, [...path, ...parameters.flatMap(({ value }) => value)], (reason) =>
    report('to', reason),
  )
  return { path, parameters, regex, template: spec.path }
}

function compileParameters(
  spec: RouteSpec,
  kind: 'replace' | 'set' | 'default',
  report: Report,
): readonly Parameter[] {
  return Object.entries(spec.rewrite?.query?.[kind] ?? {}).flatMap(([name, template]) => {
    const parsed = parseParameter(name, template)
    const place = `query.${kind}.${name}`
    if (!parsed.ok) {
      report(place, parsed.reason)
      return []
    }
    checkNames(spec, parsed.value.value, (reason) => report(place, reason))
    return [parsed.value]
  })
}

/** Reports `{{path.NAME}}` where the path of the route has no `{NAME}`. */
function checkNames(
  { path, match }: RouteSpec,
  parts: readonly Part[],
  report: (reason: string) => void,
): void {
  const known = match === 'template' ? listTemplateParameters(path) : []
  for (const part of parts) {
    if (typeof part !== 'object' || part.name !== 'path' || known.includes(part.of)) continue
    const cure =
      match === 'template'
        ? `the path of the route has no {${part.of}}`
        : 'that needs `match: template`'
    report(`has {{path.${part.of}}}, but ${cure}`)
  }
}
