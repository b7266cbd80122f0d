// @module-tag slow
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import type { AppliedChange, Operation } from '#control-plane/ports.ts'
import {
  DefinitionFiles,
  restMs,
  type DefinitionFeed,
} from '#control-plane/storage/definition-files/definition-files.ts'
import { SILENT, type Logger } from '#shared/logger.ts'
import { TestDiskSpace } from '../../rooms.ts'
import { api, del, put, upstream, write } from '../../state-machine/samples.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

/** The part of a node that files follow: its state, and events for every change. */
class Plane implements DefinitionFeed {
  state = new ReplicatedState()
  #index = 0
  readonly #onApplied = new Set<(change: AppliedChange) => void>()
  readonly #onReset = new Set<() => void>()

  onApplied(listener: (change: AppliedChange) => void): () => void {
    this.#onApplied.add(listener)
    return () => this.#onApplied.delete(listener)
  }

  onReset(listener: () => void): () => void {
    this.#onReset.add(listener)
    return () => this.#onReset.delete(listener)
  }

  apply(...operations: readonly Operation[]): void {
    const { change } = this.state.apply(write(operations), ++this.#index)
    if (change === null) throw new Error('was refused')
    for (const listener of this.#onApplied) listener(change)
  }

  reset(state: ReplicatedState): void {
    this.state = state
    for (const listener of this.#onReset) listener()
  }
}

let dir: string
let plane: Plane

beforeEach(async () => {
  dir = join(temporaryFolder(), 'definitions')
  plane = new Plane()
})

function follow(logger: Logger = SILENT): DefinitionFiles {
  const files = new DefinitionFiles(dir, logger, new TestDiskSpace())
  files.follow(plane)
  return files
}

/** Every file in the directory with its text. */
async function contents(): Promise<Record<string, string>> {
  const entries = await readdir(dir, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => entry.isFile())
  const texts = await Promise.all(
    files.map(async (entry) => {
      const path = join(entry.parentPath, entry.name)
      return [path.slice(dir.length + 1), await readFile(path, 'utf8')] as const
    }),
  )
  return Object.fromEntries(texts.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

async function names(): Promise<string[]> {
  return Object.keys(await contents())
}

test('each definition is one readable, canonical file, and REVISION has the written revision', async () => {
  const files = follow()
  plane.apply(put(upstream('u')), put(api('a', 'u', { team: 'pets' })))
  await files.flushed(1)
  expect(await contents()).toEqual({
    REVISION: '1\n',
    'api/a.json': `{
  "createdRevision": 1,
  "kind": "Api",
  "labels": {
    "team": "pets"
  },
  "name": "a",
  "revision": 1,
  "spec": {
    "routes": [
      {
        "path": "/a/"
      }
    ],
    "upstream": "u"
  }
}
`,
    'upstream/u.json': expect.stringContaining('"name": "u"'),
  })
  await files.close()
})

test('files follow changes: replaced, deleted, created again', async () => {
  const files = follow()
  plane.apply(put(api('a')), put(api('b')))
  await files.flushed(1)
  plane.apply(del('Api', 'a'), put(api('b', null, { v: '2' })))
  await files.flushed(2)
  expect(await names()).toEqual(['REVISION', 'api/b.json'])
  expect((await contents())['api/b.json']).toContain('"v": "2"')
  plane.apply(put(api('a')))
  await files.flushed(3)
  expect(await names()).toEqual(['REVISION', 'api/a.json', 'api/b.json'])
  await files.close()
})

test('several changes of one definition cause one write of the last version', async () => {
  const files = follow()
  for (let n = 1; n <= 200; n++) plane.apply(put(api('a', null, { n: `${n}` })))
  await files.flushed(200)
  expect(await contents()).toMatchObject({
    REVISION: '200\n',
    'api/a.json': expect.stringContaining('"200"'),
  })
  await files.close()
})

test('closing writes pending files, and nothing afterwards', async () => {
  const files = follow()
  plane.apply(put(api('a')))
  await files.close()
  plane.apply(put(api('b')))
  expect(await contents()).toMatchObject({ REVISION: '1\n' })
  expect(await names()).toEqual(['REVISION', 'api/a.json'])
  await files.flushed(2)
})

test('thousands of pending files do not delay the stop, and the next start writes them', async () => {
  const files = new DefinitionFiles(dir, SILENT, new TestDiskSpace(), { closeMs: 0 })
  files.follow(plane)
  await files.flushed(0)
  plane.apply(...Array.from({ length: 1_000 }, (_, i) => put(upstream(`u${i}`))))
  await files.close()
  const written = await contents()
  expect(written).toMatchObject({ REVISION: '0\n' })
  expect(Object.keys(written).length).toBeLessThan(500)
  const next = follow()
  await next.flushed(1)
  expect(await contents()).toMatchObject({ REVISION: '1\n' })
  expect(await names()).toHaveLength(1_001)
  await next.close()
})

test('the start writes differing files, deletes unknown ones, and does not touch identical ones', async () => {
  const first = follow()
  plane.apply(put(upstream('u')), put(api('same')), put(api('edited')), put(api('lost')))
  await first.close()
  const untouched = await stat(join(dir, 'api/same.json'))
  await writeFile(join(dir, 'api/edited.json'), 'not what was written')
  await rm(join(dir, 'api/lost.json'))
  await writeFile(join(dir, 'api/stranger.json'), '{}')
  await writeFile(join(dir, 'api/.same.json.tmp'), 'left by a crash')
  await mkdir(join(dir, 'no-kind'))
  await writeFile(join(dir, 'no-kind/gold.json'), '{}')
  await writeFile(join(dir, 'notes.txt'), 'x')
  await mkdir(join(dir, 'api/folder'))
  await mkdir(join(dir, '.git'))
  await writeFile(join(dir, '.git/HEAD'), 'ref')
  const files = follow()
  await files.close()
  expect(await names()).toEqual([
    '.git/HEAD',
    'REVISION',
    'api/edited.json',
    'api/lost.json',
    'api/same.json',
    'upstream/u.json',
  ])
  expect(await readdir(dir)).toEqual(expect.not.arrayContaining(['no-kind', 'notes.txt']))
  expect((await contents())['api/edited.json']).toContain('"name": "edited"')
  const now = await stat(join(dir, 'api/same.json'))
  expect([now.ino, now.mtimeMs]).toEqual([untouched.ino, untouched.mtimeMs])
})

test('after a snapshot the files show the new state without old definitions', async () => {
  const files = follow()
  plane.apply(put(api('old')), put(api('kept')))
  await files.flushed(1)
  const other = new ReplicatedState()
  for (let n = 1; n <= 5; n++) other.apply(write([put(api('kept')), put(api(`new-${n}`))]), n)
  plane.reset(other)
  await files.flushed(5)
  expect(await names()).toEqual([
    'REVISION',
    'api/kept.json',
    ...[1, 2, 3, 4, 5].map((n) => `api/new-${n}.json`),
  ])
  await files.close()
})

test('two nodes with the same state have the same files, whatever their history', async () => {
  const files = follow()
  plane.apply(put(upstream('u')), put(api('a', 'u')))
  plane.apply(put(api('b')), del('Api', 'a'))
  plane.apply(put(api('a', 'u', { z: '1', a: '2' })))
  await files.close()
  const mine = await contents()
  dir = join(temporaryFolder(), 'definitions')
  const other = follow()
  await other.close()
  expect(await contents()).toEqual(mine)
})

test('a disk error is reported and retried, and nothing is lost', async () => {
  const warned = Promise.withResolvers<string>()
  const logger: Logger = { ...SILENT, warn: (fields) => warned.resolve(JSON.stringify(fields)) }
  const files = follow(logger)
  plane.apply(put(api('a')))
  await files.flushed(1)
  // A file in place of the folder, so nothing can be written in it.
  await rm(join(dir, 'api'), { recursive: true })
  await writeFile(join(dir, 'api'), '')
  plane.apply(put(api('b')))
  expect(await warned.promise).toMatch(/definition-files.*is out of date/)
  plane.apply(del('Api', 'b'), put(api('c')))
  await rm(join(dir, 'api'))
  await files.flushed(3)
  expect(await names()).toEqual(['REVISION', 'api/c.json'])
  await files.close()
})

test('a permanent disk error does not delay the stop', async () => {
  await writeFile(dir, 'a file where the directory should be')
  const files = follow()
  plane.apply(put(api('a')))
  await files.close()
  await files.flushed(1)
  expect((await stat(dir)).isFile()).toBe(true)
})

test('during changes, pauses between rounds grow with the duration of a round, up to a limit', () => {
  const rest = (lastedMs: number, nowMs: number, changedMs: number): number =>
    restMs({ endedMs: 0, lastedMs, restMsMin: 250, restMsMax: 120_000 }, { nowMs, changedMs })
  // Cheap rounds follow each other after the shortest pause, with or without changes.
  expect(rest(1, 0, -1_000)).toBe(250)
  expect(rest(1, 100, 99)).toBe(150)
  expect(rest(1, 250, 249)).toBe(0)
  // During changes, a round of 100 ms is followed by a pause of ten seconds.
  expect(rest(100, 250, 250)).toBe(250)
  expect(rest(100, 9_900, 9_900)).toBe(100)
  expect(rest(100, 10_000, 10_000)).toBe(0)
  // After a moment without changes the next round starts.
  expect(rest(100, 600, 500)).toBe(150)
  expect(rest(100, 750, 500)).toBe(0)
  // Even on the slowest disk files are written eventually.
  expect(rest(60_000, 119_990, 119_990)).toBe(10)
  expect(rest(60_000, 120_000, 120_000)).toBe(0)
  // The pause between single files may be zero.
  const file = { endedMs: 0, lastedMs: 2, restMsMin: 0, restMsMax: 120 }
  expect(restMs(file, { nowMs: 0, changedMs: 0 })).toBe(120)
  expect(restMs(file, { nowMs: 0, changedMs: -250 })).toBe(0)
})
