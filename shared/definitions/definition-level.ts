import { declarationOf } from '../../plugins/declared.ts'
import { namesModelFields } from '../callers/model-counts.ts'
import { COUNTERS_EVENT, FLEET_EVENTS } from '../events.ts'
import { FEATURES } from '../features.ts'
import { KINDS, type DefinitionInput, type KindSpec } from './kinds.ts'
import { hostNamed } from './upstreams/host-header.ts'
import type { UpstreamSpec } from './upstreams/upstream.ts'

/** The feature level that a node or gateway needs to understand a definition. */
export function levelOfDefinition(definition: DefinitionInput): number {
  const { since = 'base' }: KindSpec = KINDS[definition.kind]
  return Math.max(FEATURES[since], levelOfFields(definition))
}

function levelOfFields(definition: DefinitionInput): number {
  if (definition.kind === 'Token') {
    const { names, scope } = definition.spec
    return names === undefined && scope === undefined ? FEATURES.base : FEATURES.trust
  }
  if (definition.kind === 'Revocation')
    return definition.spec.login === undefined ? FEATURES.base : FEATURES.trust
  if (definition.kind === 'Secret') {
    const { hosts, usableBy } = definition.spec
    return hosts === undefined && usableBy === undefined ? FEATURES.base : FEATURES.trust
  }
  if (definition.kind === 'Webhook') {
    const isNew = definition.spec.events.some((event) => LATER_EVENTS.includes(event))
    return isNew ? FEATURES.trust : FEATURES.base
  }
  const { spec, kind } = definition
  if (kind === 'Consumer' || kind === 'Plan') {
    const isForModels = namesModelFields(spec.limits) || namesModelFields(spec.quotas)
    return isForModels || spec.replaceLimits !== undefined ? FEATURES.trust : FEATURES.base
  }
  if (upstreamsIn(definition).some(isLater)) return FEATURES.trust
  if (definition.kind !== 'Api') return FEATURES.base
  const { errors, routes, ambiguousPaths, version } = definition.spec
  const { codes, format, headers } = errors ?? {}
  if ([version, ambiguousPaths, codes, format, headers].some((field) => field !== undefined))
    return FEATURES.trust
  if (routes.some((route) => route.ambiguousPaths !== undefined)) return FEATURES.trust
  // An older gateway would serve it to everybody.
  if (definition.spec.internal !== undefined) return FEATURES.trust
  // The first release knew no Defaults, so an Api had nothing to switch off.
  if (Object.values(definition.spec.plugins ?? {}).includes(false)) return FEATURES.trust
  const isNew = [definition.spec, ...routes].some(({ plugins = {} }) => hasLaterPlugin(plugins))
  const isRewritten = routes.some(({ rewrite }) =>
    Object.keys(rewrite ?? {}).some((field) => field !== 'prefix'),
  )
  return isNew || isRewritten ? FEATURES.trust : FEATURES.base
}

/** Events that are newer than the first release. */
const LATER_EVENTS: readonly string[] = [COUNTERS_EVENT, ...FLEET_EVENTS]

/** Fields of Upstreams that are newer than the first release. */
const LATER_UPSTREAM_FIELDS = [
  'redirects',
  'mcp',
  'api',
  'strict',
  'headBytesMax',
  'headFieldsMax',
  'earlyHints',
  'via',
] as const satisfies readonly (keyof UpstreamSpec)[]

function isLater(upstream: UpstreamSpec): boolean {
  const hasLater = LATER_UPSTREAM_FIELDS.some((field) => upstream[field] !== undefined)
  const isNamed = hostNamed(upstream.hostHeader) !== null
  return hasLater || isNamed || upstream.keepAlive?.maxAgeMs !== undefined
}

/** Whether a plugin, or one of its options, is newer than the first release. */
function hasLaterPlugin(plugins: Readonly<Record<string, unknown>>): boolean {
  return Object.entries(plugins).some(([name, options]) => {
    const declaration = declarationOf(name)
    const needed = options === false ? undefined : declaration?.needs?.(options)
    return [declaration?.since, needed].includes('trust')
  })
}

/** Returns the upstream specs within a definition. Upstreams that it only names are left out. */
function upstreamsIn({ kind, spec }: DefinitionInput): readonly UpstreamSpec[] {
  if (kind === 'Upstream') return [spec]
  if (kind === 'Stream') return inline([spec.upstream])
  if (kind !== 'Api') return []
  return inline([
    spec.upstream,
    ...spec.routes.flatMap(({ upstream, split, mirror }) => [
      upstream,
      mirror?.upstream,
      ...(split?.branches.map((branch) => branch.upstream) ?? []),
    ]),
  ])
}

function inline(
  upstreams: readonly (UpstreamSpec | string | undefined)[],
): readonly UpstreamSpec[] {
  return upstreams.filter((each) => typeof each === 'object')
}
