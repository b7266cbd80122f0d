import type { DuckDBConnection } from '@duckdb/node-api'
import type { SqlValues } from './conditions.ts'
import { selectSources } from './select-totals.ts'
import { quoted, type Sources } from './sources.ts'
import type { Selection } from './traffic-query.ts'

/** Rows in one message. The node decodes it in about 2 ms. */
export const PAGE_ROWS = 2_000
/** With more APIs, a condition on them costs more than it saves. */
const APIS_LISTED_MAX = 50
/** The slots of the rollup of keys. */
const KEY_SLOT_MS = 15 * 60_000

/** The rows of each type of scan. Null: the record has no such value, or the node does not store it. */
export type ScanRows = {
  /** The distinct requests, as far as routing can tell them apart. */
  readonly paths: readonly [
    requests: number,
    group: string,
    api: string | null,
    host: string | null,
    method: string,
    path: string | null,
    hop: string | null,
    callerService: string | null,
  ]
  /** Who sent the requests of each class, and what became of them. */
  readonly callers: readonly [
    requests: number,
    index: number,
    consumer: string | null,
    credential: string | null,
    scheme: string,
    /** The status if the gateway responded itself, otherwise 0. */
    refusal: number,
    client: string | null,
    gateway: string | null,
    firstMs: number,
    lastMs: number,
    bytesMin: number,
    bytesMax: number,
  ]
  readonly keys: readonly [requests: number, consumer: string, key: string, lastMs: number]
}

/** Asks for a result that may be too large for one message. The store keeps it until it is dropped. */
export type Scan = Selection &
  (
    | { readonly type: 'paths' | 'keys' }
    | {
        readonly type: 'callers'
        /** The id of a scan of `paths`. */
        readonly paths: number
        /** A class for each row of that scan. -1: its requests are left out. */
        readonly classes: Int32Array
        /** The APIs in the records of these classes. */
        readonly recordedApis: readonly (string | null)[]
        readonly byClient: boolean
        /** Rows are split by gateway, and by time slots of this length. Null: they are not. */
        readonly slotMs: number | null
      }
  )

/** The size of a scan's result. */
export type ScanSummary = { readonly id: number; readonly rows: number; readonly requests: number }

/** The columns by which a scan of `paths` tells requests apart. */
export const ROUTED_BY = ['group', 'api', 'host', 'method', 'path', 'hop', 'callerService']
  .map((field) => `"${field}"`)
  .join(', ')
/** Leaves out connections of Streams, outgoing calls of applications, and requests that were rejected before routing. */
export const IS_ROUTED = `("api" IS NOT NULL OR "code" = 'NOT_FOUND')`

/** Runs a scan into the temporary table `id`. */
export async function createScan(
  connection: DuckDBConnection,
  closed: Sources,
  { id, ...scan }: Scan & { readonly id: number },
): Promise<ScanSummary> {
  const by = scan.type === 'keys' ? ['consumer', 'credential'] : ['host', 'path']
  const query = { ...scan, by, everyMs: KEY_SLOT_MS, groupsMax: 0 }
  const { sources, values } = await selectSources(connection, closed, query)
  const records = (columns: string, condition: string): string =>
    sources
      .map(({ from, where }) => `SELECT ${columns} FROM ${from} WHERE ${where} AND ${condition}`)
      .join(' UNION ALL ')
  const own: SqlValues = scan.type === 'callers' ? { classes: scan.classes.join() } : {}
  await connection.run(`CREATE TEMP TABLE scan_${id} AS ${scanSql(scan, records)}`, {
    ...values,
    ...own,
  })
  const size = await connection.runAndReadAll(`SELECT count(*), sum(requests) FROM scan_${id}`)
  const [rows, requests] = size.getRows()[0] ?? []
  return { id, rows: Number(rows), requests: Number(requests) }
}

function scanSql(scan: Scan, records: (columns: string, condition: string) => string): string {
  if (scan.type === 'keys') {
    const isKnown = '"consumer" IS NOT NULL AND "credential" IS NOT NULL'
    return `SELECT 0 AS requests, "consumer", "credential", max("time")
      FROM (${records('"consumer", "credential", "time"', isKnown)}) GROUP BY "consumer", "credential"`
  }
  if (scan.type !== 'callers') {
    // Grouping by a hash takes half as long as grouping by five texts.
    const values = ROUTED_BY.replaceAll(/"\w+"/g, 'any_value($&) AS $&')
    return `SELECT count(*) AS requests, ${values} FROM (${records(ROUTED_BY, IS_ROUTED)})
      GROUP BY hash(${ROUTED_BY})`
  }
  const { paths, recordedApis, byClient, slotMs } = scan
  const names = recordedApis.filter((name) => name !== null)
  const isListed = names.length === recordedApis.length && names.length <= APIS_LISTED_MAX
  const columns = `hash(${ROUTED_BY}) AS key, "consumer", "credential", "scheme", "time", "requestBytes",
    if("code" IS NULL, 0, "status") AS refusal, ${byClient ? '"client"' : 'NULL'} AS address,
    ${slotMs === null ? 'NULL' : '"gateway"'} AS origin, ${slotMs === null ? 0 : `"time" // ${slotMs}`} AS slot`
  const groups = 'class, "consumer", "credential", "scheme", refusal, address, origin'
  return `WITH classes AS (
      SELECT unnest(list) AS class, generate_subscripts(list, 1) - 1 AS place
      FROM (SELECT string_split($classes, ',')::INTEGER[] AS list)
    ), wanted AS MATERIALIZED (
      SELECT hash(${ROUTED_BY}) AS key, class FROM scan_${paths} AS paths
      JOIN classes ON paths.rowid = place WHERE class >= 0
    )
    SELECT count(*) AS requests, ${groups}, min("time"), max("time"), min("requestBytes"), max("requestBytes")
    FROM (${records(columns, isListed ? `"api" IN (${names.map(quoted).join()})` : IS_ROUTED)})
    JOIN wanted USING (key) GROUP BY ${groups}, slot`
}

/** Returns some rows of a scan as a JSON array, beginning with the row `from`. That is faster than converting each value. */
export async function readScan(
  connection: DuckDBConnection,
  { id, from }: { readonly id: number; readonly from: number },
): Promise<string> {
  const sql = `SELECT string_agg(json_array(*COLUMNS(*)), ',' ORDER BY rowid) FROM scan_${id}
    WHERE rowid >= ${from} AND rowid < ${from + PAGE_ROWS}`
  const [text] = (await connection.runAndReadAll(sql)).getRows()[0] ?? []
  return `[${typeof text === 'string' ? text : ''}]`
}
