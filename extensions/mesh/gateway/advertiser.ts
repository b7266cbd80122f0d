import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import type { SupervisorHost } from '#gateway/process/extensions.ts'
import { connectPlain } from '#gateway/upstream/connections/dial.ts'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { describeError } from '#shared/base/errors.ts'
import { hostPortText, type HostPort } from '#shared/process/options.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import type { CompiledTarget } from '#shared/routing/types.ts'
import { isUnspecified } from '../options.ts'
import type { MeshReport } from '../schemas.ts'

/** How often the application is checked while it is ready, and while it is not. @limit Service mesh */
const READY_CHECK_MS = 1_000
const UNREADY_CHECK_MS = 250
/** Failed checks in a row that take a sidecar off the list. */
const FAILURES_MAX = 2
const CONNECT_MS_MAX = 2_000
/** Targets that one check connects to. */
const CHECKED_TARGETS_MAX = 8

/** Knows where other gateways reach a sidecar, and whether its application is ready. */
export class Advertiser {
  readonly #host: SupervisorHost
  readonly #listening: HostPort
  readonly #apis = new Map<string, ApiSpec>()
  readonly #upstreams = new Map<string, UpstreamSpec>()
  /** Null: the config has changed. */
  #targets: readonly CompiledTarget[] | null = null
  #port: number | null = null
  /** Null until the first check. */
  #address: string | null = null
  #failures = FAILURES_MAX
  #timer: NodeJS.Timeout | undefined
  #hasLeft = false

  constructor(host: SupervisorHost, listening: HostPort) {
    this.#host = host
    this.#listening = listening
    if (host.checkApplication !== null) return
    host.config.watch(['Api', 'Upstream'], ({ puts, deletes }) => {
      for (const { kind, name } of deletes)
        (kind === 'Api' ? this.#apis : this.#upstreams).delete(name)
      for (const { kind, name, spec } of puts) {
        if (kind === 'Api') this.#apis.set(name, spec)
        else this.#upstreams.set(name, spec)
      }
      this.#targets = null
    })
  }

  /** Starts the checks, now that the mesh port has this number. */
  start(port: number): void {
    this.#port = port
    void this.#check() // It never rejects.
  }

  /** Returns undefined until the first check has ended. */
  describe(): MeshReport['replica'] {
    if (this.#address === null) return undefined
    const { zone } = this.#host.options
    const ready = !this.#hasLeft && this.#failures < FAILURES_MAX
    return { address: this.#address, ready, ...(zone !== null && { zone }) }
  }

  /** The sidecar is not ready from now on. */
  leave(): void {
    if (this.#hasLeft) return
    this.#hasLeft = true
    clearTimeout(this.#timer)
    this.#host.sendReport()
  }

  async #check(): Promise<void> {
    const { checkApplication, logger, sendReport } = this.#host
    const failure = await (checkApplication?.() ?? this.#connectToApplication()).catch(
      describeError,
    )
    const address = this.#address ?? (await this.#findAddress())
    if (this.#hasLeft) return
    const before = this.describe()
    this.#address = address
    this.#failures = failure === null ? 0 : this.#failures + 1
    const ready = this.#failures < FAILURES_MAX
    if (before?.ready !== ready) {
      logger.info(
        { address, reason: failure ?? undefined },
        `the application is ${ready ? 'ready' : 'not ready'}`,
      )
      sendReport()
    }
    const waitMs = failure === null ? READY_CHECK_MS : UNREADY_CHECK_MS
    this.#timer = setTimeout(() => void this.#check(), waitMs).unref()
  }

  /** Resolves with null if any target accepts a connection. One API with a wrong port must not take down the whole service. */
  async #connectToApplication(): Promise<string | null> {
    this.#targets ??= this.#listTargets()
    if (this.#targets.length === 0) return null
    const attempts = this.#targets.map(async (target) => {
      const socket = connectPlain(target, this.#host.guard, {}).on('error', () => {})
      await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS_MAX) }).finally(() =>
        socket.destroy(),
      )
    })
    return Promise.any(attempts).then(
      () => null,
      ({ errors: [first] }: AggregateError) => describeError(first),
    )
  }

  /** The targets of the APIs with `callers`. If any is on this machine, the others are not the application. */
  #listTargets(): readonly CompiledTarget[] {
    const apis = new Set(this.#apis.values().filter(({ callers }) => callers !== undefined))
    const targets = new Map<string, CompiledTarget>()
    // The loop also visits the internal APIs that it adds.
    for (const { routes, upstream: shared } of apis) {
      const given = [
        shared,
        ...routes.flatMap(listUpstreamLocations).map(({ upstream }) => upstream),
      ]
      for (const upstream of given.map((each) =>
        typeof each === 'string' ? this.#upstreams.get(each) : each,
      )) {
        const called = this.#apis.get(upstream?.api ?? '')
        if (called !== undefined) apis.add(called)
        if (upstream?.targets === undefined || upstream.discover !== undefined) continue
        for (const target of compileUpstream('', upstream).targets)
          targets.set(target.origin, target)
      }
    }
    const all = [...targets.values()]
    const local = all.filter(({ host }) => isLoopbackHost(host))
    return (local.length > 0 ? local : all).slice(0, CHECKED_TARGETS_MAX)
  }

  async #findAddress(): Promise<string> {
    const { controlUrls, localControlUrls, mesh } = this.#host.options
    if (mesh.advertised !== null) return hostPortText(mesh.advertised)
    const { host } = this.#listening
    const [node = ''] = [...localControlUrls, ...controlUrls]
    const reachable = isUnspecified(host)
      ? await findOwnAddress(this.#host.node?.origin ?? node)
      : host
    return hostPortText({ host: reachable, port: this.#port ?? 0 })
  }
}

/** The address from which this machine reaches a node. If that is loopback, or is unknown, its first other address. */
async function findOwnAddress(nodeUrl: string): Promise<string> {
  const host = URL.parse(nodeUrl)?.hostname ?? ''
  const socket = createSocket(host.startsWith('[') ? 'udp6' : 'udp4')
  try {
    // This only selects a route. Nothing is sent.
    socket.connect(9, host.replaceAll(/[[\]]/g, ''))
    await once(socket, 'connect')
    const { address } = socket.address()
    if (!isLoopbackHost(address)) return address
  } catch {
    // The name of the node does not resolve, or no route leads there.
  } finally {
    socket.close()
  }
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses)
  const usable = all.filter(
    ({ address, internal }) => !internal && !/^(fe80:|169\.254\.)/.test(address),
  )
  return (usable.find(({ family }) => family === 'IPv4') ?? usable[0])?.address ?? '127.0.0.1'
}
