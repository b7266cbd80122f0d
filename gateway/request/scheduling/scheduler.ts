// Keeps the plugins of one team or API from blocking a worker. Every call into a plugin is timed. A step that is known to be expensive runs only
// while the current iteration of the event loop has time left, and otherwise waits for its turn. Sockets are served between iterations.
import type { WorkerMetrics } from '../../base/metrics/worker-metrics.ts'
import { errorReply, withReason, type Reply, type StageResult } from '../../http/reply.ts'
import { writeDue } from '../../http/write-batcher.ts'
import { isIdempotent } from '../../upstream/retry-policy.ts'
import type { RequestContext, RouteLoad } from '../context.ts'
import { networkText } from '../limits/compiled-limit.ts'
import { PLUGIN_SCOPE } from '../phases/plugin-scope.ts'
import { FairQueue, type SchedulingKey } from './fair-queue.ts'

/** A cheaper step never waits. It costs less than proxying its request. */
const EXPENSIVE_MS = 0.05
/** Expensive steps in one iteration of the event loop, unless a single one takes longer. */
const SLICE_MS = 1
/** Time that a worker spends on other expensive steps while one waits. Its request then gets 503. @limit Other plugins */
const PLUGIN_WAIT_MS_MAX = 2_000
/** Memory of the requests that wait for expensive steps in one worker. Beyond it, the team that holds the most gets 503. @limit Other plugins */
const PLUGIN_WAITING_BYTES_MAX = 64 * 1_024 * 1_024
/** The most that one turn adds to the wait of others. A single long step, or a pause of the process, is not their overload. */
const TURN_WAIT_MS_MAX = PLUGIN_WAIT_MS_MAX / 4
/** The most that a new request is expected to cause. Tunnels and streams accumulate work for hours, which it will not repeat. */
const RESERVED_MS_MAX = 100
/** What a request counts as, besides its body. */
const REQUEST_BYTES = 8 * 1_024
/** A step with this many bytes takes about twice as long as one without any. */
const OVERHEAD_BYTES = 512
/** The weight of the latest measurement in an average. */
const LATEST_WEIGHT = 1 / 8
/** What follows an `await` can only be timed in a turn of its own, so every so many calls of a cheap asynchronous step get one. */
const PROBE_EVERY = 64

const BUSY = errorReply('OVERLOADED.plugins')
const WAITED_TOO_LONG = withReason(
  BUSY,
  `the plugins of the API need more processor time than its share of the worker: requests waited for ${PLUGIN_WAIT_MS_MAX} ms`,
)
const TOO_MUCH_WAITING = withReason(
  BUSY,
  `the requests that wait for the plugins of the API hold too much memory (PLUGIN_WAITING_BYTES_MAX)`,
)

/**
 * `check`: skipped once its request has ended. `body`: runs even then, unless the client has left. `message`: of a tunnel, which has
 * one at a time, so it is never refused.
 */
export type StepKind = 'check' | 'body' | 'message'

/** One phase of one compiled plugin, and what is known about its cost. */
export class Step {
  readonly plugin: string
  /** Null: the phase must return at once, so its time counts towards the `RouteLoad` instead. */
  readonly kind: StepKind | null
  /** The average, with OVERHEAD_BYTES added to each size. */
  msPerByte = 0
  /** Calls since the last one in a turn of its own. */
  unprobed = PROBE_EVERY
  isAsync = false
  /** The average time that the continuations of its promises take in the same iteration. */
  laterMs = 0
  /** The API of the last call, and the name of its series in the metrics. */
  api = ''
  series: string

  constructor(plugin: string, kind: StepKind | null) {
    this.plugin = plugin
    this.kind = kind
    this.series = `none ${plugin}`
  }
}

type PendingStep = {
  readonly step: Step
  readonly context: RequestContext
  readonly size: number
  readonly bytes: number
  readonly isResponse: boolean
  /** On the clock `#workMs`. */
  readonly sinceMs: number
  /** Counts as used by the step, in addition to its own time. */
  readonly reservedMs: number
  readonly work: () => unknown
  readonly resolve: (result: unknown) => void
}

const ADMISSION = new Step('', 'check')

/** Times the plugins of one worker, and lets their expensive steps take turns. */
export class Scheduler {
  readonly #now: () => number
  readonly #metrics: WorkerMetrics
  readonly #queue = new FairQueue<PendingStep>()
  /** Time of the calls into plugins so far. It only grows. */
  #timedMs = 0
  /** Time of the expensive steps in this iteration. */
  #sliceMs = 0
  /** Time of all steps that have waited. Unlike a clock, it stands still while the process is not running. */
  #workMs = 0
  #isDue = false

  constructor({ now, metrics }: { readonly now: () => number; readonly metrics: WorkerMetrics }) {
    this.#now = now
    this.#metrics = metrics
  }

  /** Call it before code of a plugin runs, and pass the result to `leave` afterwards. */
  enter(): number {
    return this.#now() - this.#timedMs
  }

  /** Counts the time since `enter`, without that of other plugins that were called meanwhile. */
  leave(entered: number, step: Step, context: RequestContext): void {
    const ms = this.#now() - this.#timedMs - entered
    this.#timedMs += ms
    this.count(step, context, ms)
    const { plugins } = context.internal
    if (step.kind === null && plugins !== null) plugins.load.recentMs += ms
  }

  /** Adds time to the metric of a plugin. */
  count(step: Step, { route }: RequestContext, ms: number): void {
    if (route !== null && route.api !== step.api) {
      step.api = route.api
      step.series = `${route.api} ${step.plugin}`
    }
    this.#metrics.pluginRan(step.series, ms)
  }

  /**
   * Runs a step over `size` bytes now, or when it is its turn. The result is a reply if the API is overloaded, or if the client has
   * left. `work` must not throw or reject.
   */
  run<T>(
    step: Step,
    context: RequestContext,
    size: number,
    work: () => T | Promise<T>,
  ): T | Reply | Promise<T | Reply> {
    const expectedMs = step.msPerByte * (size + OVERHEAD_BYTES)
    const isCheap = expectedMs < EXPENSIVE_MS
    const mustWait = step.isAsync
      ? !isCheap || ++step.unprobed >= PROBE_EVERY
      : !isCheap && !this.#hasTimeFor(expectedMs)
    if (mustWait) return this.#enqueue({ step, context, size, reservedMs: 0, work })
    const before = this.#timedMs
    const result = work()
    const ms = this.#timedMs - before
    step.isAsync = result instanceof Promise
    if (step.isAsync) this.count(step, context, step.laterMs)
    recordCost(step, size, step.isAsync ? ms + step.laterMs : ms)
    if (!isCheap || ms >= SLICE_MS) this.#spend(ms)
    return result
  }

  /** Lets a request wait for its turn if the work that it will cause cannot wait. */
  admit(load: RouteLoad, context: RequestContext): StageResult {
    const averageMs = load.expectedMs + (load.recentMs - load.expectedMs) * LATEST_WEIGHT
    load.expectedMs = Math.min(averageMs, RESERVED_MS_MAX)
    load.recentMs = 0
    if (load.overdueUntilMs > 0 && load.overdueUntilMs > this.#now()) return WAITED_TOO_LONG
    const reservedMs = load.expectedMs
    if (reservedMs < EXPENSIVE_MS) return undefined
    if (!this.#hasTimeFor(reservedMs))
      return this.#enqueue({ step: ADMISSION, context, size: 0, reservedMs, work: () => undefined })
    this.#spend(reservedMs)
    return undefined
  }

  #hasTimeFor(ms: number): boolean {
    return this.#queue.isEmpty && this.#sliceMs + ms <= SLICE_MS
  }

  #spend(ms: number): void {
    this.#sliceMs += ms
    this.#runSoon()
  }

  #enqueue<T>(
    given: Pick<PendingStep, 'step' | 'context' | 'size' | 'reservedMs'> & {
      readonly work: () => T | Promise<T>
    },
  ): Promise<T | Reply> {
    const { context, size, step, reservedMs, work } = given
    const { status } = context.response
    const waited = new Promise<unknown>((resolve) => {
      const [bytes, isResponse, sinceMs] = [size + REQUEST_BYTES, status !== 0, this.#workMs]
      const item = { step, context, size, bytes, isResponse, sinceMs, reservedMs, work, resolve }
      this.#queue.add(getSchedulingKey(context), item)
    })
    while (this.#queue.bytes > PLUGIN_WAITING_BYTES_MAX) {
      const evicted = this.#queue.evict((each) => this.#mayRefuse(each))
      if (evicted === null) break
      evicted.resolve(TOO_MUCH_WAITING)
    }
    this.#runSoon()
    return waited as Promise<T | Reply> // It gets the result of `work`, or a reply.
  }

  /** A client must not be told to repeat a request that the target has processed. New requests are refused in its place. */
  #mayRefuse({ context, isResponse, step }: PendingStep): boolean {
    if (step.kind === 'message') return false
    const { internal, outgoing } = context
    if (!isResponse || isIdempotent(outgoing.method)) return true
    if (internal.plugins !== null) internal.plugins.load.overdueUntilMs = this.#now() + 100
    return false
  }

  #runSoon(): void {
    if (this.#isDue) return
    this.#isDue = true
    PLUGIN_SCOPE.exit(() => setImmediate(this.#runSlice))
  }

  readonly #runSlice = (): void => {
    this.#sliceMs = 0
    // Responses that are ready must not wait for the slice.
    if (!this.#queue.isEmpty) writeDue()
    this.#runNext()
  }

  #runNext(): void {
    for (;;) {
      const next = this.#sliceMs < SLICE_MS ? this.#queue.dequeue() : null
      if (next === null) break
      const { item, charge } = next
      const isLate = this.#workMs - item.sinceMs > PLUGIN_WAIT_MS_MAX && this.#mayRefuse(item)
      if (!isLate && !isAbandoned(item)) return this.#runTurn(item, charge)
      charge(0)
      item.resolve(WAITED_TOO_LONG)
    }
    this.#isDue = false
    this.#sliceMs = 0
    if (!this.#queue.isEmpty) this.#runSoon()
  }

  /** The API is also charged for what its request does next, until it waits again. */
  #runTurn(
    { step, context, size, reservedMs, work, resolve }: PendingStep,
    charge: (ms: number) => void,
  ): void {
    const [startMs, before] = [this.#now(), this.#timedMs]
    const result = work()
    const timedMs = this.#timedMs - before
    const proceed = (ms: number): void => {
      if (step !== ADMISSION) recordCost(step, size, ms)
      resolve(result)
      afterMicrotasks(() => {
        const turnMs = this.#now() - startMs + reservedMs
        this.#sliceMs += turnMs
        this.#workMs += Math.min(turnMs, TURN_WAIT_MS_MAX)
        charge(turnMs)
        this.#runNext()
      })
    }
    step.isAsync = result instanceof Promise
    step.unprobed = 0
    if (!step.isAsync) return proceed(timedMs)
    afterMicrotasks(() => {
      const laterMs = Math.max(0, this.#now() - startMs - (this.#timedMs - before))
      step.laterMs += (laterMs - step.laterMs) * (step.laterMs === 0 ? 1 : LATEST_WEIGHT)
      this.count(step, context, laterMs)
      proceed(timedMs + laterMs)
    })
  }
}

/** Whether a reply says that the scheduler has refused or dropped a step, which then has not run. */
export function isSkippedStep(reply: Reply): boolean {
  return reply === WAITED_TOO_LONG || reply === TOO_MUCH_WAITING
}

function recordCost(step: Step, size: number, ms: number): void {
  step.msPerByte += (ms / (size + OVERHEAD_BYTES) - step.msPerByte) * LATEST_WEIGHT
}

function isAbandoned({
  context: {
    isOver,
    response: { status },
  },
  isResponse,
  step,
}: PendingStep): boolean {
  return step.kind === 'body' ? status === 0 && (isResponse || isOver) : isOver
}

/** Returns the parties whose turns a request uses. */
export function getSchedulingKey(context: RequestContext): SchedulingKey {
  const { route } = context
  return { team: route?.traits.team ?? '', api: route?.api ?? '', caller: identifyCaller(context) }
}

/** All keys of a Consumer share its turns, and so do the addresses of one IPv6 network. */
function identifyCaller({ exchange, identity }: RequestContext): string {
  // All clients without credentials may be one anonymous Consumer, whose identity has no key.
  if (identity === null || identity.key === '') return networkText(exchange.clientAddress)
  return identity.consumer?.name ?? identity.key
}

/** A tick that a microtask requests runs only when no microtask is left. */
function afterMicrotasks(run: () => void): void {
  queueMicrotask(() => process.nextTick(run))
}
