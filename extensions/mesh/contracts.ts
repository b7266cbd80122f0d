import { z } from 'zod'
import { revisionSchema, WRITE, WRITE_OUTCOME } from '#shared/api/common.ts'
import { defineContracts, type ResponseOf } from '#shared/api/contract.ts'
import { FROM_GATEWAY } from '#shared/api/gateways.ts'

const serviceSchema = z.strictObject({
  name: z.string().describe('Its gateway group.'),
  replicas: z.array(
    z.strictObject({
      gateway: z.string(),
      address: z.string().describe('HOST:PORT of its mesh port.'),
      ready: z.boolean().describe('It is connected to a node, and its application is ready.'),
      zone: z.string().nullable(),
    }),
  ),
  callers: z
    .array(z.string())
    .describe('The services that may call any of its routes. ["*"]: all.'),
})

const trafficSchema = z.strictObject({
  callsPerSecond: z.number(),
  deniedPerSecond: z.number().describe('Calls that got CALLER_NOT_ALLOWED.'),
  failedPerSecond: z
    .number()
    .describe('Calls that got a status from 500 on, or its equivalent in gRPC.'),
  successRate: z
    .number()
    .nullable()
    .describe('The share of the allowed calls that did not fail. Null: there were none.'),
  failing: z
    .boolean()
    .describe('At least 5 of the allowed calls failed, and at least 5 % of them.'),
  p50Ms: z
    .number()
    .nullable()
    .describe('Measured by the called sidecars, and up to 19 % too high.'),
  p95Ms: z.number().nullable(),
  p99Ms: z.number().nullable(),
})

/** A service, as `GET /v1/services` lists it. */
export type Service = ResponseOf<typeof MESH.listServices>['items'][number]

/** The calls of the last minute. */
export type Traffic = z.infer<typeof trafficSchema>

/** The admin calls of the mesh. */
export const MESH = defineContracts('Gateways', {
  listServices: {
    route: 'GET /v1/services',
    need: { right: 'read', kind: 'Api' },
    summary: 'List the services of the mesh, with their replicas and callers',
    response: z.strictObject({ items: z.array(serviceSchema) }),
  },
  getServiceTraffic: {
    route: 'GET /v1/services/traffic',
    need: { right: 'observe' },
    summary: 'Get the calls between services in the last minute',
    response: z.strictObject({
      services: z
        .array(trafficSchema.extend({ name: z.string() }))
        .describe('The calls to each service that has had any.'),
      calls: z
        .array(trafficSchema.extend({ from: z.string(), to: z.string() }))
        .describe('The same by caller.'),
    }),
  },
  rotateMeshRoot: {
    ...WRITE,
    route: 'POST /v1/mesh/rotate-root',
    need: { right: 'operate' },
    summary: 'Replace the root certificate of the service mesh',
    body: z.strictObject({
      retireAfterMs: z
        .int()
        .min(0)
        .max(365 * 86_400_000)
        .optional()
        .describe(
          'How long the earlier roots stay trusted. Default: until their certificates have expired.',
        ),
    }),
    response: z.strictObject({
      revision: revisionSchema,
      retiresAt: z.string().describe('When gateways stop trusting the previous root.'),
      ...WRITE_OUTCOME,
    }),
    errors: ['WRITE_UNCERTAIN', 'IDEMPOTENCY_KEY_REUSED'],
  },
  issueMeshCertificate: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/mesh-certificate',
    summary: "Issue a certificate with the identity of a gateway's group",
    body: z.strictObject({ publicKey: z.string().max(1_024).describe('A P-256 key, as PEM.') }),
    response: z.strictObject({
      chain: z
        .string()
        .describe('The certificate, and those that link it to earlier roots, as PEM.'),
      renewAfterMs: z.number(),
      isLeaderless: z.boolean().describe('It expires with `--leaderless-grace` at the latest.'),
    }),
    errors: ['OVERLOADED'],
  },
})
