import type { Fields } from '../../http/http1/fields.ts'
import type { RequestContext } from '../context.ts'
import type { StreamedBody } from '../phases/body-filter.ts'
import { translateUrl } from './translate-addresses.ts'

/** What may precede the type of the first event: comments, `id` and `retry`. */
const START = /^(?:(?:(?:id|retry)?:.*)?\r?\n)*/
const ENDPOINT = /^(event: ?endpoint\r?\ndata: ?)(.*)(?=\r?\n)/
const HELD_BYTES_MAX = 4_096

/** Whether a response is a stream of server-sent events. */
export function isEventStream(fields: Fields, length: number | null): boolean {
  return length === null && /^text\/event-stream\b/i.test(fields.get('content-type') ?? '')
}

/**
 * Returns a filter for an event stream that may use the SSE transport of MCP (2024-11-05). Its first event, `endpoint`, has the URL
 * for the client's messages, and is translated like Location. Null: the stream is compressed, or it is not for a client.
 */
export function endpointFilter(context: RequestContext, fields: Fields): StreamedBody | null {
  if (context.internal.fetch !== null || fields.get('content-encoding') !== undefined) return null
  /** The incomplete first event. Null: it has passed. */
  let held: string | null = ''
  return {
    data(bytes, from, to, pass) {
      if (held === null) return pass(bytes, from, to)
      const text = held + bytes.toString('latin1', from, to)
      const comments = START.exec(text.slice(0, HELD_BYTES_MAX))?.[0] ?? ''
      const event = text.slice(comments.length)
      held = event.length < HELD_BYTES_MAX && mayBecomeEndpoint(event) ? event : null
      const translated = event.replace(
        ENDPOINT,
        (_all, start: string, url: string) => start + translateUrl(url, context),
      )
      const sent = Buffer.from(held === null ? comments + translated : comments, 'latin1')
      return sent.length === 0 || pass(sent, 0, sent.length)
    },
    end(pass) {
      if (held) pass(Buffer.from(held, 'latin1'), 0, held.length)
      return undefined
    },
  }
}

function mayBecomeEndpoint(text: string): boolean {
  const bare = text.replaceAll(/[ \r]/g, '')
  const start = 'event:endpoint\ndata:'
  return start.startsWith(bare) || (bare.startsWith(start) && !ENDPOINT.test(text))
}
