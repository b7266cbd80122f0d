// The format of a published set of definitions, which is called a generation:
//
//   head                       JSON: see `Head`
//   chunks/REVISION-CHECKSUM   gzip of lines "GROUP,GROUP… DEFINITION", sorted by kind and name
//
// A chunk never changes. A generation reuses the unchanged chunks of the one before it, so a small change adds little to
// the history of etcd, and gateways download only that.
import { createHmac, hash, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import { crc32, gunzip } from 'node:zlib'
import type { SealKey, SealKeys } from '#shared/definitions/secrets/seal.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import type { Store } from './store.ts'

/** The current generation. */
export type Head = {
  readonly format: 1
  /** Counts the generations, from 1. It is lower after a restore. */
  readonly revision: number
  /** Random ids of the latest publishes, this one first. A publisher that got no response looks for its own. */
  readonly ids: readonly string[]
  /** The version of Raftway that validated the definitions. */
  readonly version: string
  /** Milliseconds since 1970. Unlike the revision, it increases even across a restore. */
  readonly publishedAtMs: number
  /** The id of the key that sealed all secrets, and signed the head. Null without a key. */
  readonly sealKeyId: string | null
  /** Their names contain their hashes, so the signature covers all definitions. */
  readonly chunks: readonly string[]
  readonly signature?: string
}

/** A canonical definition, and the gateway groups that receive it. */
export type Line = {
  /** `Kind/name`. */
  readonly key: string
  readonly groups: readonly string[]
  readonly text: string
}

/** Average number of definitions in a chunk. */
const CHUNK_LINES = 256
/** Only a chunk with a single definition is larger. etcd accepts 1.5 MiB in one request. */
const CHUNK_BYTES_MAX = 512 * 1024
/** Bounds the memory that a damaged chunk can take. */
const UNPACKED_BYTES_MAX = 16 * 1024 * 1024

/** Encodes a head, with a checksum. */
export function encodeHead(head: Head): Buffer {
  return Buffer.from(JSON.stringify({ ...head, checksum: computeChecksum(JSON.stringify(head)) }))
}

/** Returns null for a head that is missing, damaged, or in another format. */
export function decodeHead(bytes: Buffer | null): Head | null {
  const { checksum, ...head } = asObject(tryParseJson(bytes?.toString() ?? ''))
  const {
    format,
    revision,
    publishedAtMs,
    ids,
    chunks,
    version,
    sealKeyId,
    signature = '',
    ...rest
  } = head
  // Anyone who can write to the store can compute the checksum.
  const isIntact =
    format === 1 &&
    Object.keys(rest).length === 0 &&
    [revision, publishedAtMs].every((each) => Number.isSafeInteger(each) && Number(each) >= 0) &&
    [ids, chunks, [version, sealKeyId ?? '', signature]].every(isTextList) &&
    checksum === computeChecksum(JSON.stringify(head))
  return isIntact ? (head as Head) : null // Every member was checked.
}

function isTextList(value: unknown): boolean {
  return Array.isArray(value) && value.every((each) => typeof each === 'string')
}

/** Signs a head for the prefix of a store, so that a copy below another prefix is invalid. */
export function signHead(head: Head, key: SealKey, { url }: Pick<Store, 'url'>): Head {
  const signed = JSON.stringify([
    url.replace(/^\w+:\/\/[^/]*/, ''),
    { ...head, signature: undefined },
  ])
  return { ...head, signature: createHmac('sha256', key.signing).update(signed).digest('hex') }
}

/** Whether one of the keys has signed the head, for this store. */
export function isAuthentic(head: Head, keys: SealKeys, store: Pick<Store, 'url'>): boolean {
  const key = keys.find(({ id }) => id === head.sealKeyId)
  if (key === undefined) return false
  const digestOf = ({ signature = '' }: Head): Buffer => hash('sha256', signature, 'buffer')
  return timingSafeEqual(digestOf(head), digestOf(signHead(head, key, store)))
}

/** Returns the texts of the chunks for these lines. Names decide where a chunk ends, so a new definition changes only one chunk. */
export function splitIntoChunks(lines: readonly Line[]): readonly string[] {
  const chunks: string[][] = []
  let bytes = Infinity
  for (const { key, groups, text } of lines.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
    const line = `${groups.toSorted().join(',')} ${text}\n`
    const size = Buffer.byteLength(line)
    if (bytes + size > CHUNK_BYTES_MAX || crc32(key) % CHUNK_LINES === 0) {
      chunks.push([])
      bytes = 0
    }
    chunks.at(-1)?.push(line)
    bytes += size
  }
  return chunks.map((chunk) => chunk.join(''))
}

/** Returns the name of a chunk that is first written for this revision. */
export function chunkName(revision: number, text: string): string {
  return `chunks/${revision}-${computeChecksum(text)}`
}

/** Returns the revision that a chunk was written for. Null for another name. */
export function revisionOfChunk(name: string): number | null {
  const digits = /^chunks\/(\d{1,15})-/.exec(name)?.[1]
  return digits === undefined ? null : Number(digits)
}

/** Returns the text of a chunk, or null if it is missing or damaged. Rejects if the store fails. */
export async function readChunk(store: Store, name: string): Promise<string | null> {
  const packed = await store.get(name)
  if (packed === null) return null
  const options = { maxOutputLength: UNPACKED_BYTES_MAX }
  const text = await promisify(gunzip)(packed, options).then(String, () => null)
  return text !== null && name.endsWith(`-${computeChecksum(text)}`) ? text : null
}

/** Splits the text of a chunk. */
export function splitLines(chunk: string): readonly Omit<Line, 'key'>[] {
  return chunk
    .split('\n')
    .slice(0, -1)
    .map((line) => {
      const space = line.indexOf(' ')
      return { groups: line.slice(0, space).split(','), text: line.slice(space + 1) }
    })
}

function computeChecksum(text: string): string {
  return hash('sha256', text, 'hex').slice(0, 32)
}
