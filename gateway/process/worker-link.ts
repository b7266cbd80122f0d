import type { MessagePort, Worker } from 'node:worker_threads'
import type { Denial } from '../../shared/net/target-guard.ts'
import { describeError } from '../../shared/errors.ts'
import { READINGS_MS_MAX } from '../../shared/limits.ts'
import type { EndedSession } from '../../shared/callers/ended-sessions.ts'
import type { Quarantined } from '../../shared/routing/types.ts'
import type { CountsResponse } from '../../shared/protocols/count-protocol.ts'
import type { Counted } from '../../shared/protocols/count-sum.ts'
import type { CounterName, Readings } from '../../shared/protocols/reading-protocol.ts'
import { keyOf, nameOfText, type DefinitionName } from '../base/definition-text.ts'
import type { WorkerChange } from '../config/served-config.ts'
import type { GatheredEvents } from '../request/request-events.ts'
import type { RecordBlock } from '../request/records/recorder.ts'
import type { UsageColumn } from '../callers/quotas/usage-columns.ts'
import type { RenewalMessage } from '../../plugins/auth/oidc/renewals.ts'
import type { AdoptionRequest } from '../../plugins/auth/key-auth/adoption-request.ts'
import type { UpstreamReport } from '../upstream/report.ts'
import type {
  Addresses,
  Applied,
  FromWorker,
  Ports,
  ToWorker,
  WorkerStart,
} from './worker-protocol.ts'
import { startWorkerThread } from './worker-thread.ts'

/** How long the status port waits for a worker's report on its targets. */
const TARGETS_ASK_MS_MAX = 1_000

/** Events of a worker, for the pool. */
export type LinkHandler = {
  onApplied(link: WorkerLink, details: WorkerDetails): void
  /** The details of the applied step changed: Stream ports were opened or failed to open. */
  onPortsTried(link: WorkerLink, details: WorkerDetails): void
  onListening(link: WorkerLink, ports: Ports): void
  onListenFailed(
    link: WorkerLink,
    failure: { readonly code: string; readonly reason: string },
  ): void
  /** Access records to write. Call `recordsTaken` when they are written. */
  onRecords(link: WorkerLink, lines: Uint8Array<ArrayBuffer>, records: number): void
  /** Records for analytics and Sinks. Call `blockTaken` when they are copied. */
  onBlock(link: WorkerLink, block: RecordBlock): void
  onCounts(counts: readonly Counted[]): void
  onSessions(ended: readonly EndedSession[]): void
  onUsage(link: WorkerLink, batch: number, counts: readonly UsageColumn[]): void
  onEvents(events: GatheredEvents): void
  /** Why the Redis is unavailable. Null: it works again. */
  onRedis(link: WorkerLink, trouble: string | null): void
  /** A definition names a forbidden target. */
  onDenied(denial: Denial): void
  onWarning(fields: object, message: string): void
  onLog(level: 'info' | 'warn', fields: object, message: string): void
  /** A worker waits for a response that another one fetches. */
  onJoinFetch(worker: number, key: string, port: MessagePort): void
  onAdopt(request: AdoptionRequest, port: MessagePort): void
  onRenewal(message: RenewalMessage): void
  onDrained(link: WorkerLink): void
  /** The thread has ended, for any reason. No event follows. */
  onGone(link: WorkerLink, reason: string): void
}

/** A config change whose texts may be UTF-8 lines in shared memory. */
export type WholePart = Omit<WorkerChange, 'puts'> & {
  readonly puts: WorkerChange['puts'] | Uint8Array
}

export type WorkerDetails = {
  readonly routes: number
  readonly quarantined: readonly Quarantined[]
}

type WorkerResponse = Extract<FromWorker, { readonly ask: number }>
type WorkerRequest =
  | Omit<Extract<ToWorker, { type: 'report-targets' }>, 'ask'>
  | Omit<Extract<ToWorker, { type: 'read-counters' }>, 'ask'>

/**
 * The supervisor's side of a worker thread. Only one change is sent at a time, and changes that come meanwhile are
 * merged. So a slow worker gets one larger change instead of an endless queue.
 */
export class WorkerLink {
  readonly index: number
  readonly #worker: Worker
  readonly #handler: LinkHandler
  /** The last confirmed config. Null before the first one. */
  #applied: Applied | null = null
  #firstStep = Infinity
  #isListening = false
  #isBusy = false
  #waiting: {
    to: Applied
    puts: Map<string, string>
    deletes: Map<string, DefinitionName>
    consumers: WorkerChange['consumers']
  } | null = null
  #failure = 'it ended'
  #asks = 0
  readonly #asking = new Map<number, (response: WorkerResponse | null) => void>()

  constructor(start: WorkerStart, handler: LinkHandler) {
    this.index = start.index
    this.#handler = handler
    this.#worker = startWorkerThread(start)
    this.#worker.on('message', (message: FromWorker) => this.#onMessage(message))
    this.#worker.on('error', (error) => {
      this.#failure = describeError(error)
    })
    this.#worker.on('exit', () => {
      for (const ask of this.#asking.keys()) this.#settleAsk(ask, null)
      handler.onGone(this, this.#failure)
    })
  }

  get applied(): Applied | null {
    return this.#applied
  }

  /** The oldest step that the worker may still serve. Infinity before its first config. */
  get oldestStep(): number {
    return this.#applied?.step ?? this.#firstStep
  }

  get isListening(): boolean {
    return this.#isListening
  }

  /** Sends the complete config to a new worker, in parts. */
  giveAll(parts: readonly WholePart[], to: Applied): void {
    this.#firstStep = Math.min(this.#firstStep, to.step)
    parts.forEach((part, at) => {
      const isPartial = at < parts.length - 1
      this.#post({ type: 'change', to, isPartial, ...part })
    })
    this.#isBusy = true
  }

  /** Sends the changes of one step now, or after the worker has confirmed the previous one. */
  give(change: WorkerChange, to: Applied): void {
    if (!this.#isBusy) {
      this.#isBusy = true
      this.#firstStep = Math.min(this.#firstStep, to.step)
      this.#post({ type: 'change', to, isPartial: false, ...change })
      return
    }
    this.#waiting ??= { to, puts: new Map(), deletes: new Map(), consumers: null }
    const { puts, deletes } = this.#waiting
    this.#waiting.to = to
    this.#waiting.consumers = change.consumers ?? this.#waiting.consumers
    for (const name of change.deletes) {
      puts.delete(keyOf(name))
      deletes.set(keyOf(name), name)
    }
    for (const text of change.puts) {
      const name = nameOfText(text)
      if (name === null) continue
      deletes.delete(keyOf(name))
      puts.set(keyOf(name), text)
    }
  }

  listen(addresses: Addresses, isShared: boolean): void {
    this.#post({ type: 'listen', addresses, isShared })
  }

  hold(isHeld: boolean): void {
    this.#post({ type: 'hold', isHeld })
  }

  recordsTaken(lines: Uint8Array<ArrayBuffer>): void {
    this.#post({ type: 'records-taken', lines }, [lines.buffer])
  }

  /** Starts or stops records for analytics and Sinks. */
  recordBlocks(isOn: boolean): void {
    this.#post({ type: 'record-blocks', isOn })
  }

  blockTaken({ bytes }: RecordBlock): void {
    this.#post({ type: 'block-taken', bytes }, [bytes.buffer])
  }

  /** Sends the counts of shared limits at other gateways. */
  learnCounts(response: CountsResponse): void {
    this.#post({ type: 'learn-counts', response })
  }

  /** Sends the cluster's totals for the reported usage. */
  learnUsage(totals: readonly UsageColumn[], through: number): void {
    this.#post({ type: 'learn-usage', totals, through })
  }

  /** Another worker waits for a response that this one fetches. */
  joinFetch(key: string, port: MessagePort): void {
    this.#post({ type: 'join-fetch', key, port }, [port])
  }

  drain(quietMs: number): void {
    this.#post({ type: 'drain', quietMs })
  }

  /** Returns the state of the worker's upstreams. Null if it does not respond in time. */
  async askTargets(): Promise<readonly UpstreamReport[] | null> {
    const response = await this.#ask({ type: 'report-targets' }, TARGETS_ASK_MS_MAX)
    return response?.type === 'targets' ? response.upstreams : null
  }

  /** Reads the shared counters through this worker. Null if it does not respond in time. */
  async readCounters(counters: readonly CounterName[]): Promise<readonly Readings[] | null> {
    const response = await this.#ask({ type: 'read-counters', counters }, READINGS_MS_MAX)
    return response?.type === 'readings' ? response.readings : null
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate()
  }

  #onMessage(message: FromWorker): void {
    switch (message.type) {
      case 'applied':
        this.#applied = message.applied
        this.#isBusy = false
        this.#giveWaiting()
        this.#handler.onApplied(this, message)
        return
      case 'ports-tried':
        this.#handler.onPortsTried(this, message)
        return
      case 'listening':
        this.#isListening = true
        this.#handler.onListening(this, message.ports)
        return
      case 'listen-failed':
        this.#handler.onListenFailed(this, message)
        return
      case 'records':
        this.#handler.onRecords(this, message.lines, message.records)
        return
      case 'block':
        this.#handler.onBlock(this, message.block)
        return
      case 'counts':
        this.#handler.onCounts(message.counts)
        return
      case 'sessions':
        this.#handler.onSessions(message.ended)
        return
      case 'usage':
        this.#handler.onUsage(this, message.batch, message.counts)
        return
      case 'events':
        this.#handler.onEvents(message)
        return
      case 'redis':
        this.#handler.onRedis(this, message.trouble)
        return
      case 'denied':
        this.#handler.onDenied({ target: message.target, reason: message.reason })
        return
      case 'warning':
        this.#handler.onWarning(message.fields, message.message)
        return
      case 'log':
        this.#handler.onLog(message.level, message.fields, message.message)
        return
      case 'join-fetch':
        this.#handler.onJoinFetch(message.worker, message.key, message.port)
        return
      case 'adopt':
        this.#handler.onAdopt(message.request, message.port)
        return
      case 'renewal':
        this.#handler.onRenewal(message)
        return
      case 'drained':
        this.#isListening = false
        this.#handler.onDrained(this)
        return
      case 'targets':
      case 'readings':
        this.#settleAsk(message.ask, message)
        return
    }
  }

  #ask(request: WorkerRequest, timeoutMs: number): Promise<WorkerResponse | null> {
    const { promise, resolve } = Promise.withResolvers<WorkerResponse | null>()
    this.#asks += 1
    const ask = this.#asks
    const timer = setTimeout(() => this.#settleAsk(ask, null), timeoutMs)
    this.#asking.set(ask, (response) => {
      clearTimeout(timer)
      resolve(response)
    })
    this.#post({ ...request, ask })
    return promise
  }

  #settleAsk(ask: number, response: WorkerResponse | null): void {
    this.#asking.get(ask)?.(response)
    this.#asking.delete(ask)
  }

  #giveWaiting(): void {
    const waiting = this.#waiting
    if (waiting === null) return
    this.#waiting = null
    const { to, puts, deletes, consumers } = waiting
    this.give({ puts: [...puts.values()], deletes: [...deletes.values()], consumers }, to)
  }

  /** Transferred memory cannot be used here any more. */
  #post(message: ToWorker, handedOver: readonly (ArrayBuffer | MessagePort)[] = []): void {
    this.#worker.postMessage(message, handedOver)
  }
}
