// Edits the config of a real gateway at random, while requests wait in each stage and tunnels are open.
// oxlint-disable vitest/no-standalone-expect -- the rule does not see that the tests of seeds.ts call these methods
import { Agent } from 'node:http'
import { expect } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import { SILENT } from '#shared/base/logger.ts'
import { Random } from '#shared/base/random.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { until } from '../../kit/until.ts'
import type { WatchedNode } from '../../nodes/watched-node.ts'
import { LIMIT, Model, type Route, type Upstream } from './model.ts'
import {
  openTunnel,
  send,
  type Servers,
  STAGES,
  type Result,
  type Stage,
  type Tunnel,
} from './servers.ts'

const EDITS = 12
const USERS = ['ada', 'bob', 'cyd', 'dan']

/** What the scenarios with one number of workers share. */
export type Fleet = {
  readonly node: WatchedNode
  readonly servers: Servers
  readonly gateway: RunningGateway
  readonly workers: number
}

/** A request or tunnel, with its route as it was when it began. `allowed`: the targets of that version, as in `Result`. */
type Begun = { readonly route: Route; readonly path: string; readonly allowed: readonly string[] }

type OpenTunnel = Begun & { readonly tunnel: Tunnel }
type HeldRequest = Begun & {
  readonly stage: Stage
  readonly finish: () => Promise<Result>
  /** Whether the gateway may drain it: it is sending the body to a target, which the path may no longer lead to. */
  mayBeCut: boolean
  readonly isStreamed: boolean
}

/** Starts a gateway that follows the node. */
export function start(node: WatchedNode, name: string, workers: number): Promise<RunningGateway> {
  const addresses = { controlUrls: [node.real.url], http: '127.0.0.1:0', status: '127.0.0.1:0' }
  // A tunnel that is taken for one of a removed route is closed before the gateway confirms the change.
  const drains = { routeDrainMs: 0, drainMs: 0 }
  return startGateway(
    { name, workers, dataDir: temporaryFolder(), ...addresses, ...drains },
    SILENT,
  )
}

export class Scenario {
  readonly #fleet: Fleet
  readonly #random: Random
  readonly #model: Model
  readonly #log: string[] = []
  #held: HeldRequest[] = []
  #tunnels: OpenTunnel[] = []
  /** The targets of the checked upstreams. */
  #checked: readonly string[] = []

  constructor(fleet: Fleet, seed: number) {
    this.#fleet = fleet
    this.#random = new Random(seed)
    this.#model = new Model(this.#random, fleet.servers, `s${seed}`)
  }

  async run(): Promise<void> {
    try {
      await this.#push()
      for (let edit = 0; edit < EDITS; edit++) {
        await this.#begin()
        this.#log.push(this.#model.edit())
        await this.#push()
        await this.#checkTunnels()
        await this.#finishHeld(() => this.#random.below(2) === 0)
        // The other routes may not have had a request yet.
        for (const route of this.#model.routes)
          if (this.#random.below(2) === 0) await this.#checkRoute(route)
      }
      await this.#finishHeld(() => true)
      await this.#compareWithNewGateway()
    } finally {
      for (const { tunnel } of this.#tunnels) tunnel.close()
      await Promise.allSettled(this.#held.map(({ finish }) => finish()))
    }
  }

  async #begin(): Promise<void> {
    for (const stage of STAGES.filter(() => this.#random.below(2) === 0)) {
      const begun = this.#pickRoute()
      const finish = await this.#fleet.servers.hold(this.#url(begun.path), stage)
      const isStreamed = stage === 'body' && !begun.route.isBuffered
      this.#held.push({ ...begun, stage, finish, isStreamed, mayBeCut: false })
    }
    const begun = this.#pickRoute()
    this.#tunnels.push({ ...begun, tunnel: await openTunnel(this.#url(begun.path)) })
  }

  #pickRoute(): Begun {
    const route = this.#model.pick(this.#model.routes)
    const allowed = route.upstreams.flatMap((each) => describeTargets(each, each.targets))
    return { route, path: route.path, allowed }
  }

  /** Replaces the config, and waits for the first checks of new upstreams. A target that joins healthy ones needs no wait. */
  async #push(): Promise<void> {
    const { node, servers, workers } = this.#fleet
    const response = await fetch(`${node.real.url}/v1/config?wait=applied&timeoutMs=60000`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ definitions: this.#model.definitions() }),
    })
    expect(await response.json(), `the write ${this.#history}`).toMatchObject({
      rollout: { behind: [] },
    })
    const checked = this.#model.upstreams.filter(({ isChecked }) => isChecked)
    for (const route of this.#model.routes)
      if (route.upstreams.some((each) => each.isChecked && this.#hasJoiningTarget(each)))
        await this.#checkRoute(route, { isJoining: true })
    const keys = checked.flatMap((each) => describeTargets(each, each.targets))
    for (const key of this.#checked) if (!keys.includes(key)) servers.checks.delete(key)
    this.#checked = keys
    await until(
      () => `the first checks ${this.#history}`,
      async () =>
        keys.every((key) => (servers.checks.get(key) ?? 0) >= workers) &&
        (await this.#isChecked(this.#fleet.gateway, workers)),
    )
    const repeated = keys.filter((key) => servers.checks.get(key) !== workers)
    expect(repeated, `targets whose health was lost ${this.#history}`).toEqual([])
  }

  #hasJoiningTarget(upstream: Upstream): boolean {
    const keys = describeTargets(upstream, upstream.targets)
    return (
      this.#checked.includes(keys[0] ?? '') && !keys.every((key) => this.#checked.includes(key))
    )
  }

  /** Whether every worker has the results of all first checks. */
  async #isChecked({ statusPort }: RunningGateway, workers: number): Promise<boolean> {
    const response = await fetch(`http://127.0.0.1:${statusPort}/targets`)
    const { upstreams } = (await response.json()) as { upstreams: readonly UpstreamReport[] }
    const settled = upstreams
      .flatMap(({ targets }) => targets)
      .filter(({ lastCheck, state, workersUp }) => {
        if (lastCheck === null) return false
        return lastCheck.failure === null
          ? state !== 'starting' && workersUp === workers
          : workersUp === 0
      })
    return settled.length >= this.#checked.length
  }

  /** A tunnel stays open as long as its path leads to its target. It is closed when its path is gone. */
  async #checkTunnels(): Promise<void> {
    const open: OpenTunnel[] = []
    for (const each of this.#tunnels) {
      const { path, tunnel } = each
      const targets = this.#targetsOf(each)
      const isUntouched = targets?.includes(tunnel.served) === true
      if (isUntouched || targets === null)
        expect(await tunnel.ping(), `the tunnel of ${path} ${this.#history}`).toBe(isUntouched)
      if (isUntouched) open.push(each)
      else tunnel.close()
    }
    this.#tunnels = open
  }

  /** The targets that a path leads to now. Null: it has no route. */
  #targetsOf({ route, path }: Begun): readonly string[] | null {
    if (!this.#model.routes.includes(route) || route.path !== path) return null
    return route.upstreams.flatMap((each) => describeTargets(each, each.targets))
  }

  async #finishHeld(isDue: () => boolean): Promise<void> {
    for (const held of this.#held) {
      const targets = this.#targetsOf(held)
      held.mayBeCut ||= held.isStreamed && !held.allowed.every((each) => targets?.includes(each))
    }
    for (const held of this.#held.filter(isDue)) {
      const { allowed, finish, mayBeCut, path, stage } = held
      this.#held = this.#held.filter((each) => each !== held)
      const { served } = await finish()
      if (mayBeCut && served.includes('ROUTE_REMOVED')) continue
      expect(allowed, `${path}, held in ${stage} ${this.#history}`).toContain(served)
    }
  }

  async #checkRoute(route: Route, { isJoining = false } = {}): Promise<void> {
    const allowed = route.upstreams.flatMap((each) =>
      describeTargets(each, this.#model.inService(each)),
    )
    for (const user of USERS) {
      const what = `${route.path} for ${user}${isJoining ? ', while a target joins' : ''} ${this.#history}`
      const headers = { cookie: `user=${user}`, 'x-counted': 'yes' }
      const { served, remaining } = await send(this.#url(route.path), headers)
      expect(allowed, `the target of ${what}`).toContain(served)
      const [branch = ''] = served.split(' ')
      expect(branch, `the branch of ${what}`).toBe(route.branches.get(user) ?? branch)
      route.branches.set(user, branch)
      route.counted += 1
      const left = route.limit === null ? null : LIMIT - route.counted
      expect(remaining, `the limit of ${what}`).toBe(left)
    }
  }

  /** Each user reaches the same targets through the edited gateway as through one that has only seen the final config. */
  async #compareWithNewGateway(): Promise<void> {
    const { gateway, node } = this.#fleet
    const fresh = await start(node, 'fresh', 1)
    try {
      await until(async () => (await fetch(`http://127.0.0.1:${fresh.statusPort}/readyz`)).ok)
      await until(() => this.#isChecked(fresh, 1))
      expect(await this.#survey(gateway), `the final config ${this.#history}`).toEqual(
        await this.#survey(fresh),
      )
    } finally {
      await fresh.stop()
    }
  }

  async #survey({ httpPort }: RunningGateway): Promise<ReadonlySet<string>> {
    // One connection stays with one worker, whose round robin reaches all targets. It may begin with credit from removed ones.
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    const seen = new Set<string>()
    for (const { path, upstreams } of this.#model.routes)
      for (const user of upstreams.length > 1 ? USERS : ['']) {
        const url = `http://127.0.0.1:${httpPort}${path}`
        const turns = 3 * Math.max(...upstreams.map(({ targets }) => targets.length))
        for (let turn = 0; turn < turns; turn++)
          seen.add(`${path} ${user} ${(await send(url, { cookie: `user=${user}` }, agent)).served}`)
      }
    agent.destroy()
    return seen
  }

  #url(path: string): string {
    return `http://127.0.0.1:${this.#fleet.gateway.httpPort}${path}`
  }

  get #history(): string {
    return `after:\n${this.#log.join('\n')}\n`
  }
}

function describeTargets({ id }: Upstream, targets: readonly number[]): readonly string[] {
  return targets.map((target) => `${id} ${target}`)
}
