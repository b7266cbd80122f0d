import { defineExtension } from '#shared/registry/extension.ts'

const loadSchemas = () => import('./schemas.ts')

/** Gateways find the targets of upstreams by DNS, in JSON from a URL or a file, or in the EndpointSlices of Kubernetes. */
export const discovery = defineExtension({
  name: 'discovery',
  discoveryProviders: {
    dns: {
      schema: async () => (await loadSchemas()).dnsSchema,
      host: ({ name, type, server }) =>
        type === 'srv' || server !== undefined ? null : { name, path: 'name' },
      hasTrustedNames: ({ server }) => server === undefined,
      timingOptions: ['ttlMin'],
    },
    http: {
      schema: async () => (await loadSchemas()).httpSchema,
      timingOptions: ['interval', 'timeout'],
    },
    file: { schema: async () => (await loadSchemas()).fileSchema, timingOptions: ['interval'] },
    kubernetes: {
      schema: async () => (await loadSchemas()).kubernetesSchema,
      // A pod has the name of its Service.
      hasTrustedNames: () => true,
      portFault: 'does not apply to `kubernetes`: set `kubernetes.port` to the name of the port',
    },
  },
  gatewayOptions: async () => (await import('./options.ts')).DISCOVERY_OPTIONS,
  worker: () => import('./worker.ts'),
})
