// Measures the disk space of a node that keeps updating the same 100 definitions, with one node and then three
// (BENCH_NODES), through the HTTP API.
import { randomBytes } from 'node:crypto'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Pool } from 'undici'
import { SILENT } from '#shared/base/logger.ts'
import { printFigure } from './figures.ts'
import { DEFAULT_RETENTION } from '#control-plane/storage/history/retention.ts'
import { startCluster } from '../nodes/cluster.ts'

const UPDATES = Number(process.env['BENCH_UPDATES'] ?? 100_000)
const MARKS = [0.1, 0.25, 0.5, 0.75, 1].map((share) => Math.round(UPDATES * share))
const DEFINITIONS = 100
const CLIENTS = 256
const PATIENCE_MS = 120_000
const RETRY_MS = 200
/** Random labels per definition, 63 characters each, because they do not compress. */
const NOISE_LABELS = Number(process.env['BENCH_NOISE'] ?? 1)

/** Prints the size of a data directory as the number of updates grows. */
export async function run(): Promise<void> {
  const counts = (process.env['BENCH_NODES'] ?? '1,3').split(',').map(Number)
  for (const nodes of counts) await measure(nodes)
}

async function measure(count: number): Promise<void> {
  const retention = DEFAULT_RETENTION
  const cluster = await startCluster(count, { electionMs: 2_000, logger: SILENT, retention })
  const { dir } = cluster
  const pool = new Pool(cluster.url(0), { connections: CLIENTS })
  let done = 0
  const startedMs = performance.now()
  for (const mark of MARKS) {
    await Promise.all(
      Array.from({ length: CLIENTS }, async () => {
        while (done < mark) await put(pool, done++)
      }),
    )
    await settle()
    await print(dir, {
      nodes: count,
      updates: done,
      perSecond: (done / (performance.now() - startedMs)) * 1_000,
    })
  }
  await pool.close()
  await Promise.all(cluster.nodes.map((node) => node.stop()))
  await print(dir, { nodes: count, updates: done, stopped: 'yes' })
  await cluster.close()
}

async function put(pool: Pool, n: number): Promise<void> {
  const target = `http://127.0.0.1:${1_000 + (n % 50_000)}`
  const noise = Array.from({ length: NOISE_LABELS }, (_, i) => [
    `noise-${i}`,
    randomBytes(47).toString('base64url'),
  ])
  const labels = Object.fromEntries(noise)
  const path = `/v1/upstreams/u${n % DEFINITIONS}`
  const body = JSON.stringify({ labels, spec: { targets: [{ url: target }] } })
  const deadlineMs = performance.now() + PATIENCE_MS
  for (;;) {
    const { statusCode, text } = await send(pool, path, body)
    if (statusCode < 300) return
    // On a busy machine, a node may lose leadership. The load waits for the next leader.
    if (statusCode !== 503 || performance.now() > deadlineMs)
      throw new Error(`${statusCode} ${text}`)
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
  }
}

async function send(
  pool: Pool,
  path: string,
  body: string,
): Promise<{ readonly statusCode: number; readonly text: string }> {
  const headers = { 'content-type': 'application/json' }
  const answer = await sendOnceMore(() => pool.request({ method: 'PUT', path, headers, body }))
  return { statusCode: answer.statusCode, text: await answer.body.text() }
}

/** Retries once. The server may close an idle connection just when it is used again. */
async function sendOnceMore<T>(send: () => Promise<T>): Promise<T> {
  try {
    return await send()
  } catch {
    return send()
  }
}

/** Waits for background work: log compaction runs every second, and history compaction every minute. */
async function settle(): Promise<void> {
  const ms = Number(process.env['BENCH_SETTLE_MS'] ?? 3_000)
  await new Promise((resolve) => setTimeout(resolve, ms))
}

async function print(
  dir: string,
  figure: Readonly<Record<string, string | number>>,
): Promise<void> {
  const sizes = await Promise.all((await readdir(dir)).map((name) => bytesBelow(join(dir, name))))
  printFigure({ bench: 'disk', ...figure, mib: Math.max(...sizes) / 2 ** 20 })
}

async function bytesBelow(path: string): Promise<number> {
  const found = await stat(path).catch(() => null)
  if (found === null) return 0
  if (!found.isDirectory()) return found.blocks * 512
  const sizes = await Promise.all((await readdir(path)).map((name) => bytesBelow(join(path, name))))
  return sizes.reduce((sum, size) => sum + size, 0)
}
