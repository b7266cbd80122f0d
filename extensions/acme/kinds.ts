import { z } from 'zod'
import { secretSchema } from '#shared/definitions/secrets/secret.ts'

/** The spec of an AcmeAccount. The authority finds the account by its key. */
export const accountSchema = z.strictObject({
  directory: z.string().describe('The directory URL of the authority.'),
  key: secretSchema,
})

const productSchema = z
  .string()
  .describe('The directory, the profile and the key type that it was ordered with.')

const issuedSchema = z.strictObject({
  product: productSchema,
  certificate: z.string().describe('The chain, as PEM.'),
  key: secretSchema,
  isPartial: z.literal(true).optional().describe('It lacks hosts that the authority has refused.'),
  renewsAtMs: z.number().describe('The planned renewal, in milliseconds since 1970.'),
  keptUntilMs: z
    .number()
    .describe('It is not renewed before this time, whatever the authority says.'),
})

const orderSchema = z.strictObject({
  url: z.string().describe('The order at the authority.'),
  request: z.string().describe('A digest of the hosts and options that were ordered.'),
  key: secretSchema,
  records: z
    .array(z.strictObject({ fqdn: z.string(), value: z.string() }))
    .describe('The TXT records to delete when the order ends.'),
})

/** The spec of an AcmeOrder. It has the name of its Certificate, and outlives it, so that a rollback needs no new order. */
export const recordSchema = z.strictObject({
  owner: z
    .strictObject({
      createdRevision: z.int(),
      team: z.string().optional(),
      groups: z.array(z.string()),
    })
    .describe('The Certificate that may use the keys.'),
  issued: z.array(issuedSchema).describe('Certificates that are still valid, newest first.'),
  order: orderSchema.optional().describe('The pending order.'),
  account: z.string().optional().describe('The AcmeAccount of the last order.'),
  renew: z.literal(true).optional().describe('`raftway cluster rotate certificate` was called.'),
  failure: z
    .strictObject({
      request: z.string(),
      outages: z.int(),
      refusals: z.int(),
      message: z.string(),
      sinceMs: z.number(),
      retryAtMs: z.number(),
      skippedHosts: z
        .array(z.string())
        .optional()
        .describe('Refused hosts, which the next order leaves out.'),
      notBeforeMs: z.number().describe('From Retry-After. 0 without it.'),
    })
    .optional()
    .describe('The failed attempts since the last certificate.'),
})

type WithOpenKey<T> = Omit<T, 'key'> & { readonly key: string }

/** An issued certificate. Its key is PEM, unless the record comes straight from the state. */
export type IssuedCertificate = WithOpenKey<z.infer<typeof issuedSchema>>

/** An order that has not ended. Its key is as in `IssuedCertificate`. */
export type PendingOrder = WithOpenKey<z.infer<typeof orderSchema>>

/** The spec of an AcmeOrder. */
export type OrderRecord = Omit<z.infer<typeof recordSchema>, 'issued' | 'order'> & {
  readonly issued: readonly IssuedCertificate[]
  readonly order?: PendingOrder | undefined
}

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    AcmeAccount: z.infer<typeof accountSchema>
    AcmeOrder: OrderRecord
  }
}
