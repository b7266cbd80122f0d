import { CONFIG } from '#shared/api/config.ts'
import type { WrittenMany } from '#shared/api/common.ts'
import type { ControlClient } from '../../client/control-client.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { ApiProblem } from '../../command/failures.ts'
import { writeAndWait, type WaitArguments } from '../../propagation.ts'
import type { MergeResult } from './merge.ts'
import type { Row, RowIssue } from './rows.ts'

/** Consumers in one transaction of an import, and roughly their bytes. */
export const IMPORT_BATCH_ROWS = 1_000
const IMPORT_BATCH_BYTES = 4 * 1024 * 1024
/** Concurrent transactions of an import. */
const IMPORT_BATCHES_AT_ONCE = 2

/** A row to be written. */
export type Write = { readonly row: Row; readonly merged: MergeResult }

/** One transaction. */
type Batch = { readonly writes: readonly Write[]; readonly operations: readonly object[] }

export type SendResult = {
  readonly issues: readonly RowIssue[]
  readonly written: readonly Write[]
  /** From the last transaction. */
  readonly answer: WrittenMany | null
}

/** `onDone` reports how many more rows are done. */
type SendOptions = {
  readonly isDry: boolean
  readonly refuseRevoked: boolean
  readonly message: string
  readonly args: WaitArguments
  readonly onDone: (rows: number) => void
}

/**
 * Writes rows in transactions, a few at a time. If a node refuses rows, they become issues, and the rest of their
 * transaction is written. The last transaction runs after all others, and waits for gateways if requested.
 */
export async function sendRows(
  context: { readonly client: ControlClient; readonly terminal: Terminal },
  writes: readonly Write[],
  options: SendOptions,
): Promise<SendResult> {
  const batches = splitIntoBatches(writes)
  const last = batches.pop()
  const issues: RowIssue[] = []
  const written: Write[] = []
  const carryOut = async (batch: Batch, args: WaitArguments): Promise<WrittenMany | null> => {
    const sent = await sendBatch(context, batch, { ...options, args })
    issues.push(...sent.issues)
    for (const each of sent.written) written.push(each)
    options.onDone(batch.writes.length)
    return sent.answer
  }
  const withoutWait = { ...options.args, wait: false }
  const queue = batches[Symbol.iterator]()
  const lane = async (): Promise<void> => {
    for (const batch of queue) await carryOut(batch, withoutWait)
  }
  await Promise.all(Array.from({ length: IMPORT_BATCHES_AT_ONCE }, lane))
  const response = last === undefined ? null : await carryOut(last, options.args)
  return { issues: issues.toSorted((a, b) => a.line - b.line), written, answer: response }
}

function splitIntoBatches(writes: readonly Write[]): Batch[] {
  const batches: Batch[] = []
  let current: { writes: Write[]; operations: object[] } = { writes: [], operations: [] }
  let bytes = 0
  for (const write of writes) {
    const operation = toOperation(write)
    const size = JSON.stringify(operation).length
    const isFull =
      current.writes.length >= IMPORT_BATCH_ROWS ||
      (current.writes.length > 0 && bytes + size > IMPORT_BATCH_BYTES)
    if (isFull) {
      batches.push(current)
      current = { writes: [], operations: [] }
      bytes = 0
    }
    current.writes.push(write)
    current.operations.push(operation)
    bytes += size
  }
  if (current.writes.length > 0) batches.push(current)
  return batches
}

function toOperation({ row, merged }: Write): object {
  const { labels, spec, ifRevision } = merged
  const { name, team } = row
  return {
    op: 'put',
    kind: 'Consumer',
    name,
    team,
    ...(labels === undefined ? {} : { labels }),
    spec,
    ifRevision,
  }
}

/** Sends one transaction. Retries without refused rows until it is written, or no row is left. */
async function sendBatch(
  context: { readonly client: ControlClient; readonly terminal: Terminal },
  batch: Batch,
  options: SendOptions,
): Promise<SendResult> {
  const issues: RowIssue[] = []
  let { writes, operations } = batch
  while (writes.length > 0) {
    try {
      const response = await writeAndWait(
        context,
        CONFIG.transact,
        {
          query: { dryRun: options.isDry },
          body: { operations, message: options.message, refuseRevoked: options.refuseRevoked },
        },
        options.args,
      )
      return { issues, written: writes, answer: response }
    } catch (error) {
      const refused = refusedRows(error)
      if (refused.size === 0) throw error
      for (const [at, { path, message }] of refused) {
        const write = writes[at]
        if (write !== undefined) issues.push({ line: write.row.line, path, message })
      }
      writes = writes.filter((_, at) => !refused.has(at))
      operations = operations.filter((_, at) => !refused.has(at))
    }
  }
  return { issues, written: [], answer: null }
}

/** Returns the issues of single operations by their index. Empty if the error concerns something else. */
function refusedRows(
  error: unknown,
): Map<number, { readonly path: string; readonly message: string }> {
  const refused = new Map<number, { path: string; message: string }>()
  if (!(error instanceof ApiProblem)) return refused
  const isConflict = error.code === 'REVISION_CONFLICT'
  for (const { path, message } of error.issues) {
    const [, number, below = ''] = /^operations\.(\d+)(?:\.(.*))?$/.exec(path) ?? []
    if (number === undefined || refused.has(Number(number))) continue
    const reported = isConflict
      ? `${message}: it was changed concurrently, import it again`
      : message
    refused.set(Number(number), { path: below, message: reported })
  }
  return refused
}
