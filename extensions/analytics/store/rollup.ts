import type { DuckDBConnection } from '@duckdb/node-api'
import { RECORD_COLUMNS } from './record-table.ts'
import { RESULT_FIELDS, STORED_FIELDS, type TotalsQuery } from './traffic-query.ts'

/** Counts of closed records by some fields, in time slots of one length. Null: one slot for a whole file. */
type Cube = { readonly slotMs: number | null; readonly fields: readonly string[] }

const MINUTE_MS = 60_000
const QUARTER_MS = 15 * MINUTE_MS

const OF_PLUGINS = STORED_FIELDS.filter(
  ({ type, cardinality }) => type === 'text' && cardinality === 'low',
).map(({ name }) => name)

/**
 * The rollups used for long ranges. Each cube is much smaller than the records, because it has few fields. A query uses the first one
 * that has all of its fields.
 */
const CUBES: readonly Cube[] = [
  { slotMs: MINUTE_MS, fields: [...RESULT_FIELDS] },
  { slotMs: MINUTE_MS, fields: ['api', ...RESULT_FIELDS] },
  {
    slotMs: QUARTER_MS,
    fields: [
      'gateway',
      'api',
      'route',
      'method',
      ...RESULT_FIELDS,
      ...OF_PLUGINS,
      'country',
      'stream',
    ],
  },
  { slotMs: QUARTER_MS, fields: ['consumer', 'credential', ...RESULT_FIELDS] },
  { slotMs: QUARTER_MS, fields: ['host', 'target', ...RESULT_FIELDS] },
  { slotMs: QUARTER_MS, fields: ['userAgent', ...RESULT_FIELDS] },
  { slotMs: null, fields: ['api', 'path', ...RESULT_FIELDS] },
  { slotMs: null, fields: ['client', ...RESULT_FIELDS] },
  // Not part of the cube of gateways, which grows too large if pods come and go.
  { slotMs: QUARTER_MS, fields: ['group', 'api', ...RESULT_FIELDS] },
]

/** The table of a cube. Its name describes its contents, because a later release may have other cubes. */
export function rollupName(cube: number): string {
  const { slotMs, fields } = CUBES[cube] ?? { slotMs: null, fields: [] }
  return ['totals', slotMs ?? 'file', ...fields].join('_')
}

/**
 * The tables of all cubes. `buckets` and `counts` are the histogram of durations. Where `counts` is null, there is a bucket
 * for each request.
 */
export const ROLLUP_TABLES = CUBES.map((cube, at) => ({
  name: rollupName(at),
  columns: buildColumns(cube),
}))

function buildColumns({ fields }: Cube): Readonly<Record<string, string>> {
  return {
    file: 'INTEGER',
    time: 'BIGINT',
    ...Object.fromEntries(fields.map((field) => [field, RECORD_COLUMNS[field] ?? 'VARCHAR'])),
    requests: 'BIGINT',
    requestBytes: 'BIGINT',
    responseBytes: 'BIGINT',
    buckets: 'SMALLINT[]',
    counts: 'INTEGER[]',
  }
}

/** Files with fewer records always have rollups: there may be many of them. */
const SMALL_FILE_RECORDS = 10_000
/** A rollup with more rows than this share of the records takes too much space. Then the records themselves are read. */
const ROWS_SHARE_MAX = 1 / 3
/** Disk space per rollup row, measured with ten million records. */
const ROW_BYTES = 20

type RecordSource = {
  readonly file: number
  readonly records: number
  /** The records, as SQL. */
  readonly source: string
}

/** Rolls up the records of one file. Returns about how many bytes of the disk that takes. */
export async function rollUp(
  connection: DuckDBConnection,
  { file, records, source }: RecordSource,
): Promise<number> {
  let rows = 0
  for (const [at, cube] of CUBES.entries()) {
    const name = rollupName(at)
    const columns = Object.keys(buildColumns(cube)).map((column) => `"${column}"`)
    const { rowsChanged } = await connection.run(
      `INSERT INTO ${name} (${columns.join(', ')}) ${selectSql(cube, file, source)}`,
    )
    const isTooLarge = records > SMALL_FILE_RECORDS && rowsChanged > ROWS_SHARE_MAX * records
    if (isTooLarge) await connection.run(`DELETE FROM ${name} WHERE file = ${file}`)
    else rows += rowsChanged
  }
  return rows * ROW_BYTES
}

function selectSql({ slotMs, fields }: Cube, file: number, source: string): string {
  const columns = fields.map((field) => `"${field}"`).join(', ')
  const counts = `count(*) AS requests, sum("requestBytes") AS sent, sum("responseBytes") AS received`
  if (slotMs === null) {
    // Groups are small. Counting their buckets takes twice as long, and saves no space.
    return `SELECT ${file}, NULL, ${columns}, ${counts}, list(bucket::SMALLINT), NULL
      FROM ${source} GROUP BY ALL`
  }
  return `SELECT ${file}, slot, ${columns}, sum(requests), sum(sent), sum(received),
      list(bucket::SMALLINT), list(requests::INTEGER)
    FROM (
      SELECT "time" // ${slotMs} * ${slotMs} AS slot, ${columns}, bucket, ${counts}
      FROM ${source} GROUP BY ALL
    ) GROUP BY ALL`
}

/** Returns the number of the cube that can answer a query for whole files. Null: only the records can. */
export function cubeFor({ by, everyMs, filters, apis, fromMs }: TotalsQuery): number | null {
  // Records of a former API of the same name can only be told apart by their exact times.
  if (apis?.some(({ sinceMs }) => sinceMs > fromMs) === true) return null
  const needed: readonly string[] = [
    ...by,
    ...filters.map(({ field }) => field),
    ...(apis === null ? [] : (['api'] as const)),
  ]
  const found = CUBES.findIndex(
    ({ slotMs, fields }) =>
      (everyMs === null || (slotMs !== null && everyMs % slotMs === 0)) &&
      needed.every((field) => fields.includes(field)),
  )
  return found === -1 ? null : found
}
