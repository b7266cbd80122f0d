import { fork, type ChildProcess } from 'node:child_process'
import { RaftwayError } from '../../base/errors.ts'
import { TenantQueue } from '../../process/tenant-queue.ts'
import { entryFile, withModules } from '../../registry/entry-file.ts'
import type { CompileRequest, CompileResult, FromCompiler } from './protocol.ts'

/** Size of the requests of one team that wait for their documents to be compiled. More get 503. @limit Definitions */
const DOCUMENTS_WAITING_BYTES_MAX = 64 * 1_024 * 1_024
/** What a request counts as, at least. */
const REQUEST_BYTES_MIN = DOCUMENTS_WAITING_BYTES_MAX / 256
/** The process exits after being idle for this long. Starting it takes half a second. */
const IDLE_MS = 10_000

/** Who waits for a definition. Tenants take turns. `bytes` is the memory that the request holds meanwhile. */
export type Requester = { readonly tenant: string; readonly bytes: number }

/** Runs `compile-process.ts` while there is work for it, with one definition at a time. */
export class Compiler {
  readonly #queue = new TenantQueue(DOCUMENTS_WAITING_BYTES_MAX)
  #process: ChildProcess | null = null
  #idleTimer: NodeJS.Timeout | undefined

  /** Rejects with OVERLOADED if too much of the tenant is waiting, or if the process fails for another reason than a limit. */
  async compile(request: CompileRequest, { tenant, bytes }: Requester): Promise<CompileResult> {
    const weight = Math.max(bytes, REQUEST_BYTES_MIN)
    const result = this.#queue.add(tenant, weight, () =>
      this.#run(request).finally(() => this.#rest()),
    )
    if (result !== null) return result
    const detail = `Your team's requests that wait for their documents to be compiled exceed ${DOCUMENTS_WAITING_BYTES_MAX} bytes (DOCUMENTS_WAITING_BYTES_MAX): send fewer at a time.`
    throw new RaftwayError('OVERLOADED', detail)
  }

  async #run(request: CompileRequest): Promise<CompileResult> {
    clearTimeout(this.#idleTimer)
    const child = this.#process?.connected === true ? this.#process : await this.#start()
    child.ref()
    child.channel?.ref()
    // If it fails, the process has ended, which `receive` reports.
    child.send(request, () => {})
    const message = await receive(child)
    if ('result' in message) {
      if (message.isSpent) this.#stop()
      return message.result
    }
    this.#stop()
    // V8 aborts, or the kernel kills, a process that cannot get memory.
    if (/^SIG(?:ABRT|TRAP|KILL)$/.test(message.state)) return { type: 'exceeded', limit: 'memory' }
    throw failed(message.state)
  }

  async #start(): Promise<ChildProcess> {
    const { main, argv } = withModules(entryFile('./compile-thread.ts', import.meta.url))
    const child = fork(entryFile('./compile-process.ts', import.meta.url), [main.href, ...argv], {
      serialization: 'advanced',
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    // `receive` reports errors. An idle process has nobody to report them to.
    child.on('error', () => {})
    const message = await receive(child)
    if ('state' in message && message.state !== 'ready') throw failed(message.state)
    return (this.#process = child)
  }

  #rest(): void {
    this.#process?.unref()
    this.#process?.channel?.unref()
    this.#idleTimer = setTimeout(() => this.#stop(), IDLE_MS).unref()
  }

  #stop(): void {
    this.#process?.kill('SIGKILL')
    this.#process = null
  }
}

/** Resolves with the next message of the process, or with the reason why it has ended. */
function receive(child: ChildProcess): Promise<FromCompiler> {
  return new Promise((resolve) => {
    const end = (result: FromCompiler): void => {
      child.off('message', end).off('exit', onExit).off('error', onError)
      resolve(result)
    }
    const onExit = (code: number | null, signal: string | null): void =>
      end({ state: signal ?? `exit code ${code}` })
    const onError = ({ message }: Error): void => end({ state: message })
    child.on('message', end).on('exit', onExit).on('error', onError)
  })
}

function failed(reason: string): RaftwayError {
  const detail = `The process that compiles documents has ended (${reason}): try again, or see the log.`
  return new RaftwayError('OVERLOADED', detail)
}
