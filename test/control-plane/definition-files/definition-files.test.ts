// @module-tag slow
import {
  lstat,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import type { Operation } from '#control-plane/ports.ts'
import { DefinitionFiles } from '#control-plane/definition-files/definition-files.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { until } from '#test/kit/until.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { TestDiskSpace } from '../rooms.ts'
import { api, del, put, upstream, write } from '../state-machine/samples.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

/** The part of a node that calls the files: it applies writes, and installs snapshots. */
class Plane {
  state = new ReplicatedState()
  #index = 0
  readonly #files: DefinitionFiles[] = []

  attach(files: DefinitionFiles): void {
    this.#files.push(files)
    files.reset(this.state)
  }

  apply(...operations: readonly Operation[]): void {
    const { change } = this.state.apply(write(operations), ++this.#index)
    if (change === null) throw new Error('was refused')
    for (const files of this.#files) files.update(change)
  }

  reset(state: ReplicatedState): void {
    this.state = state
    for (const files of this.#files) files.reset(state)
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
  plane.attach(files)
  return files
}

/** Every file in the directory with its text, except the README. */
async function contents(): Promise<Record<string, string>> {
  const entries = await readdir(dir, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => entry.isFile() && entry.name !== 'README.md')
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
  plane.attach(files)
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

test('a full disk raises an alarm, and nothing is lost', async () => {
  const [space, alarms] = [new TestDiskSpace(), new Alarms(SILENT, Date.now)]
  const files = new DefinitionFiles(dir, SILENT, space, { alarms })
  plane.attach(files)
  plane.apply(put(api('a')))
  await files.flushed(1)
  space.become('low')
  plane.apply(put(api('b')))
  expect((await until(() => alarms.list[0])).reason).toMatch(/out of date, at revision 1: the disk/)
  plane.apply(del('Api', 'b'), put(api('c')))
  space.become('plenty')
  await files.flushed(3)
  expect(await names()).toEqual(['REVISION', 'api/a.json', 'api/c.json'])
  await until(() => alarms.list.length === 0)
  await files.close()
})

test('files that lag raise an alarm until they are current', async () => {
  const alarms = new Alarms(SILENT, Date.now)
  const files = new DefinitionFiles(dir, SILENT, new TestDiskSpace(), { alarms, lagMsMax: 1 })
  const reasons: (string | undefined)[] = []
  alarms.onChange(() => reasons.push(alarms.list[0]?.reason))
  plane.apply(...Array.from({ length: 300 }, (_, i) => put(upstream(`u${i}`))))
  plane.attach(files)
  await until(() => reasons.length === 2)
  expect(reasons).toEqual([expect.stringContaining('takes more than'), undefined])
  await files.close()
})

const BY_HAND: Readonly<Record<string, () => Promise<unknown>>> = {
  'an edit that keeps the size and the time': async () => {
    const path = join(dir, 'api/a.json')
    const { atime, mtime } = await stat(path)
    await writeFile(path, (await readFile(path, 'utf8')).replace('/a/', '/z/'))
    await utimes(path, atime, mtime)
  },
  'a deleted file': () => rm(join(dir, 'api/a.json')),
  'an added file': () => writeFile(join(dir, 'api/b.json'), '{}'),
  'an added folder of a kind': () => mkdir(join(dir, 'plan')),
  'an added note': () => writeFile(join(dir, 'notes.txt'), ''),
  'an edit of REVISION': () => writeFile(join(dir, 'REVISION'), '99\n'),
  'a deleted README': () => rm(join(dir, 'README.md')),
  'a link in place of a file': async () => {
    await rename(join(dir, 'api/a.json'), `${dir}.json`)
    await symlink(`${dir}.json`, join(dir, 'api/a.json'))
  },
  'a file in place of a folder': async () => {
    await rm(join(dir, 'api'), { recursive: true })
    await writeFile(join(dir, 'api'), '')
  },
  'a deleted directory': () => rm(dir, { recursive: true }),
  'a directory that was moved away': () => rename(dir, `${dir}.old`),
}

test.for(Object.entries(BY_HAND))(
  '%s is undone and logged, and so is the next change',
  async ([, change]) => {
    const logged: object[] = []
    const files = follow({ ...SILENT, warn: (fields) => void logged.push(fields) })
    plane.apply(put(api('a')), put(upstream('u')))
    await files.flushed(1)
    const right = await contents()
    await change()
    await until(() => logged.length > 0)
    expect(await contents()).toEqual(right)
    expect(await readdir(dir)).toEqual(['README.md', 'REVISION', 'api', 'upstream'])
    expect((await lstat(join(dir, 'api/a.json'))).isFile()).toBe(true)
    await writeFile(join(dir, 'api/a.json'), '')
    await until(() => logged.length > 1)
    expect(logged.slice(1)).toMatchObject([{ files: ['api/a.json'] }])
    expect(await contents()).toEqual(right)
    await files.close()
  },
)

test('the own changes of a node are never taken for those of others, and leave no empty folder', async () => {
  const logged: object[] = []
  const files = follow({ ...SILENT, warn: (fields) => void logged.push(fields) })
  for (const operation of [
    put(api('a')),
    put(upstream('u')),
    del('Api', 'a'),
    put(api('b')),
    del('Upstream', 'u'),
  ]) {
    plane.apply(operation)
    await files.flushed(plane.state.revision)
  }
  expect(await readdir(dir)).toEqual(['README.md', 'REVISION', 'api'])
  expect(await readFile(join(dir, 'README.md'), 'utf8')).toContain('raftway apply -f')
  await writeFile(join(dir, 'last'), '')
  await until(() => logged.length > 0)
  expect(logged).toMatchObject([{ files: ['last'] }])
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
