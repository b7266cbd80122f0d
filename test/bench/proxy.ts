// Goal: compare the cost of a proxied request with nginx, haproxy, caddy and usual Node proxies. Method: each server runs alone on the
// first core, and load (wrk, h2load) and target (nginx) on the second. Servers take turns within each round, so that other work on the
// machine affects all of them. Requests per second show speed. Processor time per request, from /proc, shows cost independently of
// other processes. After its turn at full load, each server gets half that rate, because latency is meaningful only without queues.
// BENCH_ROUNDS, BENCH_ROUND_MS (whole seconds), BENCH_ONLY (prefixes of scenes) and BENCH_SERVERS (prefixes of servers, ours is always
// included) make the run shorter. Separate prefixes with a |. BENCH_BEFORE=DIR adds the checkout in DIR as the server `before`. With
// BENCH_TOGETHER=1, all servers have their load at the same time, and share the core. A change of the machine's speed then affects all
// of them equally, so ratios of processor time vary by a few percent only. Rates and latencies are meaningless in this mode.
import { setTimeout as pause } from 'node:timers/promises'
import { SETTLE_POLL_MS } from '#shared/process/settle-heap.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { programOf } from '../programs.ts'
import { percentile, printFigure } from './figures.ts'
import type { BenchServer } from './proxy/bench-server.ts'
import { BURST_SCENE, measureBurst } from './proxy/burst.ts'
import { measureFarUpload, UPLOAD_SCENE } from './proxy/far-upload.ts'
import { HANDSHAKE_SCENE, measureHandshakes } from './proxy/handshakes.ts'
import { IDLE_SCENE, measureIdleMemory } from './proxy/idle-memory.ts'
import { apply, type Answered, type Pace } from './proxy/loads.ts'
import {
  PEERS,
  startGrpcTarget,
  startPeer,
  startTarget,
  type Peer,
  type Site,
} from './proxy/peers.ts'
import { SCENES, type Scene } from './proxy/scenes.ts'

/** V8 optimizes on the server's core for this many requests. A long-running process does not. */
const WARM_UP_REQUESTS = 200_000
const WARM_UP_SECONDS = 3
const WARM_UPS_MAX = 4

type How = { readonly rounds: number; readonly seconds: number; readonly isTogether: boolean }
type Measured = Answered & { readonly cpuUs: number }
type Turn = { readonly full: Measured; readonly half: Measured }
type Running = { readonly peer: Peer; readonly server: BenchServer }

/** Prints each server's figures in each scene, and their ratios to ours in the same rounds. */
export async function run(): Promise<void> {
  const { env } = process
  const how = {
    rounds: Number(env['BENCH_ROUNDS'] ?? 3),
    seconds: Math.max(1, Math.round(Number(env['BENCH_ROUND_MS'] ?? 2_000) / 1_000)),
    isTogether: env['BENCH_TOGETHER'] === '1',
  }
  const scenes = SCENES.filter(({ name }) => isWanted(name, env['BENCH_ONLY']))
  const [nginx, wrk] = [programOf('nginx'), programOf('wrk')]
  if (nginx === null || wrk === null) {
    printFigure({ bench: 'proxy', missing: 'wrk and nginx (apt-get install wrk nginx)' })
    return
  }
  const peers = wantedPeers(env['BENCH_SERVERS'])
  const target = await startTarget(nginx)
  try {
    const authority = await TestAuthority.make('bench')
    const pair = await authority.issue(['bench.test'])
    const groups = Map.groupBy(scenes, (scene) => `${scene.routes} ${scene.targetProtocol}`)
    for (const own of groups.values()) {
      const { routes = 1, targetProtocol = 'http1' } = own[0] ?? {}
      const grpc = targetProtocol === 'http2' ? await startGrpcTarget() : null
      const targetPort = grpc?.tlsPort ?? target.port
      const site = { targetPort, targetProtocol, routes, ...pair }
      const able = peers.filter((peer) => peer.speaksHttp2 || grpc === null)
      try {
        await measureAll(able, site, { scenes: own, target, ...how })
      } finally {
        await grpc?.close()
      }
    }
    const site = { targetPort: target.port, targetProtocol: 'http1', routes: 1, ...pair } as const
    const able = peers.filter((peer) => peer.speaksHttp2)
    if (isWanted(IDLE_SCENE, env['BENCH_ONLY'])) await measureIdleMemory(able, site)
    if (isWanted(HANDSHAKE_SCENE, env['BENCH_ONLY']))
      await measureHandshakes(able, site, how.rounds)
    if (isWanted(BURST_SCENE, env['BENCH_ONLY'])) await measureBurst(able, site, wrk)
    if (isWanted(UPLOAD_SCENE, env['BENCH_ONLY'])) await measureFarUpload(able, site, how.rounds)
  } finally {
    await target.close()
  }
}

function isWanted(name: string, beginnings: string | undefined): boolean {
  return (beginnings ?? '').split('|').some((beginning) => name.startsWith(beginning))
}

function wantedPeers(beginnings: string | undefined): readonly Peer[] {
  return PEERS.filter(({ name, program }, at) => {
    if (at > 0 && !isWanted(name, beginnings)) return false
    if (program === null || programOf(program) !== null) return true
    printFigure({
      bench: 'proxy',
      server: name,
      missing: `${program} (apt-get install ${program})`,
    })
    return false
  })
}

async function measureAll(
  peers: readonly Peer[],
  site: Site,
  { scenes, target, ...how }: How & { readonly scenes: readonly Scene[]; target: BenchServer },
): Promise<void> {
  const running: Running[] = []
  try {
    for (const peer of peers) {
      if (peer.routesMax >= site.routes) running.push({ peer, server: await startPeer(peer, site) })
    }
    // A new worker collects its heap in its first quiet second. After the warm-up, V8 would have to optimize again.
    await pause(3 * SETTLE_POLL_MS)
    for (const scene of scenes) await measure(running, scene, { target, ...how })
  } finally {
    await Promise.all(running.map(({ server }) => server.close()))
  }
}

async function measure(
  running: readonly Running[],
  scene: Scene,
  { target, rounds, seconds, isTogether }: How & { readonly target: BenchServer },
): Promise<void> {
  const program = programOf(scene.protocol === 'h2' ? 'h2load' : 'wrk')
  if (program === null) {
    printFigure({ bench: 'proxy', figure: scene.name, missing: 'apt-get install nghttp2-client' })
    return
  }
  const able = running.filter(({ peer }) => peer.speaksHttp2 || scene.protocol !== 'h2')
  const servers = able.map(({ server }) => server)
  for (const server of servers) await warmUp(scene, server, program)
  if (isTogether) return measureTogether(scene, servers, rounds, { program, seconds })
  // Measures the target without a proxy. This matters only for latency, with one request at a time.
  const isLatency = scene.connections === 1 && scene.protocol === 'http'
  if (isLatency) servers.push(target)
  const turns = servers.map((): Turn[] => [])
  for (let round = 0; round < rounds; round++) {
    for (const [at, server] of servers.entries()) {
      const full = await once(scene, server, { type: 'full' }, { program, seconds })
      const pace = { type: 'rate', perSecond: full.perSecond / 2 } as const
      const half = await once(scene, server, pace, { program, seconds })
      turns[at]?.push({ full, half })
    }
  }
  const direct = isLatency ? (turns.at(-1) ?? []) : null
  servers.forEach(({ name }, at) => print(scene, name, turns[at] ?? [], turns[0] ?? [], direct))
}

async function measureTogether(
  scene: Scene,
  servers: readonly BenchServer[],
  rounds: number,
  how: { readonly program: string; readonly seconds: number },
): Promise<void> {
  const costs: (readonly number[])[] = []
  for (let round = 0; round < rounds; round++) {
    const all = servers.map((server) => once(scene, server, { type: 'full' }, how))
    costs.push((await Promise.all(all)).map(({ cpuUs }) => cpuUs))
  }
  for (const [at, { name }] of servers.entries()) {
    const own = costs.map((round) => round[at] ?? Number.NaN)
    const ratios = own.map((cpuUs, round) => cpuUs / (costs[round]?.[0] ?? Number.NaN))
    printFigure({
      bench: 'proxy',
      figure: `${scene.name} connections, together`,
      server: name,
      cpuUs: percentile(own, 0.5),
      oursByCpuRatio: percentile(ratios, 0.5),
      least: Math.min(...ratios),
      most: Math.max(...ratios),
    })
  }
}

/** V8 optimizes after a number of calls, not after a time. So even a scene with one connection first gets many. */
async function warmUp(scene: Scene, server: BenchServer, program: string): Promise<void> {
  const crowded = { ...scene, connections: Math.max(scene.connections, 64) }
  const how = { program, seconds: WARM_UP_SECONDS }
  let requests = 0
  for (let at = 0; at < WARM_UPS_MAX && requests < WARM_UP_REQUESTS; at++)
    requests += (await once(crowded, server, { type: 'full' }, how)).requests
  await once(scene, server, { type: 'full' }, how)
}

async function once(
  scene: Scene,
  server: BenchServer,
  pace: Pace,
  how: { readonly program: string; readonly seconds: number },
): Promise<Measured> {
  const port = scene.protocol === 'http' ? server.port : server.tlsPort
  const before = server.cpuUs()
  const answered = await apply(scene, pace, { port, ...how })
  if (answered.failures > 0) {
    console.error(`${scene.name}: ${server.name}: ${answered.failures} requests failed`)
  }
  return { ...answered, cpuUs: (server.cpuUs() - before) / answered.requests }
}

function print(
  scene: Scene,
  server: string,
  own: readonly Turn[],
  ours: readonly Turn[],
  direct: readonly Turn[] | null,
): void {
  const middle = (list: readonly number[]): number => percentile(list, 0.5)
  const of = (side: keyof Turn, key: keyof Measured) => middle(own.map((turn) => turn[side][key]))
  const added = direct?.map(({ full }, i) => (own[i]?.full.p50Us ?? Number.NaN) - full.p50Us)
  printFigure({
    bench: 'proxy',
    figure: `${scene.name} connections`,
    server,
    perSecond: of('full', 'perSecond'),
    cpuUs: of('full', 'cpuUs'),
    p50Us: of('full', 'p50Us'),
    p99Us: of('full', 'p99Us'),
    halfPerSecond: of('half', 'perSecond'),
    halfCpuUs: of('half', 'cpuUs'),
    halfP50Us: of('half', 'p50Us'),
    halfP99Us: of('half', 'p99Us'),
    ...(added === undefined ? {} : { addedP50Us: middle(added) }),
    oursPerSecondRatio: middle(
      ours.map(({ full }, i) => full.perSecond / (own[i]?.full.perSecond ?? Number.NaN)),
    ),
    oursByCpuRatio: middle(
      ours.map(({ full }, i) => (own[i]?.full.cpuUs ?? Number.NaN) / full.cpuUs),
    ),
  })
}
