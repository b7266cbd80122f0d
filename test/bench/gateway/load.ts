// Puts load on a gateway, and measures its cost. The gateway is a process on one core. Load and target share the
// process of the bench on the other.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import type { PluginSet } from '#shared/registry/schema.ts'
import { freePort } from '../../free-port.ts'
import { eventually } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { cpuUsOf, threadCpuUsOf } from './observed.ts'

const RAFTWAY = join(import.meta.dirname, '../../../bin/raftway.js')
const BODY = `${'x'.repeat(96)}END\n`
const RESPONSE = `HTTP/1.1 200 OK\r\nContent-Length: ${BODY.length}\r\nContent-Type: text/plain\r\n\r\n${BODY}`
const CONNECTIONS = 64
const ROUTES = 100

/** A target that responds to every request with the same 100 bytes. */
export class BareTarget {
  readonly #server: Server

  private constructor(server: Server) {
    this.#server = server
  }

  static async open(): Promise<BareTarget> {
    const server = createServer((socket) => {
      socket.setNoDelay(true)
      socket.on('error', () => {})
      socket.on('data', (data: Buffer) => {
        if (data.at(-1) === 10) socket.write(RESPONSE)
      })
    })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return new BareTarget(server)
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  close(): void {
    this.#server.close()
  }
}

/** The API of the bench: `ROUTES` routes to one target. */
export function benchApi(targetUrl: string, plugins: PluginSet = {}) {
  const routes = Array.from({ length: ROUTES }, (_, at) => ({ path: `/route-${at}/` }))
  const spec = { routes, upstream: { targets: [{ url: targetUrl }] }, plugins }
  return { kind: 'Api' as const, name: 'bench', spec }
}

/** A gateway with one worker and `ROUTES` routes, pinned to the first core if `taskset` exists. */
export class BenchGateway {
  readonly #child: ChildProcess
  readonly #dir: string
  readonly port: number
  readonly statusUrl: string

  private constructor(parts: {
    readonly child: ChildProcess
    readonly dir: string
    readonly port: number
    readonly statusUrl: string
  }) {
    this.#child = parts.child
    this.#dir = parts.dir
    this.port = parts.port
    this.statusUrl = parts.statusUrl
  }

  /** `env`: variables in addition to those of this process. `plugins`: those of all routes. */
  static async open(
    targetUrl: string,
    options: readonly string[],
    env: Readonly<Record<string, string>> = {},
    plugins: PluginSet = {},
  ): Promise<BenchGateway> {
    const dir = temporaryFolder()
    await mkdir(join(dir, 'definitions', 'api'), { recursive: true })
    const definition = { ...benchApi(targetUrl, plugins), revision: 1, createdRevision: 1 }
    const file = join(dir, 'definitions', 'api', 'bench.json')
    await writeFile(file, JSON.stringify(definition))
    return BenchGateway.#start(dir, ['--definitions', join(dir, 'definitions'), ...options], env)
  }

  /** Starts one that gets its config from a node. */
  static async watching(controlUrl: string): Promise<BenchGateway> {
    const dir = temporaryFolder()
    return BenchGateway.#start(dir, ['--control', controlUrl], {})
  }

  static async #start(
    dir: string,
    options: readonly string[],
    env: Readonly<Record<string, string>>,
  ): Promise<BenchGateway> {
    const [port, status] = [await freePort(), await freePort()]
    const args = [RAFTWAY, 'gateway', 'start', '--workers', '1', '--log-level', 'error']
    args.push('--data-dir', join(dir, 'data'))
    args.push('--http', `127.0.0.1:${port}`, '--status', `127.0.0.1:${status}`, ...options)
    const child = spawn('taskset', ['-c', '0', process.execPath, ...args], {
      stdio: ['ignore', 'ignore', 'inherit'],
      cwd: dir,
      env: { ...process.env, ...env },
    })
    const statusUrl = `http://127.0.0.1:${status}`
    await eventually(
      'the gateway serves',
      async () => (await fetch(`${statusUrl}/readyz`)).ok || null,
    )
    return new BenchGateway({ child, dir, port, statusUrl })
  }

  /** Processor time used so far, in microseconds. */
  cpuUs(): number {
    return cpuUsOf(this.#child.pid ?? 0)
  }

  /** Returns a clock for the worker: the processor time, in microseconds, of the thread that has used most so far. */
  workerClock(): () => number {
    const read = () => threadCpuUsOf(this.#child.pid ?? 0)
    const worker = [...read()].toSorted(([, a], [, b]) => b - a)[0]?.[0] ?? ''
    return () => read().get(worker) ?? NaN
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name)
  }

  async close(): Promise<void> {
    const ended = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    await ended
    await rm(this.#dir, { recursive: true })
  }
}

/**
 * Sends requests over keep-alive connections, one at a time on each, spread over the routes. Resolves when all have
 * responses.
 */
export async function load(
  port: number,
  requests: number,
  connections = CONNECTIONS,
): Promise<void> {
  let left = requests
  const client = async (at: number): Promise<void> => {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    socket.setNoDelay(true)
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    socket.on('error', reject)
    const next = (): void => {
      if (left <= 0) {
        socket.destroy()
        resolve()
        return
      }
      left -= 1
      ask(socket, (at + left) % ROUTES)
    }
    socket.on('data', (data: Buffer) => {
      if (data.toString('latin1', Math.max(0, data.length - 4)) === 'END\n') next()
    })
    next()
    await promise
  }
  await Promise.all(Array.from({ length: connections }, (_, at) => client(at)))
}

/** Endless requests over keep-alive connections, one at a time on each. */
export type OpenLoad = {
  /** Responses so far. */
  readonly answers: number
  /** Stops the load. Returns how many responses were not 200 or incomplete. */
  stop(): Promise<number>
}

/** Starts a load on the first `routes` routes. */
export async function openLoad(port: number, routes: number): Promise<OpenLoad> {
  const sockets = Array.from({ length: CONNECTIONS }, () => connect(port, '127.0.0.1'))
  await Promise.all(sockets.map((socket) => once(socket, 'connect')))
  let [answers, failures, isOver] = [0, 0, false]
  const ended = sockets.map((socket, at) => {
    socket.setNoDelay(true)
    const next = (): void => {
      if (isOver) socket.destroy()
      else ask(socket, (at + answers) % routes)
    }
    socket.on('error', () => {})
    socket.on('data', (data: Buffer) => {
      if (data.toString('latin1', Math.max(0, data.length - 4)) !== 'END\n') return
      answers++
      if (!data.toString('latin1', 0, 12).endsWith(' 200')) failures++
      next()
    })
    socket.on('close', () => {
      if (!isOver) failures++
    })
    next()
    return once(socket, 'close')
  })
  return {
    get answers() {
      return answers
    },
    async stop() {
      isOver = true
      await Promise.all(ended)
      return failures
    },
  }
}

function ask(socket: Socket, route: number): void {
  socket.write(
    `GET /route-${route}/x?page=2 HTTP/1.1\r\nHost: bench.test\r\nUser-Agent: bench/1.0\r\nAccept: */*\r\n\r\n`,
  )
}
