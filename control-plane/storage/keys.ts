import { definitionKey } from '#shared/definitions/changes.ts'
import type { NodeId } from '../raft/messages.ts'

// Keys of the database, in three spaces. Numbers are big-endian, so that LevelDB's byte order is their numeric order.
//
//   h <generation: 4> h <revision: 8> <0: 4>   history: who, when, why, and the first changes
//   h <generation: 4> h <revision: 8> <n: 4>   further changes from the nth on, counted from 1, so that no value grows large
//   m <name>                        meta: identity, where the log begins, generation, notes
//   s <generation: 4> <suffix>      the rest of the state. A snapshot is staged under a generation of its own; activating it
//                                   means writing one number.
//     suffix:  a                    applied index, revision, hash, membership
//              d <kind>/<name>      definitions
//              k <index: 8>         idempotency records
//              p <node id: 8>       members
//              s <name>             internal data by name
//
// LevelDB merges new data with everything between its first and last key. History only grows at its end, so it comes before all other
// keys. Then old history is never within that range, and is not rewritten with each merge.

const HISTORY = 0x68
const META = 0x6d
const STATE = 0x73

/** Length of a state key before its suffix. */
const STATE_PREFIX_BYTES = 5
const NO_SUFFIX = Buffer.alloc(0)

/** The parts of the state, in the order in which a snapshot sends them. */
export const SECTION = {
  applied: 0x61,
  definitions: 0x64,
  history: 0x68,
  idempotency: 0x6b,
  members: 0x70,
  system: 0x73,
} as const

export type Section = (typeof SECTION)[keyof typeof SECTION]

/** Keys `gte` ≤ key < `lt`. */
export type KeyRange = { readonly gte: Buffer; readonly lt: Buffer }

export function metaKey(name: string): Buffer {
  return Buffer.concat([Buffer.of(META), Buffer.from(name)])
}

export function stateKey(generation: number, suffix: Buffer): Buffer {
  return keyIn(suffix[0] === SECTION.history ? HISTORY : STATE, generation, suffix)
}

/** The part of a state key after its generation. */
export function keySuffix(key: Buffer): Buffer {
  return key.subarray(STATE_PREFIX_BYTES)
}

export function parseGeneration(key: Buffer): number {
  return key.readUInt32BE(1)
}

/** The key ranges of the generations low ≤ generation < high. */
export function generationRanges(low: number, high: number): readonly KeyRange[] {
  return [HISTORY, STATE].map((space) => ({
    gte: keyIn(space, low, NO_SUFFIX),
    lt: high === Infinity ? Buffer.of(space + 1) : keyIn(space, high, NO_SUFFIX),
  }))
}

export function sectionRange(generation: number, section: Section): KeyRange {
  const gte = stateKey(generation, Buffer.of(section))
  return { gte, lt: after(gte) }
}

function keyIn(space: number, generation: number, suffix: Buffer): Buffer {
  const key = Buffer.allocUnsafe(STATE_PREFIX_BYTES + suffix.length)
  key[0] = space
  key.writeUInt32BE(generation, 1)
  key.set(suffix, STATE_PREFIX_BYTES)
  return key
}

/** The first key after all keys with this prefix. The prefix never ends with 255. */
function after(prefix: Buffer): Buffer {
  const next = Buffer.from(prefix)
  next[next.length - 1] = 1 + (next.at(-1) ?? 0)
  return next
}

export const APPLIED_SUFFIX = Buffer.of(SECTION.applied)

export function definitionSuffix(kind: string, name: string): Buffer {
  return keyedSuffix(definitionKey(kind, name))
}

/** The same from a `definitionKey`. */
export function keyedSuffix(key: string): Buffer {
  return inSection(SECTION.definitions, key, 0)
}

/** The kind in a `definitionSuffix`. */
export function parseKind(suffix: Buffer): string {
  return suffix.toString('utf8', 1, suffix.indexOf('/'))
}

/** Key of the first value of a revision (`at` 0), or of the value that starts with change number `at`. */
export function historySuffix(revision: number, at: number): Buffer {
  const suffix = inSection(SECTION.history, '', 12)
  writeNumber64(suffix, revision, 1)
  suffix.writeUInt32BE(at, 9)
  return suffix
}

/** Revision and position in a history key. */
export function parseHistoryLocation(key: Buffer): {
  readonly revision: number
  readonly at: number
} {
  return {
    revision: Number(key.readBigUInt64BE(key.length - 12)),
    at: key.readUInt32BE(key.length - 4),
  }
}

/** The history of revisions low ≤ revision < high. */
export function historyRange(generation: number, low: number, high: number): KeyRange {
  return {
    gte: stateKey(generation, historySuffix(low, 0)),
    lt: stateKey(generation, historySuffix(high, 0)),
  }
}

/** The number at the end of an idempotency or member key. */
export function parseKeyNumber(key: Buffer): number {
  return Number(key.readBigUInt64BE(key.length - 8))
}

export function idempotencySuffix(index: number): Buffer {
  const suffix = inSection(SECTION.idempotency, '', 8)
  writeNumber64(suffix, index, 1)
  return suffix
}

export function memberSuffix(id: NodeId): Buffer {
  return Buffer.concat([Buffer.of(SECTION.members), number64(id)])
}

export function systemSuffix(name: string): Buffer {
  return Buffer.concat([Buffer.of(SECTION.system), Buffer.from(name)])
}

function number64(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(8)
  writeNumber64(bytes, value, 0)
  return bytes
}

/** Written in two halves: creating a BigInt would cost more than the rest of the key. */
function writeNumber64(bytes: Buffer, value: number, at: number): void {
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), at)
  bytes.writeUInt32BE(value % 2 ** 32, at + 4)
}

/** Allocates a suffix in one buffer: the section's letter, a text, and `roomBytes` more. Every write creates several. */
function inSection(section: Section, text: string, roomBytes: number): Buffer {
  const suffix = Buffer.allocUnsafe(1 + Buffer.byteLength(text) + roomBytes)
  suffix[0] = section
  suffix.write(text, 1)
  return suffix
}
