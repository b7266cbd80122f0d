import { z } from 'zod'

const COOKIE_NAME_CHARS_MAX = 128

/** The name of a header. */
export const headerNameSchema = z
  .string()
  .regex(/^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,256}$/, 'must be a header name')

/** The name of a cookie. */
export const cookieNameSchema = z
  .string()
  .max(COOKIE_NAME_CHARS_MAX)
  .regex(/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/, 'must be a cookie name')

/** The part of a request that decides its target. Requests with the same value get the same target. */
export const keySourceSchema = z
  .strictObject({
    header: headerNameSchema.optional().describe('Name of a request header.'),
    cookie: cookieNameSchema.optional().describe('Name of a cookie.'),
    query: z.string().min(1).max(256).optional().describe('Name of a query parameter.'),
    path: z.literal(true).optional().describe('The path.'),
    client: z.literal(true).optional().describe('The address of the client.'),
  })
  .refine((source) => Object.keys(source).length === 1, 'must specify exactly one')
  .describe(
    'One of {header}, {cookie}, {query}, {path: true} and {client: true}, the address of the client, which is also the fallback ' +
      'for a value that a request does not have.',
  )

export type KeySourceSpec = z.infer<typeof keySourceSchema>
