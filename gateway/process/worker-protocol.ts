import type { MessagePort } from 'node:worker_threads'
import type { DenyList } from '#shared/addresses/denied-targets.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import type { SharedCount } from '#shared/protocols/count-sum.ts'
import type { UsageColumn } from '../callers/quotas/usage-columns.ts'
import type { AffinityMemory } from '../base/affinity-key.ts'
import type { ConsumerMemory } from '../callers/consumers/consumer-memory.ts'
import type { GatheredEvents } from '../request/request-events.ts'
import type { CounterMemory } from '../callers/limits/counter-memory.ts'
import type { MetricsMemory } from '../base/metrics/slots.ts'
import type { Address, GatewaySettings } from './options.ts'
import type { TicketMemory } from '../downstream/tls/ticket-keys.ts'
import type { ListeningSocket } from '../downstream/listening-sockets.ts'
import type { DrainTimes } from '../downstream/http1.ts'
import type { EndlessStreams } from './drain.ts'
import type { SavedEndpoints, SavedHealth, SavedTargets } from '../upstream/saved-targets.ts'
import type { UpstreamReport } from '../upstream/report.ts'
import type { RecordBlock } from '../request/records/recorder.ts'
import type { MeasuredTraffic } from '#shared/protocols/rollout-protocol.ts'
import type { MeasuredStep, RolloutEnd } from '../base/metrics/recent-traffic.ts'
import type { AppliedConfig, Change, WorkerDetails } from '../config/change-queue.ts'

/** Start data of a worker. */
export type WorkerStart = {
  /** Index of the worker and its counters, from 0. */
  readonly index: number
  /** The options of the gateway. */
  readonly settings: GatewaySettings
  readonly metrics: MetricsMemory
  /** For rate limits. */
  readonly counters: CounterMemory
  /** The shared data of plugin services, by plugin name. */
  readonly services: Readonly<Record<string, unknown>>
  readonly affinityKey: AffinityMemory
  readonly consumerStore: ConsumerMemory
  /** Whether any destination needs records. */
  readonly sendsBlocks: boolean
  /** Which request events a subscriber needs. */
  readonly events: Int32Array
  readonly denied: DenyList
  /** Null: no port can use TLS. */
  readonly tls: { readonly ticketKeys: TicketMemory } | null
  /** Ports that Listeners and Streams may not use. */
  readonly ownPorts: readonly number[]
  /** Applies to the first config. */
  readonly savedTargets?: SavedTargets
}

/** Addresses to listen on. `http` is null with `--http off`, and `https` without TLS. `others`: those of extensions, by name. */
export type Addresses = {
  readonly http: Address | null
  readonly https: Address | null
  readonly others?: Readonly<Record<string, Address>>
}

/** The ports in use. */
export type Ports = {
  readonly http: number | null
  readonly https: number | null
  readonly others?: Readonly<Record<string, number>>
}

/** The functions of a worker, which the supervisor calls. */
export type WorkerCalls = {
  /** The worker confirms with `applied`. */
  change(change: Change): void
  /** Resolves with the ports, or with the reason for a failure. The worker owns the `inherited` sockets from now on. */
  listen(
    addresses: Addresses,
    isShared: boolean,
    inherited: readonly ListeningSocket[],
  ): Promise<Ports | { readonly code: string; readonly reason: string }>
  /** Shows that the worker's event loop runs. */
  ping(): void
  /** Returns the sockets of all its ports. */
  listSockets(): readonly ListeningSocket[]
  /** Makes new requests wait, or releases them. */
  hold(isHeld: boolean): void
  /** Refuses new requests because the config is too old, or serves them again. */
  expire(isExpired: boolean): void
  /** Starts or stops records for delivery. */
  recordBlocks(isOn: boolean): void
  /** Closes all ports but those for this machine, and resolves after their last request. Endless streams are closed at once. */
  drainClients(times: DrainTimes): Promise<void>
  /** Resolves after the last request. */
  drain(times: DrainTimes, endless: EndlessStreams): Promise<void>
  /** The cluster's totals include this worker's usage up to a batch. */
  applyUsage(totals: readonly UsageColumn[], through: number): void
  /** Counts of shared limits at other gateways. One worker gets the counts, and the others only the seed. */
  applyCounts(response: CountsResponse): void
  /** Returns the traffic of a rollout's step. The first call starts the step. */
  measure(step: MeasuredStep): Promise<MeasuredTraffic>
  /** The rollout has ended. */
  resume(end: RolloutEnd): void
  reportTargets(): readonly UpstreamReport[]
  /** Null before the first config. */
  saveEndpoints(): readonly SavedEndpoints[] | null
  saveHealth(): readonly SavedHealth[]
  /** A message for the service of a plugin. */
  serviceMessage(plugin: string, ...args: readonly unknown[]): void
}

/** The functions of the supervisor, which a worker calls. */
export type SupervisorCalls = {
  /** Confirms a step. Null: only the details have changed, because ports of Listeners or Streams were opened or failed to open. */
  applied(step: AppliedConfig | null, details: WorkerDetails): void
  /** Writes complete lines to the access log, and then returns their memory. */
  writeRecords(lines: Uint8Array<ArrayBuffer>, records: number): Promise<Uint8Array<ArrayBuffer>>
  /** Copies records for delivery, and returns their memory. */
  addBlock(
    bytes: Uint8Array<ArrayBuffer>,
    counts: Omit<RecordBlock, 'bytes'>,
  ): Uint8Array<ArrayBuffer>
  /** Counts of limits that all gateways share. */
  addCounts(counts: readonly SharedCount[]): void
  /** Quota usage since the last batch. */
  addUsage(batch: number, counts: readonly UsageColumn[]): void
  /** Request events that a subscriber needs. */
  addEvents(events: GatheredEvents): void
  /** The result of `saveEndpoints` has changed. */
  discoveryChanged(): void
  /** The gateway has the alarm while any worker has it. */
  raiseAlarm(name: string, reason: string): void
  clearAlarm(name: string): void
  /** Logs a warning, unless the same one was logged recently. */
  warn(fields: object, message: string): void
  log(level: 'info' | 'warn', fields: object, message: string): void
  /** Passes one end of a channel to the part of an extension in the supervisor. */
  openChannel(extension: string, port: MessagePort): void
  callService(plugin: string, name: string, ...args: readonly unknown[]): Promise<unknown>
}
