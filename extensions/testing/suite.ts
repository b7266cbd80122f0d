import { isIP } from 'node:net'
import { z } from 'zod'
import { momentSchema, nameSchema } from '#shared/schemas/common.ts'
import { DEFAULT_GROUP, GROUP_NAME } from '#shared/base/groups.ts'
import { durationSchema } from '#shared/schemas/duration-schema.ts'

/** Times that a test case may repeat its request. @limit Command line */
const TEST_REPEAT_MAX = 100_000
/** The address of a client without `from`. It is neither private nor one that examples use (RFC 2544), so no rule admits it by chance. */
const CLIENT_ADDRESS = '198.18.0.1'

const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
/** Scheme and authority, path, and query. Nothing is normalized, so that a case can send what an attacker would. */
export const URL_PARTS = /^(https?:\/\/[^/?#@\s]+)([^?#\s]*)(?:\?([^#\s]*))?$/

const headersSchema = z
  .record(
    z.string().regex(TOKEN, 'must be a header name'),
    // YAML reads a plain 60 as a number.
    z
      .union([z.string().regex(/^[\t\P{Cc}]*$/u, 'must be one line'), z.number(), z.boolean()])
      .nullable(),
  )
  .transform((headers) =>
    Object.fromEntries(
      Object.entries(headers).map(([name, value]) => [
        name.toLowerCase(),
        value === null ? null : String(value),
      ]),
    ),
  )
  .prefault({})

/** Text, or JSON. */
const bodySchema = z.union([z.string(), z.record(z.string(), z.unknown()), z.array(z.unknown())])
const groupSchema = z.string().regex(GROUP_NAME, 'must be the name of a gateway group')
const httpUrlSchema = z
  .string()
  .refine(
    (url) => URL.canParse(URL_PARTS.exec(url)?.[1] ?? ''),
    'must be a URL without spaces, such as http://shop.example/orders',
  )

const replySchema = z.strictObject({
  status: z.int().min(200).max(599).default(200),
  headers: headersSchema,
  body: bodySchema.default('ok'),
})

const documentsSchema = z.record(httpUrlSchema, z.union([z.string(), replySchema])).prefault({})

const callerSchema = z
  .strictObject({
    consumer: nameSchema.optional(),
    claims: z.record(z.string(), z.unknown()).optional(),
    service: groupSchema.optional(),
  })
  .refine((caller) => Object.keys(caller).length > 0, 'needs `consumer`, `claims` or `service`')

const statusSchema = z.int().min(100).max(599)

/** One request, what the stand-in responds, and what the target and the client must see. */
export const caseSchema = z.strictObject({
  name: z.string().optional(),
  why: z.string().optional(),
  time: momentSchema.optional(),
  wait: durationSchema(0).optional(),
  repeat: z.int().min(1).max(TEST_REPEAT_MAX).default(1),
  send: z.strictObject({
    method: z
      .string()
      .regex(TOKEN, 'must be a method, such as GET')
      .refine((method) => method.toUpperCase() !== 'CONNECT', 'must not be CONNECT')
      .default('GET'),
    url: httpUrlSchema,
    headers: headersSchema,
    body: bodySchema.default(''),
    from: z
      .string()
      .refine((address) => isIP(address) !== 0, 'must be an IP address')
      .default(CLIENT_ADDRESS),
    as: callerSchema.optional(),
  }),
  reply: replySchema.prefault({}),
  documents: documentsSchema,
  target: z
    .union([
      z.literal('none'),
      z.strictObject({
        name: z.string().optional(),
        upstream: z.string().optional(),
        method: z.string().optional(),
        url: z.string().optional(),
        headers: headersSchema,
        body: bodySchema.optional(),
      }),
    ])
    .optional(),
  response: z
    .strictObject({
      status: statusSchema.optional(),
      code: z.string().nullable().optional(),
      headers: headersSchema,
      body: bodySchema.optional(),
    })
    .prefault({}),
})

/** A `*.test.yaml` file. Its cases run in order, on a gateway of their own. */
export const suiteSchema = z.strictObject({
  about: z.string().optional(),
  group: groupSchema.default(DEFAULT_GROUP),
  /** Names for the addresses of targets. */
  targets: z.record(httpUrlSchema, z.string()).prefault({}),
  /** Responses for URLs that plugins call. */
  documents: documentsSchema,
  /** Consumers and Secrets that exist only in the test. */
  fixtures: z.array(z.unknown()).default([]),
  requests: z.array(caseSchema).min(1),
})

export type Suite = z.output<typeof suiteSchema>
export type TestCase = z.output<typeof caseSchema>
/** What a stand-in responds with. A header that is null is omitted. */
export type StandInReply = z.output<typeof replySchema>

/** Returns the text of a body, and the headers with the type of a JSON body added. */
export function encodeMessage({ headers, body }: Pick<StandInReply, 'headers' | 'body'>): {
  readonly headers: Record<string, string>
  readonly body: string
} {
  const isText = typeof body === 'string'
  const all = Object.entries({ ...(!isText && { 'content-type': 'application/json' }), ...headers })
  return {
    headers: Object.fromEntries(
      all.flatMap(([name, value]) => (value === null ? [] : [[name, value]])),
    ),
    body: isText ? body : JSON.stringify(body),
  }
}
