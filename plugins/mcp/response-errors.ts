import { getOwnMember } from 'raftway/content'
import { reportResponseError, type RequestContext, type StreamedBody } from 'raftway/plugin'
import { parseExactly } from './messages.ts'

/** A JSON-RPC error is looked for in this much of the end of a response. It is the last message of a stream. */
const TAIL_BYTES_MAX = 16_384
const INTERNAL_ERROR = -32_603
const METHOD_NOT_FOUND = -32_601

/**
 * Mistakes of clients that SDKs report as internal errors: for TypeScript 1.32 a list of issues in the parameters, for Go 1.9 a message
 * out of order. See findings/mcp-internal-error.sh.
 */
const CLIENTS_MISTAKE = /^(?:MCP error -32603: )?\[\s*\{|^duplicate "|invalid during session/

/** Returns a filter that reports a JSON-RPC error in a response with status 200, in JSON or as an event. It then runs `next`. */
export function errorReader(context: RequestContext, next: StreamedBody | null): StreamedBody {
  let tail = Buffer.alloc(0)
  return {
    ...(next ?? { keepsLength: true }),
    data(bytes, from, to, pass) {
      const piece = bytes.subarray(Math.max(from, to - TAIL_BYTES_MAX), to)
      tail = Buffer.concat([tail, piece]).subarray(-TAIL_BYTES_MAX)
      // A client may disconnect as soon as it has the message, before the stream ends.
      if (tail.includes('"error"')) report(tail.toString().trim(), context)
      return next === null ? pass(bytes, from, to) : next.data(bytes, from, to, pass)
    },
  }
}

function report(text: string, context: RequestContext): void {
  const json = text.startsWith('{') ? text : (text.match(/(?<=^data:).+/gm)?.at(-1) ?? '')
  const error = getOwnMember(parseExactly(json), 'error')
  const code = getOwnMember(error, 'code')
  if (typeof code !== 'number') return
  const isServers =
    code === INTERNAL_ERROR && !CLIENTS_MISTAKE.test(String(getOwnMember(error, 'message')))
  const status = isServers ? 500 : code === METHOD_NOT_FOUND ? 404 : 400
  // The message may contain the arguments of a tool.
  reportResponseError(context, {
    status,
    reason: `the target responded with the JSON-RPC error ${code}`,
    // Many servers throw an exception for an unknown tool or a wrong argument, which becomes an internal error.
    mayBeClients: true,
  })
}
