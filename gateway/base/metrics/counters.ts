import { lazy } from '#shared/base/lazy.ts'
import { registered } from '#shared/registry/registry.ts'

export type CounterSpec = readonly [name: string, help: string]

/** The counters of extensions, as keys. An extension adds its own with `declare module`. */
export interface ExtensionCounters {}

/**
 * The name and help text of the core's unlabeled counters in `GET /metrics`. Workers count with `metrics.count('retries')`. The memory
 * layout and the output are derived from this table.
 */
export const COUNTERS = {
  retries: ['retries_total', 'Attempts after the first.'],
  refused: ['refused_total', 'Malformed heads that never became requests.'],
  clientsRefused: [
    'clients_refused_total',
    'Client connections closed immediately because too many were open.',
  ],
  ambiguousPaths: [
    'ambiguous_paths_total',
    'Requests whose path a target could read as that of a stricter route, rejected or not.',
  ],
  requestBytes: ['request_bytes_total', 'Body bytes from clients.'],
  responseBytes: ['response_bytes_total', 'Body bytes to clients.'],
  recorded: ['records_total', 'Access records, including those dropped later.'],
  recordsDropped: [
    'records_dropped_total',
    'Access records not written, because the queue was full or the output failed.',
  ],
  handshakes: ['tls_handshakes_total', 'TLS connections of clients.'],
  handshakesResumed: ['tls_resumed_total', 'TLS connections that resumed an earlier session.'],
  handshakesFailed: ['tls_failures_total', 'Connections whose TLS handshake failed.'],
  http2ResetFloods: [
    'http2_reset_floods_total',
    'HTTP/2 connections closed for too many reset or refused streams.',
  ],
  http2PingFloods: ['http2_ping_floods_total', 'HTTP/2 connections closed for too many pings.'],
  http2SettingsFloods: [
    'http2_settings_floods_total',
    'HTTP/2 connections closed for too many settings.',
  ],
  http2EmptyFrameFloods: [
    'http2_empty_frame_floods_total',
    'HTTP/2 connections closed for too many empty frames.',
  ],
  http2ContinuationFloods: [
    'http2_continuation_floods_total',
    'HTTP/2 connections closed for a head that did not end.',
  ],
  http2TinyWindows: [
    'http2_tiny_windows_total',
    'HTTP/2 connections closed for reading responses a few bytes at a time.',
  ],
  http2LargeHeads: [
    'http2_large_heads_total',
    'HTTP/2 streams reset because their head expanded too far.',
  ],
  http2Evictions: [
    'http2_evictions_total',
    'HTTP/2 streams reset because too many request bytes waited for targets.',
  ],
  pluginFailures: [
    'plugin_failures_total',
    'Exceptions in plugins. Each fails at most one request.',
  ],
  shed: ['shed_total', 'Requests refused because a worker was overloaded.'],
  overLimit: ['over_limit_total', 'Requests refused by a rate limit.'],
  limitsUncounted: [
    'limits_uncounted_total',
    'Rate limits not counted, because the table was full or the store failed.',
  ],
} as const satisfies Readonly<Record<string, CounterSpec>>

export type Counter = keyof typeof COUNTERS | keyof ExtensionCounters

/** Adds to the counters of a worker. */
export type CounterSink = { count(counter: Counter, by?: number): void }

/** The counters of the core, and then those of extensions, in output order. */
export const allCounters = lazy(() => {
  const added = registered().extensions.flatMap(({ gatewayCounters = {} }) =>
    Object.entries(gatewayCounters),
  )
  // Each extension has declared its own keys.
  return new Map([...Object.entries(COUNTERS), ...added]) as ReadonlyMap<Counter, CounterSpec>
})
