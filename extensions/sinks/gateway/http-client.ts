import { isIP } from 'node:net'
import type { UpstreamTls } from '#shared/definitions/upstreams/upstream-tls.ts'
import { closePool, httpRequest, type HttpResponse } from '#shared/net/http-client.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { TlsSource } from '#gateway/upstream/connections/target-tls.ts'
import { RecordsRefused } from './sink.ts'

/** Time that a Sink has to confirm a batch. @limit Access records and metrics */
export const SINK_RESPONSE_MS_MAX = 30_000
/** How long a destination may take to accept a connection. */
export const SINK_CONNECT_MS_MAX = 10_000
/** The longest response that we read from a sink. OpenSearch returns a line for each rejected record. */
const SINK_RESPONSE_BYTES_MAX = 16 * 1024 * 1024
const REASON_CHARS_MAX = 300

/**
 * Statuses that concern the call and not its records: bad credentials, wrong address, rate limiting. Any other 4xx status rejects the
 * records.
 */
const OF_CALL: readonly number[] = [401, 402, 403, 404, 405, 407, 408, 421, 425, 426, 429]

type Call = {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Uint8Array
  readonly signal: AbortSignal
}

/** Calls one HTTP server specified in a definition. */
export class SinkClient {
  readonly #tls: TlsSource
  readonly #guard: TargetGuard
  /** Identifies the connections that have one version of the client certificate. */
  #pool = { tlsVersion: 1 }

  constructor(url: string, tls: UpstreamTls | undefined, guard: TargetGuard) {
    this.#tls = createTlsSource(new URL(url).hostname, tls, guard)
    this.#guard = guard
  }

  /** Posts a body. Throws RecordsRefused if the server rejects the body permanently. */
  async post(call: Call): Promise<HttpResponse> {
    this.#tls.refresh()
    // The old connections close when they are idle.
    if (this.#tls.version > this.#pool.tlsVersion) this.#pool = { tlsVersion: this.#tls.version }
    const response = await httpRequest({
      ...call,
      method: 'POST',
      guard: this.#guard,
      tls: () => this.#tls.get(),
      pool: this.#pool,
      timeoutMs: SINK_RESPONSE_MS_MAX,
      responseBytesMax: SINK_RESPONSE_BYTES_MAX,
    })
    const { status, text } = response
    if (status < 300) return response
    const reason = `status ${status}${text === '' ? '' : `: ${text.slice(0, REASON_CHARS_MAX)}`}`
    if (status >= 400 && status < 500 && !OF_CALL.includes(status)) throw new RecordsRefused(reason)
    throw new Error(reason)
  }

  async close(): Promise<void> {
    await closePool(this.#pool)
  }
}

/** TLS options for the server that a definition specifies in `host`. */
export function createTlsSource(
  host: string,
  tls: UpstreamTls | undefined,
  guard: TargetGuard,
): TlsSource {
  const name = host.replace(/^\[(.*)\]$/, '$1')
  return new TlsSource(tls ?? null, isIP(name) === 0 ? name : host, guard, {
    now: () => performance.now(),
  })
}
