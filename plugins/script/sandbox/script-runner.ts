import { Worker } from 'node:worker_threads'
import { describeError } from '../../../shared/errors.ts'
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

/** The response to a request of a script. `answer` is JSON for the prelude. */
export type Fetched = { readonly answer: string; readonly body: ScriptBody }

/** What a call of a script came to. */
export type CallResult =
  | Pick<Extract<FromScripts, { type: 'done' }>, 'type' | 'output' | 'body' | 'secrets' | 'cpuMs'>
  | Pick<Extract<FromScripts, { type: 'failed' }>, 'type' | 'reason' | 'cpuMs'>

/** What a script is, once it has run to its end for the first time. */
type CompileResult =
  | { readonly type: 'compiled'; readonly functions: readonly ScriptFunction[] }
  | { readonly type: 'unusable'; readonly reason: string }

/** What a runner needs of its worker. */
type RunnerParts = {
  /** Never rejects: what goes wrong is an answer. */
  readonly fetch: (request: ScriptRequest) => Promise<Fetched>
  readonly log: (line: Extract<FromScripts, { type: 'log' }>) => void
  readonly warn: (fields: object, message: string) => void
}

type Pending = {
  readonly given: ScriptCall
  readonly resolve: (result: CallResult) => void
  /** What the call has fetched. A thread that takes the call over gets the same responses. */
  readonly fetched: Map<number, Promise<Fetched>>
  /** Threads that ended while they had it, and nobody knows why. */
  losses: number
}

/** The calls of one script. */
type Queue = {
  /** The thread does not have them yet. */
  readonly waiting: Pending[]
  /** The thread has them, and they do not wait for responses. */
  readonly asked: Set<Pending>
  /** All that are not over. */
  size: number
  /** Calls that the thread may have at a time. One, until a call was quick: other scripts wait for all that it has. */
  atOnce: number
}

type Compiling = {
  readonly source: string
  readonly resolve: (result: CompileResult) => void
  losses: number
}

const LOOK_MS = 50
/** Builtins of the engine look at no clock. Beyond this processor time, the thread of such a run is ended. */
const STUCK_MS = 2 * SCRIPT_CPU_MS_MAX
const LOSSES_MAX = 3
const FILE = import.meta.url.endsWith('.ts') ? './script-thread.ts' : './script-thread.js'

/**
 * Runs scripts in a thread. A script that takes long moves to the runner `slower` with all its calls. If a run does not end, its
 * thread is ended, and a new thread takes over all other calls.
 */
export class ScriptRunner {
  readonly #parts: RunnerParts
  readonly #slower: ScriptRunner | null
  readonly #state = new Int32Array(new SharedArrayBuffer(8))
  #thread: Worker | null = null
  readonly #calls = new Map<number, Pending>()
  readonly #queues = new Map<number, Queue>()
  readonly #compiling = new Map<number, Compiling>()
  #lastCall = 0
  #outbox: ToScripts[] = []
  #looking: NodeJS.Timeout | null = null
  /** The run that the last look has seen, and the processor time of the thread then. */
  #seen: { readonly runs: number; readonly cpuMs: number } | null = null
  #isClosed = false

  constructor(parts: RunnerParts, slower: ScriptRunner | null = null) {
    this.#parts = parts
    this.#slower = slower
  }

  /** Calls of a script that are not over. */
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

  /** Hands the calls of a script that the thread does not have to the slower runner. */
  #giveAway(queue: Queue): void {
    if (this.#slower === null) return
    const given = queue.waiting.splice(0)
    queue.size -= given.length
    for (const pending of given) this.#slower.#add(pending)
  }

  /** Messages of one turn go together: waking the other thread costs more than a small script. */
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
    const thread = new Worker(new URL(FILE, import.meta.url), {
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

  /** Only some calls of a script are with the thread at a time. So others need not wait for all of them. */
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
        this.#parts.log(message)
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
    const response = fetched.get(request.id) ?? this.#parts.fetch(request)
    fetched.set(request.id, response)
    // Never rejects.
    void this.#giveResponse(call, pending, response)
  }

  async #giveResponse(call: number, pending: Pending, response: Promise<Fetched>): Promise<void> {
    const answer = await response
    // Another thread that has the call by now asks for the response itself.
    if (this.#calls.get(call) !== pending) return
    this.#post({ type: 'fetched', call, ...answer })
  }

  #stopLooking(): void {
    if (this.#looking !== null) clearInterval(this.#looking)
    this.#looking = null
    this.#seen = null
  }

  /** Ends the thread when one run takes too much processor time. Time on the wall would hit the innocent on a busy machine. */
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

  /** Replaces a thread. The run that it did not come back from has failed; all others begin anew. */
  #lose(thread: Worker, reason: string): void {
    if (this.#thread !== thread || this.#isClosed) return
    const culprit = Atomics.load(this.#state, RUNNING)
    this.#thread = null
    // What it was to get belongs to calls that are sent again below.
    this.#outbox = []
    void thread.terminate()
    this.#parts.warn({ reason }, 'a thread for scripts was replaced')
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
      // Without a culprit any of them may be it.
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
