import type { Logger } from '#shared/base/logger.ts'
import type { CountSource } from '#shared/protocols/count-sum.ts'
import type { Config } from '#shared/definitions/config-watch.ts'
import type { CounterMemory } from '../../callers/limits/counter-memory.ts'
import type { NodeCalls } from '../../control/node-calls.ts'
import type { SendToUrl } from '../forward/url-request.ts'
import { describeError } from '#shared/base/errors.ts'

/** The services that the supervisor provides to a plugin's service. */
export type SupervisorHost = {
  /** The number of workers. */
  readonly workers: number
  /** The gateway's data directory. It may be missing or read-only. */
  readonly dataDir: string
  /** The values of the options that plugins declare in their manifests, by flag. */
  readonly options: Readonly<Record<string, unknown>>
  readonly logger: Logger
  /** Logs a warning, at most once per hour for the same fields. */
  readonly warn: (fields: object, message: string) => void
  /** Like `send` in a worker, for a `url`. Requests in flight fail when the gateway stops. */
  readonly send: SendToUrl
  /** Null if the gateway has no control plane. */
  readonly node: Pick<NodeCalls, 'post'> | null
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number
  /**
   * Allocates at least `size` counters in shared memory. The supervisor uses them with the index `workers`. Whatever a worker holds
   * is released when it exits.
   */
  readonly counters: (size: number) => CounterMemory
  /** Resolves with true when all workers serve the revision, or with false after the timeout. */
  readonly whenApplied: (revision: number, timeoutMs: number) => Promise<boolean>
  /** Adds a source to the exchange of counts between gateways. Call the result to exchange now, and from then on at this interval. */
  readonly exchangeCounts: (source: CountSource) => (everyMs: number) => void
  /** Calls `onMessage` of the service in a worker. Ports are transferred. Returns false if that worker is not running. */
  readonly sendToWorker: (worker: number, ...args: readonly unknown[]) => boolean
}

/** Functions that workers call in the supervisor. Arguments and results are cloned, and ports among the arguments are transferred. */
export type Calls = Readonly<Record<string, (...args: never[]) => unknown>>

/** The part of a service that runs in the supervisor, once per gateway. */
export type SupervisorPart<Shared = unknown, Own extends Calls = Calls> = {
  /** Cloned for every worker. A `SharedArrayBuffer` in it stays shared. */
  readonly shared?: Shared
  readonly calls?: Own
  /** A worker has exited. Release its locks here: its replacement starts afterwards. */
  onWorkerExit?(worker: number): void
  /**
   * Another process shares the data directory during a reload. Called in the old process before the new one starts, and in the one
   * that stays after the other has ended. Save your files here, and read what the other process has saved.
   */
  onReload?(): Promise<void> | void
  /** Called after all workers have stopped. */
  close?(): Promise<void> | void
}

/** How the part in a worker reaches the part in the supervisor. */
export type ServiceLink<Shared = unknown, Own extends Calls = Calls> = {
  /** The index of this worker, from 0. */
  readonly worker: number
  readonly shared: Shared
  /** The config that the supervisor sends. Watch it in `inWorker`. */
  readonly config: Config
  /** Calls a function of `calls`. Rejects if that function throws. */
  readonly call: <Name extends keyof Own & string>(
    name: Name,
    ...args: Parameters<Own[Name]>
  ) => Promise<Awaited<ReturnType<Own[Name]>>>
}

/** Events that the part of a service in a worker may handle. */
export type WorkerEvents = {
  /** Receives the arguments of `sendToWorker`. */
  onMessage?(...args: never[]): void
  /** Called after the last request. */
  close?(): Promise<void> | void
}

/** How long `close` of a service may take. */
const CLOSE_MS_MAX = 5_000

/** The log fields for an exception in a service. */
export function serviceFailure(plugin: string, error: unknown): object {
  return { plugin, phase: 'service', reason: describeError(error) }
}

/** Waits for what `close` of a service has returned. Rejects if that rejects, or takes too long. */
export async function closed(closing: Promise<void> | void): Promise<void> {
  const { promise, reject } = Promise.withResolvers<never>()
  const timer = setTimeout(
    reject,
    CLOSE_MS_MAX,
    new Error(`the service did not close within ${CLOSE_MS_MAX} ms`),
  )
  await Promise.race([closing, promise]).finally(() => clearTimeout(timer))
}
