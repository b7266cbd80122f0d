import {
  HEAD_BYTES_MAX,
  HEAD_FIELDS_MAX,
  HTTP2_STREAMS_MAX,
  TARGET_LINE_BYTES_MAX,
  TIMEOUT_MS_MAX,
} from '#shared/base/bounds.ts'
import type { OptionTable, SettingsOf } from '#shared/process/options.ts'

/** Unread request body that we drain after an early response, so that the connection can be reused. */
export const CLIENT_DROPPED_BYTES_MAX = 256 * 1024
/** Time to complete a TLS handshake. @limit Clients */
export const TLS_HANDSHAKE_MS_MAX = 10_000
/** Default time that a client has to send a request head. @limit Clients */
const CLIENT_HEAD_MS_MAX = 30_000
/** Default time that a client may stall while it sends or receives. @limit Clients */
const CLIENT_IDLE_MS_MAX = 60_000
/** Default minimum rate of a request body, in bytes per second. A slower client counts as stalled. @limit Clients */
const CLIENT_BODY_RATE_MIN = 128
/** Default limit on the requests of one connection. @limit Clients */
const CLIENT_REQUESTS_PER_CONNECTION_MAX = 100_000
/** Default limit on the client connections of one gateway. Further connections are closed. @limit Clients */
const CLIENT_CONNECTIONS_MAX = 32_768
/** Default limit on the connections from one address to one worker. Clients behind a NAT share it. @limit Clients */
const CLIENT_CONNECTIONS_PER_ADDRESS_MAX = 8_192
/** Concurrent requests on one HTTP/2 connection from an application to its own sidecar. @limit Service mesh */
export const LOCAL_STREAMS_MAX = 16_384

/** The part of the gateway's options that limits each client. */
export const CLIENT_OPTIONS = {
  // From the first byte of the head. For the first request, from the start of the connection.
  headMs: {
    flag: 'client-head',
    type: 'duration',
    default: CLIENT_HEAD_MS_MAX,
    min: 1,
    max: TIMEOUT_MS_MAX,
    description: 'time to receive the head of a request; then 408',
  },
  idleMs: {
    flag: 'client-idle',
    type: 'duration',
    default: CLIENT_IDLE_MS_MAX,
    min: 1,
    max: TIMEOUT_MS_MAX,
    description: 'how long a client may pause while it sends a body or receives a response',
  },
  // Averaged over `idleMs`.
  bodyRateMin: {
    flag: 'client-body-rate',
    type: 'integer',
    default: CLIENT_BODY_RATE_MIN,
    max: 1024 * 1024,
    description: 'minimum bytes per second of a body; slower clients count as idle; 0: any speed',
  },
  keepAliveMs: {
    flag: 'client-keep-alive',
    type: 'duration',
    default: 75_000,
    min: 1,
    max: TIMEOUT_MS_MAX,
    description: 'how long an idle connection stays open',
  },
  requestsMax: {
    flag: 'client-requests',
    type: 'integer',
    default: CLIENT_REQUESTS_PER_CONNECTION_MAX,
    min: 1,
    max: 1_000_000_000,
    description: 'maximum requests per connection',
  },
  streamsMax: {
    flag: 'client-streams',
    type: 'integer',
    default: HTTP2_STREAMS_MAX,
    min: 1,
    max: LOCAL_STREAMS_MAX,
    description: 'maximum concurrent requests on one HTTP/2 connection',
  },
  connectionsMax: {
    flag: 'client-connections',
    type: 'integer',
    default: CLIENT_CONNECTIONS_MAX,
    min: 1,
    max: 1_000_000,
    description: 'maximum connections to the gateway',
  },
  connectionsPerAddressMax: {
    flag: 'client-address-connections',
    type: 'integer',
    default: CLIENT_CONNECTIONS_PER_ADDRESS_MAX,
    min: 1,
    max: 1_000_000,
    description: 'maximum connections from one address to one worker',
  },
  headBytesMax: {
    flag: 'client-head-bytes',
    type: 'integer',
    default: HEAD_BYTES_MAX,
    min: 1_024,
    max: 256 * 1024,
    description: 'largest head of a request; a larger one gets 431',
  },
  headFieldsMax: {
    flag: 'client-head-fields',
    type: 'integer',
    default: HEAD_FIELDS_MAX,
    min: 8,
    max: 1_000,
    description: 'maximum headers per request; more get 431',
  },
  targetBytesMax: {
    flag: 'client-target-bytes',
    type: 'integer',
    default: TARGET_LINE_BYTES_MAX,
    min: 256,
    max: 64 * 1024,
    description: 'longest path with query; a longer one gets 414',
  },
} as const satisfies OptionTable

/** The values of these options. */
export type ClientBounds = SettingsOf<typeof CLIENT_OPTIONS>
