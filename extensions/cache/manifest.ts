import { defineExtension } from '#shared/registry/extension.ts'
import plugin from './plugin/plugin.ts'
import type { PurgeSpec } from './plugin/purge.ts'

declare module '#shared/registry/registry.ts' {
  interface Plugins {
    cache: typeof plugin
  }
}

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    Purge: PurgeSpec
  }
}

/** The HTTP cache: a plugin for routes, and purges that reach all gateways. */
export const cache = defineExtension({
  name: 'cache',
  plugins: [plugin],
  commands: { cache: async () => (await import('./command.ts')).CACHE_COMMANDS },
  kinds: {
    Purge: {
      plural: 'purges',
      summary:
        'Responses that gateways must purge from their HTTP caches; written by `raftway cache purge`.',
      writtenBy: 'POST /v1/cache/purge',
      splitByApi,
      example: {
        name: 'recent',
        spec: { forgotten: 0, purges: [{ at: 1_767_225_600_000, api: 'shop', tag: 'product-7' }] },
      },
      schema: async () => (await import('./plugin/purge.ts')).purgeSpecSchema,
    },
  },
  node: () => import('./node.ts'),
})

/** The cluster has one Purge for all APIs. A group receives one part for each of its APIs, and one for the rest. */
function splitByApi({ purges, ...rest }: PurgeSpec) {
  const byApi = Map.groupBy(purges, ({ api }) => api)
  if (rest.known !== undefined) byApi.set(undefined, byApi.get(undefined) ?? [])
  return Array.from(byApi, ([api, own]) => ({
    api,
    spec: { ...(api === undefined ? rest : { forgotten: 0 }), purges: own },
  }))
}
