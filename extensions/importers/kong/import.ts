import { readable } from './read/placeholders.ts'
import type { ApiErrors } from '../../../shared/definitions/api-errors.ts'
import type { ApiSpec } from '../../../shared/definitions/api.ts'
import { sameJson } from '../../../shared/routing/same-json.ts'
import type { AccessRule } from '../../../shared/definitions/consumers/access-rule.ts'
import { liftDefaults } from '../parts/lift-defaults.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import type { ImportedDefinition, ImportSource } from '../source.ts'
import { apisOf, upstreamOf, type ApiDraft } from './apis.ts'
import { Callers } from './callers.ts'
import { certificateDefinitions } from './certificates.ts'
import { consumerDefinitions, endedConsumers } from './consumers.ts'
import { kongErrors } from './errors.ts'
import { Extras } from './extras.ts'
import { Fields } from './read/fields.ts'
import { bucketsOf } from './limits.ts'
import { orderedEntries } from './order.ts'
import { readKong, type KongConfig, type KongPlugin } from './read/entities.ts'
import { Remarks } from '../parts/remarks.ts'
import { planRoute, type RoutePlan } from './routes.ts'
import { pluginsOf } from './scopes.ts'
import { isForRequests, streamDefinitions } from './streams.ts'
import { checkService, targetOf } from './targets.ts'

/** Turns Kong's declarative configuration into definitions. */
export const importKong: ImportSource = (input) => {
  const { options } = input
  const remarks = new Remarks()
  const config = readKong(input, remarks)
  const callers = new Callers(config, endedConsumers(config, remarks), remarks)
  const extras = new Extras()
  const buckets = bucketsOf(config)
  const plans = routesOf(config).flatMap((route) => {
    const target = route.service === null ? null : targetOf(route.service, config, remarks)
    return planRoute(route, target, { config, callers, extras, buckets, remarks })
  })
  const entries = orderedEntries(plans, {
    onHidden: ({ draft, route }, by) => {
      const text = `it matches the same requests as ${by.route.place}, which wins`
      // Kong chooses between duplicates by their ids, so it may have chosen the stricter one.
      const checksOf = ({ closedBy, plugins }: typeof draft): unknown => [closedBy, plugins]
      const isPlain = draft.closedBy === null && Object.keys(draft.plugins).length === 0
      if (isPlain || sameJson(checksOf(draft), checksOf(by.draft)))
        return remarks.note(`${route.place}: ${text}`)
      remarks.lost(route.place, `${text}, although their plugins differ. Delete one of them`)
    },
    onClosed: ({ route }, other) =>
      remarks.lost(
        route.place,
        `it shares requests with ${other.route.place}; they respond with 503 until the paths differ`,
      ),
  })
  const apis = apisOf(entries, extras.apiNames)
  const named = namedUpstreams(plans)
  for (const service of config.services) checkService(service, remarks)
  const consumers = consumerDefinitions(config, {
    callers,
    remarks,
    buckets,
    rulesOf: (plugin) => rulesOf(plugin, apis),
  })
  const written = apis.map(({ definition, plans: own }) =>
    options.keepErrors
      ? { ...definition, spec: { ...definition.spec, errors: errorsOf(own, config) } }
      : definition,
  )
  const lifted = options.defaults ? liftDefaults(written) : written
  const definitions: readonly ImportedDefinition[] = [
    ...shareUpstreams(
      options.defaults && options.keepErrors ? withUsualErrors(lifted) : lifted,
      (spec) => named.get(JSON.stringify(spec)) ?? null,
    ),
    ...streamDefinitions(config, remarks),
    ...extras.definitions,
    ...consumers,
    ...callers.tokens.definitions,
    ...certificateDefinitions(config, remarks),
  ]
  const losses = remarks.losses.map((loss) => ({ ...loss, text: readable(loss.text) }))
  return { definitions, losses, notes: remarks.notes }
}

/** Puts Kong's default errors into Defaults, which also apply to unmatched requests. APIs keep only the errors that differ. */
function withUsualErrors(
  definitions: readonly ImportedDefinition[],
): readonly ImportedDefinition[] {
  const errors = kongErrors([])
  const defaults = definitions.find(({ kind }) => kind === 'Defaults')
  const others = definitions.flatMap((definition) => {
    if (definition === defaults) return []
    const { errors: own, ...spec } = definition.spec as ApiSpec
    return sameJson(own, errors) ? { ...definition, spec } : definition
  })
  return [{ kind: 'Defaults', name: 'default', spec: { errors, ...defaults?.spec } }, ...others]
}

/** Messages may belong to a route, but errors belong to an API. */
function errorsOf(plans: readonly RoutePlan[], config: KongConfig): ApiErrors {
  return kongErrors(plans.flatMap(({ route }) => pluginsOf(route, config)))
}

function routesOf(config: KongConfig): KongConfig['routes'] {
  return config.routes.filter(
    (route) =>
      isForRequests(route) &&
      (route.service === null || new Fields(route.service).flag('enabled') !== false),
  )
}

/** The upstream names that also exist in the source config. */
function namedUpstreams(plans: readonly RoutePlan[]): ReadonlyMap<string, string> {
  return new Map(
    plans.flatMap((plan) =>
      plan.target?.isNamed === true ? [[JSON.stringify(upstreamOf(plan)), plan.target.name]] : [],
    ),
  )
}

/** Lists the APIs that a consumer's plugin applies to. Undefined: all. */
function rulesOf(
  { service, route }: KongPlugin,
  apis: readonly ApiDraft[],
): readonly AccessRule[] | undefined {
  if (service === null && route === null) return undefined
  return apis.flatMap(({ definition, plans }) => {
    const own = plans.filter(({ route: each }) =>
      route === null ? each.service?.place === service?.place : each.place === route.place,
    )
    if (own.length === 0) return []
    if (own.length === plans.length) return [{ api: definition.name }]
    const paths = definition.spec.routes.flatMap(({ path }, at) =>
      own.some((plan) => plan === plans[at]) ? [path] : [],
    )
    return [{ api: definition.name, routes: [...new Set(paths)] }]
  })
}
