import { join } from 'node:path'
import { randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { open, rm, type FileHandle } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { Counter, Gauge, type Registry } from 'prom-client'
import type { Request } from 'express'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { parseClickhouseSettings } from '../options.ts'
import { addSampleHistory, readSamplePlan } from '../sample/history.ts'
import type { Sender } from '#control-plane/fleet/rate-budget.ts'
import { SERVICE_KEY, type BatchScope } from '../store/record-references.ts'
import type { StoreClient } from '../store/store-client.ts'
import { HOST_CHARS_MAX } from '#shared/base/bounds.ts'
import { decodeRecords, RECORDS_BODY_BYTES_MAX } from '#shared/records/codec.ts'
import { readBytes } from '#control-plane/api/bodies/body.ts'
import {
  localCall,
  rawCall,
  resolveSender,
  type Call,
  type IncomingCall,
} from '#control-plane/api/calls.ts'
import { sendProblem } from '#control-plane/api/problem.ts'
import { ANALYTICS } from '../contracts.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Selection } from '../store/traffic-query.ts'
import { isForwarded } from '#control-plane/api/cluster/forward.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { ANALYTICS_CALLS } from './calls.ts'
import { IMPACT_CALLS } from './impact.ts'
import { checkApis } from './problems.ts'
import { startTraffic, trafficOf } from './traffic.ts'
import { sameFor, visibleApis } from './scope.ts'
import { buildSelection, withoutRepeats } from './selection.ts'

/** Maximum number of concurrent exports. Each uses disk space. */
const EXPORTS_MAX = 2
/** How long another node may take to write its part. */
const PART_MS_MAX = 10 * 60_000

const FORMATS = {
  csv: 'text/csv; charset=utf-8',
  jsonl: 'application/x-ndjson',
  parquet: 'application/vnd.apache.parquet',
} as const

/** `GET /v1/analytics/export`: all records of a selection in one file. */
const EXPORT_CALL = rawCall(ANALYTICS.exportRequests, async (call) => {
  const traffic = trafficOf(call.api)
  traffic.checkRequest(call.request)
  if (traffic.exports >= EXPORTS_MAX) {
    const detail = `This node is already writing ${EXPORTS_MAX} exports (EXPORTS_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }
  traffic.exports++
  await sendExport(call).finally(() => traffic.exports--)
})

/** Gateways send access records. Nodes ask each other whether they have a batch. */
const RECORDS_CALLS: readonly Call[] = [
  rawCall(ANALYTICS.sendRecords, receiveBatch),
  localCall(ANALYTICS.claimBatch, async ({ api, request, params }) => ({
    // A shared store recognizes a repeat itself.
    has:
      !trafficOf(api).sharesWithSender(request) &&
      (await trafficOf(api).store.call('claim', params.batch)),
  })),
]

/** An empty batch is smaller. Gateways send one to find out whether a node keeps records. */
const EMPTY_BYTES_MAX = 32
/** What a gateway is charged for each record and each definition that it names, because a small batch can hold very many. */
const RECORD_BYTES = 32
const KEY_BYTES = 64
/** Nodes that one batch may have been sent to. */
const SENT_TO_MAX = 16

/** Free space that is not for records, as a multiple of what the node reserves for itself. */
const RESERVES = 4

/** The admin calls of this extension. */
export const calls: readonly Call[] = [
  ...RECORDS_CALLS,
  ...ANALYTICS_CALLS,
  ...IMPACT_CALLS,
  EXPORT_CALL,
]

/** Registers the metrics of this extension. */
export function addMetrics(registers: Registry[], api: ApiContext | null): void {
  const traffic = api === null ? null : trafficOf(api)
  addAnalyticsMetrics(registers, () => (traffic?.hasStore === true ? traffic.store : null))
}

/** What analytics adds to a node. */
export async function start({
  api,
  services,
  options,
  alarms,
}: NodeHost): Promise<AsyncDisposable> {
  const own = options.analytics
  const { keepMs, bytesMax, shortensAddresses, omits, countriesFile } = own
  const stored = {
    keepMs,
    bytesMax,
    shortensAddresses,
    omits,
    countriesFile,
    clickhouse: parseClickhouseSettings(own),
  }
  const dir = join(options.dataDir, 'analytics')
  const freeBytesMin = RESERVES * options.diskReserveBytes
  const analytics = own.store === 'off' ? null : { ...stored, dir, freeBytesMin }
  // ClickHouse may be shared with a real cluster, so it never gets sample history.
  const sample = own.store === 'on' ? await readSamplePlan(options.dataDir) : null
  const sampleUntilMs = sample?.untilMs ?? null
  const traffic = await startTraffic(api, { alarms, tls: api.tls, analytics, sampleUntilMs })
  const stopping = new AbortController()
  const job = { dataDir: options.dataDir, logger: api.logger, signal: stopping.signal }
  const adding = sample && addSampleHistory(sample, { ...job, store: traffic.store })
  services.provide('problemCheck', checkApis)
  return {
    async [Symbol.asyncDispose]() {
      stopping.abort()
      await traffic.close()
      await adding
    },
  }
}

/** The store of access records. `report` is null until it has responded. */
type AnalyticsSource = Pick<StoreClient, 'isUp' | 'isShared' | 'hasFault' | 'report'>

const GAUGES: Readonly<Record<string, readonly [string, (source: AnalyticsSource) => number]>> = {
  store_up: [
    '0 while the store of access records cannot be opened, has crashed or does not respond.',
    ({ isUp, isShared, hasFault }) => Number(isShared ? !hasFault : isUp),
  ],
  records: ['Access records that this node keeps.', ({ report }) => report?.records ?? 0],
  bytes: ['Size of the files with access records.', ({ report }) => report?.bytes ?? 0],
  oldest_record_timestamp_seconds: [
    'Unix time of the oldest access record; 0 if there is none.',
    ({ report }) => (report?.oldestMs ?? 0) / 1_000,
  ],
}

const COUNTERS: typeof GAUGES = {
  stored_records_total: [
    'Access records that this node has stored.',
    ({ report }) => report?.stored ?? 0,
  ],
  deleted_early_records_total: [
    'Access records deleted before the end of --analytics-keep, for lack of space or because a file was damaged.',
    ({ report }) => report?.deletedEarly ?? 0,
  ],
}

/** Absent on a node that keeps no access records. */
function addAnalyticsMetrics(registers: Registry[], read: () => AnalyticsSource | null): void {
  for (const [name, [help, value]] of Object.entries(GAUGES)) {
    const gauge = new Gauge({
      name: `raftway_analytics_${name}`,
      help,
      registers,
      collect() {
        const analytics = read()
        // ClickHouse has its own metrics for the size of tables.
        if (analytics === null || (analytics.isShared && name !== 'store_up')) gauge.remove()
        else gauge.set(value(analytics))
      },
    })
  }
  for (const [name, [help, value]] of Object.entries(COUNTERS)) {
    const counter = new Counter({
      name: `raftway_analytics_${name}`,
      help,
      registers,
      collect() {
        counter.reset()
        const analytics = read()
        if (analytics === null) counter.remove()
        else counter.inc(value(analytics))
      },
    })
  }
}

async function receiveBatch({
  api,
  request,
  response,
  params,
  headers,
}: IncomingCall<typeof ANALYTICS.sendRecords>): Promise<void> {
  const gateway = params.name
  const { name, api: url } = api.plane.self
  response.setHeader('Raftway-Node', name)
  const { store, doubts, prefersSink } = trafficOf(api)
  if (prefersSink) response.setHeader('Raftway-Writers', 'gateways')
  const id = headers['Raftway-Batch']
  const sentTo = sentBefore(headers['Raftway-Batch-Sent-To'] ?? '')
  const isRepeat = sentTo.some((node) => store.isShared || node === name || node === url)
  const others = sentTo.filter((node) => node !== name && node !== url)
  using body = await readBytes(api, request, RECORDS_BODY_BYTES_MAX)
  const { bytes } = body
  if (bytes.length > EMPTY_BYTES_MAX || decodeRecords(bytes).count > 0) {
    const { caller } = api.authenticator.admitted(request)
    const doubt =
      others.length === 0 || doubts === null
        ? null
        : await doubts.query(id, { gateway, nodes: others }, caller)
    try {
      if (doubt !== 'known') {
        const scope = await checkScope(api, resolveSender(api, request, gateway), bytes)
        await store.call('add', { id, gateway, scope, bytes, isRepeat, doubt })
      }
    } catch (error) {
      if (!store.hasFault) throw error
      // The alarm has the reason. A thrown error would be logged for every batch.
      return sendProblem(response, error)
    }
  }
  response.statusCode = 204
  response.end()
}

/** Finds the definitions that a batch refers to although the sender's group does not have them, and counts these records as dropped. */
async function checkScope(api: ApiContext, sender: Sender, bytes: Uint8Array): Promise<BatchScope> {
  const { gate } = api
  const { store } = trafficOf(api)
  const { keys, count } = await store.call('references', { bytes })
  gate.chargeCall(
    sender,
    ANALYTICS.sendRecords.route,
    count * RECORD_BYTES + keys.length * KEY_BYTES,
  )
  const registry = api.services.find('replicaRegistry')
  const foreign = await gate.findForeign(keys, (key) =>
    key.startsWith(SERVICE_KEY)
      ? registry?.isForbidden(sender.group, key.slice(SERVICE_KEY.length)) !== true
      : gate.isKeyInScope(sender, key),
  )
  const scope = { group: sender.group, foreignKeys: [...foreign] }
  if (foreign.size > 0)
    gate.countDropped('records', count - (await store.call('references', { bytes, scope })).count)
  return scope
}

/** Names or addresses of the nodes that may have the batch already. */
function sentBefore(header: string): readonly string[] {
  const nodes = header
    .slice(0, SENT_TO_MAX * HOST_CHARS_MAX)
    .split(',')
    .map((entry) => entry.trim())
  return nodes.filter((node) => node !== '').slice(0, SENT_TO_MAX)
}

async function sendExport({
  api,
  request,
  response,
  query,
}: IncomingCall<typeof ANALYTICS.exportRequests>): Promise<void> {
  const range = buildSelection(query, api.clock.now())
  const { format } = query
  const selection = withoutRepeats({ ...range, apis: visibleApis(api, request) })
  const { file, missing } = await writeExport(api, request, { ...selection, format })
  try {
    response.setHeader('Content-Type', FORMATS[format])
    response.setHeader('Content-Length', (await file.stat()).size)
    const day = new Date(range.fromMs).toISOString().slice(0, 10)
    response.setHeader('Content-Disposition', `attachment; filename="requests-${day}.${format}"`)
    if (missing.length > 0) response.setHeader('Raftway-Missing', missing.join(', '))
    // A client disconnect needs no reporting.
    await pipeline(file.createReadStream(), response).catch(() => {})
  } finally {
    // A stream that was never read leaves it open. Then the garbage collector would crash the node.
    await file.close()
  }
}

/**
 * Writes the records of all nodes into one file. Other nodes send theirs as files, and the store merges them on the disk. So an export
 * of any size takes little memory. The file is unlinked, so it disappears when it is closed.
 */
async function writeExport(
  api: ApiContext,
  request: Request,
  query: Selection & { readonly format: keyof typeof FORMATS },
): Promise<{ readonly file: FileHandle; readonly missing: readonly string[] }> {
  const { store } = trafficOf(api)
  const path = join(store.dir, `export-${randomUUID()}`)
  const parts: string[] = []
  try {
    const isPart = isForwarded(request)
    const target = `/v1/analytics/export?${sameFor(request, query)}`
    const missing = isPart ? [] : await fetchParts(api, request, { target, file: path, parts })
    const format = isPart ? 'partial' : query.format
    await store.call('export', { ...query, format, path, parts })
    return { file: await open(path), missing }
  } finally {
    await Promise.all([path, ...parts].map((each) => rm(each, { force: true })))
  }
}

/** Saves the parts of the other nodes. Returns the names of those that did not respond. */
async function fetchParts(
  api: ApiContext,
  request: Request,
  {
    target,
    file,
    parts,
  }: { readonly target: string; readonly file: string; readonly parts: string[] },
): Promise<readonly string[]> {
  const { caller } = api.authenticator.admitted(request)
  const traffic = trafficOf(api)
  const { missing } = await traffic.queryOthers(async (node, headers) => {
    const path = `${file}-${node.name}`
    try {
      const call = { method: 'GET', target, caller, headers, timeoutMs: PART_MS_MAX } as const
      await pipeline(await traffic.nodes.open(node, call), createWriteStream(path, { mode: 0o600 }))
      return parts.push(path)
    } catch (error) {
      await rm(path, { force: true })
      throw error
    }
  })
  return missing
}
