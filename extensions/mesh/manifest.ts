import { defineExtension } from '#shared/registry/extension.ts'

/** The errors of the mesh port and the outbound port. */
export const ERRORS = {
  CALLER_NOT_ALLOWED: {
    status: 403,
    message: 'the calling service is not among the `callers` of the route',
  },
  HOST_NOT_ALLOWED: {
    status: 403,
    message: 'the host is not a service, and is not among the --outbound-hosts of the sidecar',
  },
  RELAYED_CALL: {
    status: 403,
    message:
      'a gateway may have sent this request: use the sidecar as HTTP_PROXY, or do not copy the headers Via and CDN-Loop from the request that you serve',
  },
  UNKNOWN_SERVICE: {
    status: 404,
    message: 'there is no such service: `raftway get services` lists them',
  },
} as const

const loadSchemas = () => import('./schemas.ts')

/** Sidecars find each other through the nodes, and call each other over mutual TLS. A gateway group is a service. */
export const mesh = defineExtension({
  name: 'mesh',
  discoveryProviders: {
    group: {
      schema: async () => (await loadSchemas()).discoveredGroupSchema,
      host: (name) => ({ name, path: '' }),
      hasTrustedNames: () => true,
      defaults: {
        balance: 'latency',
        health: { passive: {} },
        retries: { attempts: 3 },
        keepAlive: { connectionsMax: 1_024 },
      },
    },
  },
  kinds: {
    MeshAuthority: {
      plural: 'meshauthorities',
      summary:
        'The root certificates of the service mesh, after the first rotation; written by `raftway cluster rotate mesh-root`.',
      writtenBy: 'POST /v1/mesh/rotate-root',
      onlyName: 'default',
      schema: async () => (await loadSchemas()).authoritySchema,
    },
  },
  errors: ERRORS,
  commands: {
    sidecar: async () => (await import('./sidecar/command.ts')).loadSidecarCommands(),
    'cluster rotate': async () => (await import('./commands.ts')).MESH_COMMANDS,
  },
  nodeOptions: async () => (await import('./options.ts')).MESH_NODE_OPTIONS,
  gatewayOptions: async () => (await import('./options.ts')).MESH_GATEWAY_OPTIONS,
  gatewayPorts: ({ mesh: { inbound, outbound } }) => ({
    ...(inbound !== null && { mesh: inbound }),
    ...(outbound !== null && { outbound: { ...outbound, isLocal: true } }),
  }),
  gatewayReport: async () => (await loadSchemas()).reportSchema,
  cli: () => import('./cli.ts'),
  node: () => import('./node/node.ts'),
  supervisor: () => import('./gateway/supervisor.ts'),
  worker: () => import('./gateway/worker.ts'),
})
