import { join } from 'node:path'
import type { DuckDBConnection } from '@duckdb/node-api'
import { nameOf, quoted } from './archive.ts'
import type { Selection } from './traffic-query.ts'

/** A file of records that no longer change, with the times of its first and last record. */
export type ClosedFile = {
  readonly id: number
  readonly fromMs: number
  readonly toMs: number
  /** Whether it has records of calls to models. */
  readonly hasModels: boolean
}

/** The files with records of a range, the newest first. */
export async function filesOf(
  connection: DuckDBConnection,
  { fromMs, toMs }: Pick<Selection, 'fromMs' | 'toMs'>,
): Promise<readonly ClosedFile[]> {
  const sql = `SELECT id, from_ms, to_ms, has_models FROM files
    WHERE to_ms >= $1::DOUBLE::BIGINT AND from_ms < $2::DOUBLE::BIGINT ORDER BY to_ms DESC, id DESC`
  const rows = (await connection.runAndReadAll(sql, [fromMs, toMs])).getRows()
  return rows.map(([id, from, to, hasModels]) => ({
    id: Number(id),
    fromMs: Number(from),
    toMs: Number(to),
    hasModels: hasModels === true,
  }))
}

/** The records of closed files, as SQL. There must be at least one file. */
export function recordsSql(dir: string, files: readonly ClosedFile[]): string {
  const paths = files.map(({ id }) => quoted(join(dir, nameOf(id))))
  return `read_parquet([${paths.join(', ')}])`
}
