import type { Issue } from '../../shared/errors.ts'
import {
  CLIENT_BODY_RATE_MIN,
  CLIENT_CONNECTIONS_MAX,
  CLIENT_CONNECTIONS_PER_ADDRESS_MAX,
  CLIENT_HEAD_MS_MAX,
  CLIENT_IDLE_MS_MAX,
  CLIENT_KEEP_ALIVE_MS,
  CLIENT_REQUESTS_PER_CONNECTION_MAX,
  HEAD_BYTES_MAX,
  HEAD_FIELDS_MAX,
  TARGET_LINE_BYTES_MAX,
  TIMEOUT_MS_MAX,
} from '../../shared/limits.ts'

const TARGET_LINE_BYTES_BOUND_MAX = 64 * 1024
const HEAD_BYTES_BOUND_MAX = 256 * 1024
const HEAD_FIELDS_BOUND_MAX = 1_000
const CLIENT_BODY_RATE_BOUND_MAX = 1024 * 1024
const CLIENT_REQUESTS_BOUND_MAX = 1_000_000_000
const CLIENT_CONNECTIONS_BOUND_MAX = 1_000_000

/** Limits for each client. Sent from thread to thread, so plain data. */
export type ClientBounds = {
  /** Timeout for a complete request head, from its first byte. For the first request it starts with the connection. */
  readonly headMs: number
  /** Timeout while the gateway waits for a client that sends nothing or reads nothing. */
  readonly idleMs: number
  /**
   * Minimum rate of a request body in bytes per second, averaged over `idleMs`. A slower client counts as idle. 0: any
   * byte is enough.
   */
  readonly bodyRateMin: number
  /** How long an idle connection stays open. */
  readonly keepAliveMs: number
  /** Requests per connection. The response to the last one closes it. */
  readonly requestsMax: number
  /** Concurrent connections of all clients to all workers. */
  readonly connectionsMax: number
  /** Concurrent connections of one client address to one worker. */
  readonly connectionsPerAddressMax: number
  readonly headBytesMax: number
  readonly headFieldsMax: number
  readonly targetBytesMax: number
}

/** Limits from a command line or a test. Missing ones are taken from `USUAL_CLIENTS`. */
export type ClientOptions = { readonly [K in keyof ClientBounds]?: number | undefined }

export const USUAL_CLIENTS: ClientBounds = {
  headMs: CLIENT_HEAD_MS_MAX,
  idleMs: CLIENT_IDLE_MS_MAX,
  bodyRateMin: CLIENT_BODY_RATE_MIN,
  keepAliveMs: CLIENT_KEEP_ALIVE_MS,
  requestsMax: CLIENT_REQUESTS_PER_CONNECTION_MAX,
  connectionsMax: CLIENT_CONNECTIONS_MAX,
  connectionsPerAddressMax: CLIENT_CONNECTIONS_PER_ADDRESS_MAX,
  headBytesMax: HEAD_BYTES_MAX,
  headFieldsMax: HEAD_FIELDS_MAX,
  targetBytesMax: TARGET_LINE_BYTES_MAX,
}

/** Minimum and maximum of each limit. */
const RANGES: { readonly [K in keyof ClientBounds]: readonly [number, number] } = {
  headMs: [1, TIMEOUT_MS_MAX],
  idleMs: [1, TIMEOUT_MS_MAX],
  bodyRateMin: [0, CLIENT_BODY_RATE_BOUND_MAX],
  keepAliveMs: [1, TIMEOUT_MS_MAX],
  requestsMax: [1, CLIENT_REQUESTS_BOUND_MAX],
  connectionsMax: [1, CLIENT_CONNECTIONS_BOUND_MAX],
  connectionsPerAddressMax: [1, CLIENT_CONNECTIONS_BOUND_MAX],
  headBytesMax: [1_024, HEAD_BYTES_BOUND_MAX],
  headFieldsMax: [8, HEAD_FIELDS_BOUND_MAX],
  targetBytesMax: [256, TARGET_LINE_BYTES_BOUND_MAX],
}

/** Validates the limits and adds the defaults. Problems are added to `issues` under `clients`. */
export function readClientOptions(options: ClientOptions, issues: Issue[]): ClientBounds {
  const read = (name: keyof ClientBounds): number => {
    const value = options[name] ?? USUAL_CLIENTS[name]
    const [min, max] = RANGES[name]
    if (Number.isInteger(value) && value >= min && value <= max) return value
    issues.push({ path: `clients.${name}`, message: `must be ${min} to ${max}: ${value}` })
    return USUAL_CLIENTS[name]
  }
  const bounds: ClientBounds = {
    headMs: read('headMs'),
    idleMs: read('idleMs'),
    bodyRateMin: read('bodyRateMin'),
    keepAliveMs: read('keepAliveMs'),
    requestsMax: read('requestsMax'),
    connectionsMax: read('connectionsMax'),
    connectionsPerAddressMax: read('connectionsPerAddressMax'),
    headBytesMax: read('headBytesMax'),
    headFieldsMax: read('headFieldsMax'),
    targetBytesMax: read('targetBytesMax'),
  }
  if (bounds.targetBytesMax >= bounds.headBytesMax) {
    const message = `must be less than clients.headBytesMax, ${bounds.headBytesMax}, of which it is a part`
    issues.push({ path: 'clients.targetBytesMax', message })
  }
  return bounds
}
