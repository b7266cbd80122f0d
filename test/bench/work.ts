// Goal: measure what plugins cost, and what a saturated API does to a plain one. Method: the bundle beside nginx with Lua and HAProxy.
// Servers run on the first core, and the load and the target on the second. Each row has fresh processes, which take turns, and each
// figure is the median of its rounds. It builds the bundle first.
//
// BENCH_ONLY=PATTERN   the figures to measure, such as `validate|gzip`, `memory` or `beside`
// BENCH_WORKERS=2      more than one worker, on both cores
// BENCH_BEFORE=DIR,…   bundles of other versions, from their dist/raftway, for costs and memory
// BENCH_ROUNDS=7 BENCH_SECONDS=1
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { env } from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Pool } from 'undici'
import { pathOf, programOf } from '../programs.ts'
import { percentile, printFigure } from './figures.ts'
import type { BenchServer } from './proxy/bench-server.ts'
import { apply, type Answered } from './proxy/loads.ts'
import { COSTS, SATURATING, type Scene } from './work/scenes.ts'
import {
  LUA_MODULES,
  startGateway,
  startHaproxy,
  startNginx,
  startSite,
  type Site,
} from './work/servers.ts'

const ROOT = join(import.meta.dirname, '../..')
const ROUNDS = Number(env['BENCH_ROUNDS'] ?? 7)
const SECONDS = Number(env['BENCH_SECONDS'] ?? 1)
const WARM_SECONDS = 8
/** A saturated API takes up to a second to respond, so shorter rounds would count too few responses. */
const SATURATED_SECONDS = 3
const SATURATED_ROUNDS = 3
const PLAIN_PER_SECOND = 100

type Start = () => Promise<BenchServer>

/** Prints the table of costs, the memory, and the table of fairness. */
export async function run(): Promise<void> {
  const programs = ['nginx', 'haproxy', 'wrk', 'h2load']
  if (
    programs.some((name) => programOf(name) === null) ||
    !LUA_MODULES.every((file) => existsSync(file))
  ) {
    const missing = `npm run test:install -- ${programs.join(' ')}; apt install libnginx-mod-http-lua lua-cjson`
    return printFigure({ bench: 'work', missing })
  }
  execFileSync(process.execPath, [join(ROOT, 'deploy/bundle/main.ts')])
  const site = await startSite(Number(env['BENCH_WORKERS'] ?? 1))
  const bundles = [join(ROOT, 'dist/raftway'), ...(env['BENCH_BEFORE']?.split(',') ?? [])]
  const gateways = bundles.map((dir, at): Start => {
    const name = ['raftway', 'before'][at] ?? `before${at}`
    return () => startGateway(name, join(dir, 'bin/raftway'), site)
  })
  const peers = {
    nginx: () => startNginx({ ...site, workers: 1 }),
    haproxy: () => startHaproxy(site),
  }
  const isWanted = (figure: string): boolean => new RegExp(env['BENCH_ONLY'] ?? '').test(figure)
  try {
    for (const scene of COSTS.filter(({ figure }) => isWanted(figure)))
      await measureCost(
        scene,
        [...gateways, ...(scene.peer === null ? [] : [peers[scene.peer]])],
        site,
      )
    if (isWanted('memory')) await measureMemory(gateways, site)
    const scenes = SATURATING.filter(({ figure }) => isWanted(`beside ${figure}`))
    if (scenes.length > 0) await measureFairness(scenes, gateways.slice(0, 1), site)
  } finally {
    await site.target.close()
  }
}

async function measureCost(scene: Scene, starts: readonly Start[], site: Site): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const servers: { readonly server: BenchServer; readonly cpuUs: number[] }[] = []
  for (const start of starts) {
    const server = stack.adopt(await start(), (each) => each.close())
    await checkWork(scene, server, site)
    if (scene.tokens === 'seen') await sendEachToken(server, site)
    await load(scene, server, site, { seconds: WARM_SECONDS })
    servers.push({ server, cpuUs: [] })
  }
  for (let round = 0; round < ROUNDS; round++) {
    for (const { server, cpuUs } of servers) {
      const before = server.cpuUs()
      const { requests } = await load(scene, server, site)
      cpuUs.push((server.cpuUs() - before) / requests)
    }
  }
  printComparison(
    scene.figure,
    'Us',
    servers.map(({ server, cpuUs }) => [server.name, percentile(cpuUs, 0.5)]),
  )
}

/** A token is valid for many requests, so a gateway that has run for a while has seen most of them. */
async function sendEachToken(server: BenchServer, site: Site): Promise<void> {
  const pool = new Pool(`http://127.0.0.1:${server.port}`)
  const tokens = readFileSync(join(site.dir, 'tokens'), 'latin1').split('\n').values()
  const send = async (): Promise<void> => {
    for (const authorization of tokens)
      await (
        await pool.request({ method: 'GET', path: '/jwt/100', headers: { authorization } })
      ).body.dump()
  }
  await Promise.all(Array.from({ length: 16 }, send))
  await pool.close()
}

async function measureMemory(starts: readonly Start[], site: Site): Promise<void> {
  const [idle, used]: [string, number][][] = [[], []]
  for (const start of starts) {
    const server = await start()
    await sleep(WARM_SECONDS * 1_000)
    idle?.push([server.name, server.privateMb()])
    for (const scene of COSTS) await load(scene, server, site)
    used?.push([server.name, server.privateMb()])
    await server.close()
  }
  printComparison('private memory before the first load', 'Mb', idle ?? [])
  printComparison('private memory after all loads', 'Mb', used ?? [])
}

/** Prints the value of each server, and the first one divided by each of the others. */
function printComparison(
  figure: string,
  unit: string,
  values: readonly (readonly [string, number])[],
): void {
  const ours = values[0]?.[1] ?? NaN
  const ratios = values.slice(1).map(([name, value]) => [`${name}Ratio`, ours / value])
  const named = values.map(([name, value]) => [name + unit, value])
  printFigure({ bench: 'work', figure, ...Object.fromEntries([...named, ...ratios]) })
}

async function measureFairness(
  scenes: readonly Scene[],
  starts: readonly Start[],
  site: Site,
): Promise<void> {
  const [transform = scenes[0]] = SATURATING
  if (transform === undefined) return
  const nginxMs = await measureNeighbour(transform, () => startNginx(site), site, NaN)
  for (const scene of scenes)
    for (const start of starts) await measureNeighbour(scene, start, site, nginxMs)
}

/** Prints what a plain API gets beside a saturated one, and what that one keeps of its throughput. Returns the median latency. */
async function measureNeighbour(
  scene: Scene,
  start: Start,
  site: Site,
  nginxMs: number,
): Promise<number> {
  await using stack = new AsyncDisposableStack()
  const server = stack.adopt(await start(), (each) => each.close())
  const pool = stack.adopt(new Pool(`http://127.0.0.1:${server.port}`), (each) => each.destroy())
  const saturate = (seconds = SATURATED_SECONDS) =>
    load(scene, server, site, { seconds, connections: 32 })
  await checkWork(scene, server, site)
  await Promise.all([saturate(WARM_SECONDS), callPlain(pool, WARM_SECONDS)])
  const [kept, perSecond, times]: [number[], number[], (number | null)[]] = [[], [], []]
  for (let round = 0; round < SATURATED_ROUNDS; round++) {
    const alone = await saturate()
    const [beside, plain] = await Promise.all([saturate(), callPlain(pool, SATURATED_SECONDS)])
    kept.push(beside.perSecond / alone.perSecond)
    perSecond.push(beside.perSecond)
    times.push(...plain)
  }
  const served = times.filter((ms) => ms !== null)
  const p50Ms = percentile(served, 0.5)
  printFigure({
    bench: 'work',
    figure: `beside ${scene.figure}`,
    server: server.name,
    plainServed: served.length / times.length,
    p50Ms,
    p99Ms: percentile(served, 0.99),
    nginxRatio: p50Ms / (nginxMs || p50Ms),
    busyPerSecond: percentile(perSecond, 0.5),
    busyKept: percentile(kept, 0.5),
  })
  return p50Ms
}

/** Calls the plain API at a fixed rate, however long it takes to respond. Returns the milliseconds of each call, or null if it failed. */
function callPlain(pool: Pool, seconds: number): Promise<(number | null)[]> {
  const call = async (_: unknown, at: number): Promise<number | null> => {
    await sleep((1_000 * at) / PLAIN_PER_SECOND)
    const startMs = performance.now()
    const response = await pool.request({ method: 'GET', path: '/plain/100' }).catch(() => null)
    await response?.body.dump()
    return response?.statusCode === 200 ? performance.now() - startMs : null
  }
  return Promise.all(Array.from({ length: seconds * PLAIN_PER_SECOND }, call))
}

/** Throws if any request fails: a refusal is cheaper than the work. */
async function load(
  scene: Scene,
  server: BenchServer,
  site: Site,
  { seconds = SECONDS, connections = 16 } = {},
): Promise<Answered> {
  const { body, tokens, headers = {}, path, protocol = 'http' } = scene
  const isHttp2 = protocol === 'h2'
  const listed = tokens && { listed: { name: 'Authorization', file: join(site.dir, 'tokens') } }
  const answered = await apply(
    {
      protocol,
      paths: [path],
      body,
      headers,
      isFresh: false,
      connections: isHttp2 ? 32 : connections,
      streams: 4,
      ...listed,
    },
    { type: 'full' },
    {
      port: isHttp2 ? server.tlsPort : server.port,
      program: pathOf(isHttp2 ? 'h2load' : 'wrk'),
      seconds,
    },
  )
  if (answered.failures > 0)
    throw new Error(`${scene.figure}: ${answered.failures} requests to ${server.name} failed`)
  return answered
}

/** Throws unless the server does the work of the scene. */
async function checkWork(
  { body, figure, tokens, headers, path, proof, wrong }: Scene,
  server: BenchServer,
  site: Site,
): Promise<void> {
  const url = `http://127.0.0.1:${server.port}${path}`
  const request = {
    ...(body !== '' && { method: 'POST', body }),
    headers: { ...headers, ...(tokens && { Authorization: site.authorization }) },
  }
  const response = await fetch(url, request)
  const isDone = response.ok && proof?.(await response.text(), response.headers) !== false
  const isRefused = wrong === undefined || !(await fetch(url, { ...request, ...wrong })).ok
  if (!isDone || !isRefused)
    throw new Error(`${figure}: ${server.name} does not do the work (status ${response.status})`)
}
