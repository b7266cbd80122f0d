import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { confinementSql } from '../../../shared/records/confinement-sql.ts'
import { RECORD_FIELDS, type FieldType } from '../../../shared/records/access-record.ts'

/** Limits resources, and disables anything that DuckDB would download. */
const OPTIONS = {
  memory_limit: '256MB',
  threads: '1',
  autoinstall_known_extensions: 'false',
  autoload_known_extensions: 'false',
}

const TYPES: Readonly<Record<FieldType, string>> = {
  time: 'TIMESTAMPTZ',
  text: 'VARCHAR',
  count: 'BIGINT',
  amount: 'DOUBLE',
  millis: 'DOUBLE',
}

const COLUMNS = RECORD_FIELDS.map(({ name, type }) => `"${name}": '${TYPES[type]}'`)

/** Converts JSON lines to a Parquet file in a temporary folder. Returns the bytes of the file. */
export async function parquetOf(lines: string): Promise<Uint8Array> {
  const directory = await mkdtemp(join(tmpdir(), 'raftway-parquet-'))
  try {
    const source = join(directory, 'records.json')
    const file = join(directory, 'records.parquet')
    await writeFile(source, lines, { mode: 0o600 })
    const database = await DuckDBInstance.create(':memory:', {
      ...OPTIONS,
      temp_directory: directory,
    })
    try {
      const connection = await database.connect()
      await connection.run(confinementSql(directory))
      const read = `read_json(${quoted(source)}, format = 'newline_delimited', columns = {${COLUMNS.join(', ')}})`
      await connection.run(
        `COPY (SELECT * FROM ${read}) TO ${quoted(file)} (FORMAT parquet, COMPRESSION zstd)`,
      )
      connection.closeSync()
    } finally {
      database.closeSync()
    }
    return await readFile(file)
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}
