import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { exampleOfRegex } from '../../parts/regex-example.ts'
import type { Context } from '../context.ts'
import type { Field } from '../field.ts'
import { valueTemplate } from '../headers.ts'
import { lostEffect } from '../effects.ts'
import type { Effect, UrlRewrite } from '../model.ts'
import { expressionOfSegments, listenRegion } from './region.ts'

/** A rewrite as both forms of definitions have it. */
export type GivenRewrite = {
  /** The path of its endpoint. */
  readonly endpoint: string
  readonly pattern: string
  readonly to: Field
  readonly triggers: readonly GivenTrigger[]
}

/** Another address for requests that fulfil conditions. */
export type GivenTrigger = {
  readonly field: Field
  readonly to: Field
  /** Whether all conditions must hold. */
  readonly needsAll: boolean
  readonly conditions: readonly {
    /** Null: a part of the request that routes cannot match on. */
    readonly in: 'headers' | 'query' | null
    readonly name: string
    readonly regex: string
    readonly isReversed: boolean
  }[]
}

/** How the API forwards paths. */
export type RewriteContext = {
  readonly definition: Field
  readonly listenPath: string
  readonly strips: boolean
  readonly targetPath: string
}

/** Returns the effect of a rewrite. One without an equivalent closes the endpoint: Tyk never sent its paths to the target. */
export function rewriteEffect(
  { endpoint, pattern: given, to, triggers }: GivenRewrite,
  place: RewriteContext,
  context: Context,
): Effect | null {
  const pattern = anchored(given, endpoint, place.listenPath)
  const rewrites: UrlRewrite[] = []
  for (const { field, to: other, needsAll, conditions } of triggers) {
    const rewrite = conditions.some(({ isReversed, ...each }) => isReversed || each.in === null)
      ? null
      : oneRewrite(pattern, other, { place, context })
    if (rewrite === null || conditions.length === 0) {
      return lostEffect(field, 'a rewrite with these conditions has no counterpart', context)
    }
    const cases = needsAll ? [conditions] : conditions.map((each) => [each])
    for (const all of cases) rewrites.push({ ...rewrite, when: withConditions(rewrite.when, all) })
  }
  if (to.text === '') return rewrites.length === 0 ? null : { type: 'rewrite', rewrites }
  const usual = oneRewrite(pattern, to, { place, context })
  if (usual === null) return lostEffect(to, 'a rewrite to this address has no counterpart', context)
  return { type: 'rewrite', rewrites: [...rewrites, usual] }
}

function withConditions(
  when: UrlRewrite['when'],
  conditions: GivenTrigger['conditions'],
): UrlRewrite['when'] {
  const all = { ...when }
  for (const { in: part, name, regex } of conditions) {
    if (part !== null)
      all[part] = { ...all[part], [name]: regex === '' ? { present: true } : { regex } }
  }
  return all
}

/** Null: Raftway cannot express it. */
function oneRewrite(
  pattern: string,
  to: Field,
  { place, context }: { readonly place: RewriteContext; readonly context: Context },
): UrlRewrite | null {
  const whole = WHOLE_QUERY.exec(pattern)
  if (whole !== null) return wholeQueryRewrite(whole, to, { place, context })
  const [path = '', query] = pattern.split(/\\\?/, 2)
  // The new address replaces all of the old one, so the expression must match all of it.
  const isEnded = /(?:\$|\.[*+]|\.[*+]\))$/.test(path)
  const regex = `${path}${isEnded ? '' : query === undefined ? '.*' : '$'}`
  const compiled = compileRegex(regex)
  if (!compiled.ok) return null
  const parameters = query === undefined ? [] : parametersIn(query)
  if (parameters === null) return null
  const text = valueTemplate(to.text, context)?.replaceAll(/\$(\d+)/g, (group, number: string) => {
    const name = parameters[Number(number) - compiled.regex.groupCount - 1]
    return name === undefined ? group : `{{query.${name}}}`
  })
  const address =
    text === undefined ? null : (parseLoop(text, place, context) ?? parseAddress(text, place))
  if (address === null) return null
  const remove = droppedParameters(pattern, to.text, parameters)
  const when: RouteSpec['query'] = Object.fromEntries(
    parameters.map((name) => [name, { present: true }]),
  )
  return {
    rewrite: {
      regex,
      to: address.path,
      ...(address.method !== undefined && { method: address.method }),
      ...(remove.length > 0 && { query: { remove } }),
    },
    when: parameters.length === 0 ? {} : { query: when },
    upstream: address.upstream,
  }
}

/** A pattern whose last group captures the whole query: `\?(.*)`, `\??(.*)`, `(\?.*)?`, `(?:\?(.*))?` or `(\?(.*))?`. */
const WHOLE_QUERY =
  /^(?<path>.*?)(?:\\\?(?<a>\??)\(\.[*+]\)|\((?:\?:)?\\\?(?:\.[*+]|\(\.[*+]\))\)(?<b>\??))(?<end>\$?)$/

/** Routes keep the query by themselves, so its group is removed from both the pattern and the address. */
function wholeQueryRewrite(
  { input, groups: { path = '', a, b, end } = {} }: RegExpExecArray,
  to: Field,
  { place, context }: { readonly place: RewriteContext; readonly context: Context },
): UrlRewrite | null {
  const isOptional = (a ?? b) === '?'
  const isOpen = a === '?' || (isOptional && end === '')
  const regex = `${path}${isOpen ? '.*' : '$'}`
  const [compiled, given] = [compileRegex(regex), valueTemplate(to.text, context)]
  if (!compiled.ok || !compileRegex(input).ok || !given) return null
  const isQuery = (number: string): boolean => Number(number) > compiled.regex.groupCount
  // Only a group that has captured the `?` may follow the path directly.
  const marked = input.startsWith('(\\?', path.length) ? compiled.regex.groupCount + 1 : null
  const text = given
    .replaceAll(/([?&]?)\$(\d+)(?=&|$)/g, (all, mark: string, number: string) =>
      isQuery(number) && (mark !== '' || Number(number) === marked) ? mark : all,
    )
    .replace(/([?&])&/, '$1')
    .replace(/[?&]$/, '')
  // No route can put the whole query into the path, or into the value of a parameter.
  const isLeft = [...text.matchAll(/\$(\d+)/g)].some(([, number = '']) => isQuery(number))
  const address =
    isLeft || text.endsWith('=')
      ? null
      : (parseLoop(text, place, context) ?? parseAddress(text, place))
  if (address === null) return null
  // A greedy group before an optional query captures the query too.
  const keepsQuery =
    text !== given || (isOptional && droppedParameters(path, to.text, []).length === 0)
  return {
    rewrite: {
      regex,
      to: address.path,
      ...(address.method !== undefined && { method: address.method }),
      ...(!keepsQuery && { query: { remove: ['*'] } }),
    },
    when: isOptional ? {} : { query: { '*': { present: true } } },
    upstream: address.upstream,
  }
}

/**
 * Returns the parameters that the target does not get; `*` is all. The new address replaces the query, too. So the query stays only if
 * the last group captures it, as `(.*)` does. `captured` are the parameters that the pattern names.
 */
function droppedParameters(pattern: string, to: string, captured: readonly string[]): string[] {
  const [, group = ''] = /(\((?:[^()\\]|\\.)*\))\??\$?$/.exec(pattern) ?? []
  const [last, whole] = [compileRegex(`^${group}$`), compileRegex(pattern)]
  const example = last.ok ? exampleOfRegex(group) : ''
  const rests = captured.length > 0 ? [`${example}a&b=1`] : [`${example}a?b=1`, `${example}/a?b=1`]
  if (last.ok && rests.some(last.regex.test)) {
    return whole.ok && to.includes(`$${whole.regex.groupCount}`) ? [...captured] : ['*']
  }
  // An expression that must end before the query matches only requests without one.
  return pattern.endsWith('$') && captured.length === 0 ? [] : ['*']
}

/**
 * Tyk searches the pattern anywhere in the address. Returns it from the beginning of the path, with as long a literal prefix as the
 * listen path and the endpoint allow. Such an expression gets its own route, so other paths keep their usual address.
 */
function anchored(given: string, endpoint: string, listenPath: string): string {
  if (given.startsWith('^')) return given
  const pattern = /^[A-Za-z]/.test(given) ? `/${given}` : given
  if (!pattern.startsWith('/')) return `^.*?${pattern}`
  const expressionOf = (path: string): string =>
    expressionOfSegments(listenRegion(path, false).segments)
  const listen = expressionOf(listenPath)
  // `/(.*)` already matches at the listen path.
  const isWhole = ['/', '('].some((next) => listen !== '' && pattern.startsWith(`${listen}${next}`))
  if (isWhole || /^\/\(?\.[*+]/.test(pattern)) return `^${pattern}`
  const [first = ''] = /^\/[\w-]+/.exec(pattern) ?? []
  const before = endpoint.slice(0, Math.max(0, `${endpoint}/`.indexOf(`${first}/`)))
  const between = /^[\w/{}-]*$/.test(before) ? expressionOf(before) : ''
  return `^${between.startsWith(listen) && listen !== '' ? '' : listen}${between}${pattern}`
}

/** Returns the names of parameters whose values a pattern captures: `q=([^&]*)&page=(.*)`. */
function parametersIn(query: string): readonly string[] | null {
  const pairs = [
    ...query.replace(/\$$/, '').matchAll(/(?:^|&)([\w.-]+)=\((?:\[[^\]]*\]|[^()[\]])*\)/g),
  ]
  const isWhole = pairs.map(([pair]) => pair).join('') === query.replace(/\$$/, '')
  return isWhole ? pairs.flatMap(([, name]) => name ?? []) : null
}

type Address = {
  readonly path: string
  readonly upstream: UrlRewrite['upstream']
  readonly method?: string | undefined
}

/** Reads `tyk://API/PATH`. Tyk removes the parameters that control the loop. */
function parseLoop(to: string, { definition }: RewriteContext, { loops }: Context): Address | null {
  const [front = '', query = ''] = to.split('?', 2)
  const found = loops.resolve(front, definition)
  if (found === null) return null
  const pairs = query.split('&')
  const kept = pairs.filter((pair) => !/^$|^(?:method|loop_limit|check_limits)=/.test(pair))
  return {
    path: `${found.path || '/'}${kept.length === 0 ? '' : `?${kept.join('&')}`}`,
    upstream: { api: found.api },
    method: pairs
      .find((pair) => pair.startsWith('method='))
      ?.slice('method='.length)
      .toUpperCase(),
  }
}

function parseAddress(
  to: string,
  { listenPath, strips, targetPath }: RewriteContext,
): Address | null {
  const [, origin, rest = ''] = /^(https?:\/\/[^/?$]+)(.*)$/.exec(to) ?? []
  if (origin !== undefined) {
    const upstream = {
      targets: [{ url: origin }],
      hostHeader: 'target',
      redirects: 'keep' as const,
    }
    return URL.canParse(origin) ? { path: rest === '' ? '/' : rest, upstream } : null
  }
  if (/^[a-z]+:\/\//i.test(to)) return null
  const path = strips && to.startsWith(listenPath) ? to.slice(listenPath.length) : to
  return { path: `${targetPath}/${path.replace(/^\/+/, '')}`, upstream: undefined }
}
