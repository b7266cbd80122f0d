import { z } from 'zod'
import { parseValueTemplate } from 'raftway/content'
import type { DocumentRules } from 'raftway/define'
import { EDITED_HEADERS_MAX, isEditable } from 'raftway/http'
import { readOpenApi } from 'raftway/openapi'
import { headerNameSchema, openTemplateSchema } from 'raftway/schemas'
import { bodyFault } from './body.ts'

/** Where the host of an address ends and its path begins. It may be the host that the client called. */
const HOST =
  /^(?:(?:https?|\{\{\s*request\.scheme\s*\}\}):\/\/(?:[^/?#\\{}\s]+|\{\{\s*request\.host\s*\}\}(?::\d+)?)|\{\{\s*request\.origin\s*\}\})/i

/** Length of the body template of `reply`. @limit Other plugins */
const REPLY_BODY_CHARS_MAX = 64 * 1_024

const REDIRECTS = [301, 302, 303, 307, 308]
/** These have no body (RFC 9110 15.3.5, 15.3.6). */
const BARE = [204, 205]

/** The options of the plugin. */
export const schema = z
  .strictObject({
    status: z
      .int()
      .min(200)
      .max(599)
      .refine((status) => status !== 304, { message: 'must not be 304, which is for caches' })
      .optional()
      .describe('Default 200. With `redirect`: 301, 302, 303, 307 (default) or 308.'),
    headers: z
      .record(
        headerNameSchema.refine(isEditable, { message: 'is a header that only the gateway sets' }),
        openTemplateSchema,
      )
      .refine((headers) => Object.keys(headers).length <= EDITED_HEADERS_MAX, {
        message: `at most ${EDITED_HEADERS_MAX} headers (EDITED_HEADERS_MAX)`,
      })
      .optional()
      .describe('Values may contain variables, as in the plugin `headers`, but no Secrets.'),
    body: z
      .string()
      .max(REPLY_BODY_CHARS_MAX)
      .optional()
      .describe(
        'The text of the body. Values of variables are escaped for the Content-Type in `headers`. Without that header it is ' +
          'JSON, HTML, XML or plain text, depending on how the text begins.',
      ),
    redirect: openTemplateSchema
      .optional()
      .describe(
        'Where to redirect the client: a path, or a URL with http or https. Values of variables are percent-encoded. ' +
          '`https://new.example{{request.uri}}` keeps path and query, with the changes of `rewrite`. {{request.origin}} is the ' +
          'scheme and host that the client called. `https://{{request.host}}:8443` keeps only the host name, and {{request.scheme}} the scheme.',
      ),
    openapi: z
      .string()
      .meta({ contentMediaType: 'application/yaml' })
      .optional()
      .describe(
        'An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. The gateway responds with its examples, as a mock of ' +
          'the API. For the command line: {file: PATH}.',
      ),
  })
  .superRefine((reply, context) => {
    const { body, headers, openapi, redirect, status } = reply
    const issue = (path: string, message: string | null): void => {
      if (message !== null) context.addIssue({ code: 'custom', path: [path], message })
    }
    if (Object.keys(reply).length === 0) {
      context.addIssue({
        code: 'custom',
        message: 'must have `status`, `body`, `redirect` or `openapi`',
      })
    }
    if (openapi !== undefined) {
      for (const name of ['status', 'headers', 'body', 'redirect'] as const) {
        if (reply[name] !== undefined)
          issue(name, 'cannot be used with `openapi`: the document defines it')
      }
      return
    }
    if (redirect !== undefined) {
      issue('redirect', redirectFault(redirect))
      if (body !== undefined) issue('body', 'is not sent with a redirect')
      if (status !== undefined && !REDIRECTS.includes(status)) {
        issue('status', `must be one of ${REDIRECTS.join(', ')} with \`redirect\``)
      }
      return
    }
    if (status !== undefined && REDIRECTS.includes(status))
      issue('status', 'requires `redirect` with the destination')
    if (body === undefined) return
    if (status !== undefined && BARE.includes(status)) issue('body', `is not sent with ${status}`)
    issue('body', bodyFault(body, headers))
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  status: 503,
  headers: { 'Retry-After': '3600' },
  body: '<h1>We are back at 6 pm</h1>',
}

/** What nodes and the command line do with the documents in the options. */
export const documents: DocumentRules = {
  createDocumentCheck: () =>
    function* ({ value }) {
      const read = typeof value === 'string' ? yield* readOpenApi(value) : null
      return read?.ok === false ? read.issues : []
    },
}

export type ReplyOptions = z.infer<typeof schema>

/**
 * Returns why an address is invalid for a redirect, in one sentence, or null. Clients control most variables, so only the host
 * that they called may determine the host.
 */
function redirectFault(text: string): string | null {
  const parsed = parseValueTemplate(text)
  if (!parsed.ok) return parsed.reason
  for (const part of parsed.template) {
    if (typeof part === 'object' && part.name === 'secret')
      return 'contains a Secret, which is allowed only in requests'
  }
  if (/.\{\{\s*request\.origin\b/s.test(text))
    return 'may contain {{request.origin}} only at the beginning'
  // A browser reads `/\` as `//`, and what follows as a host.
  if (/^\/(?![/\\])/.test(text)) return null
  const [host] = HOST.exec(text) ?? []
  if (host === undefined) {
    return /^https?:\/\//i.test(text)
      ? 'must have a fixed host or {{request.host}} after http:// or https://'
      : 'must begin with "/", http:// or https://'
  }
  const rest = text.slice(host.length)
  if (rest === '' || /^[/?#]/.test(rest) || /^\{\{\s*request\.uri\s*\}\}/.test(rest)) return null
  return `must have a "/" between ${host} and what follows, or a client could choose the host`
}
