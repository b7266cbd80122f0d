import { asResponseTo, parseExactly } from '../messages.ts'
import { errorReply, type Reply } from '../../../gateway/plugin.ts'

/** Size of an MCP message on a route with `mcp-tools`. @limit Other plugins */
export const MCP_MESSAGE_BYTES_MAX = 4 * 1_024 * 1_024

const TOO_LARGE = errorReply('RESPONSE_TOO_LARGE', { bytesMax: MCP_MESSAGE_BYTES_MAX })

const ID = String.raw`"id":\s*(-?\d+|"(?:[^"\\]|\\.)*")`
const VERSION = String.raw`"jsonrpc":\s*"2\.0"`
const OPENING = String.raw`^data: ?\{\s*(?:${VERSION},\s*)?`
const FIRST_ID = new RegExp(OPENING + ID, 'm')
const LAST_ID = new RegExp(String.raw`${ID}(?:,\s*${VERSION})?\s*\}\s*$`)
const METHOD = new RegExp(String.raw`${OPENING}(?:${ID},\s*)?"method"`, 'm')

/** The JSON-RPC error for a result that is too large to check. Its status is 200, because clients read only such a body. */
export function tooLargeFor(id: unknown): Reply {
  return id === undefined ? TOO_LARGE : { ...asResponseTo(id, TOO_LARGE), status: 200 }
}

/**
 * The data that replaces an event that is too large. Servers write the id before or after the result. Otherwise the event counts as
 * the response to `requestId`. Null: it is not a response, so no client waits for it.
 */
export function errorEventFor(start: string, end: string, requestId: unknown): string | null {
  if (METHOD.test(start)) return null
  const written = (FIRST_ID.exec(start) ?? LAST_ID.exec(end))?.[1]
  const id = written === undefined ? requestId : parseExactly(written)
  return id === undefined ? null : tooLargeFor(id).body.toString()
}
