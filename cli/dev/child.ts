import { spawn, type ChildProcess } from 'node:child_process'
import { open, readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { findEntryPoint } from '#shared/registry/entry-file.ts'

/** Log lines to show if a process did not start. */
const TAIL_LINES = 15

/** Describes how a process ended. */
export type ExitDescription = string

/**
 * A `raftway` process started by this one. It has its own process group, so Ctrl-C reaches only this process, which
 * then stops the others in order. Through the IPC channel it notices if this process dies.
 */
export class DevChild {
  readonly name: string
  /** The command line without the program: `server start --name n1 …`. */
  readonly args: readonly string[]
  readonly logFile: string
  /** Resolves when the process has ended. */
  readonly ended: Promise<ExitDescription>
  readonly #process: ChildProcess
  #isRunning = true

  private constructor(
    start: { readonly name: string; readonly args: readonly string[]; readonly logFile: string },
    child: ChildProcess,
  ) {
    this.name = start.name
    this.args = start.args
    this.logFile = start.logFile
    this.#process = child
    this.ended = new Promise((resolve) => {
      const end = (ending: ExitDescription): void => {
        this.#isRunning = false
        resolve(ending)
      }
      child.once('error', (error) => end(`could not be started: ${error.message}`))
      child.once('exit', (code, signal) =>
        end(signal === null ? `exited with code ${code}` : `was killed by ${signal}`),
      )
    })
  }

  /** Starts `raftway ARGS`. Appends its output to `logFile`. */
  static async start(start: {
    readonly name: string
    readonly args: readonly string[]
    readonly logFile: string
  }): Promise<DevChild> {
    const log = await open(start.logFile, 'a')
    try {
      const child = spawn(
        process.execPath,
        [fileURLToPath(findEntryPoint('main')), ...start.args],
        {
          // Results, such as a node's first token, are for humans and do not belong in a log file.
          stdio: ['ignore', 'ignore', log.fd, 'ipc'],
          detached: true,
          env: childEnvironment(),
        },
      )
      return new DevChild(start, child)
    } finally {
      await log.close()
    }
  }

  get pid(): number {
    return this.#process.pid ?? 0
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#isRunning) this.#process.kill(signal)
  }

  /** Returns the last lines of the log. */
  async logTail(): Promise<string> {
    const text = await readFile(this.logFile, 'utf8').catch(() => '')
    return text.trimEnd().split('\n').slice(-TAIL_LINES).join('\n')
  }
}

/**
 * Returns this environment without the RAFTWAY_ options of `raftway dev`, except its plugins. With two memory arenas, each
 * process takes 10 MB less.
 */
function childEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('RAFTWAY_') || name === 'RAFTWAY_PLUGINS',
  )
  return { MALLOC_ARENA_MAX: '2', ...Object.fromEntries(kept), RAFTWAY_PARENT: 'ipc' }
}
