import { definitionKey } from '#shared/definitions/changes.ts'
import type { RecordColumns } from '#shared/records/codec.ts'

/** A number of records, and the keys of the definitions that they refer to, each once. */
export type References = { readonly keys: readonly string[]; readonly count: number }

/** What the node knows about the sender of a batch. */
export type BatchScope = {
  readonly group: string
  /** Keys of definitions outside the group's scope. Records that refer to one are dropped. */
  readonly foreignKeys: readonly string[]
}

/** The start of the key for a called service. It is not a definition: a record only loses a foreign `calledService`. */
export const SERVICE_KEY = 'Service/'

/** Lists what the records of a batch refer to. */
export function listReferences(records: RecordColumns): References {
  const keys = new Set<string>()
  for (let row = 0; row < records.count; row++) {
    for (const key of keysOfRecord(records, row)) keys.add(key)
    const service = findServiceKey(records, row)
    if (service !== null) keys.add(service)
  }
  return { keys: [...keys], count: records.count }
}

/** Returns the records that refer to none of these definitions. */
export function withoutReferences(records: RecordColumns, keys: readonly string[]): RecordColumns {
  if (keys.length === 0) return records
  const foreign = new Set(keys)
  const isKept = Array.from({ length: records.count }, (_, row) =>
    keysOfRecord(records, row).every((key) => !foreign.has(key)),
  )
  const unlessForeign = (service: unknown, row: number): unknown =>
    foreign.has(findServiceKey(records, row) ?? SERVICE_KEY) ? null : service
  const kept = Object.entries(records.columns).map(
    ([name, values]: [string, readonly unknown[]]) => [
      name,
      (name === 'calledService' ? values.map(unlessForeign) : values).filter(
        (_, row) => isKept[row],
      ),
    ],
  )
  // The columns are the same.
  const columns = Object.fromEntries(kept) as RecordColumns['columns']
  return { count: columns.time.length, columns }
}

/** No name of a definition is this long. Many records may share one long text, which must not be copied for each. */
const KEY_CHARS_MAX = 100

/** Null for a call that was denied, which any gateway may report. */
function findServiceKey(records: RecordColumns, row: number): string | null {
  const columns: Readonly<Record<string, readonly unknown[] | undefined>> = records.columns
  const service = columns['calledService']?.[row]
  const isDenied = columns['status']?.[row] === 403 && columns['outcome']?.[row] !== 'failed'
  return typeof service !== 'string' || isDenied
    ? null
    : SERVICE_KEY + service.slice(0, KEY_CHARS_MAX)
}

function keysOfRecord({ columns }: RecordColumns, row: number): string[] {
  const { api, stream, route, consumer, upstream } = columns
  const keyOf = (kind: string, name: string | null | undefined): string[] =>
    typeof name === 'string' ? [definitionKey(kind, name.slice(0, KEY_CHARS_MAX))] : []
  return [
    ...keyOf('Api', api[row]),
    ...keyOf('Stream', stream[row]),
    // The name of a route begins with that of its API or Stream.
    ...keyOf(stream[row] === null ? 'Api' : 'Stream', route[row]?.split(/[ /]/, 1)[0]),
    ...keyOf('Consumer', consumer[row]),
    // A route that responds itself has none.
    ...(upstream[row] ? [upstream[row].slice(0, KEY_CHARS_MAX)] : []),
  ]
}
