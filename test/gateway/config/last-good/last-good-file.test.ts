// @module-tag slow
import { readdir, readFile, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import {
  LAST_GOOD_SMALL_BYTES,
  LastGoodFile,
  type SavedConfig,
} from '#gateway/config/last-good/last-good-file.ts'
import { LastGoodDecoder } from '#gateway/config/last-good/last-good-reading.ts'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { consumerText } from '../../callers/consumers/consumer-texts.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let directory: string

beforeEach(() => {
  directory = temporaryFolder()
})

function textOf(name: string, filling = ''): string {
  return JSON.stringify({ kind: 'Api', name, spec: { filling }, revision: 1, createdRevision: 1 })
}

function configOf(revision: number, ...texts: readonly string[]): SavedConfig {
  const hash = new ConfigHash()
  for (const text of texts) hash.add(text)
  return {
    revision,
    hash: hash.toHex(),
    texts: new Map(
      texts.map((text) => [`Api/${(JSON.parse(text) as { name: string }).name}`, text]),
    ),
    inForce: new Map(),
    refused: new Map(),
  }
}

const consumerStore = new ConsumerStore()

function decodeLastGood(file: Buffer): ReturnType<LastGoodDecoder['finish']> {
  const decoder = new LastGoodDecoder(consumerStore)
  return decoder.finish(file.length - decoder.consume(file))
}

async function save(...configs: readonly SavedConfig[]): Promise<LastGoodFile> {
  let current: SavedConfig | null = null
  const file = new LastGoodFile(directory, SILENT, () => current)
  for (const config of configs) {
    current = config
    file.changed(null)
    await file.flush()
  }
  return file
}

async function load(): Promise<{
  loaded: (SavedConfig & { readonly isTrusted: boolean; readonly bytes: Uint8Array | null }) | null
  notices: readonly string[]
}> {
  const file = new LastGoodFile(directory, SILENT, () => null)
  const loaded = await file.load(new ConsumerStore())
  const whole = loaded === null ? null : { ...loaded, texts: loaded.readTexts() }
  return { loaded: whole, notices: file.notices }
}

const FIRST = configOf(3, textOf('a'), textOf('b'))
const SECOND = configOf(4, textOf('a', 'ü€😀'), textOf('c'))

test('a saved config can be loaded again', async () => {
  const config = {
    ...SECOND,
    inForce: new Map([['Api/a', textOf('a', 'old')]]),
    refused: new Map([['Api/a', 'too new']]),
  }
  await save(FIRST, config)
  const { loaded, notices } = await load()
  expect(loaded).toMatchObject({ ...config, isTrusted: true })
  expect(Buffer.from(loaded?.bytes ?? []).toString()).toBe(
    `${textOf('a', 'ü€😀')}\n${textOf('c')}\n`,
  )
  expect(notices).toEqual([])
})

test('an empty config can be loaded too', async () => {
  await save(configOf(0))
  expect((await load()).loaded).toMatchObject({ revision: 0, texts: new Map() })
})

test('without a saved config nothing is loaded, and nothing is reported as damaged', async () => {
  expect(await load()).toEqual({ loaded: null, notices: [] })
})

test('no previous file is kept', async () => {
  await save(FIRST, SECOND)
  expect((await readdir(directory)).toSorted()).toEqual(['last-good.changes', 'last-good.json'])
})

test('the changes of an earlier file are ignored, as after a crash during a save', async () => {
  await save(FIRST)
  const path = join(directory, 'last-good.changes')
  const earlier = await readFile(path)
  await save(SECOND)
  await writeFile(path, earlier)
  expect(await load()).toMatchObject({ loaded: { revision: 4 }, notices: [] })
})

test('a truncated file is refused and reported', async () => {
  await save(FIRST, SECOND)
  const path = join(directory, 'last-good.json')
  const whole = await readFile(path)
  for (let length = whole.length - 1; length >= 0; length -= 3) {
    await truncate(path, length)
    const { loaded, notices } = await load()
    expect(loaded).toBeNull()
    expect(notices).toHaveLength(1)
    expect(notices[0]).toMatch(/^last-good\.json was refused: /)
  }
})

test('a file with any bit flipped is refused', async () => {
  await save(FIRST, SECOND)
  const whole = await readFile(join(directory, 'last-good.json'))
  for (let at = 0; at < whole.length; at++) {
    const damaged = Buffer.from(whole)
    damaged[at] = damaged[at]! ^ (1 << (at % 8))
    expect(decodeLastGood(damaged).ok).toBe(false)
  }
  expect(decodeLastGood(whole).ok).toBe(true)
})

test('a file with extra bytes at its end is refused', async () => {
  await save(FIRST)
  const path = join(directory, 'last-good.json')
  const whole = await readFile(path)
  expect(decodeLastGood(Buffer.concat([whole, Buffer.from('x')])).ok).toBe(false)
})

test('a file from another version is not trusted', async () => {
  await save(FIRST)
  const path = join(directory, 'last-good.json')
  const text = await readFile(path, 'utf8')
  expect(text).toContain('"version":"')
  const other = text.replace(/"version":"[^"]*"/, '"version":"99.0.0"')
  // With the checksum that the other version would have written, since it covers the header.
  const { createHash } = await import('node:crypto')
  const [header = '', ...lines] = other.split('\n')
  const blank = header.replace(/"sha256":"[0-9a-f]{64}"/, `"sha256":"${'0'.repeat(64)}"`)
  const sha256 = createHash('sha256')
    .update(`${blank}\n${lines.join('\n')}`)
    .digest('hex')
  await writeFile(path, `${blank.replace('0'.repeat(64), sha256)}\n${lines.join('\n')}`)
  expect((await load()).loaded).toMatchObject({ revision: 3, isTrusted: false })
})

test('a large config is not rewritten for each change; changes go to a second file', async () => {
  const filling = 'x'.repeat(10_000)
  const many = Array.from({ length: 120 }, (_, i) => textOf(`n${i}`, filling))
  const large = configOf(10, ...many)
  let current: SavedConfig = large
  const file = new LastGoodFile(directory, SILENT, () => current)
  file.changed(null)
  await file.flush()
  const path = join(directory, 'last-good.json')
  const { ino, size } = await stat(path)
  expect(size).toBeGreaterThan(LAST_GOOD_SMALL_BYTES)

  const next = textOf('n0', 'changed')
  current = configOf(11, next, ...many.slice(2))
  const change = {
    revision: 11,
    hash: current.hash,
    puts: [next],
    deletes: [{ kind: 'Api', name: 'n1' }],
  } as const
  file.changed(change)
  await file.flush()
  expect((await stat(path)).ino).toBe(ino)
  const { loaded, notices } = await load()
  expect(loaded).toMatchObject({ revision: 11, hash: current.hash, bytes: null })
  expect(new Set(loaded?.texts.values())).toEqual(new Set(current.texts.values()))
  expect(notices).toEqual([])

  expect(await file.readPosition()).toEqual({ clusterId: null, revision: 11 })

  // A crash during the next change: earlier changes still count.
  const changes = join(directory, 'last-good.changes')
  const whole = await readFile(changes)
  for (let cut = 1; cut < 40; cut += 7) {
    await writeFile(changes, Buffer.concat([whole, whole.subarray(-100, -cut)]))
    const torn = await load()
    expect(torn.loaded?.revision).toBe(11)
    expect(torn.notices[0]).toMatch(/^last-good\.changes is damaged after revision 11/)
  }
  // A flipped bit in a change: it may have been a revocation.
  const damaged = Buffer.from(whole)
  damaged[damaged.length - 30] = damaged[damaged.length - 30]! ^ 4
  await writeFile(changes, damaged)
  expect((await load()).loaded).toBeNull()
})

test('many changes in a row need few writes', async () => {
  let reads = 0
  const file = new LastGoodFile(directory, SILENT, () => {
    reads += 1
    return FIRST
  })
  for (let i = 0; i < 100; i++) file.changed(null)
  await file.flush()
  expect(reads).toBe(1)
})

test('a directory that cannot be written is reported, and the gateway keeps running', async () => {
  await writeFile(join(directory, 'file'), '')
  const alarms = new Alarms(SILENT, Date.now)
  const file = new LastGoodFile(join(directory, 'file', 'below'), SILENT, () => FIRST, { alarms })
  file.changed(null)
  await file.flush()
  expect(alarms.list[0]?.reason).toMatch(/cannot be saved.*ENOTDIR/)
})

test('Consumers return to the store, with their later changes', async () => {
  const filling = 'x'.repeat(10_000)
  const apis = Array.from({ length: 120 }, (_, i) => textOf(`n${i}`, filling))
  const before = new ConsumerStore()
  for (let i = 0; i < 3_000; i++) before.put(consumerText(`c${i}`, { keys: [`${i}`] }))
  const saved = { ...configOf(10, ...apis), consumerStore: before }
  const file = new LastGoodFile(directory, SILENT, () => saved)
  file.changed(null)
  await file.flush()
  const next = consumerText('c7', { keys: ['other'] }, 11)
  const hash = 'a'.repeat(64)
  const deletes = [{ kind: 'Consumer', name: 'c8' }] as const
  file.changed({ revision: 11, hash, puts: [next], deletes })
  await file.flush()

  const after = new ConsumerStore()
  const loaded = await new LastGoodFile(directory, SILENT, () => null).load(after)
  expect(loaded).toMatchObject({ revision: 11, hash })
  // Only Consumers have changed, so workers get the rest unchanged from the file.
  expect(Buffer.from(loaded?.bytes ?? []).toString()).toBe(apis.map((text) => `${text}\n`).join(''))
  expect(loaded?.readTexts().size).toBe(120)
  expect(after.size).toBe(2_999)
  expect(after.text(after.standing('c7'))).toBe(next)
  expect(after.standing('c8')).toBe(0)
  expect(after.text(after.standing('c2999'))).toBe(consumerText('c2999', { keys: ['2999'] }))
})

test('Consumers of a damaged file are dropped', async () => {
  const [first, second] = [new ConsumerStore(), new ConsumerStore()]
  first.put(consumerText('a', { keys: ['first'] }))
  second.put(consumerText('a', { keys: ['second'] }))
  second.put(consumerText('b'))
  await save({ ...FIRST, consumerStore: first }, { ...SECOND, consumerStore: second })
  const path = join(directory, 'last-good.json')
  const whole = await readFile(path)
  whole[whole.length - 20] = whole[whole.length - 20]! ^ 1
  await writeFile(path, whole)
  const after = new ConsumerStore()
  const loaded = await new LastGoodFile(directory, SILENT, () => null).load(after)
  expect(loaded).toBeNull()
  expect(after.size).toBe(0)
})
