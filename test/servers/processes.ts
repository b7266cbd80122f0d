import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isRoot } from '../install/debian.ts'
import { systemProgramOf } from '../install/recipe.ts'

const START_MS_MAX = 180_000
const STOP_MS_MAX = 10_000
const OUTPUT_LINES_MAX = 20

/** The user `nobody`, but with access to root's files. Without the secure bit, access(2) ignores the capability. */
const AS_NOBODY = [
  ['--reuid=65534', '--regid=65534', '--clear-groups'],
  ['--inh-caps=+dac_override', '--ambient-caps=+dac_override', '--securebits=+no_setuid_fixup'],
].flat()

type Arguments = readonly (string | number)[]

type Options = {
  readonly env?: Readonly<Record<string, string>>
  readonly stopSignal?: NodeJS.Signals
  /** If this process is root, the program runs as `nobody`. */
  readonly refusesRoot?: boolean
}

type ServeOptions = Options & {
  /** A TCP port that must accept connections, or a URL that must return a 2xx status. */
  readonly ready: number | string
  /** The other processes keep running when this one ends. For cluster members, which tests may kill. */
  readonly mayEnd?: boolean
}

type Started = {
  readonly child: ChildProcess
  readonly exit: Promise<unknown>
  readonly stopSignal: NodeJS.Signals
}

/** The processes of one server. None of them outlives `stop`, or this process. */
export class Processes {
  readonly #log: string
  readonly #started: Started[] = []
  readonly #ended = Promise.withResolvers<string>()
  #isStopped = false

  /** The output of the processes goes to `output.log` in `dir`. */
  constructor(dir: string) {
    this.#log = join(dir, 'output.log')
  }

  /** Resolves to a message when a server exits unexpectedly. */
  get ended(): Promise<string> {
    return this.#ended.promise
  }

  /** Runs a command to completion. Throws with its output if it fails. */
  async run(command: string, args: Arguments, options: Options = {}): Promise<void> {
    const { child, exit } = this.#spawn(command, args, options)
    await exit
    if (child.exitCode !== 0) throw this.#errorOf(`${command} failed`)
  }

  /** Starts a server, waits until it is ready, and returns its process id. Throws with its output if it ends or times out. */
  async serve(command: string, args: Arguments, options: ServeOptions): Promise<number> {
    const { child, exit } = this.#spawn(command, args, options)
    const report = (): void => {
      if (!this.#isStopped) this.#ended.resolve(this.#errorOf(`${command} ended`).message)
    }
    // `report` handles both outcomes.
    if (options.mayEnd !== true) void exit.then(report, report)
    await this.until(command, async () => hasEnded(child) || (await responds(options.ready)), 50)
    if (hasEnded(child) || child.pid === undefined) throw this.#errorOf(`${command} did not start`)
    return child.pid
  }

  /** Polls `isReady` until it is true. Throws with the output of the processes after three minutes, or after `stop`. */
  async until(what: string, isReady: () => Promise<boolean>, intervalMs = 200): Promise<void> {
    const deadline = performance.now() + START_MS_MAX
    while (!(await isReady())) {
      if (this.#isStopped) throw new Error('stopped')
      if (performance.now() > deadline) throw this.#errorOf(`timed out waiting for ${what}`)
      await sleep(intervalMs)
    }
  }

  /** Repeats a command until it succeeds, within the limits of `until`. */
  retry(command: string, args: Arguments): Promise<void> {
    return this.until(command, () => succeeds(this.run(command, args)))
  }

  /** Stops the processes in reverse order, and kills any children that they leave behind. */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const { child, exit, stopSignal } of this.#started.toReversed()) {
      if (child.pid === undefined) continue
      if (!hasEnded(child)) child.kill(stopSignal)
      await Promise.race([exit, sleep(STOP_MS_MAX, null, { ref: false })])
      try {
        process.kill(-child.pid, 'SIGKILL')
      } catch {
        // The whole process group has ended.
      }
    }
  }

  // Each process leads a group, so that `stop` reaches its children. setpriv stops it if this process is killed.
  #spawn(command: string, args: Arguments, options: Options): Started {
    if (this.#isStopped) throw new Error('stopped')
    const { env, refusesRoot = false, stopSignal = 'SIGTERM' } = options
    const user = refusesRoot && isRoot() ? AS_NOBODY : []
    const program = command.includes('/') ? command : (systemProgramOf(command) ?? command)
    const words = [...user, `--pdeathsig=${stopSignal.slice(3)}`, program, ...args.map(String)]
    const output = openSync(this.#log, 'a')
    const child = spawn('setpriv', words, {
      detached: true,
      env: { ...process.env, ...env },
      stdio: ['ignore', output, output],
    })
    closeSync(output)
    const started = { child, exit: once(child, 'exit'), stopSignal }
    this.#started.push(started)
    return started
  }

  #errorOf(event: string): Error {
    const lines = readFileSync(this.#log, 'utf8').trim().split('\n').slice(-OUTPUT_LINES_MAX)
    return new Error(`${event}. Last output:\n${lines.join('\n')}`)
  }
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null
}

async function responds(ready: number | string): Promise<boolean> {
  if (typeof ready === 'string') return (await fetch(ready).catch(() => null))?.ok ?? false
  const socket = connect(ready, '127.0.0.1')
  return succeeds(once(socket, 'connect')).finally(() => socket.destroy())
}

function succeeds(attempt: Promise<unknown>): Promise<boolean> {
  return attempt.then(
    () => true,
    () => false,
  )
}
