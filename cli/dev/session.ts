import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { CLUSTER } from '../../shared/api/cluster.ts'
import { CONFIG } from '../../shared/api/config.ts'
import { httpRequest } from '../../shared/net/http-client.ts'
import * as extensions from '../../extensions/list.ts'
import { ControlClient } from '../client.ts'
import type { Terminal } from '../../shared/command/command.ts'
import { loadDefinitions } from '../documents/load-definitions.ts'
import { EXIT } from '../../shared/command/exit-codes.ts'
import { ApiProblem, CommandFailure } from '../../shared/command/failures.ts'
import { DevChild } from './child.ts'
import type { DevPlan } from './plan.ts'
import { startSampleTarget, placeSamples } from './sample-target.ts'
import { controlUrls, type DevState } from './summary.ts'
import { commandPrefix, shellWords } from './words.ts'

/** `devOptions`: the options that an extension sets on the nodes of `raftway dev`. */
const EXTENSIONS: readonly {
  readonly name: string
  readonly devOptions?: Readonly<Record<string, string>>
}[] = Object.values(extensions)

const START_MS_MAX = 60_000
const POLL_MS = 50
/** Processes that do not stop in this time are killed, so that stopping takes at most 5 s. */
const STOP_MS_MAX = 3_500
/** A local gateway need not wait long for requests in progress. */
const DRAIN_MS = 1_000

/** The processes of one `raftway dev`, from start to stop. */
export class DevSession {
  readonly #plan: DevPlan
  readonly #dataDir: string
  readonly #terminal: Terminal
  readonly #stop: AbortSignal
  /** File with the key that encrypts secrets. */
  readonly #sealKey: string
  readonly #children: DevChild[] = []
  #target: { stop(): Promise<void> } | null = null
  #isStopping = false
  #waitingFor = 'processes have started'

  constructor(plan: DevPlan, dataDir: string, context: { terminal: Terminal; stop: AbortSignal }) {
    this.#plan = plan
    this.#dataDir = dataDir
    this.#sealKey = join(dataDir, 'seal.key')
    this.#terminal = context.terminal
    this.#stop = context.stop
  }

  /**
   * Starts everything and returns once it serves. If a process does not start, throws a failure with the end of its
   * log. The caller must call `close` in any case.
   */
  async start(): Promise<DevState> {
    const logs = join(this.#dataDir, 'logs')
    await mkdir(logs, { recursive: true })
    await makeSealKey(this.#sealKey)
    this.#target = await startSampleTarget(this.#plan.target)
    const starts = [...this.#nodeStarts(), ...this.#gatewayStarts()]
    for (const { name, args } of starts) {
      const child = await DevChild.start({ name, args, logFile: join(logs, `${name}.log`) })
      this.#children.push(child)
      void child.ended.then((ending) => this.#onEnded(child, ending))
    }
    const deadline = AbortSignal.any([this.#stop, AbortSignal.timeout(START_MS_MAX)])
    for (const { name, api } of this.#plan.nodes) {
      await this.#until(deadline, `${name} is ready`, () =>
        answersOk(`http://127.0.0.1:${api}/readyz`),
      )
    }
    const samples = await placeSamples(this.#dataDir, this.#plan.target, this.#terminal.cwd)
    const client = new ControlClient({
      urls: controlUrls(this.#plan).split(','),
      token: null,
      say: () => {},
    })
    try {
      const isFresh = await this.#applySample(client, samples)
      for (const { name, status } of this.#plan.gateways) {
        await this.#until(deadline, `${name} is ready`, () =>
          answersOk(`http://127.0.0.1:${status}/readyz`),
        )
      }
      const { leader } = await client.call(CLUSTER.getCluster)
      return {
        plan: this.#plan,
        children: this.#children,
        leader,
        samples,
        dataDir: this.#dataDir,
        isFresh,
      }
    } finally {
      client.close()
    }
  }

  /** What the start is waiting for. */
  get waitingFor(): string {
    return this.#waitingFor
  }

  /** Stops all running processes: gracefully at first, then forcibly. None is left when it returns. */
  async close(): Promise<void> {
    this.#isStopping = true
    for (const child of this.#children) child.signal('SIGTERM')
    const timer = setTimeout(() => {
      for (const child of this.#children) child.signal('SIGKILL')
    }, STOP_MS_MAX)
    await Promise.all(this.#children.map((child) => child.ended))
    clearTimeout(timer)
    await this.#target?.stop()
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
        ...Object.fromEntries(
          EXTENSIONS.flatMap(({ devOptions = {} }) => Object.entries(devOptions)),
        ),
        ...(hasToForm || at >= expect ? { join: founders.join(',') } : {}),
        ...(hasToForm ? { expect: String(expect) } : {}),
      }
      return { name, args: ['server', 'start', ...flags(addresses)] }
    })
  }

  #gatewayStarts(): ChildStart[] {
    return this.#plan.gateways.map(({ name, http, status }) => {
      const options = {
        name,
        'data-dir': join(this.#dataDir, name),
        http: `127.0.0.1:${http}`,
        status: `127.0.0.1:${status}`,
        control: controlUrls(this.#plan),
        'drain-ms': String(DRAIN_MS),
        'seal-key': this.#sealKey,
      }
      return { name, args: ['gateway', 'start', ...flags(options)] }
    })
  }

  /** Applies the sample to an empty config. Returns whether the config was empty. */
  async #applySample(client: ControlClient, samples: string): Promise<boolean> {
    const config = await client.call(CONFIG.getConfig)
    if (config.revision > 0) return false
    const file = resolve(this.#terminal.cwd, samples, 'petstore.yaml')
    const loaded = await loadDefinitions([file], this.#terminal)
    const operations = loaded.map(({ definition }) => ({ op: 'put', ...definition }))
    const body = { operations, message: 'the sample of raftway dev', ifConfigRevision: 0 }
    try {
      await client.call(CONFIG.transact, { body })
      return true
    } catch (error) {
      // Someone else wrote first, so there is a config to serve.
      if (error instanceof ApiProblem && error.code === 'REVISION_CONFLICT') return false
      throw error
    }
  }

  async #until(deadline: AbortSignal, what: string, check: () => Promise<boolean>): Promise<void> {
    this.#waitingFor = what
    while (!(await check())) {
      const dead = this.#children.find((child) => !child.isRunning)
      if (dead !== undefined) {
        const tail = await dead.logTail()
        const text = `${dead.name} ${await dead.ended} during startup; its log (${dead.logFile}) ends with:\n${tail}`
        throw new CommandFailure(EXIT.error, text)
      }
      if (this.#stop.aborted) throw new CommandFailure(EXIT.ok, 'stopped during startup')
      if (deadline.aborted) {
        const text = `waited ${START_MS_MAX / 1_000} s until ${what}; logs are in ${join(this.#dataDir, 'logs')}`
        throw new CommandFailure(EXIT.unavailable, text)
      }
      await pause(POLL_MS)
    }
  }

  #onEnded(child: DevChild, ending: string): void {
    if (this.#isStopping) return
    const line = `${commandPrefix(this.#terminal)} ${shellWords(child.args)}`
    this.#terminal.say(`${child.name} (pid ${child.pid}) ${ending}. To start it again:\n  ${line}`)
  }
}

/** Creates a key for secrets, unless an earlier run did. Its secrets still need that one. */
async function makeSealKey(file: string): Promise<void> {
  const text = `${randomBytes(32).toString('base64')}\n`
  await writeFile(file, text, { flag: 'wx', mode: 0o600 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
  })
}

type ChildStart = { readonly name: string; readonly args: readonly string[] }

function flags(options: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) => [`--${name}`, value])
}

async function answersOk(url: string): Promise<boolean> {
  const response = await httpRequest({ url, guard: null, timeoutMs: 1_000 }).catch(() => null)
  return response?.status === 200
}
