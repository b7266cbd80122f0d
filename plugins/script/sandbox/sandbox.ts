import { isUtf8 } from 'node:buffer'
import { readFile } from 'node:fs/promises'
import {
  EvalFlags,
  JSException,
  MAX_STACK_SIZE,
  QuickJS,
  type JSValueHandle,
  type QuickJSOptions,
  type Snapshot,
} from 'quickjs-wasi'
import { collectGarbage } from 'raftway/util'
import { OUT_OF_TIME, SCRIPT_CPU_MS_MAX, SCRIPT_MEMORY_BYTES_MAX } from './bounds.ts'
import { PRELUDE } from './prelude.ts'
import { loadImage, captureBaseImage, captureImage, type Image } from './image.ts'

/** The engine and its extensions. */
type Engine = {
  readonly wasm: WebAssembly.Module
  readonly extensions: { readonly name: string; readonly wasm: WebAssembly.Module }[]
}

/** `url` has `URL` and `URLSearchParams`. Their tables double the cost of restoring the memory before each run. */
export type Flavor = 'plain' | 'url'

/** Returns the sandbox that a script needs. */
export function flavorFor(source: string): Flavor {
  return source.includes('URL') ? 'url' : 'plain'
}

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

/** A body passed into or out of a sandbox. Scripts see text if it is UTF-8, and bytes otherwise. */
export type ScriptBody = Uint8Array | string | null

/** A script, ready to be called. */
export type CompiledScript = {
  readonly type: 'compiled'
  readonly image: Image
  readonly functions: readonly ScriptFunction[]
}

/** Why a script failed. */
export type ScriptFault = {
  readonly type: 'failed'
  readonly reason: string
  /** `line:column` in the script. Empty if unknown. */
  readonly place: string
}

/** The result of a run. `waiting`: it resumes with the response to a `fetch`. */
export type Outcome =
  | { readonly type: 'done'; readonly output: string; readonly body: ScriptBody }
  | { readonly type: 'waiting'; readonly image: Image }
  | ScriptFault

/** The gateway's result for a host call. `error` is thrown in the script. */
export type HostResult = { readonly text: string } | { readonly error: string } | undefined

/** Handles a host call synchronously. For `fetch` it starts the request, and the response is passed to `resume`. */
type ScriptHost = (what: string, values: readonly ScriptBody[]) => HostResult

/** The input of one run. */
export type RunInput = {
  readonly image: Image
  /** JSON, as the prelude reads it. */
  readonly input: string
  readonly body: ScriptBody
  readonly host: ScriptHost
  /** Remaining CPU time of the call, in milliseconds. */
  readonly cpuMs: number
}

/** An instance is replaced when its memory exceeds this. WebAssembly memory never shrinks. */
const WORN_BYTES = 6 * 1_024 * 1_024
/** V8 is slow to free the memory of discarded instances. */
const DISCARDED_BYTES_MAX = 64 * 1_024 * 1_024
/** Preallocated free memory, so that small calls need not grow it. */
const SPARE_BYTES = 256 * 1_024
/** Calls end before they produce this much garbage. A collection would cost more than the rest of the call. */
const GARBAGE_BYTES = 4 * 1_024 * 1_024
const FILE = 'script'
const REASON_CHARS_MAX = 1_000

const AT_LOAD: ScriptHost = (what) => ({
  error: `${what}() works only within the functions of the script`,
})

/** The state of an instance in which only the prelude has run. */
type Base = {
  readonly snapshot: Snapshot
  readonly image: Image
  /** The addresses of the prelude's functions. */
  readonly entries: { readonly register: number; readonly run: number; readonly settle: number }
}

/**
 * One instance of the JavaScript engine. It runs one call at a time, and every run starts from its own memory image, so no call can
 * see another's writes.
 */
export class Sandbox {
  readonly #engine: Engine
  readonly #base: Base
  #instance: Instance
  /** High-water mark of the last run's memory. */
  #usedBytes = 0
  #startCpuMs = 0
  #isBroken = false
  #discardedBytes = 0

  private constructor(engine: Engine, base: Base, instance: Instance) {
    this.#engine = engine
    this.#base = base
    this.#instance = instance
  }

  static async open(flavor: Flavor = 'url'): Promise<Sandbox> {
    const engine = await compileEngine(SCRIPT_MEMORY_BYTES_MAX + WORN_BYTES, EXTENSIONS[flavor])
    const base = await makeBase(engine)
    return new Sandbox(engine, base, await Instance.restore(engine, base.snapshot))
  }

  /** Whether `renew` must be called before the next run. */
  get needsRenewal(): boolean {
    return this.#isBroken || this.#instance.memoryBytes > WORN_BYTES
  }

  /** Memory of the instance. */
  get memoryBytes(): number {
    return this.#instance.memoryBytes
  }

  /** CPU time since the start of the last run, in milliseconds. The kernel may update it only every few milliseconds. */
  get runCpuMs(): number {
    return threadCpuMs() - this.#startCpuMs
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

  /** Runs the top-level code of a script, once for all its calls. */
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
    return { type: 'compiled', image: captureImage(this.#instance.buffer, image.base), functions }
  }

  /** Calls functions of a compiled script. */
  call(run: RunInput): Outcome {
    return this.#enter(run, this.#base.entries.run)
  }

  /** Resumes a call that waits for a response. */
  resume(run: RunInput): Outcome {
    return this.#enter(run, this.#base.entries.settle)
  }

  #enter({ image, input, body, host, cpuMs }: RunInput, entry: number): Outcome {
    let outcome: Outcome | null = null
    const response: ScriptHost = (what, values) => {
      const [first, second] = values
      if (what === 'done') {
        outcome = { type: 'done', output: toText(first), body: second ?? null }
        return undefined
      }
      if (what === 'fail') {
        outcome ??= failed(toText(first).slice(0, REASON_CHARS_MAX), toText(second))
        return undefined
      }
      return host(what, values)
    }
    const fault = this.#run(image, { host: response, cpuMs }, (vm) => {
      const callee = vm.importHandle(entry)
      const given = body === null ? [] : [bodyHandle(vm, body)]
      vm.callFunction(callee, callee, vm.newString(input), ...given)
    })
    // The compiler does not see that `response` has set it.
    const ended = outcome as Outcome | null
    return (
      fault ?? ended ?? { type: 'waiting', image: captureImage(this.#instance.buffer, image.base) }
    )
  }

  /** Null: it ran to completion. */
  #run(
    image: Image,
    { host, cpuMs }: Pick<RunInput, 'host' | 'cpuMs'>,
    begin: (vm: QuickJS) => void,
  ): ScriptFault | null {
    const instance = this.#instance
    this.#startCpuMs = threadCpuMs()
    this.#usedBytes = instance.load(image, this.#usedBytes)
    const bytesBefore = instance.memoryBytes
    instance.host = host
    instance.deadline.cpuMs = this.#startCpuMs + cpuMs
    instance.deadline.notBeforeMs = performance.now() + cpuMs
    try {
      begin(instance.vm)
      instance.vm.executePendingJobs()
      return hasPassed(instance.deadline) ? failed(OUT_OF_TIME) : null
    } catch (error) {
      if (hasPassed(instance.deadline)) return failed(OUT_OF_TIME)
      const fault = toFault(error)
      if (fault !== null) return fault
      // The engine itself aborted, so its memory is inconsistent.
      this.#isBroken = true
      return failed('it exceeded its memory or stack limit')
    } finally {
      instance.host = AT_LOAD
      // The allocator knows only the memory of the image, and the pages that it has added since.
      if (instance.memoryBytes > bytesBefore) this.#usedBytes = instance.memoryBytes
    }
  }
}

/** The end of a run on the `threadCpuMs` clock, and its earliest time on the wall clock, which is cheaper to read. */
type Deadline = { cpuMs: number; notBeforeMs: number }

function hasPassed({ cpuMs, notBeforeMs }: Deadline): boolean {
  return performance.now() >= notBeforeMs && threadCpuMs() >= cpuMs
}

class Instance {
  readonly vm: QuickJS
  readonly #memory: WebAssembly.Memory
  readonly deadline: Deadline
  host: ScriptHost = AT_LOAD

  private constructor(vm: QuickJS, memory: WebAssembly.Memory, deadline: Deadline) {
    this.vm = vm
    this.#memory = memory
    this.deadline = deadline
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
    const deadline = { cpuMs: Infinity, notBeforeMs: Infinity }
    const vm = await open({
      ...engine,
      memoryLimit: SCRIPT_MEMORY_BYTES_MAX,
      maxStackSize: MAX_STACK_SIZE,
      interruptHandler: () => hasPassed(deadline),
      wasi: (given) => {
        memory = given
        // The engine must not write to the gateway's output.
        return { fd_write: () => 8 }
      },
    })
    if (memory === null) throw new Error('the script engine does not expose its memory')
    return new Instance(vm, memory, deadline)
  }

  get memoryBytes(): number {
    return this.#memory.buffer.byteLength
  }

  /** The host function that scripts call. */
  readonly ask = (what?: JSValueHandle, ...values: readonly JSValueHandle[]): JSValueHandle => {
    // The engine checks the clock every 10,000 steps, which is too rare if each step makes a host call.
    const response = hasPassed(this.deadline)
      ? { error: OUT_OF_TIME }
      : this.#callHost(what?.toString() ?? '', values.map(toScriptBody))
    if (response === undefined) return this.vm.getUndefined()
    return this.vm.newString('error' in response ? `!${response.error}` : `=${response.text}`)
  }

  /** An uncaught host exception would reveal our file paths to the script. */
  #callHost(what: string, values: readonly ScriptBody[]): HostResult {
    try {
      return this.host(what, values)
    } catch {
      return { error: `${what} cannot read its arguments` }
    }
  }

  get buffer(): ArrayBuffer {
    return this.#memory.buffer
  }

  /** Replaces all memory up to `usedBytes`. Returns the extent of the image's memory. */
  load(image: Image, usedBytes: number): number {
    const missing = image.memoryBytes - this.memoryBytes
    if (missing > 0) this.#memory.grow(Math.ceil(missing / PAGE_BYTES))
    loadImage(this.buffer, image, usedBytes)
    return image.memoryBytes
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
  return {
    snapshot: vm.snapshot(),
    image: captureBaseImage(instance.buffer),
    entries: { register, run, settle },
  }
}

function bodyHandle(vm: QuickJS, body: Uint8Array | string): JSValueHandle {
  if (typeof body === 'string') return vm.newString(body)
  if (!isUtf8(body)) return vm.newUint8Array(body)
  return vm.newString(Buffer.from(body.buffer, body.byteOffset, body.length).toString())
}

function toText(value: ScriptBody | undefined): string {
  return typeof value === 'string' ? value : ''
}

/** Anything other than strings and bytes becomes null. */
function toScriptBody(value: JSValueHandle): ScriptBody {
  if (value.isString) return value.toString()
  if (value.isUndefined || !value.isObject) return null
  return value.constructorName === 'Uint8Array' ? value.toUint8Array() : null
}

/** Null for an error that the script did not cause. */
function toFault(error: unknown): ScriptFault | null {
  if (!(error instanceof JSException)) return null
  const { name, message, stack = '' } = error
  error.dispose()
  return failed(`${name}: ${message}`.slice(0, REASON_CHARS_MAX), stack)
}

function failed(reason: string, stack = ''): ScriptFault {
  return { type: 'failed', reason, place: /\bscript:(\d+:\d+)/.exec(stack)?.[1] ?? '' }
}

/** CPU time of this thread, in milliseconds. */
function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

/** `TextEncoder` and `TextDecoder`, and `URL` and `URLSearchParams`. */
const EXTENSIONS = { plain: ['encoding'], url: ['url', 'encoding'] }

const MEMORY_SECTION = 5
const PAGE_BYTES = 64 * 1_024

/** Compiles the JavaScript engine. Its memory can never grow beyond `bytesMax`, regardless of its own accounting. */
async function compileEngine(bytesMax: number, extensions: readonly string[]): Promise<Engine> {
  const engine = await readPart('quickjs.wasm')
  const pagesMax = Math.ceil(bytesMax / PAGE_BYTES)
  return {
    wasm: await WebAssembly.compile(withMemoryMax(engine, pagesMax)),
    extensions: await Promise.all(
      extensions.map(async (name) => ({
        name,
        wasm: await WebAssembly.compile(await readPart(`${name}.so`)),
      })),
    ),
  }
}

function readPart(file: string): Promise<Uint8Array<ArrayBuffer>> {
  return readFile(new URL(import.meta.resolve(`quickjs-wasi/${file}`)))
}

/** Adds a maximum to a module's memory section, which specifies only the initial number of pages. */
function withMemoryMax(module: Uint8Array, pagesMax: number): Uint8Array<ArrayBuffer> {
  // After the magic number and the version.
  for (let at = 8; at < module.length;) {
    const size = readNumber(module, at + 1)
    const end = size.end + size.value
    if (module[at] === MEMORY_SECTION) {
      // One memory, without a maximum: 1, 0, pages.
      if (module[size.end] !== 1 || module[size.end + 1] !== 0) break
      const pages = readNumber(module, size.end + 2).value
      const memory = [1, 1, ...numberBytes(pages), ...numberBytes(pagesMax)]
      const section = Buffer.from([MEMORY_SECTION, ...numberBytes(memory.length), ...memory])
      return Buffer.concat([module.subarray(0, at), section, module.subarray(end)])
    }
    at = end
  }
  throw new Error('the script engine has no memory section that can be limited')
}

/** Reads a LEB128 number: seven bits per byte, least significant first. */
function readNumber(
  bytes: Uint8Array,
  at: number,
): { readonly value: number; readonly end: number } {
  let value = 0
  for (let shift = 0; ; shift += 7) {
    const byte = bytes[at++] ?? 0
    value += (byte & 0x7f) * 2 ** shift
    if (byte < 0x80) return { value, end: at }
  }
}

function numberBytes(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...numberBytes(value >>> 7)]
}
