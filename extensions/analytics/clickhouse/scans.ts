import { appendFile, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { RaftwayError } from '#shared/base/errors.ts'
import { IS_ROUTED, PAGE_ROWS, ROUTED_BY, type Scan, type ScanSummary } from '../store/scans.ts'
import { Conditions, TIME_MS_SQL } from './conditions.ts'
import type { Connection } from './connection.ts'
import { selectSources } from './rollups.ts'

/** Distinct requests that one query for their callers lists. */
const KEYS_PER_QUERY = 20_000

/** Identifies a row of a scan of `paths`. It fits a number of JavaScript. A hash of null would be null. */
const KEY_SQL = `toInt64(bitShiftRight(cityHash64(toString((${ROUTED_BY}))), 11))`

/** `pages`: the place of each page in the file, by its first row. `keys`: those of each page of a scan of `paths`. */
type Result = {
  readonly pages: Map<number, readonly [position: number, bytes: number]>
  readonly keys: Float64Array[]
}

type Query = { readonly sql: string; readonly conditions: Conditions }

/**
 * The results of scans, in local files. A temporary table would exist on only one of the servers behind an address. The methods are
 * those of `StoreCalls`.
 */
export class Scans {
  readonly #connection: Connection
  readonly #dir: string
  readonly #results = new Map<number, Result>()
  /** Unique across restarts, so that a node never reads the scan of another call. */
  #lastId = Date.now()

  constructor(connection: Connection, dir: string) {
    this.#connection = connection
    this.#dir = dir
  }

  async create(scan: Scan): Promise<ScanSummary> {
    const id = ++this.#lastId
    const result: Result = { pages: new Map(), keys: [] }
    this.#results.set(id, result)
    let [rows, requests, position] = [0, 0, 0]
    try {
      for await (const page of this.#pages(scan)) {
        if (scan.type === 'paths')
          result.keys.push(Float64Array.from(page, (row) => Number(row.pop())))
        const bytes = Buffer.from(JSON.stringify(page))
        await appendFile(this.#pathQuery(id), bytes, { mode: 0o600 })
        result.pages.set(rows, [position, bytes.length])
        position += bytes.length
        rows += page.length
        for (const [count] of page) requests += Number(count)
      }
      return { id, rows, requests }
    } catch (error) {
      await this.drop(id)
      throw error
    }
  }

  async read({ id, from }: { readonly id: number; readonly from: number }): Promise<string> {
    const [position, bytes] = this.#buildResult(id).pages.get(from) ?? [0, 0]
    if (bytes === 0) return '[]'
    await using file = await open(this.#pathQuery(id))
    return (await file.read({ buffer: Buffer.alloc(bytes), position })).buffer.toString()
  }

  async drop(id: number): Promise<void> {
    this.#results.delete(id)
    await rm(this.#pathQuery(id), { force: true })
  }

  #pathQuery(id: number): string {
    return join(this.#dir, `scan-${id}`)
  }

  #buildResult(id: number): Result {
    const result = this.#results.get(id)
    if (result !== undefined) return result
    throw new RaftwayError('OVERLOADED', 'The analytics process was restarted during the query.')
  }

  async *#pages(scan: Scan): AsyncGenerator<unknown[][]> {
    const queries = scan.type === 'callers' ? this.#callers(scan) : [this.#simple(scan)]
    for (const { sql, conditions } of queries) {
      let page: unknown[][] = []
      for await (const row of this.#connection.eachRow(sql, conditions.values)) {
        page.push(row)
        if (page.length < PAGE_ROWS) continue
        yield page
        page = []
      }
      if (page.length > 0) yield page
    }
  }

  #simple(scan: Scan): Query {
    const conditions = new Conditions()
    if (scan.type === 'paths') {
      const sql = `SELECT count(), ${ROUTED_BY}, ${KEY_SQL} FROM ${this.#connection.table('records')}
        WHERE ${conditions.of(scan)} AND ${IS_ROUTED} GROUP BY ${ROUTED_BY}`
      return { sql, conditions }
    }
    const matching = conditions.matching(scan)
    const uses = selectSources({ ...scan, by: ['consumer', 'credential'], everyMs: null }).map(
      ({
        table,
        ranges,
      }) => `SELECT consumer, credential, ${TIME_MS_SQL} AS last_ms FROM ${this.#connection.table(table)}
        WHERE ${conditions.during(ranges)} AND ${matching} AND consumer IS NOT NULL AND credential IS NOT NULL
        GROUP BY ALL HAVING ${table === 'records' ? 'true' : 'sum(requests) > 0'}`,
    )
    const sql = `SELECT 0, consumer, credential, max(last_ms) FROM (${uses.join(' UNION ALL ')}) GROUP BY consumer, credential`
    return { sql, conditions }
  }

  /** A sender may have a row in each query, as it may on each node that has a store of its own. */
  *#callers(scan: Scan & { readonly type: 'callers' }): Generator<Query> {
    let wanted = new Map<number, number>()
    let row = 0
    for (const page of this.#buildResult(scan.paths).keys) {
      for (const key of page) {
        const index = scan.classes[row++] ?? -1
        if (index >= 0) wanted.set(key, index)
      }
      if (wanted.size < KEYS_PER_QUERY) continue
      yield this.#callersQuery(scan, wanted)
      wanted = new Map()
    }
    if (wanted.size > 0) yield this.#callersQuery(scan, wanted)
  }

  #callersQuery(
    scan: Scan & { readonly type: 'callers' },
    wanted: ReadonlyMap<number, number>,
  ): Query {
    const { byClient, slotMs } = scan
    const conditions = new Conditions()
    const [keys, indexes] = [wanted.keys(), wanted.values()].map((all) =>
      conditions.numbers([...all]),
    )
    const sql = `SELECT count(), transform(${KEY_SQL}, ${keys}, ${indexes}, toInt64(-1)) AS class_index, consumer, credential, scheme,
        if(code IS NULL, 0, status) AS own_status, ${byClient ? 'client' : 'NULL'}, ${slotMs === null ? 'NULL' : 'gateway'},
        min(${TIME_MS_SQL}), max(${TIME_MS_SQL}), min("requestBytes"), max("requestBytes")
      FROM ${this.#connection.table('records')} WHERE ${conditions.of(scan)} AND ${IS_ROUTED} AND class_index >= 0
      GROUP BY class_index, consumer, credential, scheme, own_status
        ${byClient ? ', client' : ''} ${slotMs === null ? '' : `, gateway, intDiv(${TIME_MS_SQL}, ${slotMs})`}`
    return { sql, conditions }
  }
}
