import { z } from 'zod'
import { parseValueTemplate, READ_BODY_BYTES_MAX } from 'raftway/content'
import { isEditable, normalHeaderName } from 'raftway/http'
import {
  enforceOption,
  headerNameSchema,
  methodSchema,
  remoteUrlSchema,
  URL_CHARS_MAX,
} from 'raftway/schemas'
import {
  claimUse,
  remoteCaSchema,
  remoteTtlSchema,
  remoteTimeoutSchema,
} from '../tokens/options.ts'
import { maySend } from './header-names.ts'

/** Headers in `copyHeaders`, `sendHeaders` or `setHeaders` of `forward-auth`. @limit Authentication */
const FORWARD_AUTH_HEADERS_MAX = 64

const copiedSchema = headerNameSchema.refine(
  (name) => isEditable(name) && !normalHeaderName(name).startsWith('x-consumer-'),
  'is set by the gateway. To set the X-Consumer headers, use `identityHeader`',
)

const sentSchema = headerNameSchema.refine(
  (name) => maySend(normalHeaderName(name)),
  'cannot be sent: the gateway sets it, or it applies only to the request for the target',
)

const templateSchema = z
  .string()
  .max(URL_CHARS_MAX)
  .refine((text) => {
    const parsed = parseValueTemplate(text)
    const isKnown = (name: string): boolean =>
      /^(?:header|query|claims|client\..*|request\..*)$/.test(name)
    return parsed.ok && parsed.template.every((p) => typeof p === 'string' || isKnown(p.name))
  }, 'may contain only the variables {{request.…}}, {{client.address}}, {{claims.NAME}}, {{header.NAME}} and {{query.NAME}}')

const loginUrlSchema = templateSchema.regex(
  /^(?:(?:https?|\{\{request\.scheme\}\}):\/\/|\/|\{\{request\.origin\}\})[\x21-\x7e]*$/,
  'must be a URL or a path, without spaces, such as /oauth2/start?rd={{request.uri}}',
)

const setNameSchema = headerNameSchema.refine(
  (name) => isEditable(name) || name.toLowerCase() === 'host',
  'is set by the gateway',
)

const fieldsSchema = z.strictObject({
  url: remoteUrlSchema.describe(
    'The service. It gets a request for this URL, with X-Forwarded-Method, -Proto, -Host, -Uri and -For.',
  ),
  urlSuffix: templateSchema
    .regex(/^[!"$-~]+$/, 'must be ASCII, without spaces and "#"')
    .optional()
    .describe(
      'A template that is appended to the path or query of `url`, such as `?host={{request.host}}`. Values are percent-encoded, ' +
        'except for {{request.uri}} and {{request.path}} before the query.',
    ),
  method: methodSchema
    .refine((method) => method !== 'CONNECT', 'must not be CONNECT')
    .optional()
    .describe(
      'The method for the service. Default GET, or with `bodyBytesMax` that of the client.',
    ),
  bodyBytesMax: z
    .int()
    .min(1)
    .max(READ_BODY_BYTES_MAX)
    .optional()
    .describe(
      'Send the request body too, such as to a firewall. The service is then asked after authentication and limits. A larger body gets ' +
        '413 BODY_TOO_LARGE, and a gRPC or Connect stream 415. Default: no body is sent.',
    ),
  copyHeaders: z
    .array(copiedSchema)
    .max(FORWARD_AUTH_HEADERS_MAX)
    .optional()
    .describe(
      'Headers of a 2xx response that the target and later plugins get. Clients cannot send these headers themselves.',
    ),
  sendHeaders: z
    .array(sentSchema)
    .max(FORWARD_AUTH_HEADERS_MAX)
    .optional()
    .describe(
      'The only headers of the client that the service gets. Default: all, except those about proxies, conditions, ranges, encodings, caching and tracing.',
    ),
  setHeaders: z
    .record(setNameSchema, templateSchema)
    .refine(
      (headers) => Object.keys(headers).length <= FORWARD_AUTH_HEADERS_MAX,
      `must have at most ${FORWARD_AUTH_HEADERS_MAX} headers`,
    )
    .optional()
    .describe(
      'Templates of headers for the service, such as `X-Original-URI: "{{request.uri}}"`. They replace other headers of the ' +
        'same name. An empty value removes the header.',
    ),
  cacheTtl: remoteTtlSchema
    .optional()
    .describe(
      'How long a 2xx response also applies to requests for which the service would get exactly the same data. Default 0s.',
    ),
  identityHeader: headerNameSchema
    .optional()
    .describe(
      'The header of a 2xx response that identifies the caller, for limits, roles and analytics. Default none: the service ' +
        'is asked after the other authentication plugins, and identifies nobody.',
    ),
  consumer: claimUse.consumer
    .unwrap()
    .omit({ claim: true })
    .optional()
    .describe(
      'How to find the Consumer for the value of `identityHeader`. The issuer is `url` without its query. Default: by ' +
        'subject, and a caller without a Consumer is accepted.',
    ),
  loginUrl: loginUrlSchema
    .optional()
    .describe(
      'Redirect to this URL if the service responds with 401, unless the client accepts application/json. A template, such as ' +
        '`/oauth2/start?rd={{request.uri}}`. Default none: the client gets the 401.',
    ),
  timeout: remoteTimeoutSchema.optional().describe('For the whole response. Default 5s.'),
  ca: remoteCaSchema.describe(
    'Authorities that may sign the certificate of the service, as PEM. Default: those of the gateway’s system.',
  ),
  ...enforceOption,
})

/** These act before the body is read, and would change requests in a trial. */
const OF_LOGINS = ['identityHeader', 'copyHeaders'] as const

/** Asks an outside service whether a request may pass. */
export const schema = fieldsSchema
  .superRefine((options, context) => {
    const refuse = (name: keyof typeof options, other: string): void => {
      const message = `cannot be combined with \`${other}\`: remove one of them`
      if (options[name] !== undefined) context.addIssue({ code: 'custom', path: [name], message })
    }
    if (options.enforce === false) for (const name of OF_LOGINS) refuse(name, 'enforce: false')
    if (options.bodyBytesMax !== undefined)
      for (const name of [...OF_LOGINS, 'cacheTtl'] as const) refuse(name, 'bodyBytesMax')
  })
  .refine(
    ({ consumer, identityHeader }) => consumer === undefined || identityHeader !== undefined,
    { path: ['consumer'], message: 'needs `identityHeader`, which identifies the caller' },
  )
  .refine(
    // The HTTP client would verify the certificate for that name.
    ({ setHeaders = {}, url }) =>
      /^http:/i.test(url) || !Object.keys(setHeaders).some((name) => /^host$/i.test(name)),
    { path: ['setHeaders'], message: 'cannot contain Host if `url` uses https' },
  )

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  url: 'http://oauth2-proxy:4180/',
  copyHeaders: ['X-Auth-Request-Email'],
}

export type ForwardAuthOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  fields: [
    {
      name: 'url',
      type: 'text',
      label: 'Service URL',
      size: 'large',
      placeholder: 'http://oauth2-proxy:4180/',
    },
    {
      name: 'copyHeaders',
      type: 'lines',
      label: 'Headers to copy',
      placeholder: 'X-Auth-Request-Email',
      hint: 'One per line. Targets get them from the service, never from clients.',
    },
    { name: 'identityHeader', type: 'text', label: 'Header with the user', placeholder: 'None' },
    {
      name: 'cacheTtl',
      type: 'text',
      label: 'Cache decisions for',
      placeholder: '0s',
      size: 'small',
    },
    { name: 'enforce', type: 'enforce' },
  ],
} as const
