import type { Abuse } from '../http/http2/abuse-budget.ts'
import type { Counter, CounterSink } from '../base/metrics/counters.ts'

/** The values of `--http2`: the listeners that speak HTTP/2. */
export type Http2Mode = 'on' | 'off' | 'http-only' | 'https-only'

/** The dependencies that a worker's HTTP/2 client connections share. */
export type Http2Dependencies = {
  /** Called when a bound ends a stream or a connection. */
  readonly onAbuse: (abuse: Abuse) => void
  /** The client of a gRPC stream may be silent even before the response has begun. */
  readonly allowsQuietCalls?: boolean
}

const ABUSE_COUNTERS: Readonly<Record<Abuse, Counter>> = {
  resets: 'http2ResetFloods',
  pings: 'http2PingFloods',
  settings: 'http2SettingsFloods',
  'empty-frames': 'http2EmptyFrameFloods',
  continuations: 'http2ContinuationFloods',
  'tiny-windows': 'http2TinyWindows',
  'large-heads': 'http2LargeHeads',
  'unread-bytes': 'http2Evictions',
}

/** Returns the dependencies for both listeners of a worker. Null: that listener speaks only HTTP/1.1. */
export function createHttp2Dependencies(
  mode: Http2Mode,
  counts: CounterSink,
): { readonly http: Http2Dependencies | null; readonly https: Http2Dependencies | null } {
  const dependencies: Http2Dependencies = {
    onAbuse: (abuse) => counts.count(ABUSE_COUNTERS[abuse]),
  }
  return {
    http: mode === 'on' || mode === 'http-only' ? dependencies : null,
    https: mode === 'on' || mode === 'https-only' ? dependencies : null,
  }
}
