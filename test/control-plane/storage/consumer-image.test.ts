// Goal: a start with an image gives the same state as the database, and an unusable image has no effect. Method: the
// image is written at one revision, then the state changes. Both ways to start are compared. The keys that were read
// show which way was used.
import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { refoundAlone } from '../../../control-plane/node/recovery/recover.ts'
import { makeEntry } from '../../../control-plane/raft/entry.ts'
import { encodeCommand } from '../../../control-plane/state-machine/command.ts'
import { ReplicatedState } from '../../../control-plane/state-machine/state.ts'
import { restoreBackup } from '../../../control-plane/storage/backup/backup-restore.ts'
import { ConsumerImage } from '../../../control-plane/storage/consumer-image.ts'
import type { Disk } from '../../../control-plane/storage/disk.ts'
import { LevelDisk } from '../../../control-plane/storage/level-disk.ts'
import { loadState } from '../../../control-plane/storage/state-records.ts'
import { StateStore } from '../../../control-plane/storage/state-store.ts'
import { SYSTEM_CLOCK } from '../../../control-plane/system-clock.ts'
import { CONSUMERS_IN_IMAGE_MIN } from '../../../control-plane/limits.ts'
import { SILENT } from '../../../shared/logger.ts'
import { Random } from '../../../shared/random.ts'
import type { Operation } from '../../../control-plane/ports.ts'
import { credentialsOf } from '../../../control-plane/state-machine/credentials.ts'
import { api, put, write } from '../state-machine/samples.ts'
import { Applying, bootstrapped, crashCopy, temporaryDirectory } from './samples.ts'

const AT_ONCE = () => Promise.resolve()

let dir: string
let applying: Applying
let path: string

beforeEach(async () => {
  dir = await temporaryDirectory()
  applying = new Applying(await bootstrapped(dir))
  path = join(await temporaryDirectory(), 'image')
})

function consumer(name: string, key: string): Operation {
  const hash = Buffer.from(key.padEnd(32, '.')).toString('hex')
  const credentials = { keys: [{ hash, name: 'main' }] }
  return put({ kind: 'Consumer', name, spec: { credentials, metadata: { hash: 'ab'.repeat(32) } } })
}

function gone(name: string): Operation {
  return { op: 'delete', kind: 'Consumer', name, ifRevision: null }
}

async function change(...operations: readonly Operation[]): Promise<void> {
  await applying.apply(write(operations, { key: `k${applying.state.revision}` }))
}

function writeImage(): Promise<void> {
  return new ConsumerImage(path).write(applying.state, AT_ONCE, AT_ONCE)
}

/** The result of a start, and whether it read every Consumer. */
async function start(): Promise<{ readonly state: ReplicatedState; readonly readAll: boolean }> {
  const disk = await LevelDisk.open(join(await crashCopy(dir), 'db'))
  let readAll = false
  const watched: Disk = Object.assign(Object.create(disk) as Disk, {
    path: disk.path,
    get: disk.get.bind(disk),
    approximateBytes: disk.approximateBytes.bind(disk),
    pages: (...[range, options]: Parameters<Disk['pages']>) => {
      const [from, to] = [range.gte.toString('latin1'), range.lt.toString('latin1')]
      const first = 'dConsumer/a'
      if (from.slice(5) <= first && first < to.slice(5)) readAll = true
      return disk.pages(range, options)
    },
  })
  try {
    const { generation } = await StateStore.open(disk, SYSTEM_CLOCK)
    const restored = await loadState(watched, generation, new ConsumerImage(path))
    return { state: ReplicatedState.restore(restored), readAll }
  } finally {
    await disk.close()
  }
}

/** Everything that could differ between a restarted state and one that never stopped. */
async function started(): Promise<{ readonly readAll: boolean; readonly wrong: string[] }> {
  const { state, readAll } = await start()
  const { state: expected } = applying
  const wrong: string[] = []
  const known = (of: ReplicatedState) => JSON.stringify([of.list(), of.hash, of.count])
  if (known(state) !== known(expected)) wrong.push(`${known(state)} is not ${known(expected)}`)
  for (const definition of expected.view('Consumer')) {
    for (const { digest } of credentialsOf(definition))
      if (state.ownerOf(digest) !== definition.name) wrong.push(`a key of ${definition.name}`)
  }
  return { readAll, wrong }
}

const FROM_IMAGE = { readAll: false, wrong: [] }
const FROM_RECORDS = { readAll: true, wrong: [] }

test('a start with an image gives the same state as a start from the database', async () => {
  await change(put(api('a')), consumer('a', '1'), consumer('b', '2'), consumer('c', '3'))
  await writeImage()
  expect(await started()).toEqual(FROM_IMAGE)
  await change(consumer('b', '4'), gone('c'), consumer('0', '3'), put(api('b')))
  await change(gone('a'), consumer('d', '1'))
  expect(await started()).toEqual(FROM_IMAGE)
})

test('without an image, or with one that is too new or from another cluster, all records are read', async () => {
  await change(consumer('a', '1'))
  expect(await started()).toEqual(FROM_RECORDS)
  const other = new ReplicatedState()
  other.apply(write([consumer('a', '2')]), 1)
  await new ConsumerImage(path).write(other, AT_ONCE, AT_ONCE)
  expect(await started()).toEqual(FROM_RECORDS)
  other.apply(write([consumer('b', '3')], { key: 'next' }), 2)
  await new ConsumerImage(path).write(other, AT_ONCE, AT_ONCE)
  expect(await started()).toEqual(FROM_RECORDS)
})

test('an image that is older than the compacted history is not used', async () => {
  await change(consumer('a', '1'))
  await writeImage()
  await change(consumer('a', '2'))
  await change(consumer('a', '3'))
  await applying.store.compactHistory(2)
  expect(await started()).toEqual(FROM_RECORDS)
})

test('a damaged or truncated image has no effect', async () => {
  await change(...Array.from({ length: 50 }, (_, at) => consumer(`c${at}`, String(at))))
  await writeImage()
  const whole = `${path}.whole`
  await copyFile(path, whole)
  const bytes = await readFile(whole)
  const random = new Random(7)
  for (let round = 0; round < 12; round++) {
    const at = random.below(bytes.length)
    const damaged = Buffer.from(bytes)
    damaged[at] = (damaged[at] ?? 0) ^ (1 << random.below(8))
    await writeFile(path, round % 3 === 0 ? bytes.subarray(0, at) : damaged)
    expect(await started()).toEqual(FROM_RECORDS)
  }
  await copyFile(whole, path)
  expect(await started()).toEqual(FROM_IMAGE)
})

/** Restores a backup of the node for the next start. Returns its files. */
async function restoreElsewhere(): Promise<string[]> {
  const file = join(await temporaryDirectory(), 'backup')
  const backup = await applying.store.openBackup({ clusterId: 'c', node: 'n1', nowMs: 0 })
  await writeFile(file, backup.pieces())
  await backup.close()
  dir = await temporaryDirectory()
  const { revision } = applying.state
  const refounding = {
    identity: { clusterId: 'd', nodeId: 1 },
    founders: [{ id: 1, name: 'n1', api: '', peer: '' }],
    revision: revision + 1_000,
    atMs: 0,
    author: 'a',
    message: 'm',
  }
  await restoreBackup({ file, dataDir: dir, refound: () => refounding, logger: SILENT })
  path = join(dir, 'consumers.image')
  return (await readdir(dir)).toSorted()
}

test('the first start after a restore has an image if there are many Consumers', async () => {
  await change(put(api('a')), consumer('a', '1'))
  expect(await restoreElsewhere()).toEqual(['db'])
  expect(await started()).toEqual(FROM_RECORDS)
  const many = Array.from({ length: CONSUMERS_IN_IMAGE_MIN }, (_, at) =>
    consumer(`c${at}`, `k${at}`),
  )
  await change(...many)
  expect(await restoreElsewhere()).toEqual(['consumers.image', 'db'])
  expect(await started()).toEqual(FROM_IMAGE)
})

/** Recovers a cluster of one from a crashed copy of the node, for the next start. */
async function recover(): Promise<void> {
  dir = await crashCopy(dir)
  path = join(dir, 'consumers.image')
  await refoundAlone(dir, { logger: SILENT, clock: SYSTEM_CLOCK }, ({ self, revision }) =>
    Promise.resolve({
      identity: { clusterId: 'd', nodeId: self.id },
      founders: [self],
      revision: revision + 1_000,
      atMs: 0,
      author: 'a',
      message: 'm',
    }),
  )
}

test('the first start after a recovery has an image that includes the end of the log', async () => {
  const many = Array.from({ length: CONSUMERS_IN_IMAGE_MIN }, (_, at) =>
    consumer(`c${at}`, `k${at}`),
  )
  await change(put(api('a')), consumer('a', '1'), ...many)
  // This write is not in the database. The recovery finds it in the log.
  const last = write([consumer('c7', 'changed'), gone('c8')], { key: 'last' })
  const index = ++applying.index
  const entry = makeEntry({ term: 1, index }, 'normal', encodeCommand(last))
  await applying.store.persist({ entries: [entry], hardState: null })
  applying.state.apply(last, index)
  await recover()
  expect(await started()).toEqual(FROM_IMAGE)
})
