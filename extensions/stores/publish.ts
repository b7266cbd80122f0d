import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { configKey, nameOfText } from '#gateway/base/definition-text.ts'
import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure } from '#cli/command/failures.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { findRemovedCallers, type Versions } from '#shared/definitions/removed-callers.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { describeError } from '#shared/base/errors.ts'
import { VERSION } from '#shared/base/version.ts'
import {
  chunkName,
  decodeHead,
  encodeHead,
  isAuthentic,
  splitLines,
  readChunk,
  revisionOfChunk,
  signHead,
  splitIntoChunks,
  type Head,
  type Line,
} from './generation.ts'
import { DELETES_MAX, HEAD, StoreRefusal, type Store } from './store.ts'

/** How often a publisher starts again because another one was faster. */
const RACES_MAX = 10
/** Attempts of one call to a store that does not respond. Together they outlast an election or a failover. */
const ATTEMPTS_MAX = 7
const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 4_000
/** Ids of publishes in a head. */
const IDS_MAX = 16

/** A validated set of definitions, and how to publish it. */
export type Publication = {
  readonly lines: readonly Line[]
  /** The first one has sealed the secrets in `lines`, and signs the head. */
  readonly keys: SealKeys
  /** Write a new generation even if the store has this set. */
  readonly isForced?: boolean
  readonly isDryRun: boolean
  /** Called with each generation that is about to be replaced, or null if there is none. It throws to refuse. */
  readonly check: (current: Head | null) => void
  readonly log: (message: string) => void
}

/** The outcome of a publish. */
export type PublishResult = {
  /** The revision with these definitions. In a dry run: the current one, or 0. */
  readonly revision: number
  /** False if the store already had this set, intact. */
  readonly isChanged: boolean
  readonly results: readonly {
    readonly kind: string
    readonly name: string
    readonly change: 'created' | 'changed' | 'deleted' | 'unchanged'
  }[]
}

/** The generation that a publisher builds on. */
type Base = {
  readonly bytes: Buffer | null
  readonly head: Head | null
  /** Text → name of its intact chunks. */
  readonly chunks: ReadonlyMap<string, string>
}

/**
 * Replaces all definitions in a store, atomically. Every write is guarded by the head that the publisher has read, so a
 * publisher that was overtaken changes nothing, and starts again on the new generation.
 *
 * Throws StoreRefusal, or CommandFailure if the store does not respond or other publishers keep winning.
 */
export async function publish(store: Store, publication: Publication): Promise<PublishResult> {
  const patient = withRetries(store)
  const texts = splitIntoChunks(publication.lines)
  for (let races = 0; races < RACES_MAX; races++) {
    const base = await readBase(patient)
    publication.check(base.head)
    const results = compare(publication.lines, base)
    const isChanged =
      publication.isForced === true ||
      base.head?.chunks.length !== texts.length ||
      !isSignedBy(base.head, publication.keys, store) ||
      texts.some((text) => !base.chunks.has(text))
    if (!isChanged || publication.isDryRun)
      return { revision: base.head?.revision ?? 0, isChanged, results }
    const revision = await writeGeneration(patient, base, texts, publication)
    if (revision !== null) return { revision, isChanged, results }
    publication.log('another publish was faster: starting again')
    await pause(races)
  }
  const message = `${RACES_MAX} other publishes were faster; nothing was changed`
  throw new CommandFailure(EXIT.conflict, message)
}

/** Whether the head has the signature that a publish with these keys would give it. */
function isSignedBy(head: Head, [key]: SealKeys, store: Store): boolean {
  return key === undefined ? head.sealKeyId === null : isAuthentic(head, [key], store)
}

async function readBase(store: Store): Promise<Base> {
  const bytes = await store.get(HEAD)
  const head = decodeHead(bytes)
  const chunks = new Map<string, string>()
  for (const name of head?.chunks ?? []) {
    const text = await readChunk(store, name)
    if (text !== null) chunks.set(text, name)
  }
  return { bytes, head, chunks }
}

/** Returns the new revision, or null if another publisher was faster. */
async function writeGeneration(
  store: Store,
  base: Base,
  texts: readonly string[],
  { keys, log }: Publication,
): Promise<number | null> {
  const id = randomUUID()
  const ifHead = base.bytes
  // If the head was lost, the names of the chunks still show how far revisions have counted.
  const before =
    base.head?.revision ??
    (await store.list()).reduce((max, name) => Math.max(max, revisionOfChunk(name) ?? 0), 0)
  const revision = before + 1
  const named = new Map(
    texts.map((text) => [base.chunks.get(text) ?? chunkName(revision, text), text]),
  )
  if (!(await writeChunks(store, ifHead, named, new Set(base.chunks.values())))) return null
  const chunks = [...named.keys()]
  const ids = [id, ...(base.head?.ids ?? [])].slice(0, IDS_MAX)
  const [key] = keys
  // The clock of the previous publisher may be ahead of ours.
  const earlier = base.head !== null && isAuthentic(base.head, keys, store) ? base.head : null
  const publishedAtMs = Math.max(Date.now(), (earlier?.publishedAtMs ?? 0) + 1)
  const sealKeyId = key?.id ?? null
  const plain: Head = {
    format: 1,
    revision,
    ids,
    version: VERSION,
    publishedAtMs,
    sealKeyId,
    chunks,
  }
  const head = key === undefined ? plain : signHead(plain, key, store)
  try {
    const isSwitched = await store.write({ ifHead, put: { name: HEAD, value: encodeHead(head) } })
    // The guard also fails if an earlier attempt succeeded, and its response was lost.
    if (!isSwitched && !decodeHead(await store.get(HEAD))?.ids.includes(id)) return null
  } catch (error) {
    if (error instanceof StoreRefusal) throw error
    const unknown = 'Either all definitions were published, or none: run the command again'
    throw new CommandFailure(EXIT.unavailable, `${describeError(error)}. ${unknown}`, error)
  }
  try {
    const stored = await store.list()
    // A failover of Redis may have lost chunks that were acknowledged.
    await writeChunks(store, encodeHead(head), named, new Set(stored))
    await removeOldChunks(store, stored, head, base.head)
  } catch (error) {
    log(`note: the set is published, but was not checked and cleaned up: ${describeError(error)}`)
  }
  return revision
}

/** Writes the chunks (name → text) that are not `stored`. Returns false if the head has changed. */
async function writeChunks(
  store: Store,
  ifHead: Buffer | null,
  chunks: ReadonlyMap<string, string>,
  stored: ReadonlySet<string>,
): Promise<boolean> {
  for (const [name, text] of chunks) {
    if (stored.has(name)) continue
    if (!(await store.write({ ifHead, put: { name, value: gzipSync(text) } }))) return false
  }
  return true
}

/**
 * Keeps the previous generation, which gateways may still be reading. Chunks of a later revision stay too: a publisher that
 * builds on `head` is writing them. Those of earlier revisions belong to publishers whose guard can no longer hold.
 */
async function removeOldChunks(
  store: Store,
  stored: readonly string[],
  head: Head,
  previous: Head | null,
): Promise<void> {
  const kept = new Set([...head.chunks, ...(previous?.chunks ?? [])])
  const old = stored.filter(
    (name) => !kept.has(name) && (revisionOfChunk(name) ?? Infinity) <= head.revision,
  )
  const ifHead = encodeHead(head)
  for (let at = 0; at < old.length; at += DELETES_MAX) {
    // The publisher that has replaced the head removes the rest.
    if (!(await store.write({ ifHead, deletes: old.slice(at, at + DELETES_MAX) }))) return
  }
}

/** Throws CommandFailure if an API loses its `callers`. */
function compare(lines: readonly Line[], base: Base): PublishResult['results'] {
  const stored = byKey([...base.chunks.keys()].flatMap(splitLines))
  const wanted = byKey(lines)
  const apis: Versions[] = []
  const results = Array.from(new Map([...wanted, ...stored]), ([key, { kind, name }]) => {
    const [before, after] = [stored.get(key)?.text, wanted.get(key)?.text]
    if (before === after) return { kind, name, change: 'unchanged' } as const
    if (kind === 'Api')
      apis.push({ before: before && JSON.parse(before), after: after && JSON.parse(after) })
    const change = before === undefined ? 'created' : after === undefined ? 'deleted' : 'changed'
    return { kind, name, change } as const
  })
  for (const { name, path, message } of runToEnd(findRemovedCallers(apis)))
    throw new CommandFailure(EXIT.invalid, `Api/${name}: ${path} ${message}`)
  return results
}

function byKey(lines: readonly Pick<Line, 'text'>[]) {
  return new Map(
    lines.flatMap(({ text }) => {
      const name = nameOfText(text)
      return name === null ? [] : [[configKey(name), { ...name, text }] as const]
    }),
  )
}

/** Repeats calls that got no response. That is safe for writes, because each has a guard. */
function withRetries(store: Store): Store {
  const retry = async <T>(call: () => Promise<T>): Promise<T> => {
    for (let attempts = 1; ; attempts++) {
      try {
        return await call()
      } catch (error) {
        if (error instanceof StoreRefusal) throw error
        const message = `${store.url} does not respond: ${describeError(error)}`
        if (attempts === ATTEMPTS_MAX) throw new CommandFailure(EXIT.unavailable, message, error)
        await pause(attempts)
      }
    }
  }
  return {
    url: store.url,
    get: (name) => retry(() => store.get(name)),
    list: () => retry(() => store.list()),
    write: (write) => retry(() => store.write(write)),
    watch: (onChange) => store.watch(onChange),
    close: () => store.close(),
  }
}

function pause(step: number): Promise<void> {
  return sleep(withJitter(backoffMs(step, RETRY_MS_MIN, RETRY_MS_MAX), Math.random()))
}
