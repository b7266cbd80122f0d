import type { MessagePort } from 'node:worker_threads'
import type { Denial } from '../../shared/net/target-guard.ts'
import type { DeniedPlaces } from '../../shared/addresses/denied-targets.ts'
import type { CountsResponse } from '../../shared/protocols/count-protocol.ts'
import type { Counted } from '../../shared/protocols/count-sum.ts'
import type { SealKeys } from '../../shared/definitions/secrets/seal.ts'
import type { EndedSession } from '../../shared/callers/ended-sessions.ts'
import type { CounterName, Readings } from '../../shared/protocols/reading-protocol.ts'
import type { Quarantined } from '../../shared/routing/types.ts'
import type { CacheMemory } from '../../plugins/cache/store/cache-memory.ts'
import type { ClientBounds } from '../downstream/client-bounds.ts'
import type { UsageColumn } from '../callers/quotas/usage-columns.ts'
import type { AffinityMemory } from '../base/affinity-key.ts'
import type { DefinitionName } from '../base/definition-text.ts'
import type { ConsumerMemory } from '../callers/consumers/consumer-memory.ts'
import type { ConsumerSlots } from '../callers/consumers/consumer-index.ts'
import type { GatheredEvents } from '../request/request-events.ts'
import type { CounterMemory } from '../callers/limits/counter-memory.ts'
import type { MetricsMemory } from '../base/metrics/slots.ts'
import type { NetworkSettings } from '../downstream/network-options.ts'
import type { Address } from './options.ts'
import type { RedisSettings } from '../callers/redis/redis-settings.ts'
import type { RecordBlock } from '../request/records/recorder.ts'
import type { BlockSettings, RecordSettings } from '../request/records/settings.ts'
import type { TraceSettings } from '../request/tracing/settings.ts'
import type { EndedMemory } from '../../plugins/auth/oidc/ended-table.ts'
import type { TicketMemory } from '../downstream/tls/ticket-keys.ts'
import type { RenewalMessage } from '../../plugins/auth/oidc/renewals.ts'
import type { AdoptionRequest } from '../../plugins/auth/key-auth/adoption-request.ts'
import type { UpstreamReport } from '../upstream/report.ts'

/** Start data of a worker. */
export type WorkerStart = {
  /** Index of the worker and its counters, from 0. */
  readonly index: number
  readonly metrics: MetricsMemory
  /** For rate limits. */
  readonly counters: CounterMemory
  /** The HTTP cache. */
  readonly cache: CacheMemory
  /** For wrong credentials. */
  readonly attempts: CounterMemory
  readonly endedSessions: EndedMemory
  readonly affinityKey: AffinityMemory
  /** For signatures that are still valid. */
  readonly nonces: CounterMemory
  readonly consumerStore: ConsumerMemory
  /** Null: no access records. */
  readonly records: RecordSettings | null
  /** For analytics and Sinks. `isOn`: somebody wants them. */
  readonly blocks: BlockSettings & { readonly isOn: boolean }
  /** Which request events a Webhook needs. */
  readonly events: Int32Array
  /** Null: no tracing. */
  readonly traces: TraceSettings | null
  readonly network: NetworkSettings
  readonly denied: DeniedPlaces
  readonly clients: ClientBounds
  /** Keys that decrypt the secrets in definitions. */
  readonly sealKeys: SealKeys
  /** Null: no https port. */
  readonly tls: { readonly ticketKeys: TicketMemory } | null
  /** The Redis for limits with scope `cluster`. Null: none. */
  readonly redis: RedisSettings | null
  /** Ports that Streams may not use. */
  readonly ownPorts: readonly number[]
  /** How long requests may take when the gateway stops. */
  readonly drainMs: number
  /** A worker sheds load if its event loop is later than this. 0: never. */
  readonly shedLateMs: number
  /** How long a request may continue after its route was deleted. */
  readonly routeDrainMs: number
}

/** Addresses to listen on. `https` is null without TLS. */
export type Addresses = { readonly http: Address; readonly https: Address | null }

/** The ports in use. */
export type Ports = { readonly http: number; readonly https: number | null }

/** The config that a worker serves. `step` counts the supervisor's changes and only grows. */
export type Applied = { readonly step: number; readonly revision: number; readonly hash: string }

/** Messages from the supervisor, processed in order. */
export type ToWorker =
  | {
      readonly type: 'change'
      readonly to: Applied
      /** Canonical texts. Many texts are sent as UTF-8 lines in shared memory. */
      readonly puts: readonly string[] | Uint8Array
      readonly deletes: readonly DefinitionName[]
      /** The index of the consumer store from this step on. Null if no Consumer changed. */
      readonly consumers: ConsumerSlots | null
      /** More messages for this step follow. Adopt the change, but do not confirm it yet. */
      readonly isPartial: boolean
    }
  | { readonly type: 'listen'; readonly addresses: Addresses; readonly isShared: boolean }
  /** New requests must wait, or need not wait any longer. */
  | { readonly type: 'hold'; readonly isHeld: boolean }
  /** These records were written or lost. Returns their memory. */
  | { readonly type: 'records-taken'; readonly lines: Uint8Array<ArrayBuffer> }
  /** Starts or stops records for analytics and Sinks. */
  | { readonly type: 'record-blocks'; readonly isOn: boolean }
  /** Returns the memory of a block. */
  | { readonly type: 'block-taken'; readonly bytes: Uint8Array<ArrayBuffer> }
  /** Idle connections stay open for `quietMs`. */
  | { readonly type: 'drain'; readonly quietMs: number }
  /** The cluster has this worker's usage up to a batch. */
  | {
      readonly type: 'learn-usage'
      readonly totals: readonly UsageColumn[]
      readonly through: number
    }
  /** Counts of shared limits at other gateways. Only one worker gets the counts, the others only the seed. */
  | { readonly type: 'learn-counts'; readonly response: CountsResponse }
  /** Another worker waits for a response that this one fetches. */
  | { readonly type: 'join-fetch'; readonly key: string; readonly port: MessagePort }
  /** The response is `targets` with the same number. */
  | { readonly type: 'report-targets'; readonly ask: number }
  /** The response is `readings` with the same number. */
  | {
      readonly type: 'read-counters'
      readonly ask: number
      readonly counters: readonly CounterName[]
    }

/** Messages from a worker. */
export type FromWorker =
  | {
      readonly type: 'applied'
      readonly applied: Applied
      readonly routes: number
      readonly quarantined: readonly Quarantined[]
    }
  | {
      /** Stream ports were opened or failed since the last `applied`. */
      readonly type: 'ports-tried'
      readonly routes: number
      readonly quarantined: readonly Quarantined[]
    }
  | { readonly type: 'listening'; readonly ports: Ports }
  | { readonly type: 'listen-failed'; readonly code: string; readonly reason: string }
  /** Complete lines. The worker waits if too many are not written yet. */
  | { readonly type: 'records'; readonly lines: Uint8Array<ArrayBuffer>; readonly records: number }
  /** Records for analytics and Sinks. */
  | { readonly type: 'block'; readonly block: RecordBlock }
  /** Counts of limits that all gateways share. */
  | { readonly type: 'counts'; readonly counts: readonly Counted[] }
  /** Sessions that a logout has ended here. An empty list only subscribes to those of other gateways. */
  | { readonly type: 'sessions'; readonly ended: readonly EndedSession[] }
  /** Use of quotas since the last batch. */
  | { readonly type: 'usage'; readonly batch: number; readonly counts: readonly UsageColumn[] }
  /** Request events that a Webhook needs. */
  | ({ readonly type: 'events' } & GatheredEvents)
  /** Why the Redis is unavailable. Null: it works again. */
  | { readonly type: 'redis'; readonly trouble: string | null }
  /** A definition names a forbidden target. */
  | ({ readonly type: 'denied' } & Denial)
  /** A warning for the operator. */
  | { readonly type: 'warning'; readonly fields: object; readonly message: string }
  /** A line for the gateway's log, each time. */
  | {
      readonly type: 'log'
      readonly level: 'info' | 'warn'
      readonly fields: object
      readonly message: string
    }
  /** Wants to hear of a response that another worker fetches. */
  | {
      readonly type: 'join-fetch'
      readonly worker: number
      readonly key: string
      readonly port: MessagePort
    }
  /** A key that an old gateway may know. The outcome goes into the port. */
  | { readonly type: 'adopt'; readonly request: AdoptionRequest; readonly port: MessagePort }
  | RenewalMessage
  | { readonly type: 'drained' }
  | {
      readonly type: 'targets'
      readonly ask: number
      readonly upstreams: readonly UpstreamReport[]
    }
  | {
      readonly type: 'readings'
      readonly ask: number
      readonly readings: readonly Readings[]
    }

/** Copies bytes into memory that all workers can read. */
export function sharedCopy(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(new SharedArrayBuffer(bytes.length))
  copy.set(bytes)
  return copy
}
