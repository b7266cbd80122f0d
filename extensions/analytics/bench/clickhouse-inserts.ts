// Goal: many quiet gateways cost ClickHouse little. Method: 100 simulated gateways with 5 requests per second each send their batches
// to three real nodes, for BENCH_SECONDS (default 30). The baseline is one insert for each batch, into the same tables.
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { encodeRecords } from '#shared/records/codec.ts'
import { printFigure } from '#test/bench/figures.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { newDatabase, sql, urlOf, type ServerInfo } from '../test/clickhouse/support.ts'
import { ANALYTICS } from '../test/store/store-options.ts'

const GATEWAYS = 100
const REQUEST_MS = 200
/** A batch is closed 250 ms after its first record. */
const BATCH_RECORDS = 2
const BASELINE_INSERTS = 20
/** A node drops records about definitions that do not exist. */
const UNROUTED = { api: null, route: null, consumer: null, upstream: null }
const RUN_MS = 1_000 * Number(process.env['BENCH_SECONDS'] ?? 30)

/** Prints the processor time per record of the ClickHouse server with this process id. */
export async function measureInserts(info: ServerInfo, pid: number): Promise<void> {
  const database = newDatabase(info)
  const cluster = await startCluster(3, { analytics: { ...ANALYTICS, store: urlOf(database) } })
  try {
    // Waits for the tables.
    await (await fetch(`${cluster.url(0)}/v1/analytics`)).text()
    for (const at of [0, 1, 2]) await send(cluster.url(at), `first-${at}`, 'first', 1)
    const [startMs, startCpuMs] = [performance.now(), processorMs(pid)]
    const gateways = Array.from({ length: GATEWAYS }, (_, at) =>
      runGateway(cluster.url(at % 3), at),
    )
    const records = (await Promise.all(gateways)).reduce((sum, each) => sum + each, 0)
    const [tookMs, usedMs] = [performance.now() - startMs, processorMs(pid) - startCpuMs]
    const stored = Number(await sql(database, 'SELECT sum(requests) - 3 FROM raftway_apis_1m'))
    await cluster.close()
    const baselineCpuMs = processorMs(pid)
    for (let at = 0; at < BASELINE_INSERTS; at++) {
      const line = JSON.stringify({ batch: `alone-${at}`, time: Date.now(), status: 200 })
      const insert = 'INSERT INTO raftway_incoming SETTINGS async_insert = 0 FORMAT JSONEachRow'
      await sql(database, insert + `\n${line}`.repeat(BATCH_RECORDS))
    }
    const alone = (processorMs(pid) - baselineCpuMs) / BASELINE_INSERTS / BATCH_RECORDS
    printFigure({
      bench: 'analytics',
      figure: 'processor time of ClickHouse per record, ms',
      records,
      stored,
      'an insert for each batch': alone,
      together: usedMs / records,
      ratio: usedMs / records / alone,
      cores: usedMs / tookMs,
    })
  } finally {
    await cluster.close()
  }
}

/** Sends one batch at a time, with all records that have accumulated. Returns their number. */
async function runGateway(node: string, at: number): Promise<number> {
  await delay((at * BATCH_RECORDS * REQUEST_MS) / GATEWAYS)
  const startMs = performance.now()
  let sent = 0
  while (sent * REQUEST_MS < RUN_MS) {
    await delay(Math.max(0, startMs + (sent + BATCH_RECORDS) * REQUEST_MS - performance.now()))
    const due = Math.round((performance.now() - startMs) / REQUEST_MS)
    await send(node, `gw${at}-${sent}`, `gw${at}`, due - sent)
    sent = due
  }
  return sent
}

/** Retries while the node is overloaded, as a gateway does. */
async function send(node: string, id: string, gateway: string, count: number): Promise<void> {
  const records = Array.from({ length: count }, () =>
    accessRecord({ time: Date.now(), ...UNROUTED }),
  )
  const request = {
    method: 'POST',
    headers: { 'raftway-batch': id },
    body: Buffer.from(encodeRecords(records)),
  }
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(`${node}/v1/gateways/${gateway}/records`, request)
    const text = await response.text()
    if (response.ok) return
    if (response.status < 500 || attempt === 10) throw new Error(text)
    await delay(1_000)
  }
}

/** Includes threads that have ended. */
function processorMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ')
  return 10 * (Number(fields[13]) + Number(fields[14]))
}
