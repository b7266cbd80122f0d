import { z } from 'zod'
import { PATH_CHARS_MAX } from '../../base/bounds.ts'
import { cookieNameSchema, headerNameSchema } from '../../schemas/key-source.ts'
import { secondsSchema } from '../../schemas/duration-schema.ts'

/** The longest life of a sticky cookie. */
export const STICKY_SECONDS_MAX = 31_536_000

/** Keeps a client on one target: by a cookie that the gateway sets, or by a response header that clients send back. */
export const stickySchema = z
  .strictObject({
    cookie: z
      .strictObject({
        name: cookieNameSchema,
        path: z
          .string()
          .max(PATH_CHARS_MAX)
          .regex(/^\/[!-:<-~]*$/, 'must begin with "/", without spaces and ";"')
          .optional()
          .describe('Default /.'),
        lifetime: secondsSchema(1, STICKY_SECONDS_MAX)
          .optional()
          .describe('How long the client keeps the cookie. Default: until the browser closes.'),
        sameSite: z
          .enum(['lax', 'strict', 'none'])
          .optional()
          .describe(
            'The SameSite attribute. Pages of other sites send the cookie only with none, which requires https. Default lax.',
          ),
      })
      .optional()
      .describe('Remember the target in a cookie.'),
    header: headerNameSchema
      .optional()
      .describe(
        'For clients without cookies: the header that identifies the target. Clients send it back unchanged. `Mcp-Session-Id` keeps MCP sessions with their server, as `mcp: true` does.',
      ),
  })
  .refine(
    ({ cookie, header }) => (cookie === undefined) !== (header === undefined),
    'must have either `cookie` or `header`',
  )

export type StickySpec = z.infer<typeof stickySchema>
