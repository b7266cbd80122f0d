// Goal: measure what a million Consumers cost a node. Method: create and restore a backup, and start real nodes on it,
// once with few Consumers and once with many.
// Measures the start, memory, and the cost of changing one key.
// BENCH_CONSUMERS sets the larger number. With BENCH_DIR, the data is created there once and reused.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '../free-port.ts'
import { call, Fleet, type Process } from '../processes/processes.ts'
import { consumerName, writeBackup } from './crowd/made-backup.ts'
import { percentile, printFigure } from './figures.ts'
import { cpuUsOf, residentMb } from './gateway/observed.ts'

const RAFTWAY = join(import.meta.dirname, '../../bin/raftway.js')
const FEW = 1_000
const MANY = Number(process.env['BENCH_CONSUMERS'] ?? 1_000_000)
const KEPT = process.env['BENCH_DIR'] ?? null
const CHANGES = 500
const REST_MS = Number(process.env['BENCH_REST_MS'] ?? 10_000)
const READY_MS_MAX = 120_000
/** Processor time per second of an idle node. */
const IDLE_US = 50_000

/** Prints a line for the start, and one for the changes after it. */
export async function run(): Promise<void> {
  for (const consumers of [FEW, MANY]) {
    const fleet = new Fleet()
    const dir = KEPT === null ? fleet.dir : `${KEPT}/${consumers}`
    try {
      if (!existsSync(join(dir, 'n1'))) await fill(dir, consumers)
      const node = fleet.addNode({
        apiPort: await freePort(),
        peer: `127.0.0.1:${await freePort()}`,
        dataDir: join(dir, 'n1'),
        options: ['--log-level', 'warn'],
      })
      await measureStart(node, consumers)
      await untilIdle(node)
      await measureChanges(node, consumers)
    } finally {
      await fleet.close()
    }
  }
}

async function fill(dir: string, consumers: number): Promise<void> {
  await mkdir(dir, { recursive: true })
  const file = join(dir, 'backup')
  await writeBackup(file, consumers)
  const words = ['backup', 'restore', file, '--data-dir', join(dir, 'n1'), '--name', 'n1']
  const began = performance.now()
  await promisify(execFile)(process.execPath, [RAFTWAY, ...words])
  const restoreMs = performance.now() - began
  printFigure({ bench: 'crowd', what: 'restore', consumers, s: restoreMs / 1_000 })
  await rm(file)
}

async function measureStart(node: Process, consumers: number): Promise<void> {
  const began = performance.now()
  node.start()
  await node.ready(READY_MS_MAX)
  const readyMs = performance.now() - began
  const readyCpuUs = cpuUsOf(node.pid)
  const readyMb = residentMb(node.pid)
  let mostMb = readyMb
  for (const end = performance.now() + REST_MS; performance.now() < end;) {
    await new Promise((resolve) => setTimeout(resolve, 100))
    mostMb = Math.max(mostMb, residentMb(node.pid))
  }
  printFigure({
    bench: 'crowd',
    consumers,
    'start to ready, s': readyMs / 1_000,
    'processor time until then, s': readyCpuUs / 1e6,
    'processor time after a rest, s': cpuUsOf(node.pid) / 1e6,
    'resident memory when ready, MB': readyMb,
    'after a rest, MB': residentMb(node.pid),
    'at most, MB': mostMb,
  })
}

/** Waits until the node has compared its definition files. */
async function untilIdle({ pid }: Process): Promise<void> {
  for (let usedUs = Infinity; usedUs > IDLE_US;) {
    const beganUs = cpuUsOf(pid)
    await new Promise((resolve) => setTimeout(resolve, 1_000))
    usedUs = cpuUsOf(pid) - beganUs
  }
}

/** One client that changes the key of one Consumer after another. */
async function measureChanges(node: Process, consumers: number): Promise<void> {
  const times: number[] = []
  const beganUs = cpuUsOf(node.pid)
  for (let change = 0; change < CHANGES; change++) {
    const name = consumerName((change * 7_919) % consumers)
    const keys = [{ name: 'default', hash: hash('sha256', `new ${change}`) }]
    const began = performance.now()
    const spec = { credentials: { keys }, plans: ['gold'] }
    const { status } = await call(`${node.url}/v1/consumers/${name}`, 'PUT', { spec })
    if (status !== 200) throw new Error(`the change of a key was answered ${status}`)
    times.push(performance.now() - began)
  }
  printFigure({
    bench: 'crowd',
    what: 'change of one key',
    consumers,
    'ms, p50': percentile(times, 0.5),
    'ms, p99': percentile(times, 0.99),
    'processor time a change, ms': (cpuUsOf(node.pid) - beganUs) / 1_000 / CHANGES,
    'resident memory, MB': residentMb(node.pid),
  })
}
