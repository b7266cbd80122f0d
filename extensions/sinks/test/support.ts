import { randomUUID } from 'node:crypto'
import { openSink } from '../gateway/open-sink.ts'
import type { Batch, Batches } from '#gateway/observe/delivery/batch.ts'
import type { SinkSpec } from '../spec.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { accessRecord, type WithFields } from '#test/shared/records/access-record.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'

/** A record in its JSON lines form. */
export type LineRecord = Omit<AccessRecord, 'time'> & { readonly time: string }

/** A batch with these records, each of which has its own request id. */
export function batchOf(...records: readonly WithFields<LineRecord>[]): Batch {
  const whole = records.map(({ time = '2026-12-23T07:01:02.345Z', ...record }, at) =>
    accessRecord({ requestId: `r${at}`, ...record, time: Date.parse(time) }),
  )
  return {
    id: randomUUID(),
    records: whole.length,
    bytes: encodeRecords(whole),
    plainBytes: 0,
    atMs: Date.now(),
    sentTo: [],
  }
}

/** A batch of `count` records. */
export function manyRecords(count: number): Batch {
  return batchOf(...Array.from({ length: count }, () => ({})))
}

/** A sender, and what its destination refused. */
export type TestSender = {
  readonly refused: { readonly records: number; readonly reason: string }[]
  warning(): string | null
  deliver(...batches: Batches): Promise<void>
  close(): Promise<void>
}

/** Opens the sender of a Sink with these Secrets, and these labels of APIs. */
export async function openTestSink(
  spec: SinkSpec,
  secrets: Readonly<Record<string, string>> = {},
  labels: Readonly<Record<string, Readonly<Record<string, string>>>> = {},
  guard = OPEN_GUARD,
): Promise<TestSender> {
  const refused: TestSender['refused'] = []
  const sender = await openSink(spec, {
    guard,
    secrets: { get: (name) => secrets[name] ?? null, getFor: (name) => secrets[name] ?? null },
    gateway: 'gw1',
    labelsOf: (api) => labels[api],
  })
  const attempt = {
    signal: new AbortController().signal,
    noteSentTo: () => Promise.resolve(),
    noteRefused: (records: number, reason: string) => void refused.push({ records, reason }),
  }
  return {
    refused,
    warning: () => sender.warning ?? null,
    deliver: (...batches) => sender.send(batches, attempt),
    close: () => sender.close(),
  }
}
