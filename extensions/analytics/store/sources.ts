import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { DuckDBConnection } from '@duckdb/node-api'
import { describeError } from '#shared/base/errors.ts'
import { hasCode } from '#shared/process/files.ts'
import { withAllColumns } from './record-table.ts'
import type { Selection } from './traffic-query.ts'

/** How long a verified file is trusted, unless something writes to it. The console sends many queries at once. */
const VERIFIED_MS = 60_000
const READ_BYTES = 1_048_576

/** A file of records that no longer change. */
export type ClosedFile = {
  readonly id: number
  readonly records: number
  /** Includes its rollups. */
  readonly bytes: number
  /** Times of its first and last record. */
  readonly fromMs: number
  readonly toMs: number
  /** Retention counts from this time. It is before `toMs` if some records are dated in the future. */
  readonly expiresFromMs: number
  /** Whether the totals of plugins' fields cover any of its records. */
  readonly hasTotals: boolean
  /** CRC-32 of the whole file. */
  readonly checksum: number
  /** Its column names, separated by commas. Another release may have written it. */
  readonly columns: string
}

/** The closed files of a store as sources of queries. DuckDB decodes most damage to a Parquet file without an error. */
export class Sources {
  readonly #dir: string
  readonly #verified = new Map<number, { readonly changedMs: number; readonly untilMs: number }>()

  constructor(dir: string) {
    this.#dir = dir
  }

  archivePath(id: number): string {
    return join(this.#dir, archiveName(id))
  }

  /** The records of at least one file, as SQL. Throws an error that names the file if one is damaged. */
  async sql(files: readonly ClosedFile[]): Promise<string> {
    for (const file of files) {
      const damage = await this.findDamage(file)
      if (damage !== null) throw new Error(`${archiveName(file.id)} is damaged: ${damage}`)
    }
    const parts = [...Map.groupBy(files, ({ columns }) => columns)].map(([columns, group]) =>
      withAllColumns(parquetSql(group.map(({ id }) => this.archivePath(id))), columns.split(',')),
    )
    if (parts.length === 1) return parts.join('')
    return `(${parts.map((part) => `SELECT * FROM ${part}`).join(' UNION ALL BY NAME ')})`
  }

  /** Returns how a file is damaged, or null. Throws errors that say nothing about its content, such as EMFILE. */
  async findDamage({ id, checksum }: ClosedFile): Promise<string | null> {
    const nowMs = performance.now()
    for (const [each, { untilMs }] of this.#verified) {
      if (untilMs > nowMs) break
      this.#verified.delete(each)
    }
    try {
      const { ctimeMs } = await stat(this.archivePath(id))
      if (this.#verified.get(id)?.changedMs === ctimeMs) return null
      this.#verified.delete(id)
      if ((await computeChecksum(this.archivePath(id))) !== checksum)
        return 'its checksum does not match'
      this.#verified.set(id, { changedMs: ctimeMs, untilMs: nowMs + VERIFIED_MS })
      return null
    } catch (error) {
      if (hasCode(error, 'ENOENT') || hasCode(error, 'EIO')) return describeError(error)
      throw error
    }
  }
}

/** The files with records of a range, the newest first. Without a range: all files. */
export async function findFiles(
  connection: DuckDBConnection,
  range: Pick<Selection, 'fromMs' | 'toMs'> = { fromMs: -(2 ** 62), toMs: 2 ** 62 },
): Promise<readonly ClosedFile[]> {
  const sql = `SELECT * FROM files
    WHERE to_ms >= $1::DOUBLE::BIGINT AND from_ms < $2::DOUBLE::BIGINT ORDER BY to_ms DESC, id DESC`
  const rows = (await connection.runAndReadAll(sql, [range.fromMs, range.toMs])).getRowObjects()
  return rows.map((row) => ({
    id: Number(row['id']),
    records: Number(row['records']),
    bytes: Number(row['bytes']),
    fromMs: Number(row['from_ms']),
    toMs: Number(row['to_ms']),
    expiresFromMs: Number(row['expires_from_ms'] ?? row['to_ms']),
    hasTotals: row['has_totals'] === true,
    checksum: Number(row['checksum']),
    columns: String(row['columns']),
  }))
}

/** CRC-32 of a file. Throws the system's error. */
export async function computeChecksum(path: string): Promise<number> {
  let sum = 0
  const pieces: AsyncIterable<Buffer> = createReadStream(path, { highWaterMark: READ_BYTES })
  for await (const piece of pieces) sum = crc32(piece, sum)
  return sum
}

/** The rows of Parquet files, as SQL. */
export function parquetSql(paths: readonly string[]): string {
  return `read_parquet([${paths.map(quoted).join(', ')}])`
}

/** The name of a file in the directory of the store. */
export function archiveName(id: number): string {
  return `records-${id}.parquet`
}

/** A text as an SQL literal, where DuckDB takes no parameters. A statement would end at a zero character. */
export function quoted(text: string): string {
  const pieces = text.split('\0').map((piece) => `'${piece.replaceAll("'", "''")}'`)
  return pieces.length === 1 ? pieces.join('') : `(${pieces.join(' || chr(0) || ')})`
}
