import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Redis } from 'ioredis'
import { RedisLimits } from '../redis-limits.ts'
import { RedisLink } from '../redis-link.ts'
import { parseLimitsUrl, type RedisSettings } from '../options.ts'
import { Invalid } from '#shared/process/options.ts'
import { Random } from '#shared/base/random.ts'
import { freePort } from '#test/free-port.ts'
import { pathOf } from '#test/programs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

/** How to run a server. `config` is the text of its file, which a Sentinel requires. */
export type ServerOptions = {
  readonly program?: 'redis-server' | 'valkey-server' | 'old-redis'
  readonly args?: readonly string[]
  readonly config?: string
}

/** Parses the value of `--redis`. The timeout is longer than that of gateways, because tests share their machine. */
export function settingsOf(url: string, answerMs = 5_000): RedisSettings {
  const location = parseLimitsUrl(url)
  if (location instanceof Invalid) throw new Error(location.reason)
  return { ...location, answerMs }
}

/** A redis-server for tests, without persistence. */
export class RedisServer {
  readonly port: number
  readonly #directory: string
  readonly #options: ServerOptions
  #child: ChildProcess | null = null
  #client: Redis | null = null

  private constructor(port: number, directory: string, options: ServerOptions) {
    this.port = port
    this.#directory = directory
    this.#options = options
  }

  /** Uses a free port. */
  static open(...args: readonly string[]): Promise<RedisServer> {
    return RedisServer.openWith({ args })
  }

  static async openWith(options: ServerOptions): Promise<RedisServer> {
    const directory = temporaryFolder()
    await writeFile(join(directory, 'server.conf'), options.config ?? '')
    const server = new RedisServer(await freePort(), directory, options)
    await server.start()
    return server
  }

  get settings(): RedisSettings {
    return settingsOf(this.url)
  }

  get url(): string {
    return `redis://127.0.0.1:${this.port}`
  }

  /** A client without a password, for the test itself. */
  get client(): Redis {
    this.#client ??= new Redis({ port: this.port, protocol: 2, retryStrategy: () => 20 }).on(
      'error',
      () => {},
    )
    return this.#client
  }

  /** Starts the server, or restarts it on the same port. */
  async start(): Promise<void> {
    const { program = 'redis-server', args: more = [] } = this.#options
    const args = ['--port', `${this.port}`, '--bind', '127.0.0.1', '--save', '']
    const child = spawn(pathOf(program), ['./server.conf', ...args, ...more], {
      cwd: this.#directory,
    })
    this.#child = child
    let output = ''
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    child.stdout.on('data', (data: Buffer) => {
      output += data.toString()
      if (/Ready to accept connections|Sentinel ID is/.test(output)) resolve()
    })
    child.on('exit', () => reject(new Error(`redis-server ended: ${output}`)))
    await promise
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(signal)
  }

  async kill(): Promise<void> {
    const child = this.#child
    if (child === null || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await ended
  }

  async close(): Promise<void> {
    this.#client?.disconnect()
    await this.kill()
  }
}

/** A worker's side of a Redis. */
export type TestLimits = {
  readonly limits: RedisLimits
  /** The reported problems in order. Null: it works again. */
  readonly troubles: readonly (string | null)[]
}

/** Limits that the Redis counts. */
export async function limitsOf(
  settings: RedisSettings,
  more: { readonly epochMs?: () => number; readonly leaseMs?: number } = {},
): Promise<TestLimits> {
  const { epochMs = null, leaseMs = 15_000 } = more
  const troubles: (string | null)[] = []
  const link = new RedisLink(settings, {
    random: new Random(1),
    onTrouble: (trouble) => troubles.push(trouble),
  })
  await link.opened(5_000)
  owners += 1
  return { limits: new RedisLimits({ link, owner: `w${owners}-`, epochMs, leaseMs }), troubles }
}

let owners = 0
