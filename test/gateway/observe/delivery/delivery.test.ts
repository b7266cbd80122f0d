// Goal: every batch arrives at least once and in order, whatever fails. Method: a destination that the test controls,
// and real disks, one of them broken.
// @module-tag isolated
// @module-tag slow
import { mkdir, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test, vi } from 'vitest'
import { BatchRefused, type Batches, type BatchSender } from '#gateway/observe/delivery/batch.ts'
import { Delivery, type Gather } from '#gateway/observe/delivery/delivery.ts'
import { DeliveryAlarm } from '#gateway/observe/delivery/delivery-alarm.ts'
import { DiskSpace } from '#gateway/observe/delivery/disk-space.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { batchOf } from './batches.ts'

let directory: string
let alarms: Alarms

beforeEach(() => {
  alarms = new Alarms(SILENT, Date.now)
  directory = temporaryFolder()
})

/** A destination that records what it accepted. */
class Destination implements BatchSender {
  readonly taken: string[] = []
  /** Number of batches in each attempt. */
  readonly sizes: number[] = []
  tries = 0
  warning: string | null = null
  /** Null: it accepts everything. */
  failure: Error | null = null
  /** Until it resolves, no batch gets a response. */
  hold: Promise<void> | null = null

  async send(batches: Batches): Promise<void> {
    this.tries += 1
    this.sizes.push(batches.length)
    await this.hold
    if (this.failure !== null) throw this.failure
    this.taken.push(...batches.map(({ id }) => id))
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

async function opened(
  sender: BatchSender,
  path = join(directory, 'x'),
  more: { readonly gather?: () => Gather; readonly segmentBytes?: number } = {},
): Promise<Delivery> {
  const space = new DiskSpace(1_000_000)
  const parts = { name: 'x', sender, directory: path, space, segmentBytes: 1_000, logger: SILENT }
  const delivery = new Delivery({ ...parts, ...more, alarm: new DeliveryAlarm(alarms, 'Sink/x') })
  await delivery.open()
  return delivery
}

const IDS = Array.from({ length: 30 }, (_, at) => `batch-${at}`)

test('a destination that accepts everything receives it in order, and nothing is written to disk', async () => {
  const destination = new Destination()
  const delivery = await opened(destination)
  for (const id of IDS) delivery.add(batchOf(id))
  await until('all have arrived', () => delivery.status.delivered === 300)
  expect(destination.taken).toEqual(IDS)
  expect(await readdir(directory)).toEqual([])
  expect(delivery.status).toMatchObject({ delivered: 300, pending: 0, dropped: 0, error: null })
  await delivery.close()
})

test('undelivered batches wait on disk, and the next process delivers them under the same ids', async () => {
  const destination = new Destination()
  destination.failure = new Error('the table is missing')
  const delivery = await opened(destination)
  for (const id of IDS) delivery.add(batchOf(id))
  await until('it was tried', () => delivery.status.error !== null)
  expect(delivery.status).toMatchObject({ pending: 300, error: 'the table is missing' })
  await delivery.close()
  const after = new Destination()
  const next = await opened(after)
  next.add(batchOf('new'))
  await until('all have arrived', () => after.taken.length > IDS.length)
  expect(after.taken).toEqual([...IDS, 'new'])
  await next.close()
})

test('a destination that recovers gets everything in order', async () => {
  const destination = new Destination()
  destination.failure = new Error('busy')
  const delivery = await opened(destination)
  for (const id of IDS) delivery.add(batchOf(id))
  await until('it was tried twice', () => destination.tries > 1)
  destination.failure = null
  await until('all have arrived', () => delivery.status.delivered === 300)
  expect(destination.taken).toEqual(IDS)
  expect(delivery.status).toMatchObject({ delivered: 300, pending: 0, bytes: 0, error: null })
  await delivery.close()
})

test('a batch that is permanently rejected is counted, and the others arrive', async () => {
  const destination = new Destination()
  const delivery = await opened({
    send: (batches) =>
      batches[0].id === 'bad'
        ? Promise.reject(new BatchRefused('damaged'))
        : destination.send(batches),
    close: () => Promise.resolve(),
  })
  for (const id of ['a', 'bad', 'b']) delivery.add(batchOf(id))
  await until('both have arrived', () => delivery.status.delivered === 20)
  expect(delivery.status).toMatchObject({ delivered: 20, pending: 0, dropped: 10 })
  await delivery.close()
})

test('a stop does not wait for a destination that never responds, and stores its batches', async () => {
  const destination = new Destination()
  destination.hold = new Promise(() => {})
  const delivery = await opened(destination)
  for (const id of IDS) delivery.add(batchOf(id))
  await delivery.close()
  const after = new Destination()
  const next = await opened(after)
  await until('all have arrived', () => next.status.delivered === 300)
  expect(after.taken).toEqual(IDS)
  await next.close()
})

test('a batch moves to the disk while its destination is frozen, even if no other batch follows', async () => {
  const destination = new Destination()
  destination.hold = new Promise(() => {})
  const delivery = await opened(destination)
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  delivery.add(batchOf('last'))
  vi.runOnlyPendingTimers().useRealTimers()
  await until('it is on the disk', () => delivery.status.bytes > 0)
  expect(delivery.status.pending).toBe(10)
  await delivery.discard()
})

test('an unwritable disk loses no batch while the destination accepts them', async () => {
  const path = join(directory, 'file')
  await writeFile(path, '')
  const destination = new Destination()
  destination.failure = new Error('busy')
  const delivery = await opened(destination, join(path, 'x'))
  for (const id of IDS) delivery.add(batchOf(id))
  await until('it was tried twice', () => destination.tries > 1)
  destination.failure = null
  await until('all have arrived', () => delivery.status.delivered === 300)
  expect(destination.taken).toEqual(IDS)
  await delivery.close()
})

test('a full disk does not prevent the delivery of batches stored on it', async () => {
  const destination = new Destination()
  destination.failure = new Error('busy')
  const delivery = await opened({
    send: async (batch, { noteSentTo }) => {
      await noteSentTo(['n1'])
      await destination.send(batch)
    },
    close: () => destination.close(),
  })
  for (const id of IDS) delivery.add(batchOf(id))
  await until('all are stored', () => delivery.status.bytes > 0 && destination.tries > 1)
  // Nothing can be written under the name of the temporary file.
  await rm(join(directory, 'x', 'delivered.json.new'), { force: true })
  await mkdir(join(directory, 'x', 'delivered.json.new'))
  destination.failure = null
  await until('all have arrived', () => delivery.status.delivered === 300)
  expect(destination.taken).toEqual(IDS)
  await delivery.close()
})

test('with a broken disk and a broken destination, the oldest records are dropped and counted', async () => {
  const path = join(directory, 'file')
  await writeFile(path, '')
  const destination = new Destination()
  destination.failure = new Error('busy')
  const delivery = await opened(destination, join(path, 'x'))
  for (const id of IDS) delivery.add(batchOf(id, 1_000_000))
  await until('some are dropped', () => delivery.status.dropped > 0)
  expect(delivery.status.dropped + delivery.status.pending).toBe(300)
  await delivery.close()
  expect(delivery.status.dropped).toBe(300)
})

const SLOW = { gather: () => ({ records: 30, ms: 3_600_000 }), segmentBytes: 1_000_000 }

test('batches are gathered until enough records wait, and the rest is sent at the stop', async () => {
  const destination = new Destination()
  const delivery = await opened(destination, undefined, SLOW)
  for (const id of IDS.slice(0, 2)) delivery.add(batchOf(id))
  expect(destination.tries).toBe(0)
  for (const id of IDS.slice(2, 5)) delivery.add(batchOf(id))
  await until('three have arrived', () => destination.taken.length === 3)
  await delivery.close()
  expect(destination.sizes).toEqual([3, 2])
  expect(destination.taken).toEqual(IDS.slice(0, 5))
})

test('batches are sent when the oldest has waited long enough', async () => {
  const destination = new Destination()
  const gather = () => ({ records: 1_000, ms: 50 })
  const delivery = await opened(destination, undefined, { gather })
  for (const id of IDS.slice(0, 2)) delivery.add(batchOf(id))
  await until('both have arrived', () => destination.taken.length === 2)
  expect(destination.sizes).toEqual([2])
  await delivery.close()
})

test('batches that failed together are sent again together, also from the disk', async () => {
  const destination = new Destination()
  destination.failure = new Error('busy')
  const delivery = await opened(destination, undefined, {
    ...SLOW,
    gather: () => ({ records: 50, ms: 50 }),
  })
  for (const id of IDS.slice(0, 3)) delivery.add(batchOf(id))
  await until('it was tried', () => delivery.status.error !== null)
  for (const id of IDS.slice(3)) delivery.add(batchOf(id))
  await until('it was tried again', () => destination.tries > 1)
  destination.failure = null
  await until('all have arrived', () => destination.taken.length === IDS.length)
  expect(destination.taken).toEqual(IDS)
  expect(new Set(destination.sizes.slice(0, destination.sizes.indexOf(5)))).toEqual(new Set([3]))
  await delivery.close()
})

test('batches that failed together are sent together by the next process too, so that a destination recognizes them', async () => {
  const failing = new Destination()
  failing.failure = new Error('no response')
  const more = { ...SLOW, gather: () => ({ records: 50, ms: 50 }) }
  const delivery = await opened(failing, undefined, more)
  for (const id of IDS.slice(0, 3)) delivery.add(batchOf(id))
  await until('it was tried', () => delivery.status.error !== null)
  for (const id of IDS.slice(3, 8)) delivery.add(batchOf(id))
  await delivery.close()
  const destination = new Destination()
  const next = await opened(destination, undefined, more)
  await until('all have arrived', () => destination.taken.length === 8)
  expect(destination.sizes).toEqual([3, 5])
  await next.close()
})

test('batches that move to the disk while they are sent arrive once', async () => {
  const destination = new Destination()
  const { promise, resolve } = Promise.withResolvers<void>()
  destination.hold = promise
  const delivery = await opened(destination, undefined, { gather: SLOW.gather })
  for (const id of IDS.slice(0, 3)) delivery.add(batchOf(id))
  await until('it is tried', () => destination.tries === 1)
  const large = batchOf('large')
  delivery.add({ ...large, bytes: Buffer.alloc(9_000_000) })
  await until('they are on disk', () => delivery.status.dropped > 0)
  resolve()
  await delivery.close()
  expect(destination.taken).toEqual(IDS.slice(0, 3))
  expect(destination.sizes).toEqual([3])
})

test('rejected records and warnings raise the alarm until a batch is accepted without them', async () => {
  const destination = new Destination()
  const delivery = await opened(destination)
  const reasons = () => alarms.list.map(({ reason }) => reason)
  destination.failure = new BatchRefused('wrong format')
  delivery.add(batchOf('a'))
  await expect.poll(reasons).toEqual(['Records are rejected and lost: wrong format.'])
  destination.failure = null
  destination.warning = 'A column is missing.'
  delivery.add(batchOf('b'))
  await expect.poll(reasons).toEqual(['A column is missing.'])
  destination.warning = null
  delivery.add(batchOf('c'))
  await expect.poll(reasons).toEqual([])
  await delivery.close()
})

test('records on a disk that cannot be read for a moment are kept', async () => {
  const destination = new Destination()
  const { promise, resolve } = Promise.withResolvers<void>()
  destination.failure = new Error('busy')
  const before = await opened(destination)
  for (const id of IDS.slice(0, 3)) before.add(batchOf(id))
  await before.close()
  destination.failure = null
  destination.hold = promise
  destination.tries = 0
  const delivery = await opened(destination)
  await until('the first batch is sent', () => destination.tries === 1)
  // Opening a link to itself fails with ELOOP.
  const segment = join(directory, 'x', '0000000001.batches')
  await rename(segment, `${segment}.away`)
  await symlink(segment, segment)
  resolve()
  await until('the failure is noticed', () => alarms.list.length + delivery.status.dropped > 0)
  await rename(`${segment}.away`, segment)
  await until('nothing waits', () => delivery.status.pending === 0)
  expect(destination.taken).toEqual(IDS.slice(0, 3))
  expect(alarms.list).toEqual([])
  await delivery.close()
})

test.each(['memory', 'disk'])(
  'a group from the %s stays within its size in bytes',
  async (source) => {
    const destination = new Destination()
    const more = { ...SLOW, gather: () => ({ records: 1_000, ms: 0, plainBytes: 350 }) }
    if (source === 'disk') destination.failure = new Error('busy')
    const delivery = await opened(destination, undefined, more)
    for (const id of IDS.slice(0, 6)) delivery.add(batchOf(id))
    delivery.add(batchOf('large', 1_000))
    await until('it was tried', () => destination.tries > 0)
    destination.failure = null
    await until('all have arrived', () => delivery.status.delivered === 70)
    expect(destination.sizes.slice(-3)).toEqual([3, 3, 1])
    await delivery.close()
  },
)

test('the alarm is raised while the oldest record is late, although no attempt fails', async () => {
  const destination = new Destination()
  const { promise, resolve } = Promise.withResolvers<void>()
  destination.hold = promise
  const delivery = await opened(destination)
  delivery.add({ ...batchOf('old'), atMs: Date.now() - 61_000 })
  await until('it is sent', () => destination.tries > 0)
  expect(alarms.list[0]?.reason).toContain('has waited on the gateway for more than 60 s')
  resolve()
  await expect.poll(() => alarms.list).toEqual([])
  await delivery.close()
})
