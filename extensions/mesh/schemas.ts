import { z } from 'zod'
import { groupSchema, momentSchema } from '#shared/schemas/common.ts'
import { ZONE_NAME } from '#shared/base/zone.ts'
import { parseReachable } from './options.ts'
import { COUNTED_PAIRS_MAX, LATENCY_BUCKET_MAX } from './protocol.ts'

/** Roots that are trusted at the same time. Each adds a certificate to every handshake. @limit Service mesh */
export const ROOTS_MAX = 4

/** `discover.group` of an upstream. */
export const discoveredGroupSchema = groupSchema.describe(
  'The ready sidecars of this service, over mutual TLS. Its `callers` must list the group of this gateway. The defaults of the upstream ' +
    'become `balance: latency`, passive health checks, 3 retries and 1024 connections.',
)

/** The spec of the MeshAuthority. */
export const authoritySchema = z.strictObject({
  roots: z
    .array(
      z.strictObject({
        id: z
          .string()
          .max(64)
          .describe('The nodes derive the key from it, and from a secret of the cluster.'),
        retiresAt: momentSchema.optional().describe('When gateways stop trusting it.'),
      }),
    )
    .min(1)
    .max(ROOTS_MAX)
    .describe('Oldest first. The last one signs new certificates.'),
})

/** The roots of the mesh, oldest first. */
export type RootSpecs = z.infer<typeof authoritySchema>['roots']

const countSchema = z
  .int()
  .min(0)
  .max(2 ** 40)
const bucketSchema = z
  .string()
  .regex(/^(0|[1-9]\d?)$/)
  .refine((bucket) => Number(bucket) <= LATENCY_BUCKET_MAX)

/** What a gateway reports if it takes part in the mesh. */
export const reportSchema = z.object({
  /** Omitted: the gateway only calls. */
  replica: z
    .object({
      address: z.string().refine((text) => parseReachable(text) !== null),
      ready: z.boolean(),
      zone: z.string().regex(ZONE_NAME).optional(),
    })
    .optional(),
  /** The gateway has not checked its application yet. After a reload, what the previous process has reported still holds. */
  isStarting: z.literal(true).optional(),
  /** The time that `calls` covers. */
  windowMs: z.int().min(1_000).optional(),
  calls: z
    .array(
      z.object({
        from: groupSchema,
        to: groupSchema,
        ok: countSchema,
        denied: countSchema,
        refused: countSchema,
        failed: countSchema,
        latency: z.record(bucketSchema, countSchema),
      }),
    )
    .max(COUNTED_PAIRS_MAX)
    .optional(),
})

/** See `reportSchema`. */
export type MeshReport = z.infer<typeof reportSchema>

declare module '#shared/definitions/upstreams/discovery-providers.ts' {
  interface DiscoveryProviders {
    group: string
  }
}

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    MeshAuthority: z.infer<typeof authoritySchema>
  }
}

declare module '#shared/protocols/watch-protocol.ts' {
  interface ExtensionReports {
    mesh: MeshReport
  }
}
