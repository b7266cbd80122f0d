import { Worker } from 'node:worker_threads'
import { describeError } from '../../../shared/errors.ts'
import { entryFile } from '../../../shared/process/entry-file.ts'
import { OUT_OF_TIME, SCRIPT_CPU_MS_MAX, SCRIPTS_AT_ONCE, SLOW_SCRIPT_CPU_MS } from './bounds.ts'
import {
  RUNNING,
  RUNS,
  type FromScripts,
  type ScriptCall,
  type ScriptRequest,
  type ToScripts,
} from './protocol.ts'
import type { ScriptBody, ScriptFunction } from './sandbox.ts'

/** The response to a script's `fetch`. `answer` is JSON for the prelude. */
export type Fetched = { readonly answer: string; readonly body: ScriptBody }

/** The result of a script call. */
export type CallResult =
  | Pick<Extract<FromScripts, { type: 'done' }>, 'type' | 'output' | 'body' | 'secrets' | 'cpuMs'>
  | Pick<Extract<FromScripts, { type: 'failed' }>, 'type' | 'reason' | 'cpuMs'>

/** The result of compiling a script and running its top-level code. */
type CompileResult =
  | { readonly type: 'compiled'; readonly functions: readonly ScriptFunction[] }
  | { readonly type: 'unusable'; readonly reason: string }

/** The dependencies of a runner. */
type RunnerDependencies = {
  /** Never rejects: failures are returned as results. */
  /** `source` is that of the calling script. */
  readonly fetch: (request: ScriptRequest, source: string) => Promise<Fetched>
  readonly log: (line: Extract<FromScripts, { type: 'log' }>) => void
  readonly warn: (fields: object, message: string) => void
}

type Pending = {
  readonly given: ScriptCall
  readonly resolve: (result: CallResult) => void
  /** The call's fetches. A thread that takes over the call receives the same responses. */
  readonly fetched: Map<number, Promise<Fetched>>
  /** Number of threads that died for an unknown reason while they had this call. */
  losses: number
}

/** The calls of one script. */
type Queue = {
  /** Not yet dispatched to the thread. */
  readonly waiting: Pending[]
  /** Dispatched to the thread, and not waiting for responses. */
  readonly asked: Set<Pending>
  /** Number of unfinished calls. */
  size: number
  /**
   * Calls that may be dispatched at a time. It is one until a call finishes quickly, because other scripts wait for all dispatched calls.
   */
  atOnce: number
}

type Compiling = {
  readonly source: string
  readonly resolve: (result: CompileResult) => void
  losses: number
}

const LOOK_MS = 50
/** The engine's builtins do not check the clock. If a run exceeds this CPU time, its thread is terminated. */
const STUCK_MS = 2 * SCRIPT_CPU_MS_MAX
const LOSSES_MAX = 3

/**
 * Runs scripts in a thread. A slow script moves to the `slower` runner with all its calls. If a run hangs, its thread is terminated,
 * and a new thread takes over all other calls.
 */
export class ScriptRunner {
  readonly #dependencies: RunnerDependencies
  readonly #slower: ScriptRunner | null
  readonly #state = new Int32Array(new SharedArrayBuffer(8))
  #thread: Worker | null = null
  readonly #calls = new Map<number, Pending>()
  readonly #queues = new Map<number, Queue>()
  readonly #compiling = new Map<number, Compiling>()
  #lastCall = 0
  #outbox: ToScripts[] = []
  #looking: NodeJS.Timeout | null = null
  /** The run seen at the last check, and the thread's CPU time then. */
  #seen: { readonly runs: number; readonly cpuMs: number } | null = null
  #isClosed = false

  constructor(dependencies: RunnerDependencies, slower: ScriptRunner | null = null) {
    this.#dependencies = dependencies
    this.#slower = slower
  }

  /** Number of unfinished calls of a script. */
  callsOf(script: number): number {
    return this.#queues.get(script)?.size ?? 0
  }

  /** Starts the thread, so that the first call need not wait for it. */
  warm(): void {
    this.#thread ??= this.#start()
  }

  compile(script: number, source: string): Promise<CompileResult> {
    const { promise, resolve } = Promise.withResolvers<CompileResult>()
    this.#compiling.set(script, { source, resolve, losses: 0 })
    this.#post({ type: 'compile', script, source })
    return promise
  }

  call(given: ScriptCall): Promise<CallResult> {
    const { promise, resolve } = Promise.withResolvers<CallResult>()
    this.#add({ given, resolve, fetched: new Map(), losses: 0 })
    return promise
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#stopLooking()
    await this.#thread?.terminate()
    this.#thread = null
  }

  #add(pending: Pending): void {
    const { script } = pending.given
    const queue = this.#queues.get(script) ?? { waiting: [], asked: new Set(), size: 0, atOnce: 1 }
    this.#queues.set(script, queue)
    queue.size += 1
    queue.waiting.push(pending)
    this.#ask(queue)
  }

  /** Moves a script's undispatched calls to the slower runner. */
  #giveAway(queue: Queue): void {
    if (this.#slower === null) return
    const given = queue.waiting.splice(0)
    queue.size -= given.length
    for (const pending of given) this.#slower.#add(pending)
  }

  /** Batches the messages of one turn: waking the other thread costs more than a small script. */
  #post(message: ToScripts): void {
    if (this.#isClosed) return
    if (this.#outbox.length === 0) setImmediate(() => this.#flush())
    this.#outbox.push(message)
  }

  #flush(): void {
    const messages = this.#outbox
    this.#outbox = []
    if (this.#isClosed || messages.length === 0) return
    this.#thread ??= this.#start()
    this.#looking ??= setInterval(() => void this.#look(), LOOK_MS).unref()
    this.#thread.postMessage(messages, [])
  }

  #start(): Worker {
    this.#state.fill(0)
    this.#seen = null
    const thread = new Worker(entryFile('./script-thread.ts', import.meta.url), {
      workerData: this.#state,
      name: 'raftway scripts',
    })
    thread.unref()
    thread.on('message', (messages: readonly FromScripts[]) => {
      if (this.#thread !== thread) return
      for (const message of messages) this.#hear(message)
      if (this.#calls.size === 0 && this.#compiling.size === 0) this.#stopLooking()
    })
    thread.on('error', (error) => this.#lose(thread, describeError(error)))
    thread.on('exit', () => this.#lose(thread, 'its thread ended'))
    return thread
  }

  /** Dispatches only a few calls of a script at a time, so that other scripts need not wait for all of them. */
  #ask({ waiting, asked, atOnce }: Queue): void {
    while (asked.size < atOnce) {
      const pending = waiting.shift()
      if (pending === undefined) return
      asked.add(pending)
      this.#lastCall = (this.#lastCall % 0x7fff_fffe) + 1
      this.#calls.set(this.#lastCall, pending)
      this.#post({ type: 'call', call: this.#lastCall, ...pending.given })
    }
  }

  #hear(message: FromScripts): void {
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
    const pending = this.#calls.get(call)
    if (pending === undefined) return
    this.#calls.delete(call)
    const { script } = pending.given
    const queue = this.#queues.get(script)
    if (queue !== undefined) {
      queue.size -= 1
      queue.asked.delete(pending)
      const isSlow = result.cpuMs > SLOW_SCRIPT_CPU_MS
      queue.atOnce = isSlow ? 1 : SCRIPTS_AT_ONCE
      if (isSlow) this.#giveAway(queue)
      if (queue.size === 0) this.#queues.delete(script)
      else this.#ask(queue)
    }
    pending.resolve(result)
  }

  #fetch(call: number, request: ScriptRequest): void {
    const pending = this.#calls.get(call)
    if (pending === undefined) return
    const { fetched, given } = pending
    const queue = this.#queues.get(given.script)
    queue?.asked.delete(pending)
    if (queue !== undefined) this.#ask(queue)
    const response = fetched.get(request.id) ?? this.#dependencies.fetch(request, given.source)
    fetched.set(request.id, response)
    // Never rejects.
    void this.#giveResponse(call, pending, response)
  }

  async #giveResponse(call: number, pending: Pending, response: Promise<Fetched>): Promise<void> {
    const answer = await response
    // If another thread has taken over the call, it requests the response itself.
    if (this.#calls.get(call) !== pending) return
    this.#post({ type: 'fetched', call, ...answer })
  }

  #stopLooking(): void {
    if (this.#looking !== null) clearInterval(this.#looking)
    this.#looking = null
    this.#seen = null
  }

  /** Terminates the thread when one run uses too much CPU time. A wall-clock limit would abort well-behaved scripts on a busy machine. */
  async #look(): Promise<void> {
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
      } else this.#post({ type: 'compile', script, source: compiling.source })
    }
    const lost = [...this.#calls]
    this.#calls.clear()
    for (const { asked } of this.#queues.values()) asked.clear()
    const guilty: [number, Pending][] = []
    for (const [call, pending] of lost.toReversed()) {
      const { script } = pending.given
      // If the culprit is unknown, it may be any of them.
      if (culprit === 0) pending.losses += 1
      const isGuilty = call === culprit || -script === culprit || pending.losses >= LOSSES_MAX
      if (isGuilty) guilty.push([call, pending])
      else this.#queues.get(script)?.waiting.unshift(pending)
    }
    for (const [call, pending] of guilty) {
      this.#calls.set(call, pending)
      this.#end(call, { type: 'failed', reason, cpuMs: STUCK_MS })
    }
    for (const queue of this.#queues.values()) this.#ask(queue)
  }
}
