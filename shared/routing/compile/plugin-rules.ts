import { catalog } from '../../registry/catalog.ts'
import type { PluginSet, PluginsOrOff } from '../../registry/schema.ts'
import { countsQueryCost, isForModels } from '../../schemas/model-counts.ts'
import type { ApiSpec } from '../../definitions/api.ts'
import type { CountedUnit } from '../../schemas/counted.ts'
import type { RequestToExplain } from '../../registry/plugin.ts'
import type { ExplainedResponse, Report } from '../types.ts'
import { findReferences, optionsOf, listPluginRules } from '../../registry/sections.ts'

/** Limits and quotas that count only on routes with a plugin that measures their unit. */
const METERS = [
  { isMeant: isForModels, unit: /tokens$/, purpose: 'calls to models' },
  {
    isMeant: ({ count }: CountedUnit) => count === 'cost',
    unit: /^cost$/,
    purpose: 'the cost of calls',
  },
  { isMeant: countsQueryCost, unit: /^query-cost$/, purpose: 'the cost of queries' },
] as const

/** Whether a route with these plugins needs an upstream. */
export function needsUpstream(plugins: PluginSet | null): boolean {
  return listPluginRules(plugins).every(
    ({ rules, options }) => rules.needsUpstream?.(options) ?? true,
  )
}

/** Whether a route with these plugins redirects every request. */
export function isRedirect(plugins: PluginSet | null): boolean {
  return (
    plugins !== null &&
    listPluginRules(plugins).some(
      ({ rules, options }) => rules.fixedResponse?.(options)?.isRedirect,
    )
  )
}

/** Returns the response that a plugin sends to every client at a time. Null: the request may reach a target. */
export function findFixedResponse(
  plugins: PluginSet | null,
  atMs: number | undefined,
): ExplainedResponse | null {
  let response: ExplainedResponse | null = null
  for (const [plugin, rules] of catalog().rules) {
    const options = optionsOf(plugins, plugin) as never
    const fixed = options ? rules.fixedResponse?.(options, atMs) : null
    if (!fixed) continue
    const found = fixed.status === undefined ? { plugin } : { plugin, status: fixed.status }
    // A refusal comes before the response of a plugin that replaces the upstream.
    if (rules.needsUpstream?.(options) !== false) return found
    if (response?.status === undefined) response = found
  }
  return response
}

/** Returns the lines that plugins add to the explanation of a request. */
export function notesByPlugins(
  plugins: PluginSet | null,
  given: Omit<RequestToExplain, 'plugins'>,
): readonly string[] {
  const request = { ...given, plugins: plugins ?? {} }
  const notes = [...catalog().rules].map(([name, { explain }]) =>
    explain?.(optionsOf(plugins, name) as never, request),
  )
  return [...new Set(notes)].filter((note) => typeof note === 'string')
}

/** Lists the Upstreams that some plugins call. `at` is the path of the plugins. */
export function upstreamsOfPlugins(
  plugins: PluginsOrOff | undefined,
  at: string,
): readonly { readonly path: string; readonly upstream: string }[] {
  return listPluginRules(plugins).flatMap(({ name, options }) =>
    (findReferences(name, options).upstreams ?? []).map(({ path, upstream }) => ({
      path: `${at}.${name}.${path}`,
      upstream,
    })),
  )
}

/** Lets the plugins of an API check it as a whole. */
export function checkByPlugins(spec: ApiSpec, report: Report): void {
  const { plugins, routes } = spec
  if (plugins === undefined && routes.every((route) => route.plugins === undefined)) return
  for (const meter of METERS) checkMeteredLimits(spec, meter, report)
  for (const [name, { checkApi }] of catalog().rules) {
    if (checkApi === undefined) continue
    const isUsed =
      optionsOf(plugins, name) || routes.some((route) => optionsOf(route.plugins, name))
    if (isUsed) checkApi(spec, report)
  }
}

/** Reports limits and quotas on routes where no plugin measures their unit. They would never count. */
function checkMeteredLimits(
  { plugins, routes }: ApiSpec,
  { isMeant, unit, purpose }: (typeof METERS)[number],
  report: Report,
): void {
  const listMeters = (): readonly string[] =>
    [...catalog().rules]
      .filter(([, rules]) => rules.units?.some((each) => unit.test(each)))
      .map(([name]) => name)
  const hasMeter = (own: PluginsOrOff | undefined): boolean => {
    const all: Readonly<Record<string, unknown>> = { ...plugins, ...own }
    return listMeters().some((name) => all[name])
  }
  const check = (own: PluginsOrOff, path: string, isServed: () => boolean): void => {
    for (const { name, rules, options } of listPluginRules(own)) {
      const limits = rules.limits?.(options)
      const at = (limits?.rateLimits ?? limits?.quotas)?.findIndex(isMeant) ?? -1
      if (at < 0 || isServed()) continue
      const message = `is for ${purpose}, and would never count: add the plugin \`${listMeters().join('` or `')}\``
      report(`${path}.${name}.${catalog().plugins.get(name)?.ownLimits}.${at}`, message)
    }
  }
  if (plugins !== undefined) {
    check(plugins, 'plugins', () => routes.some((route) => hasMeter(route.plugins)))
  }
  for (let at = 0; at < routes.length; at++) {
    const own = routes[at]?.plugins
    if (own !== undefined) check(own, `routes.${at}.plugins`, () => hasMeter(own))
  }
}
