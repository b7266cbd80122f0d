import type { PluginSet, PluginsOrOff } from '../../plugins/schema.ts'
import { isForModels } from '../../callers/model-counts.ts'
import type { ApiSpec } from '../../definitions/api.ts'
import type { Report } from '../types.ts'

/** Whether a route with these plugins needs an upstream. It needs none if all its models have providers. */
export function needsUpstream(plugins: PluginSet | null): boolean {
  const models = plugins?.model?.models
  if (models === undefined) return true
  return Object.values(models).some((list) => list.some(({ provider }) => provider === undefined))
}

/** Lists the Upstreams of the providers among some plugins. */
export function providerReferences(
  { model }: PluginsOrOff,
  path: string,
): readonly { readonly path: string; readonly upstream: string }[] {
  if (model === undefined || model === false) return []
  return Object.entries(model.providers ?? {}).map(([name, { upstream }]) => {
    return { path: `${path}.model.providers.${name}.upstream`, upstream }
  })
}

/** Reports limits and quotas for models on routes without the plugin `model`. They would never count. */
export function checkModelLimits({ plugins, routes }: ApiSpec, report: Report): void {
  const hasModel = (own: PluginsOrOff | undefined): boolean => Boolean(own?.model ?? plugins?.model)
  const check = (own: PluginsOrOff, path: string, isServed: () => boolean): void => {
    const { quota, 'rate-limit': rateLimit } = own
    const lists = {
      'rate-limit.limits': rateLimit ? rateLimit.limits : undefined,
      'quota.quotas': quota ? quota.quotas : undefined,
    }
    for (const [name, list] of Object.entries(lists)) {
      const at = list?.findIndex(isForModels) ?? -1
      if (at >= 0 && !isServed()) report(`${path}.${name}.${at}`, NO_PLUGIN)
    }
  }
  if (plugins !== undefined) {
    check(plugins, 'plugins', () => routes.some((route) => hasModel(route.plugins)))
  }
  for (let at = 0; at < routes.length; at++) {
    const own = routes[at]?.plugins
    if (own !== undefined) check(own, `routes.${at}.plugins`, () => hasModel(own))
  }
}

const NO_PLUGIN = 'is for calls to models, and would never count: add the plugin `model`'
