import { isIP } from 'node:net'
import { Agent, request } from 'undici'
import type { UpstreamTls } from '../../../shared/definitions/upstreams/upstream-tls.ts'
import { guardedConnector } from '../../../shared/net/guarded-agent.ts'
import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import { TlsSource } from '../../upstream/connections/target-tls.ts'
import { RecordsRefused } from './sink.ts'

/** Time that a Sink has to confirm a batch. @limit Access records and metrics */
export const SINK_RESPONSE_MS_MAX = 30_000
/** The longest response that we read from a sink: that of OpenSearch has a line for each refused record. */
const SINK_RESPONSE_BYTES_MAX = 16 * 1024 * 1024
const REASON_CHARS_MAX = 300

/**
 * Statuses that say something about the call, not about the records in it: wrong login, wrong address, too many calls.
 * Others from 400 to 499 refuse the records.
 */
const OF_CALL: readonly number[] = [401, 402, 403, 404, 405, 407, 408, 421, 425, 426, 429]

type Call = {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Uint8Array
  readonly signal: AbortSignal
}

/** Calls one HTTP server that a definition names. */
export class SinkClient {
  readonly #agent: Agent

  constructor(url: string, tls: UpstreamTls | undefined, guard: TargetGuard) {
    const source = tlsSourceOf(new URL(url).hostname, tls, guard)
    this.#agent = new Agent({
      connections: 2,
      connect: guardedConnector(guard, () => source.get()),
    })
  }

  /** Posts a body. Returns the text of the response. Throws RecordsRefused if the server will never take the body. */
  async post({ url, headers, body, signal }: Call): Promise<string> {
    const response = await request(url, {
      dispatcher: this.#agent,
      method: 'POST',
      headers,
      body,
      signal: AbortSignal.any([signal, AbortSignal.timeout(SINK_RESPONSE_MS_MAX)]),
    })
    const text = await readText(response.body)
    const status = response.statusCode
    if (status < 300) return text
    const reason = `status ${status}${text === '' ? '' : `: ${text.slice(0, REASON_CHARS_MAX)}`}`
    if (status >= 400 && status < 500 && !OF_CALL.includes(status)) throw new RecordsRefused(reason)
    throw new Error(reason)
  }

  async close(): Promise<void> {
    await this.#agent.destroy()
  }
}

/** TLS options for a server that a definition names by `host`. */
export function tlsSourceOf(
  host: string,
  tls: UpstreamTls | undefined,
  guard: TargetGuard,
): TlsSource {
  const name = host.replace(/^\[(.*)\]$/, '$1')
  return new TlsSource(tls ?? null, isIP(name) === 0 ? name : host, guard, () => performance.now())
}

async function readText(body: AsyncIterable<Buffer>): Promise<string> {
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of body) {
    bytes += piece.length
    if (bytes > SINK_RESPONSE_BYTES_MAX) throw new Error('the response is too large')
    pieces.push(piece)
  }
  return Buffer.concat(pieces).toString('utf8')
}
