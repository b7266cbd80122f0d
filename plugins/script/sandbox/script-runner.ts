import { isUtf8 } from 'node:buffer'
import { BoundedMap, describeError, FairQueue, startThread, type SchedulingKey } from 'raftway/util'
import type { Worker } from 'node:worker_threads'
import {
  OUT_OF_TIME,
  SCRIPT_CPU_MS_MAX,
  SCRIPTS_BATCH_MS,
  SLOW_SCRIPT_CPU_MS,
  WARM_UP_MS,
} from './bounds.ts'
import {
  estimateMs,
  RUNNING,
  RUNS,
  type FromScripts,
  type Report,
  type ScriptCall,
  type ScriptRequest,
  type ToScripts,
  type TurnTime,
} from './protocol.ts'
import type { ScriptBody, ScriptFunction } from './sandbox.ts'

/** The response to a script's `fetch`. `answer` is JSON for the prelude. */
export type FetchResponse = { readonly answer: string; readonly body: ScriptBody }

/** The result of a script call. */
export type CallResult =
  | Pick<Extract<FromScripts, { type: 'done' }>, 'type' | 'output' | 'body' | 'secrets' | 'cpuMs'>
  | Pick<Extract<FromScripts, { type: 'failed' }>, 'type' | 'reason' | 'cpuMs'>
  | { readonly type: 'dropped'; readonly cpuMs: 0 }

/** The result of compiling a script and running its top-level code. */
type CompileResult =
  | { readonly type: 'compiled'; readonly functions: readonly ScriptFunction[] }
  | { readonly type: 'unusable'; readonly reason: string }

/** The dependencies of a runner. */
type RunnerDependencies = {
  /** Never rejects: failures are returned as results. `upstreams` are those of the requester. */
  readonly fetch: (request: ScriptRequest, upstreams: readonly string[]) => Promise<FetchResponse>
  readonly log: (line: Extract<FromScripts, { type: 'log' }>) => void
  readonly warn: (fields: object, message: string) => void
}

/** Who a call is for. */
export type Requester = {
  readonly key: SchedulingKey
  /** The Upstreams that the call may fetch from. */
  readonly upstreams: readonly string[]
  /** True: nobody waits for the result, so a call that has not started is dropped. */
  readonly hasLeft: () => boolean
  /** Gets the CPU time of each run. */
  readonly onRun: (cpuMs: number) => void
}

type PendingCall = {
  readonly given: ScriptCall
  readonly requester: Requester
  readonly resolve: (result: CallResult) => void
  /** The call's fetches. A thread that takes over the call receives the same responses. */
  readonly fetched: Map<number, Promise<FetchResponse>>
  /** Its number in the thread, once it has been dispatched. */
  call: number
  /** Number of threads that died for an unknown reason while they had this call. */
  losses: number
}

/** One run of a call: its start, or its continuation with the response to a `fetch`. */
type Turn = {
  readonly pending: PendingCall
  readonly fetched: Extract<ToScripts, { type: 'fetched' }> | null
  /** The size of its input, which its time is expected to be proportional to. */
  readonly bytes: number
}

/** A turn that the thread has. Its API has been charged for `expectedMs`. */
type DispatchedTurn = {
  readonly turn: Turn
  readonly expectedMs: number
  readonly charge: (ms: number) => void
}

type PendingCompile = {
  readonly source: string
  readonly resolve: (result: CompileResult) => void
  losses: number
}

const POLL_MS = 50
/** The engine's builtins do not check the clock. If a run exceeds this CPU time, its thread is terminated. */
const STUCK_MS = 1.5 * SCRIPT_CPU_MS_MAX + WARM_UP_MS
const LOSSES_MAX = 3
/** A run with this many bytes takes about twice as long as one without any. */
const OVERHEAD_BYTES = 512
/** So a batch has at most 64 runs. */
const EXPECTED_MS_MIN = SCRIPTS_BATCH_MS / 64
const KNOWN_SCRIPTS_MAX = 10_000
const LATEST_WEIGHT = 1 / 8

const ANONYMOUS: Requester = {
  key: { team: '', api: '', caller: '' },
  upstreams: [],
  hasLeft: () => false,
  onRun: () => {},
}

/**
 * Runs scripts in a thread. Calls take turns by team, API and caller, weighted by their time, and go to the thread in batches. A slow
 * script moves to the `slower` runner with all its calls. If a run hangs, its thread is terminated,
 * and a new thread takes over all other calls.
 */
export class ScriptRunner {
  readonly #dependencies: RunnerDependencies
  readonly #slower: ScriptRunner | null
  readonly #state = new Int32Array(new SharedArrayBuffer(8))
  #thread: Worker | null = null
  /**
   * The calls that the thread knows. Not a Map: its outgrown tables link to their successors, so once one is in the old generation,
   * every request is promoted too, with 5 KB.
   */
  #calls: Record<number, PendingCall> = {}
  readonly #queue = new FairQueue<Turn>()
  /** In the order in which the thread runs them. */
  readonly #dispatched: DispatchedTurn[] = []
  /** Number of unfinished calls, by script. */
  readonly #unfinished = new Map<number, number>()
  /** Scripts whose unfinished calls move to the slower runner. */
  readonly #slow = new Set<number>()
  readonly #costs = new BoundedMap<number, { msPerByte: number }>(KNOWN_SCRIPTS_MAX)
  readonly #compiling = new Map<number, PendingCompile>()
  #lastCall = 0
  #outbox: ToScripts[] = []
  #isDue = false
  #pollTimer: NodeJS.Timeout | null = null
  /** The run seen at the last check, and the thread's CPU time then. */
  #seen: { readonly runs: number; readonly cpuMs: number } | null = null
  #isClosed = false

  constructor(dependencies: RunnerDependencies, slower: ScriptRunner | null = null) {
    this.#dependencies = dependencies
    this.#slower = slower
  }

  /** Number of unfinished calls of a script. */
  countCalls(script: number): number {
    return this.#unfinished.get(script) ?? 0
  }

  /** Starts the thread, so that the first call need not wait for it. */
  warm(): void {
    this.#thread ??= this.#start()
  }

  compile(script: number, source: string): Promise<CompileResult> {
    const { promise, resolve } = Promise.withResolvers<CompileResult>()
    this.#compiling.set(script, { source, resolve, losses: 0 })
    this.#outbox.push({ type: 'compile', script, source })
    this.#flushSoon()
    return promise
  }

  call(given: ScriptCall, requester = ANONYMOUS): Promise<CallResult> {
    const { promise, resolve } = Promise.withResolvers<CallResult>()
    this.#add({ given, requester, resolve, fetched: new Map(), call: 0, losses: 0 })
    return promise
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#stopPolling()
    await this.#thread?.terminate()
    this.#thread = null
  }

  #add(pending: PendingCall): void {
    const { script } = pending.given
    this.#unfinished.set(script, this.countCalls(script) + 1)
    this.#enqueue(pending, null)
  }

  #remove({ given: { script } }: PendingCall): void {
    const left = this.countCalls(script) - 1
    if (left > 0) return void this.#unfinished.set(script, left)
    this.#unfinished.delete(script)
    this.#slow.delete(script)
  }

  #enqueue(pending: PendingCall, fetched: Turn['fetched']): void {
    const { given, requester } = pending
    const bytes = OVERHEAD_BYTES + ((fetched ?? given).body?.length ?? 0)
    this.#queue.add(requester.key, { pending, fetched, bytes })
    this.#flushSoon()
  }

  /** Batches the calls of one iteration of the event loop: waking the other thread costs more than a small script. */
  #flushSoon(): void {
    if (this.#isDue) return
    this.#isDue = true
    setImmediate(() => this.#flush())
  }

  /** Fills the batch. A script of unknown cost fills it with one call. */
  #dispatch(): void {
    let batchMs = this.#dispatched.reduce((sum, { expectedMs }) => sum + expectedMs, 0)
    while (batchMs < SCRIPTS_BATCH_MS) {
      const next = this.#queue.dequeue()
      if (next === null) return
      const { item: turn, charge } = next
      const message = this.#messageFor(turn)
      if (message === null) {
        charge(0)
        continue
      }
      const cost = this.#costs.get(turn.pending.given.script)
      const expectedMs =
        cost === undefined
          ? SCRIPTS_BATCH_MS
          : Math.max(EXPECTED_MS_MIN, cost.msPerByte * turn.bytes)
      charge(expectedMs)
      batchMs += expectedMs
      this.#dispatched.push({ turn, expectedMs, charge })
      this.#outbox.push(message)
    }
  }

  /** Null: the turn does not run on this thread. */
  #messageFor({ pending, fetched }: Turn): ToScripts | null {
    // If another thread has taken over the call, it requests the response itself.
    if (fetched !== null) return this.#calls[fetched.call] === pending ? fetched : null
    const { given, requester } = pending
    if (requester.hasLeft()) {
      this.#remove(pending)
      pending.resolve({ type: 'dropped', cpuMs: 0 })
      return null
    }
    if (this.#slower !== null && this.#slow.has(given.script)) {
      this.#remove(pending)
      this.#slower.#add(pending)
      return null
    }
    this.#lastCall = (this.#lastCall % 0x7fff_fffe) + 1
    pending.call = this.#lastCall
    this.#calls[pending.call] = pending
    return { type: 'call', call: pending.call, ...given, body: portable(given.body) }
  }

  /** Charges the oldest dispatched turn for its real time. If it has not run, it waits again. */
  #settle(time: TurnTime | null): void {
    const oldest = this.#dispatched.shift()
    if (oldest === undefined) return
    const { turn, expectedMs, charge } = oldest
    const { pending, fetched, bytes } = turn
    if (time === null) {
      if (fetched === null) delete this.#calls[pending.call]
      this.#enqueue(pending, fetched)
      return charge(-expectedMs)
    }
    const ms = estimateMs(time)
    const { script } = pending.given
    const cost = this.#costs.get(script) ?? this.#costs.set(script, { msPerByte: ms / bytes })
    cost.msPerByte += (ms / bytes - cost.msPerByte) * LATEST_WEIGHT
    charge(ms - expectedMs)
    pending.requester.onRun(time[0])
  }

  #flush(): void {
    this.#dispatch()
    this.#isDue = false
    const messages = this.#outbox
    this.#outbox = []
    if (this.#isClosed || messages.length === 0) return
    this.#thread ??= this.#start()
    this.#pollTimer ??= setInterval(() => void this.#checkCpuTime(), POLL_MS).unref()
    this.#thread.postMessage(messages, [])
  }

  #start(): Worker {
    this.#state.fill(0)
    this.#seen = null
    const thread = startThread('./script-thread.ts', import.meta.url, {
      workerData: this.#state,
      name: 'raftway scripts',
    })
    thread.unref()
    thread.on('message', ({ messages, turns }: Report) => {
      if (this.#thread !== thread) return
      for (const time of turns) this.#settle(time)
      if (!this.#queue.isEmpty) this.#flushSoon()
      for (const message of messages) this.#handleMessage(message)
    })
    thread.on('error', (error) => this.#lose(thread, describeError(error)))
    thread.on('exit', () => this.#lose(thread, 'its thread ended'))
    return thread
  }

  #handleMessage(message: FromScripts): void {
    switch (message.type) {
      case 'compiled':
      case 'unusable':
        this.#compiling.get(message.script)?.resolve(message)
        this.#compiling.delete(message.script)
        break
      case 'log':
        this.#dependencies.log(message)
        break
      case 'fetch':
        this.#fetch(message.call, message)
        break
      default:
        this.#end(message.call, message)
    }
  }

  #end(call: number, result: CallResult): void {
    const pending = this.#calls[call]
    if (pending === undefined) return
    delete this.#calls[call]
    if (result.cpuMs > SLOW_SCRIPT_CPU_MS) this.#slow.add(pending.given.script)
    this.#remove(pending)
    pending.resolve(result)
  }

  #fetch(call: number, request: ScriptRequest): void {
    const pending = this.#calls[call]
    if (pending === undefined) return
    const { fetched, requester } = pending
    const response =
      fetched.get(request.id) ?? this.#dependencies.fetch(request, requester.upstreams)
    fetched.set(request.id, response)
    // Never rejects.
    void this.#deliverResponse(call, pending, response)
  }

  async #deliverResponse(
    call: number,
    pending: PendingCall,
    response: Promise<FetchResponse>,
  ): Promise<void> {
    const { answer, body } = await response
    this.#enqueue(pending, { type: 'fetched', call, answer, body: portable(body) })
  }

  #stopPolling(): void {
    if (this.#pollTimer !== null) clearInterval(this.#pollTimer)
    this.#pollTimer = null
    this.#seen = null
  }

  /** Terminates the thread when one run uses too much CPU time. A wall-clock limit would abort well-behaved scripts on a busy machine. */
  async #checkCpuTime(): Promise<void> {
    if (this.#dispatched.length === 0 && this.#compiling.size === 0) return this.#stopPolling()
    const thread = this.#thread
    const runs = Atomics.load(this.#state, RUNS)
    if (thread === null || Atomics.load(this.#state, RUNNING) === 0) {
      this.#seen = null
      return
    }
    const { user, system } = await thread.cpuUsage().catch(() => ({ user: 0, system: 0 }))
    const cpuMs = (user + system) / 1_000
    const isSame = Atomics.load(this.#state, RUNS) === runs && thread === this.#thread
    if (!isSame || this.#seen?.runs !== runs) {
      this.#seen = isSame ? { runs, cpuMs } : null
      return
    }
    if (cpuMs - this.#seen.cpuMs > STUCK_MS) this.#lose(thread, OUT_OF_TIME)
  }

  /** Replaces a thread. The run that it was executing fails, and all others restart. */
  #lose(thread: Worker, reason: string): void {
    if (this.#thread !== thread || this.#isClosed) return
    const culprit = Atomics.load(this.#state, RUNNING)
    this.#thread = null
    // Its queued messages belong to calls that are sent again below.
    this.#outbox = []
    void thread.terminate()
    this.#dependencies.warn({ reason }, 'a script thread was replaced')
    for (const [script, compiling] of this.#compiling) {
      compiling.losses += 1
      if (-script === culprit || compiling.losses >= LOSSES_MAX) {
        this.#compiling.delete(script)
        compiling.resolve({ type: 'unusable', reason })
      } else this.#outbox.push({ type: 'compile', script, source: compiling.source })
    }
    for (const { turn, expectedMs, charge } of this.#dispatched.splice(0)) {
      const isCulprit = turn.pending.call === culprit
      charge((isCulprit ? STUCK_MS : 0) - expectedMs)
      if (isCulprit) turn.pending.requester.onRun(STUCK_MS)
    }
    for (const pending of Object.values(this.#calls)) {
      const { call } = pending
      // If the culprit is unknown, it may be any of them.
      if (culprit === 0) pending.losses += 1
      const isGuilty = call === culprit || -pending.given.script === culprit
      if (isGuilty || pending.losses >= LOSSES_MAX)
        this.#end(call, { type: 'failed', reason, cpuMs: STUCK_MS })
      else this.#enqueue(pending, null)
    }
    this.#calls = {}
    this.#flushSoon()
  }
}

/** A message would copy all the memory that a Buffer is a part of. */
function portable(body: ScriptBody): ScriptBody {
  if (!Buffer.isBuffer(body)) return body
  return isUtf8(body) ? body.toString() : new Uint8Array(body)
}
