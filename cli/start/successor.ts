// The messages between a gateway and the process that replaces it. They may be of different releases.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import type { Inheritance } from '#gateway/main.ts'
import { describeError } from '#shared/base/errors.ts'
import { asObject } from '#shared/text/json.ts'
import { VERSION } from '#shared/base/version.ts'
import { GIVEN_PLUGINS } from '../parse/plugins-option.ts'

/** Marks a process that a reload has started. */
const MARK = 'RAFTWAY_RELOAD'
/** How long the new process may take to serve. systemd waits 90 s for a reload. */
const START_MS_MAX = 60_000
/** Stdin, stdout, stderr and the channel come before the sockets. */
const STDIO = ['ignore', 'inherit', 'inherit', 'ipc'] as const

/** A new process that serves. */
export type Successor = {
  readonly child: ChildProcess
  readonly pid: number
  readonly version: string
}

/** The process that this one replaces. */
export type Predecessor = {
  readonly inheritance: Inheritance
  /** Resolves with its process id when it exits. */
  readonly ended: Promise<number>
  /** Reports that this process serves, or why it cannot. Never rejects. */
  report(failure: string | null): Promise<void>
}

/**
 * Starts the program that is now installed at the path of this one, with the same command line, and passes the sockets to it.
 * Resolves when it serves. If it fails, takes too long or `signal` aborts, rejects with the reason after it has ended.
 */
export async function startSuccessor(given: Inheritance, signal: AbortSignal): Promise<Successor> {
  const fds = [given.status, ...given.sockets].map(({ fd }) => fd)
  const inheritance: Inheritance = {
    ...given,
    status: { ...given.status, fd: STDIO.length },
    sockets: given.sockets.map((socket, at) => ({ ...socket, fd: STDIO.length + 1 + at })),
  }
  signal.throwIfAborted()
  const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
    stdio: [...STDIO, ...fds],
    // Under npm, a process stops when its parent does.
    env: { ...process.env, ...GIVEN_PLUGINS, npm_lifecycle_event: undefined, [MARK]: 'on' },
  })
  const closed = once(child, 'close')
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const fail = (reason: string): void => reject(new Error(reason))
  const onAbort = (): void => fail('the gateway was stopped')
  const timer = setTimeout(fail, START_MS_MAX, `it did not serve within ${START_MS_MAX / 1_000} s`)
  signal.addEventListener('abort', onAbort)
  closed.then(
    ([code, name]) => fail(`it ended with ${String(name ?? `exit code ${String(code)}`)}`),
    (error: unknown) => fail(describeError(error)),
  )
  child.once('message', (message) => {
    const { failure, version } = asObject(message)
    if (typeof failure === 'string') fail(failure)
    else resolve(String(version))
  })
  try {
    // If this fails, the process has ended.
    child.send(inheritance, () => {})
    const version = await promise
    child.unref()
    child.channel?.unref()
    return { child, pid: child.pid ?? 0, version }
  } catch (error) {
    child.kill('SIGKILL')
    await closed.catch(() => {})
    throw error
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', onAbort)
  }
}

/** Whether a reload has started this process. Call it before `findPredecessor`. */
export function hasPredecessor(): boolean {
  return process.env[MARK] !== undefined && process.connected
}

/** Returns the process that this one replaces, or null after an ordinary start. */
export async function findPredecessor(): Promise<Predecessor | null> {
  const isReload = hasPredecessor()
  delete process.env[MARK]
  if (!isReload) return null
  const { ppid } = process
  const ended = new Promise<number>((resolve) => process.once('disconnect', () => resolve(ppid)))
  const [inheritance] = (await once(process, 'message')) as [Inheritance] // Only `startSuccessor` sends it.
  process.channel?.unref()
  return {
    inheritance,
    ended,
    report: (failure) =>
      new Promise((resolve) => void process.send?.({ failure, version: VERSION }, () => resolve())),
  }
}
