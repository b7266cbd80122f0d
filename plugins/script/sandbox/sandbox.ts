import { isUtf8 } from 'node:buffer'
import {
  EvalFlags,
  JSException,
  MAX_STACK_SIZE,
  QuickJS,
  type JSValueHandle,
  type QuickJSOptions,
  type Snapshot,
} from 'quickjs-wasi'
import { collectGarbage } from '../../../shared/process/settle-heap.ts'
import { OUT_OF_TIME, SCRIPT_CPU_MS_MAX, SCRIPT_MEMORY_BYTES_MAX } from './bounds.ts'
import { PRELUDE } from './prelude.ts'
import { compileEngine, type Engine } from './wasm.ts'

/** The functions that a script may have: the phases of a plugin. */
const SCRIPT_FUNCTIONS = [
  'request',
  'requestHead',
  'requestBody',
  'responseHead',
  'responseBody',
  'done',
] as const

export type ScriptFunction = (typeof SCRIPT_FUNCTIONS)[number]

/** A body on its way into a sandbox or out of it. Scripts see text where it is UTF-8, otherwise the bytes. */
export type ScriptBody = Uint8Array | string | null

/** The memory of a sandbox between two runs: of a compiled script, or of a call that waits for a response. */
export type Image = {
  readonly bytes: Uint8Array
  /** Size of the whole memory when the image was taken. */
  readonly memoryBytes: number
}

/** A script, ready to be called. */
export type CompiledScript = {
  readonly type: 'compiled'
  readonly image: Image
  readonly functions: readonly ScriptFunction[]
}

/** Why a script did not end well. */
export type ScriptFault = {
  readonly type: 'failed'
  readonly reason: string
  /** `line:column` of the script; empty where nobody knows. */
  readonly place: string
}

/** What a run of a script came to. `waiting`: it goes on with the response to a `fetch`. */
export type Outcome =
  | { readonly type: 'done'; readonly output: string; readonly body: ScriptBody }
  | { readonly type: 'waiting'; readonly image: Image }
  | ScriptFault

/** What a script asks of the gateway during a run. `error` is thrown in the script. */
export type Answer = { readonly text: string } | { readonly error: string } | undefined

/** Answers a script at once. For `fetch` it begins the request: the response goes to `resume`. */
type ScriptHost = (what: string, values: readonly ScriptBody[]) => Answer

/** What goes into one run. */
export type Run = {
  readonly image: Image
  /** JSON, as the prelude reads it. */
  readonly input: string
  readonly body: ScriptBody
  readonly host: ScriptHost
  /** Processor time that is left for the call, in milliseconds. */
  readonly cpuMs: number
}

/** The first part of the memory is the stack of the engine. Nothing on it outlives a run. */
const STACK_BYTES = 1_024 * 1_024
/** What an instance may have in memory before it is replaced. Memory of WebAssembly never shrinks. */
const WORN_BYTES = 6 * 1_024 * 1_024
/** V8 does not hurry to free the memory of instances that are gone. */
const DISCARDED_BYTES_MAX = 64 * 1_024 * 1_024
/** Free memory that small calls find, so that they need not grow it. */
const SPARE_BYTES = 256 * 1_024
/** Calls end before they have so much garbage. Collecting it would cost each of them more than all the rest. */
const GARBAGE_BYTES = 4 * 1_024 * 1_024
const ZEROS = new Uint8Array(4_096)
const FILE = 'script'
const REASON_CHARS_MAX = 1_000

const AT_LOAD: ScriptHost = (what) => ({
  error: `${what}() works only within the functions of the script`,
})

/** The state of an instance in which only the prelude has run. */
type Base = {
  readonly snapshot: Snapshot
  readonly image: Image
  /** Where the functions of the prelude are. */
  readonly entries: { readonly register: number; readonly run: number; readonly settle: number }
}

/**
 * One instance of the JavaScript engine. It runs one call at a time, and every run begins with memory of its own: nothing that one
 * call has written is there for another.
 */
export class Sandbox {
  readonly #engine: Engine
  readonly #base: Base
  #instance: Instance
  /** Where the memory ends that the last run may have written to. */
  #usedBytes = 0
  #isBroken = false
  #discardedBytes = 0

  private constructor(engine: Engine, base: Base, instance: Instance) {
    this.#engine = engine
    this.#base = base
    this.#instance = instance
  }

  static async open(): Promise<Sandbox> {
    const engine = await compileEngine(SCRIPT_MEMORY_BYTES_MAX + WORN_BYTES)
    const base = await makeBase(engine)
    return new Sandbox(engine, base, await Instance.restore(engine, base.snapshot))
  }

  /** Whether `renew` must come before the next run. */
  get isWorn(): boolean {
    return this.#isBroken || this.#instance.memoryBytes > WORN_BYTES
  }

  /** Memory of the instance. */
  get memoryBytes(): number {
    return this.#instance.memoryBytes
  }

  async renew(): Promise<void> {
    this.#discardedBytes += this.#instance.memoryBytes
    this.#instance.vm.dispose()
    this.#instance = await Instance.restore(this.#engine, this.#base.snapshot)
    this.#usedBytes = 0
    this.#isBroken = false
    if (this.#discardedBytes < DISCARDED_BYTES_MAX) return
    this.#discardedBytes = 0
    await collectGarbage()
  }

  /** Runs the outermost level of a script, once for all its calls. */
  compile(source: string): CompiledScript | ScriptFault {
    const functions: ScriptFunction[] = []
    const { image, entries } = this.#base
    const fault = this.#run(image, { host: AT_LOAD, cpuMs: SCRIPT_CPU_MS_MAX }, (vm) => {
      vm.evalCode(source, FILE, EvalFlags.STRICT)
      const members = SCRIPT_FUNCTIONS.map(
        (name) => `${name}: typeof ${name} === 'function' ? ${name} : undefined`,
      )
      const found = vm.evalCode(`({${members.join()}})`)
      const register = vm.importHandle(entries.register)
      vm.callFunction(register, register, found)
      functions.push(...SCRIPT_FUNCTIONS.filter((name) => found.getProp(name).isFunction))
    })
    if (fault !== null) return fault
    return { type: 'compiled', image: this.#instance.image(), functions }
  }

  /** Calls functions of a compiled script. */
  call(run: Run): Outcome {
    return this.#enter(run, this.#base.entries.run)
  }

  /** Goes on with a call that waits for a response. */
  resume(run: Run): Outcome {
    return this.#enter(run, this.#base.entries.settle)
  }

  #enter({ image, input, body, host, cpuMs }: Run, entry: number): Outcome {
    let outcome: Outcome | null = null
    const answer: ScriptHost = (what, values) => {
      const [first, second] = values
      if (what === 'done') {
        outcome = { type: 'done', output: textOf(first), body: second ?? null }
        return undefined
      }
      if (what === 'fail') {
        outcome ??= failed(textOf(first).slice(0, REASON_CHARS_MAX), textOf(second))
        return undefined
      }
      return host(what, values)
    }
    const fault = this.#run(image, { host: answer, cpuMs }, (vm) => {
      const callee = vm.importHandle(entry)
      const given = body === null ? [] : [bodyHandle(vm, body)]
      vm.callFunction(callee, callee, vm.newString(input), ...given)
    })
    // The compiler does not see that `answer` has set it.
    const ended = outcome as Outcome | null
    return fault ?? ended ?? { type: 'waiting', image: this.#instance.image() }
  }

  /** Null: it ran to its end. */
  #run(
    image: Image,
    { host, cpuMs }: Pick<Run, 'host' | 'cpuMs'>,
    begin: (vm: QuickJS) => void,
  ): ScriptFault | null {
    const instance = this.#instance
    this.#usedBytes = instance.load(image, this.#usedBytes)
    instance.host = host
    instance.endsAtMs = threadCpuMs() + cpuMs
    try {
      begin(instance.vm)
      instance.vm.executePendingJobs()
      return threadCpuMs() < instance.endsAtMs ? null : failed(OUT_OF_TIME)
    } catch (error) {
      if (threadCpuMs() >= instance.endsAtMs) return failed(OUT_OF_TIME)
      const fault = faultOf(error)
      if (fault !== null) return fault
      // The engine itself broke off. Its memory is half written.
      this.#isBroken = true
      return failed('the end of its memory or stack was reached')
    } finally {
      instance.host = AT_LOAD
      this.#usedBytes = Math.max(this.#usedBytes, instance.memoryBytes)
    }
  }
}

class Instance {
  readonly vm: QuickJS
  readonly #memory: WebAssembly.Memory
  readonly #clock: { endsAtMs: number }
  host: ScriptHost = AT_LOAD

  private constructor(vm: QuickJS, memory: WebAssembly.Memory, clock: { endsAtMs: number }) {
    this.vm = vm
    this.#memory = memory
    this.#clock = clock
  }

  static async create(engine: Engine): Promise<Instance> {
    return Instance.#make(engine, (options) => QuickJS.create(options))
  }

  static async restore(engine: Engine, snapshot: Snapshot): Promise<Instance> {
    const instance = await Instance.#make(engine, (options) => QuickJS.restore(snapshot, options))
    instance.vm.registerHostCallback('ask', instance.ask)
    return instance
  }

  static async #make(
    engine: Engine,
    open: (options: QuickJSOptions) => Promise<QuickJS>,
  ): Promise<Instance> {
    let memory: WebAssembly.Memory | null = null
    const clock = { endsAtMs: Infinity }
    const vm = await open({
      ...engine,
      memoryLimit: SCRIPT_MEMORY_BYTES_MAX,
      maxStackSize: MAX_STACK_SIZE,
      interruptHandler: () => threadCpuMs() >= clock.endsAtMs,
      wasi: (given) => {
        memory = given
        // The engine has nothing to say on the output of the gateway.
        return { fd_write: () => 8 }
      },
    })
    if (memory === null) throw new Error('the engine for scripts does not show its memory')
    return new Instance(vm, memory, clock)
  }

  get memoryBytes(): number {
    return this.#memory.buffer.byteLength
  }

  /** When the run must end, on the clock of `threadCpuMs`. */
  get endsAtMs(): number {
    return this.#clock.endsAtMs
  }

  set endsAtMs(ms: number) {
    this.#clock.endsAtMs = ms
  }

  /** What scripts call. */
  readonly ask = (what?: JSValueHandle, ...values: readonly JSValueHandle[]): JSValueHandle => {
    // The engine looks at the clock every 10,000 steps. That is late where each step asks us for something.
    const isLate = threadCpuMs() >= this.endsAtMs
    const answer = isLate
      ? { error: OUT_OF_TIME }
      : this.#answer(what?.toString() ?? '', values.map(valueOf))
    if (answer === undefined) return this.vm.getUndefined()
    return this.vm.newString('error' in answer ? `!${answer.error}` : `=${answer.text}`)
  }

  /** An exception of ours would show the script where we live. */
  #answer(what: string, values: readonly ScriptBody[]): Answer {
    try {
      return this.host(what, values)
    } catch {
      return { error: `${what} cannot read what it was given` }
    }
  }

  image(): Image {
    const memory = Buffer.from(this.#memory.buffer)
    let end = memory.length
    // Free memory is mostly at the end, and all zeros.
    while (
      end > STACK_BYTES &&
      memory.compare(ZEROS, 0, ZEROS.length, end - ZEROS.length, end) === 0
    ) {
      end -= ZEROS.length
    }
    return { bytes: new Uint8Array(memory.subarray(STACK_BYTES, end)), memoryBytes: memory.length }
  }

  /** Replaces all memory up to `usedBytes`. Returns how far the memory of the image goes. */
  load({ bytes, memoryBytes }: Image, usedBytes: number): number {
    const missing = memoryBytes - this.memoryBytes
    if (missing > 0) this.#memory.grow(Math.ceil(missing / 65_536))
    const memory = new Uint8Array(this.#memory.buffer)
    memory.set(bytes, STACK_BYTES)
    const end = STACK_BYTES + bytes.length
    if (usedBytes > end) memory.fill(0, end, usedBytes)
    return memoryBytes
  }
}

async function makeBase(engine: Engine): Promise<Base> {
  const instance = await Instance.create(engine)
  const { vm } = instance
  vm.gcThreshold = GARBAGE_BYTES
  vm.evalCode(`new ArrayBuffer(${SPARE_BYTES})`).dispose()
  const prelude = vm.evalCode(PRELUDE, 'raftway')
  const parts = vm.callFunction(prelude, prelude, vm.newFunction('ask', instance.ask))
  const [register = 0, run = 0, settle = 0] = ['0', '1', '2'].map((at) =>
    vm.exportHandle(parts.getProp(at)),
  )
  return { snapshot: vm.snapshot(), image: instance.image(), entries: { register, run, settle } }
}

function bodyHandle(vm: QuickJS, body: Uint8Array | string): JSValueHandle {
  if (typeof body === 'string') return vm.newString(body)
  if (!isUtf8(body)) return vm.newUint8Array(body)
  return vm.newString(Buffer.from(body.buffer, body.byteOffset, body.length).toString())
}

function textOf(value: ScriptBody | undefined): string {
  return typeof value === 'string' ? value : ''
}

/** Anything but texts and bytes is nothing. */
function valueOf(value: JSValueHandle): ScriptBody {
  if (value.isString) return value.toString()
  if (value.isUndefined || !value.isObject) return null
  return value.constructorName === 'Uint8Array' ? value.toUint8Array() : null
}

/** Null for an error that is none of the script. */
function faultOf(error: unknown): ScriptFault | null {
  if (!(error instanceof JSException)) return null
  const { name, message, stack = '' } = error
  error.dispose()
  return failed(`${name}: ${message}`.slice(0, REASON_CHARS_MAX), stack)
}

function failed(reason: string, stack = ''): ScriptFault {
  return { type: 'failed', reason, place: /\bscript:(\d+:\d+)/.exec(stack)?.[1] ?? '' }
}

/** Processor time of this thread, in milliseconds. */
function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}
