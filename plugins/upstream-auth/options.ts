import { z } from 'zod'
import { isEditable } from 'raftway/http'
import {
  headerNameSchema,
  nameSchema,
  openTemplateSchema,
  PATH_CHARS_MAX,
  remoteUrlSchema,
  secretNameSchema,
  URL_CHARS_MAX,
  durationSchema,
  secondsSchema,
} from 'raftway/schemas'

/** Scopes, form fields, claims or Upstreams in the options of `upstream-auth`. @limit Other plugins */
const UPSTREAM_AUTH_ENTRIES_MAX = 64
const CA_CHARS_MAX = 64 * 1_024
const SIGNED_BODY_BYTES_MAX = 128 * 1_024 * 1_024
/** The form fields that other options set. */
const OWN_FIELDS =
  /^(?:grant_type|client_(?:id|secret)|scope|audience|resource|subject_token(?:_type)?)$/

const textSchema = z.string().min(1).max(URL_CHARS_MAX)
const keySchema = z.string().min(1).max(256)
const headerSchema = headerNameSchema
  .refine(isEditable, { message: 'is a header that only the gateway sets' })
  .optional()
  .describe(
    'The header for the token. Default Authorization, with Bearer. Other headers get only the token.',
  )

const bounded = z.refine<object>(
  (record) => Object.keys(record).length <= UPSTREAM_AUTH_ENTRIES_MAX,
  {
    message: `at most ${UPSTREAM_AUTH_ENTRIES_MAX} entries (UPSTREAM_AUTH_ENTRIES_MAX)`,
  },
)

const exchangeSchema = z.strictObject({
  header: headerNameSchema
    .optional()
    .describe('The request header with the caller’s token. Default Authorization.'),
  subjectTokenType: textSchema
    .optional()
    .describe('Default urn:ietf:params:oauth:token-type:access_token.'),
})

const oauthSchema = z.strictObject({
  tokenUrl: remoteUrlSchema.describe('The token endpoint of the issuer.'),
  clientId: textSchema.describe('The client id of the gateway at the issuer.'),
  clientSecret: secretNameSchema,
  clientAuth: z
    .enum(['basic', 'basic-unencoded', 'post'])
    .optional()
    .describe(
      'How the gateway sends its secret: in Authorization (basic, default), there without percent-encoding (basic-unencoded), or in the form (post).',
    ),
  scopes: z
    .array(z.string().regex(/^[!#-[\]-~]{1,256}$/, 'must be a scope of RFC 6749 3.3'))
    .max(UPSTREAM_AUTH_ENTRIES_MAX)
    .optional()
    .describe('The scopes to request.'),
  audience: textSchema.optional().describe('The form field `audience`.'),
  resource: textSchema.optional().describe('The form field `resource` (RFC 8707).'),
  exchange: z
    .union([z.boolean(), exchangeSchema])
    .optional()
    .describe(
      'Exchanges the caller’s token for one for the target (RFC 8693). Default false: the client credentials grant.',
    ),
  form: z
    .record(
      keySchema.refine((name) => !OWN_FIELDS.test(name), 'is set by another option'),
      textSchema,
    )
    .check(bounded)
    .optional()
    .describe('More form fields, such as `requested_token_type`, or `connector_id` for Dex.'),
  header: headerSchema,
  ca: z
    .string()
    .max(CA_CHARS_MAX)
    .includes('-----BEGIN CERTIFICATE-----', 'must be certificates in PEM format')
    .optional()
    .describe(
      'The certificate authorities of the token endpoint, as PEM. Default: those of the system.',
    ),
  timeout: durationSchema(1, 60_000)
    .optional()
    .describe('For each call to the token endpoint. Default 5s.'),
})

const awsNameSchema = z
  .string()
  .regex(/^[a-z0-9-]{1,64}$/, 'must be lower-case letters, digits and hyphens')

const awsSchema = z
  .strictObject({
    service: awsNameSchema.describe(
      'The signing name of the service, such as execute-api, lambda, bedrock or s3.',
    ),
    region: awsNameSchema.describe('Such as eu-central-1.'),
    accessKeyId: z
      .union([z.string().regex(/^[\w.@-]{1,128}$/, 'must be an access key id'), secretNameSchema])
      .optional()
      .describe(
        'As text, or from a Secret. Omitted: the gateway’s own credentials, which sign only for the hosts in its `--aws-hosts`.',
      ),
    secretAccessKey: secretNameSchema
      .optional()
      .describe('Required with `accessKeyId`. If the Secret has `hosts`, it signs only for them.'),
    sessionToken: secretNameSchema.optional().describe('For temporary credentials.'),
    bodyBytesMax: z
      .int()
      .min(1)
      .max(SIGNED_BODY_BYTES_MAX)
      .optional()
      .describe(
        'The largest request body. The gateway buffers the body to sign it, except for s3. Default 32 MiB.',
      ),
  })
  .superRefine(({ accessKeyId, secretAccessKey, sessionToken }, context) => {
    if ((accessKeyId ?? secretAccessKey ?? sessionToken) === undefined) return
    for (const [name, value] of Object.entries({ accessKeyId, secretAccessKey })) {
      const message =
        'is required: set both `accessKeyId` and `secretAccessKey`, or no credentials to use the gateway’s own'
      if (value === undefined) context.addIssue({ code: 'custom', path: [name], message })
    }
  })

const jwtSchema = z.strictObject({
  key: secretNameSchema.describe(
    'A Secret with a private key as PEM: RSA, P-256, P-384, P-521 or Ed25519. More keys may follow it. They are only published.',
  ),
  claims: z
    .record(
      keySchema.refine(
        (name) => name !== 'exp' && name !== 'iat',
        'is set by the gateway: see `lifetime`',
      ),
      z.union([
        openTemplateSchema,
        z.number(),
        z.boolean(),
        z.array(openTemplateSchema).max(UPSTREAM_AUTH_ENTRIES_MAX),
      ]),
    )
    .check(bounded)
    .optional()
    .describe(
      'Texts are templates, as in `headers`. A claim whose variables are all empty is omitted. ' +
        '`sub` defaults to the name of the Consumer, or else to `ISSUER#SUBJECT` of the caller’s token.',
    ),
  lifetime: secondsSchema(2, 3_600).optional().describe('The lifetime of a token. Default 1m.'),
  header: headerSchema,
})

const METHODS = {
  oauth: oauthSchema.optional().describe('Sends an access token from an OAuth issuer.'),
  aws: awsSchema.optional().describe('Signs requests with AWS Signature Version 4.'),
  jwt: jwtSchema.optional().describe('Sends a JWT about the caller, signed by the gateway.'),
}
const ONE_METHOD = 'must have exactly one of `oauth`, `aws` and `jwt`'

const loginSchema = z.strictObject(METHODS).refine((login) => methodsIn(login) === 1, ONE_METHOD)

function methodsIn({ oauth, aws, jwt }: Readonly<Record<string, unknown>>): number {
  return [oauth, aws, jwt].filter((method) => method !== undefined).length
}

/** The options of the plugin. */
export const schema = z
  .strictObject({
    ...METHODS,
    upstreams: z
      .record(nameSchema, loginSchema)
      .check(bounded)
      .optional()
      .describe(
        'Credentials by the name of an Upstream, for the providers of `model` and the branches of a split. ' +
          'The options above apply only to the route’s own upstream, unless it is listed here.',
      ),
    jwksPath: z
      .union([
        z.literal(false),
        z
          .string()
          .max(PATH_CHARS_MAX)
          .regex(/^\/[!-~]+$/, 'must be a path such as /keys'),
      ])
      .optional()
      .describe(
        'A GET whose path ends with this returns the public keys of `jwt`, without authentication. false: they are not published. ' +
          'Default /.well-known/jwks.json.',
      ),
  })
  .refine(
    (options) =>
      methodsIn(options) === 1 ||
      (methodsIn(options) === 0 && Object.keys(options.upstreams ?? {}).length > 0),
    `${ONE_METHOD}, or only \`upstreams\``,
  )

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  oauth: {
    tokenUrl: 'https://login.example.com/token',
    clientId: 'gateway',
    clientSecret: { secret: 'orders-client' },
    scopes: ['orders:read'],
  },
}

export type UpstreamAuthOptions = z.infer<typeof schema>
export type LoginOptions = z.infer<typeof loginSchema>
export type OauthOptions = z.infer<typeof oauthSchema>
export type AwsOptions = z.infer<typeof awsSchema>
export type JwtOptions = z.infer<typeof jwtSchema>
