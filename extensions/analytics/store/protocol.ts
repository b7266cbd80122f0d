import type { ErrorCode } from '#shared/base/errors.ts'
import type { ClickhouseSettings } from '../clickhouse/settings.ts'
import type { FilterOptions } from './record-filter.ts'
import type { BatchScope, References } from './record-references.ts'
import type { Scan, ScanSummary } from './scans.ts'
import type {
  ExportQuery,
  PartialTotals,
  RecordsQuery,
  ShownRecord,
  TotalsQuery,
} from './traffic-query.ts'

/** How far the clocks of nodes may differ. A stored time that is further ahead came from a wrong clock. */
export const CLOCK_SKEW_MS = 5 * 60_000

/** The startup options of the store process. It gets them in the variable STORE_OPTIONS, because they may contain a password. */
export type StoreOptions = FilterOptions & {
  readonly dir: string
  /** Null: the records are in `dir`, in DuckDB. */
  readonly clickhouse: ClickhouseSettings | null
  /** How long records are kept. */
  readonly keepMs: number
  /** Size of all closed files. The oldest are deleted first. */
  readonly bytesMax: number
  /** With less free space on the disk, no records are accepted. See `Retention` for what is deleted. */
  readonly freeBytesMin: number
}

/** A batch as it came from a gateway. */
export type IncomingBatch = {
  /** Unique. It stays the same when the gateway sends the batch again. */
  readonly id: string
  /** The gateway that sent it. */
  readonly gateway: string
  /** Omitted: the records are stored as they are. */
  readonly scope?: BatchScope
  /** Encoded by `shared/records/codec.ts`. */
  readonly bytes: Uint8Array
  /** This store may have received the batch before. */
  readonly isRepeat: boolean
  /** Null: no other node has the batch. */
  readonly doubt: Doubt | null
}

/** A part of the demo's sample history, which ends at `untilMs`. In milliseconds since 1970. */
export type SampleRange = Readonly<Record<'fromMs' | 'toMs' | 'untilMs', number>>

/** Other nodes may also have a batch, but could not be queried yet. Its records count until one of them reports having it. */
export type Doubt = {
  /** The gateway that sent the batch. */
  readonly gateway: string
  /** Names of the nodes. */
  readonly nodes: readonly string[]
}

export type UnconfirmedBatch = Doubt & { readonly id: string }

/** What a store keeps, and what it has done since its process started. */
export type StoreReport = {
  readonly records: number
  /** Size of the closed files. */
  readonly bytes: number
  /** Time of the oldest record, to the hour while no hour is closed. Null: there is none. */
  readonly oldestMs: number | null
  readonly stored: number
  /** Records deleted before they expired: for lack of space, or because their file was damaged. */
  readonly deletedEarly: number
  /** What currently fails, with the remedy. Null if the store works. */
  readonly fault: string | null
  /** Number of damaged files that were set aside and still exist. */
  readonly damagedFiles: number
}

/** A message to the store process. */
export type ToStore = { readonly id: number; readonly call: StoreCall; readonly ask: unknown }

/** A message from the store process. */
export type FromStore =
  /** The store is still opening. Sent every second. */
  | { readonly type: 'opening' }
  /** The store is open. Sent every second, and after each batch. */
  | { readonly type: 'report'; readonly report: StoreReport }
  /** The store cannot be opened. */
  | { readonly type: 'failed'; readonly reason: string }
  /** Records were lost, or are about to be. */
  | { readonly type: 'warning'; readonly reason: string }
  | { readonly type: 'result'; readonly id: number; readonly result: unknown }
  | {
      readonly type: 'error'
      readonly id: number
      readonly code: ErrorCode
      readonly detail: string
    }

/** What a node tells a shared store: its name, and the deletions of APIs that it has seen. */
export type SharedStoreClient = {
  readonly node: string
  readonly deletions: readonly { readonly name: string; readonly atMs: number }[]
}

/**
 * What a node can ask of a store. DuckDB (`RecordStore`) has the records that one node received. ClickHouse (`ClickhouseStore`) has those
 * of all nodes that use it. Both give the same results: see extensions/analytics/test/store/contract.real.test.ts.
 */
export type StoreCalls = {
  /** What the records of a batch refer to, without those that `scope` drops. Rejects with INVALID_REQUEST if it is damaged. */
  references(batch: Pick<IncomingBatch, 'bytes' | 'scope'>): Promise<References>
  /** Resolves when a batch is durable. A repeat counts once. Rejects with INVALID_REQUEST if it is damaged. */
  add(batch: IncomingBatch): Promise<null>
  /** Generates and adds records. The store's process does this, because it would delay consensus in the node's. */
  addSample(range: SampleRange): Promise<null>
  /** Whether the store has a batch. If not, this node will not accept it. */
  claim(id: string): Promise<boolean>
  /** The batches that other nodes may have as well. */
  doubts(): Promise<readonly UnconfirmedBatch[]>
  /** Keeps the records of such a batch, or deletes them. */
  settle(outcome: { id: string; keeps: boolean }): Promise<null>
  /** Returns the names of the nodes that have ever shared this store. */
  share(sharing: SharedStoreClient): Promise<readonly string[]>
  /** Deletes the records of a consumer before a time, including those that arrive later. */
  forget(records: { consumer: string; untilMs: number }): Promise<null>
  totals(query: TotalsQuery): Promise<PartialTotals>
  records(query: RecordsQuery): Promise<readonly ShownRecord[]>
  export(query: ExportQuery): Promise<null>
  scan(scan: Scan): Promise<ScanSummary>
  /** Returns the next rows of a scan as a JSON array. `from` is the number of rows that were read so far. */
  readScan(page: { readonly id: number; readonly from: number }): Promise<string>
  dropScan(id: number): Promise<null>
}

/** The name of a call. */
export type StoreCall = keyof StoreCalls

/** A store, as its process sees it. */
export type Store = Omit<StoreCalls, 'references' | 'addSample'> & {
  readonly report: StoreReport
  /** How often to call `maintain`. */
  readonly maintenanceMs: number
  /** Never rejects: failures become the fault of the report. */
  maintain(wallMs: number): Promise<void>
  close(): Promise<void>
}
