// Real processes for tests. They run the command of the checkout, and are ended by process id.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readdir, readFile, rm } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { request } from 'undici'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { LAUNCHER } from './command.ts'

export type Json = Record<string, unknown>

/** Makes one JSON call, and parses the body whatever the status. */
export async function call(
  url: string,
  method = 'GET',
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<{ status: number; body: Json; headers: Record<string, unknown> }> {
  const answer = await request(url, {
    method: method as 'GET',
    headers: body === undefined ? headers : { 'content-type': 'application/json', ...headers },
    body: body === undefined ? null : JSON.stringify(body),
    headersTimeout: 60_000,
    bodyTimeout: 60_000,
  })
  const text = await answer.body.text()
  return {
    status: answer.statusCode,
    body: text === '' ? {} : (JSON.parse(text) as Json),
    headers: answer.headers,
  }
}

/** A process of the project. `start` restarts it with the same options. */
export class Process {
  readonly name: string
  readonly url: string
  readonly dataDir: string
  readonly args: readonly string[]
  readonly #env: NodeJS.ProcessEnv
  /** The command to run. Benchmarks set that of another checkout. */
  launcher = LAUNCHER
  output = ''
  #child: ChildProcess | null = null

  constructor(
    name: string,
    url: string,
    dataDir: string,
    args: readonly string[],
    env: NodeJS.ProcessEnv = {},
  ) {
    this.name = name
    this.url = url
    this.dataDir = dataDir
    this.args = args
    this.#env = env
  }

  get pid(): number {
    return this.#child?.pid ?? 0
  }

  /** Null while the process runs, and if a signal ended it. */
  get exitCode(): number | null {
    return this.#child?.exitCode ?? null
  }

  get isRunning(): boolean {
    return this.#child !== null && this.#child.exitCode === null && this.#child.signalCode === null
  }

  /** `more` are options for this start only. */
  start(more: readonly string[] = []): void {
    const child = spawn(process.execPath, [this.launcher, ...this.args, ...more], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...this.#env },
    })
    const take = (chunk: Buffer) => {
      this.output += chunk.toString()
      // A busy node logs a lot. Old output is dropped from time to time, not with every line.
      if (this.output.length > 400_000) this.output = this.output.slice(-200_000)
    }
    child.stdout.on('data', take)
    child.stderr.on('data', take)
    this.#child = child
  }

  /** Sends a signal that does not end the process. */
  signal(signal: 'SIGSTOP' | 'SIGCONT' | 'SIGHUP'): void {
    if (this.isRunning) this.#child?.kill(signal)
  }

  /** Kills the process without waiting. For use while the test process exits. */
  killNow(): void {
    if (this.isRunning) this.#child?.kill('SIGKILL')
  }

  /** Sends a signal and waits for the end. Returns the exit code, or null if the signal ended the process. */
  async kill(signal: NodeJS.Signals): Promise<number | null> {
    const child = this.#child
    if (child === null || !this.isRunning) return child?.exitCode ?? null
    const ended = once(child, 'exit')
    child.kill(signal)
    const [code] = (await ended) as [number | null]
    return code
  }

  async ready(timeoutMs = 60_000): Promise<void> {
    await eventually(
      `${this.name} is ready`,
      async () => {
        if (!this.isRunning) throw new Error(`${this.name} ended:\n${this.output.slice(-4_000)}`)
        return (await call(`${this.url}/readyz`)).status === 200 ? true : null
      },
      timeoutMs,
    )
  }
}

/** How one node of a fleet is reached and run. */
export type NodePlan = {
  readonly apiPort: number
  /** HOST:PORT of its peer port. */
  readonly peer: string
  /** Options other than its name, directory and addresses. */
  readonly options: readonly string[]
  readonly scheme?: 'http' | 'https'
  /** Default: a folder of the fleet. */
  readonly dataDir?: string | undefined
  readonly env?: NodeJS.ProcessEnv | undefined
}

/** The nodes, gateways and targets of one test. `close` ends all of them. */
export class Fleet {
  readonly dir = temporaryFolder()
  readonly nodes: Process[] = []
  readonly gateways: (Process & { traffic: string })[] = []
  readonly #targets: Server[] = []
  /** The command that new nodes and gateways run. */
  launcher = LAUNCHER
  #peers: string[] = []

  /** Starts `count` fresh nodes that form a cluster, and waits until they serve. */
  async form(count: number, options: readonly string[] = []): Promise<void> {
    await this.addFounders(count, options)
    for (const node of this.nodes) node.start()
    await Promise.all(this.nodes.map((node) => node.ready()))
  }

  /** Adds `count` nodes that will form a cluster, without starting them. */
  async addFounders(
    count: number,
    options: readonly string[],
    scheme: 'http' | 'https' = 'http',
  ): Promise<void> {
    const ports = await Promise.all(Array.from({ length: count * 2 }, freePort))
    this.#peers = ports.slice(0, count).map((port) => `127.0.0.1:${port}`)
    for (const [at, peer] of this.#peers.entries()) {
      const apiPort = ports[count + at] ?? 0
      this.addNode({ apiPort, peer, scheme, options: [...this.#joinOptions(), ...options] })
    }
  }

  /** Adds a node without starting it. Nodes are named n1, n2 and so on. */
  addNode({ apiPort, peer, options, scheme = 'http', dataDir, env }: NodePlan): Process {
    const name = `n${this.nodes.length + 1}`
    const api = `127.0.0.1:${apiPort}`
    dataDir ??= join(this.dir, name)
    const args = ['server', 'start', '--name', name, '--data-dir', dataDir]
    args.push('--api', api, '--peer', peer, ...options)
    const node = new Process(name, `${scheme}://${api}`, dataDir, args, env)
    node.launcher = this.launcher
    this.nodes.push(node)
    return node
  }

  /** Starts one more node with the same options as the others. */
  async another(options: readonly string[] = []): Promise<Process> {
    const peer = `127.0.0.1:${await freePort()}`
    const apiPort = await freePort()
    const node = this.addNode({ apiPort, peer, options: [...this.#joinOptions(), ...options] })
    node.start()
    return node
  }

  async gateway(
    options: readonly string[] = [],
    nodes: readonly Process[] = this.nodes,
    env: NodeJS.ProcessEnv = {},
  ): Promise<Process & { traffic: string }> {
    const http = await freePort()
    const status = await freePort()
    const name = `gw${this.gateways.length + 1}`
    const dataDir = join(this.dir, name)
    const control = nodes.map((node) => node.url).join(',')
    const args = [
      'gateway',
      'start',
      '--name',
      name,
      '--http',
      `127.0.0.1:${http}`,
      '--status',
      `127.0.0.1:${status}`,
    ]
    args.push(
      '--data-dir',
      dataDir,
      ...(options.includes('--workers') ? [] : ['--workers', '1']),
      ...(control === '' ? [] : ['--control', control]),
      ...options,
    )
    const gateway = Object.assign(
      new Process(name, `http://127.0.0.1:${status}`, dataDir, args, env),
      {
        traffic: `http://127.0.0.1:${http}`,
        launcher: this.launcher,
      },
    )
    this.gateways.push(gateway)
    gateway.start()
    return gateway
  }

  /** Starts a target that responds with its name and the requested path. */
  async target(name: string): Promise<string> {
    const server = createServer((incoming, response) => {
      response.setHeader('content-type', 'application/json')
      response.end(JSON.stringify({ target: name, method: incoming.method, path: incoming.url }))
    })
    const port = await freePort()
    server.listen(port, '127.0.0.1')
    await once(server, 'listening')
    this.#targets.push(server)
    return `http://127.0.0.1:${port}`
  }

  /** Waits until every running node knows this many connected gateways. */
  async connected(count: number, headers: Record<string, string> = {}): Promise<void> {
    await eventually(`${count} gateways are known to every node`, async () => {
      const running = this.nodes.filter((node) => node.isRunning)
      const seen = await Promise.all(
        running.map((node) => call(`${node.url}/v1/gateways`, 'GET', undefined, headers)),
      )
      const counts = seen.map(
        ({ body }) => (body['items'] as Json[]).filter(({ connected }) => connected).length,
      )
      return counts.every((one) => one === count) ? true : null
    })
  }

  /** Returns the leader once the running nodes agree on it. */
  async leader(): Promise<Process> {
    return eventually('a leader', async () => {
      const running = this.nodes.filter((node) => node.isRunning)
      const seen = await Promise.all(running.map((node) => call(`${node.url}/v1/cluster`)))
      const names = new Set(seen.map(({ body }) => body['leader']))
      const [name] = names
      return names.size === 1 ? running.find((node) => node.name === name) : null
    })
  }

  async close(): Promise<void> {
    await Promise.all([...this.nodes, ...this.gateways].map((one) => one.kill('SIGKILL')))
    for (const server of this.#targets) {
      server.closeAllConnections()
      server.close()
    }
    await rm(this.dir, { recursive: true, force: true })
  }

  #joinOptions(): readonly string[] {
    return ['--join', this.#peers.join(','), '--expect', String(this.#peers.length)]
  }
}

/** Sends requests without pause from a few clients until stopped. Records every response that is not 2xx. */
export class Load {
  readonly failures: string[] = []
  answers = 0
  #isStopped = false
  readonly #clients: Promise<void>[]

  constructor(urls: readonly string[], clients = 2) {
    this.#clients = Array.from({ length: clients }, (_, at) =>
      this.#run(urls[at % urls.length] ?? ''),
    )
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#clients)
  }

  async #run(url: string): Promise<void> {
    while (!this.#isStopped) {
      try {
        const { statusCode, body } = await request(url)
        const text = await body.text()
        this.answers++
        if (statusCode < 200 || statusCode > 299) this.failures.push(`${statusCode} ${text}`)
      } catch (error) {
        this.failures.push(String(error))
      }
    }
  }
}

/** Returns a node's definition files at a revision, or null while they are at another one. */
export async function definitionFiles(
  { dataDir }: Pick<Process, 'dataDir'>,
  revision: unknown,
): Promise<ReadonlyMap<string, string> | null> {
  const dir = join(dataDir, 'definitions')
  // The revision is written last. Only files read after it belong to it.
  const written = await readFile(join(dir, 'REVISION'), 'utf8')
  return written.trim() === String(revision) ? filesBelow(dir) : null
}

/** Returns every file below a directory, by relative path. */
export async function filesBelow(dir: string): Promise<ReadonlyMap<string, string>> {
  const entries = await readdir(dir, { recursive: true, withFileTypes: true })
  const files = new Map<string, string>()
  for (const entry of entries) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
    try {
      files.set(path.slice(dir.length + 1), await readFile(path, 'utf8'))
    } catch (error) {
      // A running process may have renamed a temporary file.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
  return files
}
