import type { DuckDBConnection } from '@duckdb/node-api'
import { sqlDefault, RECORD_COLUMNS } from './record-table.ts'
import { ROLLUP_TABLES } from './rollup.ts'

/** SQL types by column name, in the order of the columns. */
type Columns = Readonly<Record<string, string>>

const BATCH_IDS: Columns = { id: 'VARCHAR', time: 'BIGINT' }

const TABLES: Readonly<Record<string, Columns>> = {
  live: RECORD_COLUMNS,
  batches: BATCH_IDS,
  // The batches of `batches` whose records are not here: another node has them.
  absent: BATCH_IDS,
  doubtful: { ...RECORD_COLUMNS, batch: 'VARCHAR' },
  doubts: { id: 'VARCHAR', gateway: 'VARCHAR', nodes: 'VARCHAR' },
  forgotten: { consumer: 'VARCHAR', until_ms: 'BIGINT' },
  // See `ClosedFile`.
  files: {
    id: 'INTEGER',
    from_ms: 'BIGINT',
    to_ms: 'BIGINT',
    expires_from_ms: 'BIGINT',
    records: 'INTEGER',
    bytes: 'BIGINT',
    has_totals: 'BOOLEAN',
    checksum: 'BIGINT',
    columns: 'VARCHAR',
  },
  ...Object.fromEntries(ROLLUP_TABLES.map(({ name, columns }) => [name, columns])),
}

/**
 * Creates the missing tables, and converts those that another release wrote with other columns. DuckDB's appender fills
 * columns by position, so their order matters too. Call it in a transaction.
 */
export async function createTables(connection: DuckDBConnection): Promise<void> {
  for (const [table, columns] of Object.entries(TABLES)) {
    const names = Object.keys(columns)
    await createTable(connection, table)
    const found = await readColumns(connection, table)
    if (found.join() === names.join()) continue
    const values = names.map(
      (name) => `${found.includes(name) ? `"${name}"` : sqlDefault(name)} AS "${name}"`,
    )
    await connection.run(`CREATE TABLE former AS SELECT * FROM ${table}; DROP TABLE ${table}`)
    await createTable(connection, table)
    await connection.run(
      `INSERT INTO ${table} BY NAME SELECT ${values.join(', ')} FROM former; DROP TABLE former`,
    )
  }
  await connection.run(`CREATE OR REPLACE VIEW recent AS
    SELECT * FROM live UNION ALL SELECT * EXCLUDE (batch) FROM doubtful`)
}

/** Creates one of the tables, unless it exists. */
export async function createTable(connection: DuckDBConnection, table: string): Promise<void> {
  const columns = Object.entries(TABLES[table] ?? {}).map(([name, type]) => `"${name}" ${type}`)
  await connection.run(`CREATE TABLE IF NOT EXISTS ${table} (${columns.join(', ')})`)
}

/** The column names of a table or of another source in SQL. */
export async function readColumns(
  connection: DuckDBConnection,
  source: string,
): Promise<readonly string[]> {
  return (await connection.runAndReadAll(`SELECT * FROM ${source} LIMIT 0`)).columnNames()
}
