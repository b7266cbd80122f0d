import { JSON_LINE, type Reply } from '../../http/reply.ts'
import type { ErrorCode } from '#shared/errors.ts'
import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** Returns the reply for an error that a manifest declares. Throws for a code that it does not declare. */
export function errorOf({ errors }: PluginManifest, code: string): Reply {
  const error = errors?.[code]
  if (error === undefined) throw new Error(`the manifest declares no error ${code}`)
  const { message, status } = error
  const body = Buffer.from(`${JSON.stringify({ error: { code, message } })}\n`)
  // Access records and clients get the code like one of the gateway's own codes.
  return { status, lines: JSON_LINE, body, code: code as ErrorCode, message }
}
