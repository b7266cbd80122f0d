import { isEnforced, KeyHash, type Counters, type CounterRule } from 'raftway/counters'
import {
  withReason,
  type Check,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
  toMilliseconds,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import type { ConcurrencyLimitOptions } from './options.ts'
import type plugin from './plugin.ts'

/** How often a waiting request checks whether one in another worker has ended. */
const CONCURRENT_POLL_MS = 10

const OVERLOADED = ownError('OVERLOADED.requests')
const WAITED = withReason(OVERLOADED, 'the request waited longer than concurrency-limit.wait')

/** A request that waits for a free slot. */
type QueuedRequest = {
  readonly context: RequestContext
  readonly resolve: (reply: Reply | undefined) => void
  readonly stopTimer: () => void
}

export const setup: Setup<typeof plugin> = (options, host) => {
  if (isEnforced(options)) return { request: concurrencyLimit(options, host) }
  // No request may be delayed, so those that would wait count as running.
  const limit = options.limit + (options.queue ?? 0)
  return { request: concurrencyLimit({ ...options, limit, queue: 0 }, host) }
}

/**
 * Limits concurrent requests. Further requests wait in a bounded queue, or get 503 OVERLOADED. Counts in memory that all workers
 * share. If no counter is free, requests pass.
 */
function concurrencyLimit(
  options: ConcurrencyLimitOptions,
  { after, counters, steadyMs, workerMetrics }: PluginServices,
): Check {
  const { limit, by = 'upstream', queue: waitingMax = 0 } = options
  const waitMs = toMilliseconds(options.wait) ?? 1_000
  // A trial must not take the slots of an enforced limit on the same upstream.
  const counted = isEnforced(options) ? by : `${by} trial`
  const rule: CounterRule = { algorithm: 'concurrency', limit, windowMs: 1, burst: 0 }
  const queues = new Map<string, Queue>()
  const full = withReason(
    OVERLOADED,
    `concurrency-limit allows ${limit} requests per ${by}, and a queue of ${waitingMax}`,
  )

  return (context) => {
    if (context.access.isExempt) return undefined
    const place = namespaceKey(context, by)
    let queue = queues.get(place)
    if (queue === undefined) {
      const key = hashKey(counters, counted, place)
      queue = new Queue({
        rule,
        key,
        counters,
        steadyMs,
        after,
        onUncounted: () => {
          workerMetrics.count('limitsUncounted')
          workerMetrics.noRoom('limits', 1)
        },
      })
      queues.set(place, queue)
    }
    if (queue.isEmpty && queue.acquire(context)) return undefined
    if (queue.length >= waitingMax) return full
    return queue.wait(context, waitMs)
  }
}

/** Returns the key under which the request is counted. */
function namespaceKey(
  { route, upstream }: RequestContext,
  by: 'upstream' | 'route' | 'api',
): string {
  if (by === 'upstream') return upstream?.key ?? ''
  return (by === 'route' ? route?.name : route?.api) ?? ''
}

function hashKey(
  { seed }: Counters,
  by: string,
  place: string,
): { readonly a: number; readonly b: number } {
  const hash = new KeyHash()
  hash.start(...seed)
  hash.text('concurrency-limit')
  hash.text(by)
  hash.text(place)
  return { a: hash.a, b: hash.b }
}

type QueueDependencies = {
  readonly rule: CounterRule
  readonly key: { readonly a: number; readonly b: number }
  readonly counters: Counters
  readonly steadyMs: () => number
  readonly after: PluginServices['after']
  readonly onUncounted: () => void
}

/** The queue of one upstream, route or API. */
class Queue {
  readonly #dependencies: QueueDependencies
  readonly #waiting: QueuedRequest[] = []
  /** Cancels the next check for slots that other workers have released. */
  #stopPolling: (() => void) | null = null

  constructor(dependencies: QueueDependencies) {
    this.#dependencies = dependencies
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0
  }

  get length(): number {
    return this.#waiting.length
  }

  /** Holds a slot until the request ends. Returns false if none is free. */
  acquire(context: RequestContext): boolean {
    const { rule, key, counters, steadyMs, onUncounted } = this.#dependencies
    counters.clear()
    counters.charge(rule, 1, key, true)
    if (counters.decide(steadyMs()) >= 0) return false
    if (counters.uncounted > 0) onUncounted()
    const { hold } = counters.at(0)
    if (hold < 0) return true
    context.whenOver({
      requestOver: () => {
        counters.release(hold)
        this.#admitQueued()
      },
    })
    return true
  }

  wait(context: RequestContext, waitMs: number): Promise<Reply | undefined> {
    const { promise, resolve } = Promise.withResolvers<Reply | undefined>()
    const stopTimer = this.#dependencies.after(waitMs, () => this.#leave(waiting, WAITED))
    const waiting: QueuedRequest = { context, resolve, stopTimer }
    this.#waiting.push(waiting)
    // A cancelled request leaves the queue.
    context.whenOver({ requestOver: () => this.#leave(waiting, undefined) })
    this.#poll()
    return promise
  }

  #leave(waiting: QueuedRequest, reply: Reply | undefined): void {
    const at = this.#waiting.indexOf(waiting)
    if (at < 0) return
    this.#waiting.splice(at, 1)
    waiting.stopTimer()
    waiting.resolve(reply)
  }

  /** Lets waiting requests pass while slots are free, in order. */
  #admitQueued(): void {
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      if (!this.acquire(first.context)) return
      this.#leave(first, undefined)
    }
    this.#stopPolling?.()
    this.#stopPolling = null
  }

  /** Polls for free slots: other workers do not report when a request ends. */
  #poll(): void {
    this.#stopPolling ??= this.#dependencies.after(CONCURRENT_POLL_MS, () => {
      this.#stopPolling = null
      this.#admitQueued()
      if (!this.isEmpty) this.#poll()
    })
  }
}
