// Goal: measure how far the files of a follower lag, and what they cost. Method: three nodes with 1,000 APIs get 20 writes per second,
// and the follower's file REVISION is read every 10 ms. With BENCH_BEFORE=DIR, a cluster of that checkout takes turns with this one.
// BENCH_ROUNDS and BENCH_ROUND_MS change the length.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { eventually } from '../kit/until.ts'
import { call, Fleet, type Process } from '../processes/processes.ts'
import { percentile, printFigure } from './figures.ts'
import { cpuUsOf } from './gateway/observed.ts'

const APIS = 1_000
const WRITE_EVERY_MS = 50
const READ_EVERY_MS = 10
const IDLE_MS = 20_000
const CATCH_UP_MS_MAX = 300_000

type Side = {
  readonly name: string
  readonly leader: Process
  readonly follower: Process
  readonly writesMs: number[]
  readonly lagsMs: number[]
}

/** Prints the lag of the files, the time of a write, and the processor time of an idle follower. */
export async function run(): Promise<void> {
  const { BENCH_BEFORE: before, BENCH_ROUNDS = 5, BENCH_ROUND_MS = 10_000 } = process.env
  const [ours, theirs] = [new Fleet(), new Fleet()]
  try {
    const sides = [await start('now', ours)]
    if (before !== undefined) {
      theirs.launcher = join(before, 'bin/raftway.js')
      sides.push(await start('before', theirs))
    }
    for (let round = 0; round < Number(BENCH_ROUNDS); round++)
      for (const side of sides) await writeFor(side, Number(BENCH_ROUND_MS))
    const usedUs = sides.map(({ follower }) => cpuUsOf(follower.pid))
    await pause(IDLE_MS)
    for (const [at, { name, follower, lagsMs, writesMs }] of sides.entries())
      printFigure({
        bench: 'definition-files',
        checkout: name,
        writes: writesMs.length,
        lagP50Ms: percentile(lagsMs, 0.5),
        lagP99Ms: percentile(lagsMs, 0.99),
        writeP50Ms: percentile(writesMs, 0.5),
        writeP99Ms: percentile(writesMs, 0.99),
        relativeWrite: percentile(writesMs, 0.5) / percentile(sides.at(-1)?.writesMs ?? [], 0.5),
        idleMsPerSecond: (cpuUsOf(follower.pid) - (usedUs[at] ?? 0)) / IDLE_MS,
      })
  } finally {
    await Promise.all([ours.close(), theirs.close()])
  }
}

async function start(name: string, fleet: Fleet): Promise<Side> {
  await fleet.form(3)
  const leader = await fleet.leader()
  const follower = fleet.nodes.find((node) => node !== leader) ?? leader
  const definitions = Array.from({ length: APIS }, (_, at) => apiOf(at))
  await call(`${leader.url}/v1/config`, 'PUT', { definitions })
  await eventually('the files', () => revisionOf(follower) === 1 || null, CATCH_UP_MS_MAX)
  return { name, leader, follower, writesMs: [], lagsMs: [] }
}

function apiOf(at: number) {
  const routes = [{ path: `/a${at}/${Math.random()}` }]
  const upstream = { targets: [{ url: 'http://127.0.0.1:9' }] }
  return { kind: 'Api', name: `a${at}`, spec: { routes, upstream } }
}

function revisionOf({ dataDir }: Process): number {
  try {
    return Number(readFileSync(join(dataDir, 'definitions/REVISION'), 'utf8'))
  } catch {
    return 0
  }
}

/** Ends when the files show all writes. The lag of a write begins when it is acknowledged. */
async function writeFor({ follower, lagsMs, leader, writesMs }: Side, ms: number): Promise<void> {
  const waiting = new Map<number, number>()
  const reader = setInterval(() => {
    const shown = revisionOf(follower)
    for (const [revision, sinceMs] of waiting)
      if (revision <= shown && waiting.delete(revision)) lagsMs.push(performance.now() - sinceMs)
  }, READ_EVERY_MS)
  const beganMs = performance.now()
  for (let dueMs = beganMs; dueMs < beganMs + ms; dueMs += WRITE_EVERY_MS) {
    await pause(Math.max(0, dueMs - performance.now()))
    const [{ name, spec }, sentMs] = [apiOf(writesMs.length % APIS), performance.now()]
    const { body } = await call(`${leader.url}/v1/apis/${name}`, 'PUT', { spec })
    writesMs.push(performance.now() - sentMs)
    waiting.set(Number(body['revision']), performance.now())
  }
  await eventually('the files', () => waiting.size === 0 || null, CATCH_UP_MS_MAX).finally(() =>
    clearInterval(reader),
  )
}
