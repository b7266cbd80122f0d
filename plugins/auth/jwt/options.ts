import { createPublicKey } from 'node:crypto'
import { z } from 'zod'
import {
  nameSchema,
  remoteUrlSchema,
  secretNameSchema,
  URL_CHARS_MAX,
  secondsSchema,
} from 'raftway/schemas'
import {
  audiencesSchema,
  claimUse,
  issuersSchema,
  remoteCaSchema,
  remoteTtlSchema,
  remoteTimeoutSchema,
  skewSchema,
  tokenLocations,
  tokenPurpose,
} from '../tokens/options.ts'

/** Length of a public key or a certificate, as PEM. */
const KEY_CHARS_MAX = 256 * 1024

/** Keys or key URLs in the options of one plugin. @limit Authentication */
const TOKEN_KEYS_MAX = 32

const KEY_ID_CHARS_MAX = 512
const REVOKED_TOKENS_MAX = 10_000

const ALGORITHMS = [
  ...(['HS256', 'HS384', 'HS512'] as const),
  ...(['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'] as const),
  ...(['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'] as const),
] as const

const ofIssuer = {
  audiences: audiencesSchema.describe(
    'Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin.',
  ),
  issuer: z
    .string()
    .min(1)
    .max(URL_CHARS_MAX)
    .optional()
    .describe('Use this key only for tokens of this issuer. Default: any of `issuers`.'),
}
const kid = z
  .string()
  .min(1)
  .max(KEY_ID_CHARS_MAX)
  .optional()
  .describe('Use this key only for tokens with this `kid`.')
const ofOwner = {
  claims: z
    .record(z.string().min(1).max(256), z.string().min(1).max(URL_CHARS_MAX))
    .refine((claims) => Object.keys(claims).length <= 8, 'at most 8 claims')
    .optional()
    .describe('Use this key only for tokens with these values, in their claims or their header.'),
  consumer: nameSchema
    .optional()
    .describe('Tokens of this key belong to this Consumer, whatever they claim.'),
}

const jwkSchema = z
  .record(z.string().max(64), z.unknown())
  .refine((jwk) => isPublicJwk(jwk), 'must be a public key as a JWK')

const keySchema = z.union([
  z.strictObject({
    pem: z
      .string()
      .max(KEY_CHARS_MAX)
      .refine(isPublicPem, 'must be a public key or a certificate as PEM'),
    kid,
    ...ofIssuer,
    ...ofOwner,
  }),
  z.strictObject({ jwk: jwkSchema, ...ofIssuer, ...ofOwner }),
  z.strictObject({
    ...secretNameSchema.shape,
    encoding: z
      .enum(['utf8', 'base64', 'hex'])
      .optional()
      .describe('How the Secret is encoded. It should have at least 32 bytes. Default utf8.'),
    kid,
    ...ofIssuer,
    ...ofOwner,
  }),
  z
    .strictObject({
      jwks: remoteUrlSchema
        .optional()
        .describe('The URL of a key set. Default: the one in the metadata of `issuer`.'),
      ca: remoteCaSchema,
      token: secretNameSchema
        .optional()
        .describe('A bearer token to send when fetching the metadata and the keys. Default none.'),
      cacheTtl: remoteTtlSchema
        .optional()
        .describe('How long fetched keys are used before they are fetched again. Default 10m.'),
      staleTtl: remoteTtlSchema
        .optional()
        .describe('How long old keys are used if fetching fails. Default 24h.'),
      timeout: remoteTimeoutSchema.optional().describe('Default 5s.'),
      ...ofIssuer,
      ...ofOwner,
    })
    .refine(
      ({ jwks, issuer }) => jwks !== undefined || isUrl(issuer),
      'needs `pem`, `jwk`, `secret`, `jwks`, or an `issuer` that is a URL',
    ),
])

/** Authenticates clients by a token that an issuer has signed (RFC 7519). */
export const schema = z
  .strictObject({
    ...tokenLocations,
    keys: z
      .array(keySchema)
      .min(1)
      .max(TOKEN_KEYS_MAX)
      .optional()
      .describe(
        'Keys that verify tokens: {pem}, {jwk}, {secret} (only for HS algorithms), {jwks} (the URL of a key set) or {issuer} (OpenID discovery). ' +
          'Default: the keys of each of `issuers`, by discovery.',
      ),
    algorithms: z
      .array(z.enum(ALGORITHMS))
      .min(1)
      .optional()
      .describe('Algorithms that are accepted. Default: all that fit the key.'),
    issuers: issuersSchema.optional().describe('`iss` must be one of these. Default: any.'),
    audiences: audiencesSchema,
    ...tokenPurpose,
    ...claimUse,
    skew: skewSchema,
    maxAge: secondsSchema(1)
      .optional()
      .describe('The maximum age of a token. It then needs `iat`.'),
    expiresWithin: secondsSchema(1)
      .optional()
      .describe(
        'Refuse tokens that are valid for longer than this, from now. They then need `exp`.',
      ),
    requireExpiry: z.boolean().optional().describe('Refuse tokens without `exp`. Default true.'),
    type: z
      .string()
      .min(1)
      .max(64)
      .optional()
      .describe(
        'The `typ` that tokens must have, such as at+jwt. Default: any that access tokens may have.',
      ),
    revoked: z
      .array(z.string().min(1).max(KEY_ID_CHARS_MAX))
      .max(REVOKED_TOKENS_MAX)
      .optional()
      .describe('Refuse tokens with one of these `jti`.'),
  })
  .refine(({ keys, issuers }) => keys !== undefined || issuers?.every(isUrl) === true, {
    path: ['keys'],
    message: 'is required, unless all `issuers` are URLs that support OpenID discovery',
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  keys: [{ jwks: 'https://login.example.com/keys' }],
  issuers: ['https://login.example.com'],
}

export type JwtOptions = z.infer<typeof schema>

function isUrl(text: string | undefined): boolean {
  return remoteUrlSchema.safeParse(text).success
}

/** A private key is a secret and must not be in a definition. */
function isPublicPem(pem: string): boolean {
  if (pem.includes('PRIVATE KEY')) return false
  try {
    return createPublicKey(pem).type === 'public'
  } catch {
    return false
  }
}

function isPublicJwk(jwk: Readonly<Record<string, unknown>>): boolean {
  if (Object.hasOwn(jwk, 'd') || Object.hasOwn(jwk, 'k')) return false
  try {
    return createPublicKey({ key: { ...jwk }, format: 'jwk' }).type === 'public'
  } catch {
    return false
  }
}

/** The console's form for the most common options. */
export const form = {
  fields: [
    {
      name: 'issuers',
      type: 'lines',
      label: 'Issuers',
      placeholder: 'https://login.example.com',
      hint: 'One per line. Without a key set, keys are found by OpenID discovery.',
    },
    {
      name: 'audiences',
      type: 'lines',
      label: 'Audiences',
      hint: 'One per line. Tokens must contain one of them.',
    },
    {
      name: 'keys',
      type: 'rows',
      noun: 'key set',
      initial: { jwks: '' },
      fields: [
        {
          name: 'jwks',
          type: 'text',
          label: 'JWKS URL',
          size: 'large',
          placeholder: 'https://login.example.com/keys',
        },
      ],
      excludes: ['pem', 'jwk', 'secret'],
    },
    { name: 'keep', type: 'checkbox', label: 'Forward the token to the target' },
  ],
} as const
