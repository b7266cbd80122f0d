import { z } from 'zod'
import { secretSchema } from '#shared/definitions/secrets/secret.ts'

/** The spec of a TokenIssuer: the part of a SigningKeySet that verifies tokens. */
export const issuerSchema = z.strictObject({
  issuer: z.string().describe('The `iss` of the tokens.'),
  groups: z.array(z.string()).describe('The gateway groups that issue them.'),
  salt: z.string().describe('A random value in the digest that binds a token to an API key.'),
  keys: z
    .array(
      z.strictObject({
        jwk: z.record(z.string(), z.string()).describe('The public key.'),
        retiredAtMs: z
          .number()
          .optional()
          .describe('When it stopped signing, in milliseconds since 1970.'),
      }),
    )
    .describe('The published keys: the next one, the one that signs, and the retired ones.'),
})

/** The spec of a SigningKeySet. */
export const keySetSchema = issuerSchema.extend({
  signingKey: z.string().describe('The id of the key that signs.'),
  privateKeys: z
    .record(z.string(), secretSchema)
    .describe('That key and the next one, by their ids.'),
  createdAtMs: z.number().describe('When the first keys were created, in milliseconds since 1970.'),
  rotatedAtMs: z.number().optional().describe('The time of the last rotation.'),
  clusterId: z
    .string()
    .describe('The cluster that has created the keys. A restored cluster replaces them.'),
})

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    SigningKeySet: z.infer<typeof keySetSchema>
    TokenIssuer: z.infer<typeof issuerSchema>
  }
}
