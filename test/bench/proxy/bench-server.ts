// A server under load: one process on one core, and its processor time.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { freePort } from '../../free-port.ts'
import { answersOk, cpuUsOf, privateMb, residentMb } from '../gateway/observed.ts'
import { eventually } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'

/** Some peers take a while to read 100,000 routes. */
const START_MS_MAX = 60_000

/** Ports and directory for a new server. */
export type Place = {
  readonly dir: string
  readonly port: number
  /** The TLS port, if the server supports TLS. */
  readonly tlsPort: number
}

/** One process with its processor time. */
export class BenchServer {
  readonly name: string
  readonly port: number
  readonly tlsPort: number
  readonly #child: ChildProcess
  readonly #dir: string

  private constructor(name: string, child: ChildProcess, place: Place) {
    this.name = name
    this.port = place.port
    this.tlsPort = place.tlsPort
    this.#child = child
    this.#dir = place.dir
  }

  /** Processor time used so far, in microseconds. */
  cpuUs(): number {
    return cpuUsOf(this.#child.pid ?? 0)
  }

  /** Resident memory, in MB. */
  residentMb(): number {
    return residentMb(this.#child.pid ?? 0)
  }

  /** Resident memory that it shares with no other process, in MB. */
  privateMb(): number {
    return privateMb(this.#child.pid ?? 0)
  }

  async close(): Promise<void> {
    const ended = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    await ended
    await rm(this.#dir, { recursive: true })
  }

  /**
   * Starts a program on a core, and waits until `path` responds. `prepare` writes the needed files and returns the
   * arguments.
   */
  static async start(
    name: string,
    core: 0 | 1 | '0,1',
    path: string,
    prepare: (place: Place) => Promise<readonly string[]> | readonly string[],
  ): Promise<BenchServer> {
    const dir = temporaryFolder()
    const place = { dir, port: await freePort(), tlsPort: await freePort() }
    const command = await prepare(place)
    const child = spawn('taskset', ['-c', String(core), ...command], {
      stdio: ['ignore', 'ignore', 'inherit'],
      cwd: dir,
      env: { ...process.env, HOME: dir, XDG_CONFIG_HOME: dir, XDG_DATA_HOME: dir },
    })
    const server = new BenchServer(name, child, place)
    const url = `http://127.0.0.1:${place.port}${path}`
    const serves = async () => (child.exitCode === null ? await answersOk(url) : true) || null
    try {
      await eventually(`${name} serves`, serves, START_MS_MAX)
      if (child.exitCode !== null) throw new Error(`${name} has ended with ${child.exitCode}`)
      return server
    } catch (error) {
      if (child.exitCode === null) child.kill('SIGKILL')
      throw error
    }
  }
}
