import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import {
  BOOLEAN,
  DuckDBInstance,
  DuckDBScalarFunction,
  VARCHAR,
  type DuckDBConnection,
  type DuckDBValue,
} from '@duckdb/node-api'
import { confinementSql } from './confinement-sql.ts'
import { Networks } from '#shared/addresses/networks.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import type { RecordField } from '#shared/records/access-record.ts'
import { Archive, inTransaction, PARQUET_SQL } from './archive.ts'
import { BatchWriter } from './batch-writer.ts'
import type {
  IncomingBatch,
  Store,
  StoreOptions,
  StoreReport,
  UnconfirmedBatch,
} from './protocol.ts'
import { createScan, readScan, type Scan, type ScanSummary } from './scans.ts'
import { selectTotals } from './select-totals.ts'
import {
  STORED_FIELDS,
  type ExportQuery,
  type PartialTotals,
  type RecordsQuery,
  type ShownRecord,
  type TotalsQuery,
} from './traffic-query.ts'
import { buildCondition, FORMULA_PATTERN, type SqlValues } from './conditions.ts'
import { mergeRecords } from './merge-records.ts'
import { FIELDS_SQL, withAllColumns } from './record-table.ts'
import { findFiles, parquetSql, quoted, type Sources } from './sources.ts'
import { readColumns } from './tables.ts'

/** Memory of DuckDB. It uses the disk for what does not fit. */
const MEMORY_MIB = 80
/** Memory while it sorts records for an export, or groups them for a scan. Long texts need it, although the disk is used too. */
const EXPORT_MEMORY_MIB = 240
/**
 * Size of the write-ahead log at which DuckDB rewrites its tables. The live table is closed before. With the default of
 * 16 MB, a record costs twice as much.
 */
const CHECKPOINT_MIB = 1_024
/** How long a failed batch counts as a fault if no other one arrives. Gateways retry sooner, or use another node. */
const BATCH_FAULT_MS = 60_000

/** The operations that can fail persistently, with the prefix of their description. */
const FAULTS = {
  batch: 'Records cannot be stored',
  close: 'The current hour cannot be written to a Parquet file',
  retention: 'Old records cannot be deleted',
  scrub: 'A Parquet file cannot be verified',
  countries: 'The file of --analytics-countries cannot be read',
  database: 'live.duckdb is damaged. Stop the node, and move it and live.duckdb.wal elsewhere',
} as const

/**
 * The access records of one node, in DuckDB. Only one process can open its file. Writes are serialized; queries run concurrently and
 * see a consistent state.
 */
export class RecordStore implements Store {
  readonly maintenanceMs = 10_000
  readonly #instance: DuckDBInstance
  readonly #writer: DuckDBConnection
  readonly #reader: DuckDBConnection
  readonly #archive: Archive
  readonly #batches: BatchWriter
  #writing: Promise<unknown> = Promise.resolve()
  #reading: Promise<unknown> = Promise.resolve()
  #memoryMib = MEMORY_MIB
  readonly #faults = new Map<keyof typeof FAULTS, string>()
  #batchFailedMs = 0
  /** Unique across restarts, so that a node never reads the scan of another call. */
  #lastScan = Date.now()

  private constructor(
    instance: DuckDBInstance,
    connections: { readonly writer: DuckDBConnection; readonly reader: DuckDBConnection },
    options: StoreOptions,
    warn: (reason: string) => void,
  ) {
    this.#instance = instance
    this.#writer = connections.writer
    this.#reader = connections.reader
    this.#archive = new Archive(this.#writer, options, warn)
    this.#batches = new BatchWriter(this.#writer, this.#archive, options)
  }

  /**
   * Opens the store in a directory, which it creates if needed. Throws the errors of DuckDB. `warn` is called when
   * records are lost before they expire.
   */
  static async open(
    options: StoreOptions,
    warn: (reason: string) => void = () => {},
  ): Promise<RecordStore> {
    const { dir } = options
    await mkdir(dir, { recursive: true, mode: 0o700 })
    const instance = await DuckDBInstance.create(join(dir, 'live.duckdb'), {
      threads: '1',
      memory_limit: `${MEMORY_MIB}MiB`,
      temp_directory: join(dir, 'temp'),
      checkpoint_threshold: `${CHECKPOINT_MIB}MiB`,
      preserve_insertion_order: 'false',
      autoinstall_known_extensions: 'false',
      autoload_known_extensions: 'false',
    })
    const connections = { writer: await instance.connect(), reader: await instance.connect() }
    await connections.writer.run(confinementSql(dir))
    connections.writer.registerScalarFunction(inNetwork())
    const store = new RecordStore(instance, connections, options, warn)
    await store.#archive.open()
    await store.#batches.refresh()
    return store
  }

  /**
   * Stores a batch. Resolves when it is durable, or was stored before. Rejects with INVALID_REQUEST if it is damaged, with
   * OVERLOADED if the disk is full, or with an error of DuckDB. Then nothing of it is stored.
   */
  add(batch: IncomingBatch): Promise<null> {
    const added = this.#batches.add(batch)
    added.then(
      () => this.#faults.delete('batch'),
      (error: unknown) => {
        if (isRaftwayError(error)) return
        this.#faults.set('batch', describeError(error))
        this.#batchFailedMs = performance.now()
      },
    )
    // Never rejects: the batches have their errors.
    void this.#write(async () => {
      await this.#batches.writeAll(Date.now())
      // After a failure only `maintain` retries, because each attempt writes the whole hour.
      if (!this.#faults.has('close')) await this.#try('close', this.#archive.closeIfDue(Date.now()))
    })
    return added
  }

  /**
   * Closes hours that are over, deletes old records and verifies a file. A step that fails becomes a fault in the report,
   * and the others still run. Call it every few seconds.
   */
  async maintain(wallMs: number, monotonicMs = performance.now()): Promise<void> {
    if (monotonicMs - this.#batchFailedMs > BATCH_FAULT_MS) this.#faults.delete('batch')
    await this.#write(async () => {
      await this.#try('close', this.#archive.closeIfDue(wallMs))
      await this.#try('retention', this.#archive.deleteOld({ wallMs, monotonicMs }))
      await this.#try('scrub', this.#archive.scrub())
      await this.#try('countries', this.#batches.refresh())
    })
  }

  async #try(step: keyof typeof FAULTS, work: Promise<void>): Promise<void> {
    try {
      await work
      this.#faults.delete(step)
    } catch (error) {
      this.#faults.set(step, describeError(error))
    }
  }

  get report(): StoreReport {
    const { report } = this.#archive
    const faults = [...this.#faults].map(([step, reason]) => `${FAULTS[step]}: ${reason}`)
    if (report.fault !== null) faults.unshift(report.fault)
    return { ...report, fault: faults.length === 0 ? null : faults.join(' ') }
  }

  /** Deletes the records of a consumer until a time, including those that arrive later. */
  async forget({ consumer, untilMs }: { consumer: string; untilMs: number }): Promise<null> {
    await this.#repaired(() => this.#write(() => this.#archive.forget(consumer, untilMs)))
    return null
  }

  /** Whether this node has a batch. If not, it will never accept it, because the node that asks relies on the response. */
  claim(id: string): Promise<boolean> {
    return this.#write(() => this.#batches.claim(id, Date.now()))
  }

  /** The batches that other nodes may have as well. */
  doubts(): Promise<readonly UnconfirmedBatch[]> {
    return this.#read(async () => {
      const found = await this.#reader.runAndReadAll('SELECT id, gateway, nodes FROM doubts')
      return found.getRows().map(([id, gateway, nodes]) => ({
        id: String(id),
        gateway: String(gateway),
        nodes: JSON.parse(String(nodes)) as readonly string[], // Written by `add`.
      }))
    })
  }

  /** Keeps the records of such a batch, or deletes them because another node has them. */
  async settle({ id, keeps }: { id: string; keeps: boolean }): Promise<null> {
    await this.#write(() =>
      inTransaction(this.#writer, async () => {
        const kept =
          'INSERT INTO live BY NAME SELECT * EXCLUDE (batch) FROM doubtful WHERE batch = $1'
        if (keeps) await this.#writer.run(kept, [id])
        else await this.#batches.noteAbsent(id, Date.now())
        await this.#writer.run('DELETE FROM doubtful WHERE batch = $1', [id])
        await this.#writer.run('DELETE FROM doubts WHERE id = $1', [id])
      }),
    )
    return null
  }

  /** No other node uses this store. */
  share(): Promise<readonly string[]> {
    return Promise.resolve([])
  }

  totals(query: TotalsQuery): Promise<PartialTotals> {
    return this.#read(() => selectTotals(this.#reader, this.#archive.sources, query))
  }

  records(query: RecordsQuery): Promise<readonly ShownRecord[]> {
    return this.#read(() => selectRecords(this.#reader, this.#archive.sources, query))
  }

  async export(query: ExportQuery): Promise<null> {
    const { sources } = this.#archive
    await this.#read(() => exportRecords(this.#reader, sources, query), EXPORT_MEMORY_MIB)
    await this.#read(async () => {}) // Releases the memory.
    return null
  }

  /** Runs a query whose result stays here. Read it with `readScan`, and then call `dropScan`. */
  scan(scan: Scan): Promise<ScanSummary> {
    const query = { ...scan, id: ++this.#lastScan }
    return this.#read(
      () => createScan(this.#reader, this.#archive.sources, query),
      EXPORT_MEMORY_MIB,
    )
  }

  readScan(page: Parameters<typeof readScan>[1]): ReturnType<typeof readScan> {
    return this.#read(() => readScan(this.#reader, page), EXPORT_MEMORY_MIB)
  }

  async dropScan(id: number): Promise<null> {
    await this.#read(() => this.#reader.run(`DROP TABLE IF EXISTS scan_${id}`))
    return null
  }

  /** Finishes pending work, and closes the file. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#writing, this.#reading])
    this.#reader.closeSync()
    this.#writer.closeSync()
    this.#instance.closeSync()
  }

  #write<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#writing.then(work, work)
    this.#writing = done
    return done
  }

  /** One query at a time: several would share the memory. */
  #read<T>(work: () => Promise<T>, memoryMib = MEMORY_MIB): Promise<T> {
    const attempt = async (): Promise<T> => {
      await this.#limitMemory(memoryMib)
      return inTransaction(this.#reader, work)
    }
    const repaired = (): Promise<T> => this.#repaired(attempt)
    const done = this.#reading.then(repaired, repaired)
    this.#reading = done
    return done
  }

  /** Retries work that failed because of a file that has since been removed. */
  async #repaired<T>(work: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await work()
      } catch (error) {
        const reason = describeError(error)
        if (reason.includes('Corrupt database file')) this.#faults.set('database', reason)
        const [, id] = /records-(\d+)\.parquet/.exec(reason) ?? []
        // Errors of DuckDB's Parquet decoder do not always name the file.
        if (id === undefined && !reason.includes('Invalid Error:')) throw error
        const isGone = await this.#write(() =>
          id === undefined ? this.#archive.isAnyGone() : this.#archive.isGone(Number(id)),
        )
        if (!isGone) throw error
      }
    }
  }

  async #limitMemory(mib: number): Promise<void> {
    if (this.#memoryMib === mib) return
    try {
      await this.#reader.run(`SET memory_limit = '${mib}MiB'`)
      this.#memoryMib = mib
    } catch {
      // More is in use at the moment. The next query tries again.
    }
  }
}

/** `in_network(address, network)`: whether an address belongs to a network in CIDR notation. */
function inNetwork(): DuckDBScalarFunction {
  let text = ''
  let networks = new Networks([])
  return DuckDBScalarFunction.create({
    name: 'in_network',
    parameterTypes: [VARCHAR, VARCHAR],
    returnType: BOOLEAN,
    mainFunction(_info, input, output) {
      const addresses = input.getColumnVector(0)
      const wanted = String(input.getColumnVector(1).getItem(0))
      if (wanted !== text) {
        text = wanted
        networks = new Networks([wanted])
      }
      for (let at = 0; at < input.rowCount; at++)
        output.setItem(at, networks.hasText(String(addresses.getItem(at))))
      output.flush()
    },
  })
}

/**
 * Returns single records, newest first. Reads the live table, then file after file, the newest first, until all others are
 * too old.
 */
async function selectRecords(
  connection: DuckDBConnection,
  closed: Sources,
  query: RecordsQuery,
): Promise<readonly ShownRecord[]> {
  const { before, limit } = query
  const { time, rest, values } = buildCondition(query)
  const place =
    before === null
      ? ''
      : ` AND ("time", coalesce("requestId", '')) < ($timeMs::DOUBLE::BIGINT, $requestId::VARCHAR)`
  const read = async (source: string): Promise<readonly ShownRecord[]> => {
    const sql = `SELECT ${FIELDS_SQL} FROM ${source} WHERE ${time} AND ${rest}${place}
      ORDER BY "time" DESC, coalesce("requestId", '') DESC LIMIT ${limit}`
    return (await connection.runAndReadAll(sql, { ...values, ...before })).getRows().map(toRecord)
  }
  const files = await findFiles(connection, query)
  let found = await read('recent')
  for (const file of files) {
    const last = found[limit - 1]
    if (last !== undefined && Number(last.time) > file.toMs) break
    found = mergeRecords([found, await read(await closed.sql([file]))], limit)
  }
  return found
}

function toRecord(row: readonly DuckDBValue[]): ShownRecord {
  const values = STORED_FIELDS.map(({ name }, at) => [name, shown(row[at] ?? null)] as const)
  return Object.fromEntries(values) as ShownRecord // STORED_FIELDS has every field.
}

function shown(value: DuckDBValue): string | number | null {
  if (typeof value === 'bigint') return Number(value)
  return typeof value === 'string' || typeof value === 'number' ? value : null
}

const FORMATS: Readonly<Record<ExportQuery['format'], string>> = {
  csv: 'FORMAT csv, HEADER true',
  jsonl: 'FORMAT json',
  parquet: PARQUET_SQL,
  // For another node, which merges it.
  partial: PARQUET_SQL,
}

/** Times as in access records. In Parquet, they have a type of their own. */
const TIMES: Readonly<Record<ExportQuery['format'], string>> = {
  csv: `strftime(make_timestamp("time" * 1000), '%Y-%m-%dT%H:%M:%S.%gZ')`,
  jsonl: `strftime(make_timestamp("time" * 1000), '%Y-%m-%dT%H:%M:%S.%gZ')`,
  parquet: 'make_timestamp("time" * 1000)',
  partial: '"time"',
}

/**
 * Writes all records of a selection into a file, the oldest first. Adds those of `parts`, which other nodes have written
 * for the same selection.
 */
async function exportRecords(
  connection: DuckDBConnection,
  closed: Sources,
  query: ExportQuery,
): Promise<void> {
  const { format, path, parts } = query
  const { time, rest, values } = buildCondition(query)
  const files = await findFiles(connection, query)
  const sources = ['recent']
  for (const file of files) sources.push(await closed.sql([file]))
  const own = sources.map(
    (source) => `SELECT ${FIELDS_SQL} FROM ${source} WHERE ${time} AND ${rest}`,
  )
  const others: string[] = []
  for (const part of parts.map((each) => parquetSql([each]))) {
    // During an upgrade, the other node may have other columns.
    others.push(
      `SELECT ${FIELDS_SQL} FROM ${withAllColumns(part, await readColumns(connection, part))}`,
    )
  }
  const shown = STORED_FIELDS.map((field) => `${cellSql(field, format)} AS "${field.name}"`)
  const select = inlined(
    `SELECT ${shown.join(', ')} FROM (${[...own, ...others].join(' UNION ALL ')}) AS records
      ORDER BY records."time"`,
    values,
  )
  await connection.run(`COPY (${select}) TO ${quoted(path)} (${FORMATS[format]})`)
  await chmod(path, 0o600)
}

/** Clients choose paths and headers. In CSV, a `'` keeps spreadsheets from running such a text as a formula. */
function cellSql({ name: field, type }: RecordField, format: ExportQuery['format']): string {
  if (field === 'time') return TIMES[format]
  if (format !== 'csv' || type !== 'text') return `"${field}"`
  return String.raw`regexp_replace("${field}", '${FORMULA_PATTERN}', '\1''\2', 'g')`
}

/** COPY accepts no parameters, so their values are inlined. */
function inlined(sql: string, values: SqlValues): string {
  return sql.replace(/\$(v\d+)\b/g, (_found, name: string) => {
    const value = values[name] ?? ''
    return typeof value === 'number' ? String(value) : quoted(value)
  })
}
