import { randomUUID } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { ifExists, replaceFile } from '#shared/process/files.ts'
import { RecordStore } from '../store/record-store.ts'
import type { Selection } from '../store/traffic-query.ts'
import { TIME_MS_MAX, TIME_MS_SQL } from './conditions.ts'
import { Connection, LONG_MS_MAX } from './connection.ts'
import type { ClickhouseAccess } from './settings.ts'

/** An insert is atomic if it is one block of one partition. So it has records of one hour, and about this many at most. */
const INSERT_RECORDS = 50_000
const HOUR_MS = 3_600_000

/**
 * Copies the records of the DuckDB store in `dir` to ClickHouse, oldest first. Yields the number of records after each insert. The
 * copies carry an id of the store, so another run continues after the newest one. Throws the errors of DuckDB and of `Connection`.
 */
export async function* copyRecords(dir: string, access: ClickhouseAccess): AsyncGenerator<number> {
  await using stack = new AsyncDisposableStack()
  const limits = { keepMs: Infinity, bytesMax: Infinity, freeBytesMin: 0 }
  const asStored = { shortensAddresses: false, omits: [], countriesFile: null, clickhouse: null }
  const store = await RecordStore.open({ dir, ...limits, ...asStored })
  stack.defer(() => store.close())
  const connection = stack.adopt(new Connection(access), (each) => each.close())
  const path = stack.adopt(join(dir, 'export-copy'), (each) => rm(each, { force: true }))
  const batch = `copy/${await readId(dir)}`
  const [[copied, newestMs] = [0, 0]] = await connection.rows<[number, number]>(
    `SELECT count(), max(${TIME_MS_SQL}) FROM ${connection.table('records')} WHERE batch = {batch:String}`,
    { values: { batch }, timeoutMs: LONG_MS_MAX },
  )
  for await (const { records, ...slice } of splitIntoSlices(
    store,
    copied === 0 ? 0 : newestMs + 1,
  )) {
    await store.export({ ...slice, format: 'jsonl', path, parts: [] })
    const lines = (await readFile(path, 'utf8')).replaceAll(/(?<=^|\n)\{/g, `{"batch":"${batch}",`)
    // The last insert of an interrupted run may still be in progress. It has the same token.
    const token = `${batch}/${slice.fromMs}-${slice.toMs}`
    await connection.insert('incoming', [lines], { token, timeoutMs: LONG_MS_MAX })
    yield records
  }
}

async function readId(dir: string): Promise<string> {
  const file = join(dir, 'store-id')
  const known = await ifExists(readFile(file, 'utf8'))
  const id = known ?? randomUUID()
  if (known === null) await replaceFile(file, id)
  return id
}

/** Divides the records from a time on into inserts. The ends are whole seconds, and the same in every run. */
async function* splitIntoSlices(
  store: RecordStore,
  startMs: number,
): AsyncGenerator<Selection & { readonly records: number }> {
  const all = { filters: [], apis: null }
  const count = async (fromMs: number, toMs: number, everyMs: number) => {
    const { rows } = await store.totals({ ...all, fromMs, toMs, everyMs, by: [], groupsMax: 1 })
    const slots = rows.map(({ timeMs, requests }) => [timeMs ?? 0, requests] as const)
    return slots.toSorted(([a], [b]) => a - b)
  }
  for (const [hourMs] of await count(startMs, TIME_MS_MAX, HOUR_MS)) {
    const seconds = await count(Math.max(startMs, hourMs), hourMs + HOUR_MS, 1_000)
    let [fromMs, records] = [Infinity, 0]
    for (const [at, [secondMs, requests]] of seconds.entries()) {
      fromMs = Math.min(fromMs, Math.max(startMs, secondMs))
      records += requests
      if (records < INSERT_RECORDS && at < seconds.length - 1) continue
      yield { ...all, fromMs, toMs: secondMs + 1_000, records }
      ;[fromMs, records] = [Infinity, 0]
    }
  }
}
