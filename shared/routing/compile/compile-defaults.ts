import type { ApiErrors } from '../../definitions/api-errors.ts'
import type { Definition } from '../../definitions/kinds.ts'
import { REGEX_SIZE_PER_API_MAX } from '../../base/bounds.ts'
import { canRefuse } from '../../registry/catalog.ts'
import type { PluginSet } from '../../registry/schema.ts'
import { sameJson } from '../same-json.ts'
import type { CompiledRoute, CompileIssue, OwnPlugins, Report } from '../types.ts'
import { checkPlugins, inheritedPlugins, mergePlugins } from './compile-plugins.ts'
import { sizeOfRegexesIn } from './regex-size.ts'
import { withIdentityHeaders, type IdentityHeaders } from '../../registry/identity-headers.ts'
import { listPluginRules } from '../../registry/sections.ts'

export type DefaultsDefinition = Extract<Definition, { kind: 'Defaults' }>

/**
 * Settings that apply to all APIs unless they override them. Routes do not contain them, but are joined with them on first use, so the
 * cost of changing Defaults does not depend on the number of routes.
 */
export type CompiledDefaults = {
  /** Null: there are no Defaults. */
  readonly definition: DefaultsDefinition | null
  readonly plugins: PluginSet | null
  readonly errors: ApiErrors | null
  /** Whether the plugins may refuse requests. */
  readonly isGuard: boolean
  /** The effective plugins of routes, keyed by the settings of the API and the route. */
  readonly joined: WeakMap<OwnPlugins, PluginSet | null>
}

export const NO_DEFAULTS: CompiledDefaults = {
  definition: null,
  plugins: null,
  errors: null,
  isGuard: false,
  joined: new WeakMap(),
}

/** Compiles Defaults. Unchanged parts are those of `before`, so that caches keyed by them stay valid. */
export function compileDefaults(
  definition: DefaultsDefinition,
  before: CompiledDefaults,
): { readonly defaults: CompiledDefaults; readonly issues: readonly CompileIssue[] } {
  const { name, spec } = definition
  const issues: CompileIssue[] = []
  const report: Report = (path, message) => {
    issues.push({ kind: 'Defaults', name, path: `spec.${path}`, message })
  }
  checkPlugins(spec.plugins, report)
  for (const { name: plugin, rules } of listPluginRules(spec.plugins)) {
    if (rules.notInDefaults !== undefined) report(`plugins.${plugin}`, rules.notInDefaults)
  }
  if (sizeOfRegexesIn(spec.plugins) > REGEX_SIZE_PER_API_MAX) {
    report(
      'plugins',
      `has regular expressions larger than ${REGEX_SIZE_PER_API_MAX} (REGEX_SIZE_PER_API_MAX) in total`,
    )
  }
  const was = before.definition?.spec
  const errors = sameJson(was?.errors, spec.errors) ? before.errors : (spec.errors ?? null)
  if (sameJson(was?.plugins, spec.plugins)) {
    return { defaults: { ...before, definition, errors }, issues }
  }
  const plugins = mergePlugins(null, spec.plugins)
  const isGuard = plugins !== null && canRefuse(plugins)
  return { defaults: { definition, plugins, errors, isGuard, joined: new WeakMap() }, issues }
}

/** Returns the plugins that apply to a route: its own, those of its API, and those of Defaults. Null: none. */
export function effectivePlugins(
  { plugins, joined }: CompiledDefaults,
  { ownPlugins }: Pick<CompiledRoute, 'ownPlugins'>,
): PluginSet | null {
  if (plugins === null || ownPlugins.isInternal) return ownPlugins.merged
  const known = joined.get(ownPlugins)
  if (known !== undefined) return known
  const { api, route, merged } = ownPlugins
  const all = mergePlugins(mergePlugins(inheritedPlugins(plugins, merged), api), route)
  joined.set(ownPlugins, all)
  return all
}

/** Returns the identity headers of a route's API, including those of the plugins that the API inherits from Defaults. */
export function collectIdentityHeaders(
  { plugins }: CompiledDefaults,
  { ownPlugins: { api, identityHeaders, isInternal } }: Pick<CompiledRoute, 'ownPlugins'>,
): IdentityHeaders {
  if (plugins === null || isInternal) return identityHeaders
  return withIdentityHeaders(identityHeaders, mergePlugins(plugins, api))
}
