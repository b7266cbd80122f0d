import { defineExtension } from '#shared/extension.ts'

/** Names the calling service to the application. */
export const CALLER_HEADER = 'X-Caller-Service'

/** Tells the called sidecar that a route of the caller records the call. Applications can neither send nor receive it. */
export const ROUTED_HEADER = 'raftway-routed'

/** `GROUP.mesh` is the DNS name in the certificates of a service, and a host for calls to it. */
export const MESH_SUFFIX = '.mesh'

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

declare module '#shared/records/access-record.ts' {
  interface ExtensionFields {
    callerService: string | null
    calledService: string | null
  }
}

/** Sidecars find each other through the nodes, and call each other over mutual TLS. A gateway group is a service. */
export const mesh = defineExtension({
  name: 'mesh',
  accessLists: {
    callers: {
      schema: async () => (await loadSchemas()).apiCallersSchema,
      routeSchema: async () => (await loadSchemas()).routeCallersSchema,
      refusal: `${ERRORS.CALLER_NOT_ALLOWED.status} CALLER_NOT_ALLOWED`,
      callerField: 'callerService',
      calleeField: 'calledService',
      callerHeader: CALLER_HEADER.toLowerCase(),
      hostSuffix: MESH_SUFFIX,
      provider: 'group',
    },
  },
  discoveryProviders: {
    group: {
      schema: async () => (await loadSchemas()).discoveredGroupSchema,
      host: (name) => ({ name, path: '' }),
      hasTrustedNames: () => true,
      lendsIdentity: true,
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
  privateHeaders: [CALLER_HEADER.toLowerCase()],
  fields: {
    callerService: {
      type: 'text',
      title: 'Calling service',
      cardinality: 'low',
      description:
        'the service that has made a call, on the mesh port by its certificate; else null',
    },
    calledService: {
      type: 'text',
      title: 'Called service',
      description: 'the service that was called; else null',
    },
  },
  errors: ERRORS,
  commands: {
    sidecar: async () => (await import('./sidecar/command.ts')).SIDECAR_COMMANDS,
    'cluster rotate': async () => (await import('./commands.ts')).MESH_COMMANDS,
  },
  nodeOptions: async () => (await import('./options.ts')).MESH_NODE_OPTIONS,
  gatewayOptions: async () => (await import('./options.ts')).MESH_GATEWAY_OPTIONS,
  gatewayPorts: ({ mesh: { inbound, outbound } }) => ({
    ...(inbound !== null && { mesh: inbound }),
    ...(outbound !== null && { outbound: { ...outbound, isLocal: true } }),
  }),
  gatewayReport: async () => (await loadSchemas()).reportSchema,
  createTestPort: async (call) => (await import('./gateway/inbound.ts')).createTestPort(call),
  cli: () => import('./cli.ts'),
  node: () => import('./node/node.ts'),
  supervisor: () => import('./gateway/supervisor.ts'),
  worker: () => import('./gateway/worker.ts'),
})
