// A cluster with tokens, and sidecars with their applications, all in the test's process.
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { Service } from '../contracts.ts'
import { freePort } from '#test/free-port.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { LineLogger } from '#test/nodes/line-logger.ts'
import type { NodeOptions } from '#test/nodes/node.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { callThrough, startApplication, type Application } from './applications.ts'

export type Sidecar = Omit<RunningGateway, 'stop'> & {
  readonly stop: () => Promise<void>
  readonly options: GatewayOptions
  readonly log: LineLogger
  readonly outbound: number
  /** Calls a URL through the outbound port. */
  call(url: string, options?: Parameters<typeof callThrough>[2]): ReturnType<typeof callThrough>
}

export class TestMesh {
  readonly cluster: Cluster
  readonly #tokens = new Map<string, Promise<string>>()
  readonly #closers = new Set<() => unknown>()
  #gateways = 0

  private constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  static async start(options: NodeOptions = {}): Promise<TestMesh> {
    return new TestMesh(await startCluster(1, { auth: 'on', ...options }))
  }

  /** Makes an admin call, by default as the admin. */
  admin(line: string, json?: object, token = this.cluster.adminToken) {
    return callAs(token, this.cluster.url(0), line, json === undefined ? {} : { json })
  }

  /** The token `of-GROUP`, for any gateway of the group. */
  tokenOf(group: string): Promise<string> {
    const spec = { role: 'gateway' as const, groups: [group], names: ['*'] }
    const token = this.#tokens.get(group) ?? addToken(this.cluster, `of-${group}`, spec)
    this.#tokens.set(group, token)
    return token
  }

  /** Writes a Team with these lists, and returns a new token of an editor for it. */
  async addTeam(team: string, spec: object = {}): Promise<string> {
    const { status, text } = await this.admin(`PUT /v1/teams/${team}`, { spec })
    if (status > 201) throw new Error(text)
    return addToken(this.cluster, `team-${team}`, { role: 'editor', team })
  }

  /** Writes an API, and waits for its gateways. */
  async putApi(name: string, spec: object): Promise<void> {
    const { status, text } = await this.admin(`PUT /v1/apis/${name}?wait=applied`, { spec })
    if (status > 201) throw new Error(text)
  }

  /** Starts an application on a free port, and writes the API of its service. */
  async addService(group: string, more: object): Promise<Application & { readonly port: number }> {
    const port = await freePort()
    await this.putApi(group, {
      groups: [group],
      routes: [{ path: '/' }],
      upstream: `http://127.0.0.1:${port}`,
      ...more,
    })
    return { ...(await this.addApplication(group, port)), port }
  }

  async addApplication(name: string, port: number): Promise<Application> {
    const application = await startApplication(name, port)
    const close = async (): Promise<void> =>
      void (this.#closers.delete(close) && (await application.close()))
    this.#closers.add(close)
    return { seen: application.seen, close }
  }

  /** Starts a gateway with both ports, unless `given.mesh` says otherwise. Resolves when it can make calls. */
  async addSidecar(group: string, given: GatewayOptions = {}): Promise<Sidecar> {
    const options = {
      name: `${group}-${++this.#gateways}`,
      group,
      dataDir: temporaryFolder(),
      workers: 1,
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      drainMs: 1_000,
      controlUrls: [this.cluster.url(0)],
      token: await this.tokenOf(group),
      mesh: { inbound: '127.0.0.1:0', outbound: '127.0.0.1:0' },
      ...given,
    }
    const log = new LineLogger()
    const gateway = await startGateway(options, log)
    const stop = async (): Promise<void> =>
      void (this.#closers.delete(stop) && (await gateway.stop()))
    this.#closers.add(stop)
    const url = `http://127.0.0.1:${gateway.statusPort}/readyz?exclude=application`
    await until(
      () => log.lines.join('\n'),
      async () => (await fetch(url)).ok,
    )
    const outbound = gateway.otherPorts['outbound'] ?? 0
    return {
      ...gateway,
      stop,
      options,
      log,
      outbound,
      call: (...args) => callThrough(outbound, ...args),
    }
  }

  async services(token?: string): Promise<readonly Service[]> {
    return (await this.admin('GET /v1/services', undefined, token)).body.items
  }

  /** Waits until a service has this many ready replicas. */
  async whenReady(service: string, count: number): Promise<void> {
    await until(`${count} ready replicas of ${service}`, async () => {
      const { replicas = [] } = (await this.services()).find(({ name }) => name === service) ?? {}
      return replicas.filter(({ ready }) => ready).length === count
    })
  }

  onClose(close: () => unknown): void {
    this.#closers.add(close)
  }

  /** Stops everything but the cluster and one gateway. */
  async stopAllBut({ stop }: Sidecar): Promise<void> {
    const others = [...this.#closers].filter((close) => close !== stop)
    await Promise.all(others.map(async (close) => close()))
    for (const close of others) this.#closers.delete(close)
  }

  async close(): Promise<void> {
    await Promise.all([...this.#closers].map(async (close) => close()))
    await this.cluster.close()
  }
}

/** The URLs of the targets that a gateway has for an upstream. */
export async function listTargets({ statusPort }: Sidecar, key: string): Promise<string[]> {
  const { upstreams } = (await (await fetch(`http://127.0.0.1:${statusPort}/targets`)).json()) as {
    upstreams: { upstream: string; targets: { url: string }[] }[]
  }
  return upstreams
    .filter(({ upstream }) => upstream === key)
    .flatMap(({ targets }) => targets.map(({ url }) => url))
}
