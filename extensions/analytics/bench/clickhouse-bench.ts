// Goal: the console's overview stays fast as ClickHouse fills. Method: two databases whose records cover the same day, one with a hundred
// times as many. The engine generates them, and they pass through the real views. A node for each answers the overview's calls, in turns.
// `clickhouse-inserts.ts` has the other part.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { ClickhouseSettings } from '../clickhouse/settings.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { newDatabase, sql, urlOf, type ServerInfo } from '../test/clickhouse/support.ts'
import { ANALYTICS } from '../test/store/store-options.ts'
import { measureInserts } from './clickhouse-inserts.ts'

const RECORDS = Number(process.env['BENCH_CLICKHOUSE_RECORDS'] ?? 100_000_000)
const SPAN_MS = Number(process.env['BENCH_CLICKHOUSE_HOURS'] ?? 24) * 3_600_000
const INSERT_RECORDS = 1_000_000
const ROUNDS = 15

/** The calls of `OverviewTraffic`, `Charts` and `checkApis`, by the minutes that they look back. */
const OVERVIEW = [
  [60, 'by=api&filter=!api:'],
  [15, ''],
  [15, 'every=10&by=status'],
  [15, 'every=10'],
  [5, 'filter=!api:&by=api'],
  [5, 'filter=!api:&filter=status:>=400&by=api,status,code,reason'],
] as const

/** Runs both parts, or the one in BENCH_ONLY: `inserts` or `overview`. */
export async function run(): Promise<void> {
  const main = join(import.meta.dirname, '../../../test/servers/main.ts')
  const server = spawn(process.execPath, [main, 'clickhouse', '--with-stdin'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const ended = once(server, 'exit')
  try {
    const [line] = (await Promise.race([
      once(createInterface(server.stdout), 'line'),
      ended,
    ])) as unknown[]
    if (typeof line !== 'string') return
    const info = JSON.parse(line) as ServerInfo
    const children = readFileSync(`/proc/${server.pid}/task/${server.pid}/children`, 'utf8')
    const only = process.env['BENCH_ONLY']
    if (only !== 'overview') await measureInserts(info, Number.parseInt(children))
    if (only !== 'inserts') await measureOverview(info)
  } finally {
    server.stdin.destroy()
    await ended
  }
}

/** Prints the time of the overview with RECORDS records and with a hundredth of them, and their ratio. */
async function measureOverview(info: ServerInfo): Promise<void> {
  const clusters: Cluster[] = []
  try {
    const endMs = Date.now()
    for (const records of [RECORDS / 100, RECORDS]) {
      const database = newDatabase(info)
      const cluster = await startCluster(1, { analytics: { ...ANALYTICS, store: urlOf(database) } })
      clusters.push(cluster)
      // Waits for the tables.
      await overview(cluster, endMs)
      await fill(database, records, endMs)
    }
    const times: number[][] = [[], []]
    for (let round = 0; round < ROUNDS; round++) {
      // The ends of a range fall at different places in the slots of the rollups.
      for (const [at, cluster] of clusters.entries())
        times[at]?.push(await overview(cluster, endMs - round * 4_111))
    }
    const [few = 0, many = 0] = times.map((each) => percentile(each, 0.5))
    const figure = "the console's overview from ClickHouse, ms"
    printFigure({
      bench: 'analytics',
      figure,
      records: RECORDS,
      hundredth: few,
      all: many,
      ratio: many / few,
    })
  } finally {
    for (const cluster of clusters) await cluster.close()
  }
}

/** Returns the milliseconds that all calls take. */
async function overview(cluster: Cluster, toMs: number): Promise<number> {
  const startMs = performance.now()
  const calls = OVERVIEW.map(async ([minutes, query]) => {
    const [from, to] = [toMs - minutes * 60_000, toMs].map((ms) => new Date(ms).toISOString())
    const response = await fetch(`${cluster.url(0)}/v1/analytics?from=${from}&to=${to}&${query}`)
    const text = await response.text()
    if (!response.ok) throw new Error(text)
  })
  await Promise.all(calls)
  return performance.now() - startMs
}

/** 50 APIs and 2,000 consumers, each of which calls two APIs. One request in ten fails. Durations are between 1 and 1,100 ms. */
async function fill(database: ClickhouseSettings, records: number, endMs: number): Promise<void> {
  const random = (salt: number, values: number): string =>
    `(cityHash64(number, ${salt}) % ${values})`
  const columns = {
    time: `fromUnixTimestamp64Milli(toInt64(${endMs - SPAN_MS} + number * ${SPAN_MS / records}), 'UTC')`,
    batch: "'bench'",
    gateway: `concat('gw', ${random(1, 10)})`,
    consumer: `concat('consumer-', ${random(2, 2_000)})`,
    credential: "'main'",
    api: `concat('api-', (${random(2, 2_000)} + ${random(3, 2)}) % 50)`,
    method: "'GET'",
    status: `if(${random(4, 10)} = 0, [401, 404, 429, 500, 502][${random(5, 5)} + 1], 200)`,
    code: "if(status = 429, 'RATE_LIMITED', NULL)",
    reason: "if(status = 429, 'the limit is used up', NULL)",
    responseBytes: random(6, 4_096),
    durationMs: `round(exp((${random(7, 350)} + ${random(8, 350)}) / 100), 1)`,
  }
  const values = Object.entries(columns).map(([name, value]) => `${value} AS ${name}`)
  for (let from = 0; from < records; from += INSERT_RECORDS) {
    const numbers = `numbers(${from}, ${Math.min(INSERT_RECORDS, records - from)})`
    await sql(
      database,
      `INSERT INTO raftway_incoming (${Object.keys(columns).join()}) SELECT ${values.join()} FROM ${numbers}`,
    )
  }
  const stored = await sql(database, 'SELECT sum(requests) FROM raftway_apis_1m')
  if (Number(stored) !== records) throw new Error(`${stored} of ${records} records were stored`)
}
