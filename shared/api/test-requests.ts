import { z } from 'zod'
import { DEFAULT_GROUP, GROUP_NAME } from '../base/groups.ts'
import { URL_CHARS_MAX } from '../base/bounds.ts'
import { TEST_RESPONSE_BYTES_MAX } from '../protocols/test-request-protocol.ts'
import { defineContracts, type ResponseOf } from './contract.ts'
import { FROM_GATEWAY, gatewayNameSchema } from './gateways.ts'

/** Characters in the body of a test request. @limit Cluster and admin API */
const TEST_BODY_CHARS_MAX = 64 * 1024
const HEADERS_MAX = 50
const HEADER_CHARS_MAX = 8 * 1024

const resultSchema = z.union([
  z.strictObject({
    type: z.literal('response'),
    status: z.int(),
    headers: z.array(z.strictObject({ name: z.string(), value: z.string() })),
    body: z
      .string()
      .max(TEST_RESPONSE_BYTES_MAX)
      .nullable()
      .describe('Null: the body is not UTF-8 text.'),
    bodyBytes: z.int().min(0).describe('The size of the part that was read.'),
    isComplete: z.boolean().describe('false: the body was too large, too slow, or broken.'),
    durationMs: z.number().min(0),
  }),
  z.strictObject({ type: z.literal('failure'), reason: z.string().max(1_024) }),
])

/** Requests that a gateway sends to itself on behalf of an operator. */
export const TEST_REQUESTS = defineContracts('Gateways', {
  sendTestRequest: {
    route: 'POST /v1/test-requests',
    need: { right: 'write', kind: 'Api' },
    summary: 'Send a request through a gateway, and return its response',
    body: z.strictObject({
      method: z.enum(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']).default('GET'),
      url: z
        .string()
        .max(URL_CHARS_MAX)
        .regex(
          /^(?=.)(https?:\/\/[\w.:[\]-]+)?(\/[!-~]*)?$/i,
          'must be http://host/path, https://host/path or a path that begins with "/", in ASCII without spaces',
        )
        .describe('As a client calls it. The host only sets the Host header: it is never dialed.'),
      headers: z
        .array(
          z
            .string()
            .max(HEADER_CHARS_MAX)
            .regex(/^[!#$%&'*+.^`|~\w-]+:[\t -~]*$/, 'must be "name: value", in ASCII'),
        )
        .max(HEADERS_MAX)
        .default([])
        .describe('Each as `name: value`.'),
      body: z.string().max(TEST_BODY_CHARS_MAX).default(''),
      group: z.string().regex(GROUP_NAME).default(DEFAULT_GROUP).describe('The gateway group.'),
      gateway: gatewayNameSchema.optional().describe('Omitted: any gateway of the group.'),
    }),
    response: z.strictObject({
      gateway: z.string(),
      requestId: z.string().describe('The id of the access record.'),
      result: resultSchema,
    }),
    errors: ['GATEWAY_NOT_CONNECTED', 'OVERLOADED'],
  },
  reportTestResult: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/test-results',
    summary: 'Report the response to a test request',
    body: z.strictObject({ ask: z.uuid(), result: resultSchema }),
    response: z.strictObject({}),
  },
})

/** A test request that was sent, with its result. */
export type SentTestRequest = ResponseOf<typeof TEST_REQUESTS.sendTestRequest>
/** The response to a test request, or why there is none. */
export type TestResult = SentTestRequest['result']
