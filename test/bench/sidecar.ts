// Goal: measure what a gateway costs in every pod. Method: the bundle with one worker, one API and TLS, beside Caddy, Traefik and nginx.
// Each runs on the first core. They take turns, and each figure is the median of its rounds. It builds the bundle first.
//
// BENCH_BEFORE=DIR     another checkout with its packages, which runs from its sources with a warm compile cache, or a dist/raftway
// BENCH_ROUNDS=5       rounds of each figure
// BENCH_SERVERS=a,b    only these servers, besides ours
// BENCH_ONLY=a,b       only these parts: consumers, help, start, idle or load
import { existsSync } from 'node:fs'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { call, Fleet } from '../processes/processes.ts'
import { programOf } from '../programs.ts'
import { measureSidecarMemory } from './crowd/sidecar-memory.ts'
import { percentile, printFigure } from './figures.ts'
import type { BenchServer } from './proxy/bench-server.ts'
import { fullHandshakeUs } from './proxy/handshakes.ts'
import { apply } from './proxy/loads.ts'
import {
  PEERS,
  startPeer,
  startTarget,
  writeDefinitions,
  type Peer,
  type Site,
} from './proxy/peers.ts'

const ROOT = join(import.meta.dirname, '../..')
const { env } = process
const ROUNDS = Number(env['BENCH_ROUNDS'] ?? 5)
/** V8 and Go both return memory some seconds after a start. */
const REST_MS = 12_000
/** A multiple of the heartbeat's interval. */
const IDLE_ROUND_MS = 5_000
const CONNECTIONS = 64
/** Rounds of load that do not count, while V8 optimizes. */
const WARM_UP_ROUNDS = 2
/** The end of the name of a gateway that reads files instead of following a node. */
const FROM_FILES = ', --definitions'

/** A version of Raftway. */
type Build = { readonly name: string; readonly launcher: string }
type Named = { readonly name: string }

/** Prints each figure for each server, and ours divided by it. */
export async function run(): Promise<void> {
  // A system's bundle of CAs would add 20 ms to each start of Node.
  delete env['NODE_EXTRA_CA_CERTS']
  env['RAFTWAY_SEAL_KEY'] = randomBytes(32).toString('hex')

  execFileSync(process.execPath, [join(ROOT, 'deploy/bundle/main.ts')])
  const launcher = join(ROOT, 'dist/raftway/bin/raftway')
  if (isWanted('consumers'))
    await measureSidecarMemory({ launcher, rounds: ROUNDS, restMs: REST_MS })
  if (!['help', 'start', 'idle', 'load'].some(isWanted)) return
  const [nginx, wrk] = [programOf('nginx'), programOf('wrk')]
  if (nginx === null || wrk === null) {
    printFigure({ bench: 'sidecar', missing: 'npm run test:install -- nginx wrk caddy traefik' })
    return
  }
  const builds: Build[] = [{ name: 'raftway', launcher }]
  const before = env['BENCH_BEFORE']
  if (before !== undefined) {
    const ofBundle = join(before, 'bin/raftway')
    builds.push({ name: 'before', launcher: existsSync(ofBundle) ? ofBundle : `${ofBundle}.js` })
  }
  await using stack = new AsyncDisposableStack()
  const target = await startTarget(nginx)
  stack.defer(() => target.close())
  const pair = await (await TestAuthority.make('bench')).issue(['bench.test'])
  const site = { targetPort: target.port, targetProtocol: 'http1', routes: 1, ...pair } as const
  const peers: Peer[] = []
  for (const build of builds) peers.push(...gatewaysOf(build, await startNode(build, site, stack)))
  peers.push(...others())

  if (isWanted('help')) await compare('raftway --help, processor ms', builds, helpMs)
  if (isWanted('start'))
    await compare('processor ms until the first response', peers, (peer) => startMs(peer, site))
  const servers: BenchServer[] = []
  for (const peer of peers)
    servers.push(stack.adopt(await startPeer(peer, site), (server) => server.close()))
  if (isWanted('idle')) await measureIdle(servers)
  // The source of the config does not matter for requests.
  if (isWanted('load'))
    await measureLoad(
      servers.filter(({ name }) => !name.endsWith(FROM_FILES)),
      wrk,
    )
}

function isWanted(part: string): boolean {
  return (env['BENCH_ONLY'] ?? part).split(',').includes(part)
}

function others(): readonly Peer[] {
  const names = (env['BENCH_SERVERS'] ?? 'caddy,traefik,nginx').split(',')
  return PEERS.filter(({ name, program }) => {
    if (program === null || !names.includes(name)) return false
    if (programOf(program) !== null) return true
    printFigure({ bench: 'sidecar', missing: `npm run test:install -- ${program}` })
    return false
  })
}

/** Starts a node of this build with the definitions of the site. Returns its URL. */
async function startNode(
  { launcher }: Build,
  site: Site,
  stack: AsyncDisposableStack,
): Promise<string> {
  const fleet = stack.adopt(new Fleet(), (open) => open.close())
  fleet.launcher = launcher
  await fleet.form(1)
  const { url } = await fleet.leader()
  const { certificate, key, targetPort } = site
  const upstream = { targets: [{ url: `http://127.0.0.1:${targetPort}` }] }
  await call(`${url}/v1/certificates/bench`, 'PUT', { spec: { certificate, key, default: true } })
  await call(`${url}/v1/apis/bench`, 'PUT', { spec: { routes: [{ path: '/' }], upstream } })
  return url
}

/** A gateway that follows the node, and one that reads files. Each starts with an empty data directory. */
function gatewaysOf({ name, launcher }: Build, node: string): readonly Peer[] {
  return ['', FROM_FILES].map((mode) => ({
    name: name + mode,
    program: null,
    speaksHttp2: true,
    routesMax: 1,
    async prepare(site, { dir, port, tlsPort }) {
      await writeDefinitions(join(dir, 'definitions'), site)
      await mkdir(join(dir, 'tmp'))
      const command = name === 'before' ? [process.execPath] : ['env', `TMPDIR=${join(dir, 'tmp')}`]
      command.push(launcher, 'gateway', 'start', '--name', `gw${port}`, '--workers', '1')
      command.push('--log-level', 'error', '--data-dir', 'data', '--status', '127.0.0.1:0')
      command.push('--http', `127.0.0.1:${port}`, '--https', `127.0.0.1:${tlsPort}`)
      return [...command, ...(mode === '' ? ['--control', node] : ['--definitions', 'definitions'])]
    },
  }))
}

function helpMs({ launcher }: Build): number {
  const script = 'TIMEFORMAT="%3U %3S"; { time "$@" --help >/dev/null; } 2>&1'
  const times = execFileSync('bash', ['-c', script, 'bash', process.execPath, launcher])
  return times
    .toString()
    .split(' ')
    .reduce((sum, seconds) => sum + 1_000 * Number(seconds), 0)
}

async function startMs(peer: Peer, site: Site): Promise<number> {
  const server = await startPeer(peer, site)
  const ms = server.cpuUs() / 1_000
  await server.close()
  return ms
}

/** All servers rest at the same time. */
async function measureIdle(servers: readonly BenchServer[]): Promise<void> {
  await pause(REST_MS)
  const rounds: (readonly number[])[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const beforeUs = servers.map((server) => server.cpuUs())
    await pause(IDLE_ROUND_MS)
    rounds.push(servers.map((server, at) => (server.cpuUs() - (beforeUs[at] ?? 0)) / IDLE_ROUND_MS))
  }
  print('idle private memory, MB', servers, [servers.map((server) => server.privateMb())])
  print('idle processor ms per second', servers, rounds)
}

async function measureLoad(servers: readonly BenchServer[], program: string): Promise<void> {
  const peaks = new Map<BenchServer, number>()
  const usOf =
    (protocol: 'http' | 'https', connection: 'new' | 'kept') => async (server: BenchServer) => {
      const load = {
        connections: CONNECTIONS,
        protocol,
        paths: ['/100'],
        body: '',
        isFresh: connection === 'new',
      }
      const port = protocol === 'http' ? server.port : server.tlsPort
      const beforeUs = server.cpuUs()
      const { requests, failures } = await apply(
        load,
        { type: 'full' },
        { port, program, seconds: 1 },
      )
      if (failures > 0) printFigure({ bench: 'sidecar', server: server.name, failures })
      return (server.cpuUs() - beforeUs) / requests
    }
  const loads = {
    'kept-alive request': usOf('http', 'kept'),
    'new connection per request': usOf('http', 'new'),
    'full TLS handshake and request': fullHandshakeUs,
  }
  for (const [name, measure] of Object.entries(loads)) {
    for (const server of servers.filter(({ name }) => name === 'raftway' || name === 'before'))
      for (let round = 0; round < WARM_UP_ROUNDS; round++) await measure(server)
    await compare(`${name}, processor µs`, servers, async (server) => {
      const us = await measure(server)
      peaks.set(server, Math.max(peaks.get(server) ?? 0, server.privateMb()))
      return us
    })
  }
  print('private memory right after load, highest, MB', servers, [
    servers.map((server) => peaks.get(server) ?? 0),
  ])
}

async function compare<T extends Named>(
  figure: string,
  all: readonly T[],
  measure: (one: T) => Promise<number> | number,
): Promise<void> {
  const rounds: number[][] = []
  for (let round = 0; round < ROUNDS; round++) {
    const values: number[] = []
    for (const one of all) values.push(await measure(one))
    rounds.push(values)
  }
  print(figure, all, rounds)
}

/** A gateway that reads files is compared with ours that reads files. */
function print(
  figure: string,
  all: readonly Named[],
  rounds: readonly (readonly number[])[],
): void {
  const medians = all.map((_, at) =>
    percentile(
      rounds.map((values) => values[at] ?? Number.NaN),
      0.5,
    ),
  )
  for (const [at, { name }] of all.entries()) {
    const [value = Number.NaN, ours = Number.NaN] = [
      medians[at],
      medians[Number(name.endsWith(FROM_FILES))],
    ]
    printFigure({ bench: 'sidecar', figure, server: name, value, oursRatio: ours / value })
  }
}
