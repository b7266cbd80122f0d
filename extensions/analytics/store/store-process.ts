// Process of the store of access records. Started by `store-client.ts`.
import { getPriority, setPriority } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { assert } from '#shared/base/assert.ts'
import { describeError, isRaftwayError, type ErrorCode } from '#shared/base/errors.ts'
import { decodeRecords } from '#shared/records/codec.ts'
import type { FromStore, IncomingBatch, Store, StoreOptions, ToStore } from './protocol.ts'
import { listReferences, withoutReferences, type References } from './record-references.ts'

/** Consensus and requests take priority. */
const NICENESS = 5
/** How long the process of an earlier run may take to release the file. */
const LOCK_MS_MAX = 10_000
const LOCK_RETRY_MS = 100
/** How often this process sends a heartbeat to the node. */
const HEARTBEAT_MS = 1_000
/** Maintenance waits for other writes. If it takes longer than this, the disk has probably stalled. */
const STALL_MS = 120_000
/** After such an error, DuckDB refuses everything. The node starts a new process. */
const FATAL = /FATAL|invalidated/
/** How long it may take to close the store after its node has ended. */
const CLOSE_MS_MAX = 5_000

assert(process.send !== undefined, 'a node starts this process')
// The node decides when this process ends, even if a signal goes to both.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {})
// Only root may lower a niceness, so a node that runs under `nice` keeps its own.
setPriority(Math.max(NICENESS, getPriority()))

const options = JSON.parse(process.env['STORE_OPTIONS'] ?? '{}') as StoreOptions // Written by the node.
const opening = openStore(options)
let opened: Store | null = null
let maintainingSinceMs: number | null = null
opening.then(
  (store) => {
    opened = store
    setInterval(() => void maintain(), store.maintenanceMs)
    return sendReport()
  },
  (error: unknown) => send({ type: 'failed', reason: describeError(error) }),
)
setInterval(sendReport, HEARTBEAT_MS)
process.on('message', (message: ToStore) => void respond(message))
process.on('disconnect', () => void end())

async function openStore(given: StoreOptions): Promise<Store> {
  const { clickhouse } = given
  if (clickhouse !== null) {
    const { ClickhouseStore } = await import('../clickhouse/clickhouse-store.ts')
    return ClickhouseStore.open({ ...given, clickhouse })
  }
  // Fails if the package of DuckDB has no library for this machine.
  const { RecordStore: Opened } = await import('./record-store.ts')
  const deadline = performance.now() + LOCK_MS_MAX
  for (;;) {
    try {
      return await Opened.open(given, (reason) => send({ type: 'warning', reason }))
    } catch (error) {
      const isLocked = /set lock on file/.test(describeError(error))
      if (!isLocked || performance.now() > deadline) throw error
      await pause(LOCK_RETRY_MS)
    }
  }
}

async function maintain(): Promise<void> {
  if (opened === null || maintainingSinceMs !== null) return
  maintainingSinceMs = performance.now()
  await opened.maintain(Date.now())
  maintainingSinceMs = null
}

function sendReport(): void {
  if (opened === null) return send({ type: 'opening' })
  const { report } = opened
  const isStalled = maintainingSinceMs !== null && performance.now() - maintainingSinceMs > STALL_MS
  const fault = isStalled ? 'A write has been running for minutes. Check the disk.' : report.fault
  send({ type: 'report', report: { ...report, fault } })
  if (FATAL.test(report.fault ?? '')) process.exit(1)
}

async function respond(message: ToStore): Promise<void> {
  const { id } = message
  try {
    const result = await runCall(await opening, message)
    send({ type: 'result', id, result })
    if (message.call === 'add') sendReport()
  } catch (error) {
    if (message.call === 'add') sendReport()
    send({ type: 'error', id, code: errorCode(error), detail: describeError(error) })
    if (FATAL.test(describeError(error))) process.exit(1)
  }
}

/** `StoreClient.call` has checked the type of the argument. */
async function runCall(store: Store, { call, ask }: ToStore): Promise<unknown> {
  if (call === 'references') return readReferences(ask as never)
  if (call !== 'addSample') return store[call](ask as never)
  const { generateBatch } = await import('../sample/records.ts')
  return store.add(generateBatch(ask as never))
}

function readReferences({ bytes, scope }: IncomingBatch): References {
  return listReferences(withoutReferences(decodeRecords(bytes), scope?.foreignKeys ?? []))
}

function errorCode(error: unknown): ErrorCode {
  if (isRaftwayError(error)) return error.code
  return /No space left|disk is full/i.test(describeError(error)) ? 'STORAGE_FULL' : 'INTERNAL'
}

function send(message: FromStore): void {
  // The node may have ended. Then `disconnect` follows.
  if (process.connected) process.send?.(message, undefined, undefined, () => {})
}

async function end(): Promise<void> {
  setTimeout(() => process.exit(1), CLOSE_MS_MAX).unref()
  await opening.then((store) => store.close()).catch(() => {})
  process.exit(0)
}
