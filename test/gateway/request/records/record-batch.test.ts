import { expect, test } from 'vitest'
import { RECORD_BYTES_WAITING_MAX, type Recorder } from '#gateway/request/records/recorder.ts'
import { RequestContext } from '#gateway/request/context.ts'
import { RECORD_BATCH_BYTES } from '#gateway/request/records/record-lines.ts'
import { recorderWith } from './support.ts'
import type { HttpExchange } from '#gateway/http/exchange.ts'

/** A batch whose clock and output the test controls. */
function batchOf(sample: number): {
  readonly batch: Recorder
  readonly sent: { readonly lines: string; readonly records: number; taken(): void }[]
  readonly timers: (() => void)[]
  readonly counts: { recorded: number; dropped: number }
} {
  const sent: { lines: string; records: number; taken(): void }[] = []
  const timers: (() => void)[] = []
  const counts = { recorded: 0, dropped: 0 }
  const batch = recorderWith({
    log: { format: '{method} {path}', sample },
    sendLines: ({ bytes: lines, records }) => {
      const taken = (): void => batch.lines.release(lines)
      sent.push({ lines: Buffer.from(lines).toString(), records, taken })
    },
    later: (_ms, run) => timers.push(run),
    metrics: { count: (counter) => (counts[counter === 'recorded' ? 'recorded' : 'dropped'] += 1) },
  })
  return { batch, sent, timers, counts }
}

const exchange = { method: 'GET', path: '/x', query: '', header: () => undefined }
const ended = new RequestContext(exchange as unknown as HttpExchange, 0)

test('records are sent together after some time, each once', () => {
  const { batch, sent, timers } = batchOf(1)
  for (let at = 0; at < 3; at++) batch.add(ended, 1)
  expect([sent.length, timers.length]).toEqual([0, 1])
  timers[0]?.()
  expect(sent).toMatchObject([{ lines: 'GET /x\nGET /x\nGET /x\n', records: 3 }])
  batch.flush()
  expect(sent.length).toBe(1)
  batch.add(ended, 1)
  expect(timers.length).toBe(2)
})

test('while a batch is being written, the next one is sent only when full', () => {
  const { batch, sent, timers } = batchOf(1)
  batch.add(ended, 1)
  timers.shift()?.()
  batch.add(ended, 1)
  timers.shift()?.()
  expect([sent.length, timers.length]).toEqual([1, 1])
  sent[0]?.taken()
  timers.shift()?.()
  expect([sent.length, timers.length]).toEqual([2, 0])
  expect(sent[1]?.lines).toBe('GET /x\n')
})

test('a full batch is sent immediately', () => {
  const { batch, sent } = batchOf(1)
  while (sent.length === 0) batch.add(ended, 1)
  expect(sent[0]?.lines.length).toBeGreaterThanOrEqual(RECORD_BATCH_BYTES)
  expect(sent[0]?.lines.length).toBeLessThan(RECORD_BATCH_BYTES + 10)
})

test('pending records are limited; further ones are dropped and counted until there is space', () => {
  const { batch, sent, counts } = batchOf(1)
  const added = 400_000
  for (let at = 0; at < added; at++) batch.add(ended, 1)
  batch.flush()
  const held = sent.reduce((sum, { lines }) => sum + lines.length, 0)
  expect(held).toBeLessThanOrEqual(RECORD_BYTES_WAITING_MAX + 10)
  expect(counts.dropped).toBeGreaterThan(0)
  expect(counts.recorded + counts.dropped).toBe(added)
  expect(sent.reduce((sum, { records }) => sum + records, 0)).toBe(counts.recorded)
  const { dropped } = counts
  sent[0]?.taken()
  batch.add(ended, 1)
  expect(counts.dropped).toBe(dropped)
})

test('a sample selects its share', () => {
  const { batch, counts } = batchOf(0.1)
  for (let at = 0; at < 10_000; at++) batch.add(ended, 1)
  expect(counts.recorded).toBeGreaterThan(800)
  expect(counts.recorded).toBeLessThan(1_200)
  expect(counts.dropped).toBe(0)
})
