// npx node test/processes/soak/main.ts [--minutes N] [--requests N] [--changes N]: runs three nodes, a gateway with one worker and one with two under
// mixed traffic and changes, both per second, and prints their resident memory over time. Exit codes: 0 no problems, 1 a process
// grew or a call failed, 2 usage.
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { describeError } from '#shared/base/errors.ts'
import { percentile } from '../../bench/figures.ts'
import { residentMb } from '../../bench/gateway/observed.ts'
import { call, Fleet } from '../processes.ts'
import { define, makeChange, sendRequest, startTarget } from './workload.ts'

/** A process may be this much larger in the last quarter than in the second. Caches fill in the first. */
const GROWTH_MAX = 1.1
const ROWS = 20
const SAMPLES_PER_ROW = 12
const CLIENTS = 8

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    requests: { type: 'string', default: '200' },
    changes: { type: 'string', default: '3' },
  },
})
const [minutes = 0, requests = 0, changes = 0] = [
  values.minutes,
  values.requests,
  values.changes,
].map(Number)
const counts = { requests: 0, changes: 0 }
/** How often each error occurred. */
const failures = new Map<string, number>()

if ([minutes, requests, changes].every((number) => number > 0)) {
  process.exitCode = (await soak()) ? 0 : 1
} else {
  console.error(
    'usage: npx node test/processes/soak/main.ts [--minutes N] [--requests PER_SECOND] [--changes PER_SECOND]',
  )
  process.exitCode = 2
}

/** Returns whether there were no problems. */
async function soak(): Promise<boolean> {
  const fleet = new Fleet()
  const target = await startTarget()
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => void stop(fleet).finally(() => process.exit(1)))
  try {
    const keyFile = join(fleet.dir, 'seal-key')
    writeFileSync(keyFile, randomBytes(32).toString('base64'), { mode: 0o600 })
    await fleet.form(3, ['--analytics', 'on', '--seal-key', keyFile])
    // A cache touches its memory only as it fills, which must happen in the first quarter.
    const options = ['--seal-key', keyFile, '--cache-memory-mib', '4']
    for (const workers of ['1', '2'])
      await (await fleet.gateway(['--workers', workers, ...options])).ready()
    const node = (at: number): string => fleet.nodes[at % 3]?.url ?? ''
    const gateway = (client: number): string => fleet.gateways[client % 2]?.traffic ?? ''
    await define(node(0), target.url)
    // Starts the analytics store of each node.
    await call(`${node(0)}/v1/analytics`)
    const endMs = performance.now() + minutes * 60_000
    const [samples] = await Promise.all([
      sampleMemory(fleet),
      repeat(0.1, endMs, () => keepLeader(node(0))),
      repeat(changes, endMs, () =>
        makeChange(node(counts.changes >> 2), target.url, counts.changes++),
      ),
      ...Array.from({ length: CLIENTS }, (_, client) => {
        let at = client * 1_001
        return repeat(requests / CLIENTS, endMs, () => {
          counts.requests++
          return sendRequest(gateway(client), at++)
        })
      }),
    ])
    return report(samples)
  } finally {
    await stop(fleet)
    target.server.close()
  }
}

/** A leader needs more memory than a follower, so an election on a busy machine would look like growth. */
async function keepLeader(url: string): Promise<void> {
  const { node, leader } = (await call(`${url}/v1/cluster`)).body
  if (leader !== null && leader !== node)
    await call(`${url}/v1/cluster/leader`, 'POST', { name: node })
}

/** The store of a killed node would still write to its folder while that is deleted. */
async function stop(fleet: Fleet): Promise<void> {
  for (const gateway of fleet.gateways) await gateway.kill('SIGKILL')
  await Promise.all(fleet.nodes.map((node) => node.kill('SIGTERM')))
  await fleet.close()
}

/** Runs `action` at a steady rate, or as fast as it can if that is slower. */
async function repeat(
  perSecond: number,
  endMs: number,
  action: () => Promise<void>,
): Promise<void> {
  while (performance.now() < endMs) {
    const next = delay(1_000 / perSecond)
    await action().catch((error: unknown) => {
      const reason = describeError(error)
      failures.set(reason, (failures.get(reason) ?? 0) + 1)
    })
    await next
  }
}

/** Returns the samples of each process in MiB, and prints their medians as they arrive. Throws if a process ends. */
async function sampleMemory({ nodes, gateways }: Fleet): Promise<ReadonlyMap<string, number[]>> {
  const stores = nodes.map(({ name, pid }) => ({
    name: `${name} store`,
    pid: Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')),
  }))
  const processes = [...nodes, ...stores, ...gateways]
  const samples = new Map(processes.map(({ name }) => [name, [] as number[]]))
  printRow('minute', [...samples.keys()])
  let dueMs = performance.now()
  for (let row = 1; row <= ROWS; row++) {
    for (let sample = 0; sample < SAMPLES_PER_ROW; sample++) {
      dueMs += (minutes * 60_000) / ROWS / SAMPLES_PER_ROW
      await delay(Math.max(0, dueMs - performance.now()))
      for (const { name, pid } of processes) samples.get(name)?.push(residentMb(pid))
    }
    const medians = [...samples.values()].map((all) => percentile(all.slice(-SAMPLES_PER_ROW), 0.5))
    printRow(((row * minutes) / ROWS).toFixed(1), medians.map(Math.round))
  }
  return samples
}

function report(samples: ReadonlyMap<string, readonly number[]>): boolean {
  const [second = [], last = []] = [1, 3].map((quarter) =>
    [...samples.values()].map((all) =>
      percentile(all.slice((quarter * all.length) / 4, ((quarter + 1) * all.length) / 4), 0.5),
    ),
  )
  const ratios = last.map((mib, at) => mib / (second[at] ?? 0))
  printRow('2nd quarter', second.map(Math.round))
  printRow('4th quarter', last.map(Math.round))
  printRow(
    'ratio',
    ratios.map((ratio) => ratio.toFixed(2)),
  )
  console.log(
    `${counts.requests} requests and ${counts.changes} changes. n1 leads, and gw2 has two workers.`,
  )
  for (const [reason, count] of failures) console.error(`${count} calls failed: ${reason}`)
  const grown = [...samples.keys()].filter((_, at) => !((ratios[at] ?? 0) <= GROWTH_MAX))
  if (grown.length > 0)
    console.error(`grew by a factor of more than ${GROWTH_MAX}: ${grown.join(', ')}`)
  return failures.size === 0 && grown.length === 0
}

function printRow(label: string, cells: readonly (string | number)[]): void {
  console.log(label.padEnd(12) + cells.map((cell) => String(cell).padStart(10)).join(''))
}
