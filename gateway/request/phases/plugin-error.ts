import { JSON_HEADERS, type Reply } from '../../http/reply.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { PluginFacts } from '#shared/registry/plugin.ts'

/** Returns the reply for an error that a plugin declares. Throws for a code that it does not declare. */
export function pluginErrorReply({ errors }: Pick<PluginFacts, 'errors'>, code: string): Reply {
  const error = errors?.[code]
  if (error === undefined) throw new Error(`the plugin declares no error ${code}`)
  const { message, status } = error
  const body = Buffer.from(`${JSON.stringify({ error: { code, message } })}\n`)
  // Access records and clients get the code like one of the gateway's own codes.
  return { status, headers: JSON_HEADERS, body, code: code as ErrorCode, message }
}
