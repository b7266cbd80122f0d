import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { createServer } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import { CLUSTER } from '#shared/api/cluster.ts'
import { CONFIG } from '#shared/api/config.ts'
import { httpRequest } from '#shared/net/http-client.ts'
import { loadServices } from '../extensions.ts'
import { ControlClient } from '../client/control-client.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { loadDefinitions } from '../documents/load-definitions.ts'
import { loadDemoParts, type DemoGateway } from './demo-parts.ts'
import { ApiProblem } from '../command/failures.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { DevChild } from './child.ts'
import { findFreePorts, type DevPlan } from './plan.ts'
import { Startup } from './startup.ts'
import { controlUrls, type DevState } from './summary.ts'
import { commandPrefix, packageRoot, pathFrom, shellWords } from './words.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1']
const LOCAL_LIFETIME_MS = 365 * 86_400_000
const LOCAL_PAIR_FILE = 'localhost-with-key.pem'

/** A probe that times out is repeated. */
const PROBE = { guard: null, timeoutMs: 30_000, responseBytesMax: 16 * 1024 * 1024 }
/** Processes that do not stop in this time are killed, so that stopping takes at most 5 s. */
const STOP_MS_MAX = 3_500
/** How long the nodes keep running while gateways stop. */
const GATEWAYS_FIRST_MS_MAX = 1_500
/** A local gateway need not wait long for requests in progress. */
const DRAIN_MS = 1_000

/** The processes of one `raftway dev`, from start to stop. */
export class DevSession {
  readonly #plan: DevPlan
  readonly #dataDir: string
  readonly #terminal: Terminal
  readonly #startup: Startup
  /** File with the key that encrypts secrets. */
  readonly #sealKey: string
  /** What extensions add to the flags of each node. */
  readonly #nodeFlags: Record<string, string> = {}
  /** The values of `--files`, for every gateway. */
  readonly #files: readonly string[]
  readonly #children: DevChild[] = []
  #gateways: readonly GatewayStart[] = []
  /** Whether the processes are expected to end. */
  #isEnding = false
  #target: { stop(): Promise<void> } | null = null
  readonly #stopping = new AbortController()

  constructor(
    plan: DevPlan,
    dataDir: string,
    context: { terminal: Terminal; stop: AbortSignal; files: readonly string[] },
  ) {
    this.#files = context.files
    this.#plan = plan
    this.#dataDir = dataDir
    this.#sealKey = join(dataDir, 'seal.key')
    this.#terminal = context.terminal
    this.#startup = new Startup(this.#children, context.stop)
  }

  /**
   * Starts everything and returns once it serves. If a process does not start, throws a failure with the end of its
   * log. The caller must call `close` in any case.
   */
  async start({ isDemo }: { readonly isDemo: boolean }): Promise<DevState> {
    await mkdir(join(this.#dataDir, 'logs'), { recursive: true })
    await makeSealKey(this.#sealKey)
    await makeLocalCertificate(this.#dataDir)
    const nodeDirs = this.#plan.nodes.map(({ name }) => join(this.#dataDir, name))
    for (const prepare of (await loadServices()).findAll('devNodes'))
      Object.assign(this.#nodeFlags, await prepare({ nodeDirs, isDemo }))
    const parts = isDemo ? await this.#demoParts() : []
    this.#target = await startSampleTarget(this.#plan.target, parts)
    const gateways = [
      ...this.#gatewayStarts(),
      ...(await this.#demoGatewayStarts(parts.flatMap((part) => part.gateways ?? []))),
    ]
    this.#gateways = gateways
    await this.#startChildren()
    const samples = await placeSamples(this.#dataDir, this.#plan.target, this.#terminal.cwd)
    const client = new ControlClient({
      urls: controlUrls(this.#plan).split(','),
      token: null,
      log: () => {},
    })
    try {
      await this.#startup.until('the sample is applied', () => this.#applySample(client, samples))
      const demo = isDemo ? await import('./demo.ts') : null
      const call: ControlClient['call'] = (contract, input) =>
        this.#startup.until('the demo is applied', () => client.call(contract, input))
      await demo?.applyDemo({ call }, this.#plan.target, parts)
      const { leader, revision } = await this.#startup.until('there is a leader', async () => {
        const cluster = await client.call(CLUSTER.getCluster)
        return cluster.leader === null ? null : cluster
      })
      for (const { name, status } of gateways) {
        await this.#step(`${name} is ready`, () => probeGateway(status, revision))
      }
      const ports = this.#plan.gateways.map(({ http }) => http)
      demo?.startDemoTraffic(ports, this.#stopping.signal)
      for (const part of parts) part.startTraffic?.(this.#stopping.signal)
      return {
        plan: this.#plan,
        children: this.#children,
        leader,
        samples,
        dataDir: this.#dataDir,
        parts,
      }
    } finally {
      client.close()
    }
  }

  /** What the start is waiting for, and how long it has taken. */
  get waitingFor(): string {
    return `${this.#startup.goal} (${this.#startup.elapsed})`
  }

  /** Replaces all nodes and gateways, and returns once they serve. Throws like `start`, and may then be called again. */
  async restart(): Promise<void> {
    await this.#stopChildren()
    this.#startup.reset()
    await this.#startChildren()
    for (const { name, status } of this.#gateways)
      await this.#step(`${name} is ready`, () => probe(status, '/readyz'))
  }

  /** Stops everything. No process is left when it returns. */
  async close(): Promise<void> {
    this.#stopping.abort()
    await this.#stopChildren()
    await this.#target?.stop()
  }

  /** Starts all processes, and waits for the nodes. */
  async #startChildren(): Promise<void> {
    this.#children.length = 0
    this.#isEnding = false
    for (const { name, args } of [...this.#nodeStarts(), ...this.#gateways]) {
      const logFile = join(this.#dataDir, 'logs', `${name}.log`)
      const child = await DevChild.start({ name, args, logFile })
      this.#children.push(child)
      await writeFile(this.#pidFile(child), `${child.pid}\n`)
      void child.ended.then((ending) => this.#onEnded(child, ending))
    }
    for (const { name, api } of this.#plan.nodes) {
      await this.#step(`${name} is ready`, () => probe(api, '/readyz'))
    }
  }

  /** Stops all running processes: gracefully at first, then forcibly. */
  async #stopChildren(): Promise<void> {
    this.#isEnding = true
    const timer = setTimeout(() => {
      for (const child of this.#children) child.signal('SIGKILL')
    }, STOP_MS_MAX)
    // Gateways stop first, so that the nodes record it. A later run may not start them again, and must not wait for them.
    const gateways = this.#children.slice(this.#plan.nodes.length)
    for (const child of gateways) child.signal('SIGTERM')
    await Promise.race([
      Promise.all(gateways.map((child) => child.ended)),
      pause(GATEWAYS_FIRST_MS_MAX, null, { ref: false }),
    ])
    for (const child of this.#children.slice(0, this.#plan.nodes.length)) child.signal('SIGTERM')
    await Promise.all(this.#children.map((child) => child.ended))
    clearTimeout(timer)
  }

  /** Extensions show their features through a gateway. */
  async #demoParts(): Promise<DemoParts> {
    const [gateway] = this.#plan.gateways
    if (gateway === undefined) return []
    return loadDemoParts({
      gatewayUrl: `http://127.0.0.1:${gateway.http}`,
      targetUrl: `http://127.0.0.1:${this.#plan.target}`,
      log: (text) => this.#terminal.log(text),
    })
  }

  /** Founders form the cluster together. Nodes added in later runs join it. */
  #nodeStarts(): ChildStart[] {
    const { nodes, expect } = this.#plan
    const founders = nodes.slice(0, expect).map(({ peer }) => `127.0.0.1:${peer}`)
    return nodes.map(({ name, api, peer }, at) => {
      const hasToForm = at < expect && expect > 1
      const addresses = {
        name,
        'data-dir': join(this.#dataDir, name),
        api: `127.0.0.1:${api}`,
        peer: `127.0.0.1:${peer}`,
        'seal-key': this.#sealKey,
        'cluster-name': 'local',
        ...this.#nodeFlags,
        ...(hasToForm || at >= expect ? { join: founders.join(',') } : {}),
        ...(hasToForm ? { expect: String(expect) } : {}),
      }
      return { name, args: ['server', 'start', ...flags(addresses)] }
    })
  }

  #gatewayStarts(): GatewayStart[] {
    return this.#plan.gateways.map(({ name, http, https, status }) => {
      const options = {
        name,
        'data-dir': join(this.#dataDir, name),
        http: `127.0.0.1:${http}`,
        https: `127.0.0.1:${https}`,
        'https-certificate': join(this.#dataDir, LOCAL_PAIR_FILE),
        status: `127.0.0.1:${status}`,
        control: controlUrls(this.#plan),
        drain: `${DRAIN_MS}ms`,
      }
      const files = this.#files.flatMap((root) => ['--files', root])
      return { name, status, args: ['gateway', 'start', ...flags(options), ...files] }
    })
  }

  async #demoGatewayStarts(gateways: readonly DemoGateway[]): Promise<GatewayStart[]> {
    const ports = await findFreePorts(gateways.length)
    const folder = join(this.#dataDir, 'demo-gateways')
    // Their ports change with every run, so the addresses that they have stored are wrong.
    await rm(folder, { recursive: true, force: true })
    return gateways.map(({ name, flags: own }, at) => {
      const status = ports[at] ?? 0
      const options = {
        name,
        'data-dir': join(folder, name),
        workers: '1',
        http: '127.0.0.1:0',
        status: `127.0.0.1:${status}`,
        control: controlUrls(this.#plan),
        drain: `${DRAIN_MS}ms`,
        ...own,
      }
      return { name, status, args: ['gateway', 'start', ...flags(options)] }
    })
  }

  /** Applies the sample if the config is empty. */
  async #applySample(client: ControlClient, samples: string): Promise<true> {
    const config = await client.call(CONFIG.getConfig)
    if (config.revision > 0) return true
    const file = resolve(this.#terminal.cwd, samples, 'petstore.yaml')
    const loaded = await loadDefinitions([file], this.#terminal)
    const operations = loaded.map(({ definition }) => ({ op: 'put', ...definition }))
    const body = { operations, message: 'Add the sample API', ifConfigRevision: 0 }
    try {
      await client.call(CONFIG.transact, { body })
      return true
    } catch (error) {
      if (!(error instanceof ApiProblem)) throw error
      // Someone else wrote first, so there is a config to serve.
      if (error.code === 'REVISION_CONFLICT') return true
      // An admission rule of an extension may refuse the sample.
      if (error.code !== 'INVALID_DEFINITION' && error.code !== 'FORBIDDEN') throw error
      this.#terminal.log(
        `warning: the sample was refused, so the cluster starts without APIs. To see why: raftway apply -f ${file}`,
      )
      return true
    }
  }

  /** Waits for a step and reports it, so that a log shows the progress too. */
  async #step(goal: string, attempt: () => Promise<string | null>): Promise<void> {
    await this.#startup.until(goal, attempt)
    this.#terminal.log(`${goal} (${this.#startup.elapsed})`)
  }

  #pidFile({ name }: DevChild): string {
    return join(this.#dataDir, `${name}.pid`)
  }

  #onEnded(child: DevChild, ending: string): void {
    rmSync(this.#pidFile(child), { force: true })
    if (this.#isEnding) return
    const line = `${commandPrefix(this.#terminal)} ${shellWords(child.args)}`
    this.#terminal.log(`${child.name} (pid ${child.pid}) ${ending}. To start it again:\n  ${line}`)
  }
}

/** Creates a key for secrets, unless an earlier run did. Its secrets still need that one. */
async function makeSealKey(file: string): Promise<void> {
  const text = `${randomBytes(32).toString('base64')}\n`
  await writeFile(file, text, { flag: 'wx', mode: 0o600 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
  })
}

/** Creates the certificate of the gateways, unless an earlier run did and it is still valid. Users may have chosen to trust that one. */
async function makeLocalCertificate(dataDir: string): Promise<void> {
  const file = join(dataDir, 'localhost.pem')
  const known = readCertificate(await readFile(file, 'utf8').catch(() => ''))
  if (known !== null && known.validToDate.getTime() > Date.now() + LOCAL_LIFETIME_MS / 12) return
  const { createSelfSigned } = await import('#shared/net/self-signed.ts')
  const options = { name: 'raftway dev', lifetimeMs: LOCAL_LIFETIME_MS }
  const { cert, key } = await createSelfSigned(LOCAL_HOSTS, Date.now(), options)
  await writeFile(join(dataDir, LOCAL_PAIR_FILE), cert + key, { mode: 0o600 })
  await writeFile(file, cert)
}

type DemoParts = Awaited<ReturnType<typeof loadDemoParts>>

type ChildStart = { readonly name: string; readonly args: readonly string[] }
type GatewayStart = ChildStart & { readonly status: number }

function flags(options: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) => [`--${name}`, value])
}

/** Returns the body of a response with status 200, otherwise null. */
async function probe(port: number, path: string): Promise<string | null> {
  const url = `http://127.0.0.1:${port}${path}`
  const response = await httpRequest({ url, ...PROBE }).catch(() => null)
  return response?.status === 200 ? response.text : null
}

/** Returns null until the gateway is ready and serves `revision`. */
async function probeGateway(port: number, revision: number): Promise<string | null> {
  const status = asObject(tryParseJson((await probe(port, '/status')) ?? ''))
  return Number(status['revision']) >= revision ? probe(port, '/readyz') : null
}

/** Maximum number of request body bytes that the response echoes. */
const BODY_SHOWN_BYTES = 1_024

/**
 * Starts a target that responds to every request with what it received, as JSON: method, path, headers, and the start
 * of the body. It answers small calls of Chat Completions as a model would. The headers `Sample-Status` and
 * `Sample-Delay-Ms` set the status and the latency. Throws the system's error if the port is taken.
 */
async function startSampleTarget(
  port: number,
  parts: DemoParts,
): Promise<{ stop(): Promise<void> }> {
  const server = createServer((request, response) => {
    const serve = parts.find(({ path }) => request.url?.startsWith(path))?.serve
    if (serve !== undefined) return serve(request, response)
    const shown: Buffer[] = []
    let bytes = 0
    request.on('data', (chunk: Buffer) => {
      if (bytes < BODY_SHOWN_BYTES) shown.push(chunk.subarray(0, BODY_SHOWN_BYTES - bytes))
      bytes += chunk.length
    })
    request.on('end', () => {
      const { method, url, headers } = request
      const begun = Buffer.concat(shown).toString('utf8')
      const answer = url?.endsWith('/chat/completions') === true ? sampleResponse(begun) : null
      if (answer !== null) {
        response.setHeader('content-type', answer.type).end(answer.text)
        return
      }
      const body = bytes === 0 ? {} : { body: begun, bodyBytes: bytes }
      const text = `${JSON.stringify({ target: `127.0.0.1:${port}`, method, path: url, headers, ...body }, null, 2)}\n`
      response.setHeader('content-type', 'application/json')
      const [status, delayMs] = [headers['sample-status'], headers['sample-delay-ms']].map(String)
      if (/^[2-5]\d\d$/.test(status ?? '')) response.statusCode = Number(status)
      if (/^\d{1,4}$/.test(delayMs ?? ''))
        setTimeout(() => response.end(text), Number(delayMs)).unref()
      else response.end(text)
    })
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, '127.0.0.1', () => resolve())
  })
  return {
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

/** The port of the target in the examples. */
const EXAMPLES_PORT = 9000

/**
 * Returns a folder with examples that use the running target, relative to `cwd`. These are the package's own examples if the target
 * has its usual port and they are below `cwd`. Otherwise they are copies in `dataDir`.
 */
async function placeSamples(dataDir: string, target: number, cwd: string): Promise<string> {
  const source = fileURLToPath(new URL('examples', packageRoot()))
  const near = pathFrom(cwd, source)
  const isBelow = near !== source && !near.includes('node_modules')
  if (target === EXAMPLES_PORT && isBelow) return near
  const copies = join(dataDir, 'examples')
  await mkdir(copies, { recursive: true })
  for (const entry of await readdir(source, { withFileTypes: true })) {
    // Plugins are not definitions.
    if (!entry.isFile()) continue
    const { name } = entry
    const text = await readFile(join(source, name), 'utf8')
    await writeFile(join(copies, name), text.replaceAll(`:${EXAMPLES_PORT}`, `:${target}`))
  }
  return pathFrom(cwd, resolve(cwd, copies))
}

const WORDS = ['Hello ', 'from ', 'the ', 'sample ', 'target.']

const callSchema = z.object({
  model: z.string(),
  stream: z.boolean().nullish(),
  stream_options: z.object({ include_usage: z.boolean().optional() }).nullish(),
})

/** Responds to an OpenAI Chat Completions call with a fixed text, for the guide "Model APIs". Null: the body is not such a call. */
function sampleResponse(body: string): { readonly type: string; readonly text: string } | null {
  const call = callSchema.safeParse(tryParseJson(body)).data
  if (call === undefined) return null
  const head = { id: 'chatcmpl-sample', created: 0, model: call.model }
  const [input, output] = [Math.ceil(body.length / 4), WORDS.length]
  const usage = { prompt_tokens: input, completion_tokens: output, total_tokens: input + output }
  if (call.stream !== true) {
    const message = { role: 'assistant', content: WORDS.join('') }
    const choices = [{ index: 0, message, finish_reason: 'stop' }]
    const answer = { ...head, object: 'chat.completion', choices, usage }
    return { type: 'application/json', text: `${JSON.stringify(answer)}\n` }
  }
  const chunks = [
    ...WORDS.map((content) => ({
      choices: [{ index: 0, delta: { role: 'assistant', content }, finish_reason: null }],
    })),
    { choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] },
    ...(call.stream_options?.include_usage === true ? [{ choices: [], usage }] : []),
  ].map((chunk) => JSON.stringify({ ...head, object: 'chat.completion.chunk', ...chunk }))
  const text = [...chunks, '[DONE]'].map((data) => `data: ${data}\n\n`).join('')
  return { type: 'text/event-stream', text }
}
