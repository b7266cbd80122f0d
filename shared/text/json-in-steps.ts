import { BODY_DEPTH_MAX } from '../base/bounds.ts'
import { setOwn } from './canonical-json.ts'
import { findJsonFault } from './json-fault.ts'

/** Members of one list or object in a body. No call needs more. */
export const BODY_MEMBERS_MAX = 32_768
/** Text parsed in one step, which takes a few milliseconds in the worst case. */
const PIECE_CHARS = 64 * 1024

/** An error in a JSON text. `at`: its position, or null if it concerns the whole text. */
export class BadJson extends Error {
  override readonly name = 'BadJson'
  readonly at: number | null

  constructor(at: number | null, message: string) {
    super(message)
    this.at = at
  }
}

type JsonObject = Record<string, unknown>

/**
 * A list or object that continues in the next piece: its current value, and the name of its last member (null for a
 * list).
 */
type UnfinishedContainer = { readonly value: unknown; readonly name: string | null }

/**
 * Like JSON.parse, but yields in between, so that the caller can do other work: 16 MiB can take seconds. Throws BadJson, including for
 * repeated members, and beyond BODY_DEPTH_MAX and BODY_MEMBERS_MAX.
 */
export function* parseJsonInSteps(text: string): Generator<undefined, unknown> {
  const cutter = new Cutter(text)
  const value = parsePiece(text, [], cutter.next())
  while (cutter.at < text.length) {
    yield
    const unfinished = cutter.unfinished(value)
    append(unfinished, parsePiece(text, unfinished, cutter.next()))
  }
  return value
}

/** Adds the content of a piece to the unfinished value. */
function append(unfinished: readonly UnfinishedContainer[], piece: unknown): void {
  let more = piece
  for (const { value, name } of unfinished) {
    if (name === null) {
      const items = more as readonly unknown[]
      for (let at = 1; at < items.length; at++) (value as unknown[]).push(items[at])
      more = items[0]
      continue
    }
    const members = more as JsonObject
    for (const each in members) if (each !== name) setOwn(value as JsonObject, each, members[each])
    more = members[name]
  }
}

/** Whether an object had this member before the one that continues in the next piece. */
function hasEarlierMember(object: UnfinishedContainer | undefined, name: string): boolean {
  return object !== undefined && name !== object.name && Object.hasOwn(Object(object.value), name)
}

function repeatsEarlierMember(unfinished: readonly UnfinishedContainer[], piece: unknown): boolean {
  let more = piece as JsonObject
  for (const object of unfinished) {
    if (object.name !== null)
      for (const name in more) if (hasEarlierMember(object, name)) return true
    more = more[object.name ?? 0] as JsonObject
  }
  return false
}

/** A part of a text. `names`: number of members counted in it. `tail`: the brackets that close it. */
type Piece = {
  readonly from: number
  readonly end: number
  readonly names: number
  readonly tail: string
}

/** Parses a piece that continues the `unfinished` values. Throws BadJson for its first error. */
function parsePiece(
  text: string,
  unfinished: readonly UnfinishedContainer[],
  piece: Piece,
): unknown {
  const { from, end, names, tail } = piece
  // All pieces but the first start with the comma after the previous value.
  const opened = unfinished.map(({ name }) => (name === null ? '[' : `{${JSON.stringify(name)}:`))
  const head = from === 0 ? '' : `${opened.join('')}0`
  let value: unknown
  try {
    value = JSON.parse(head + text.slice(from, end) + tail)
  } catch {
    // The position of the error is determined below.
  }
  // JSON.parse keeps only the last of several members with the same name. Comparing the counts detects that cheaply.
  // Only then is the position searched.
  const isValid = value !== undefined && countMembers(value) === names
  if (isValid && !repeatsEarlierMember(unfinished, value)) return value
  const fault = findJsonFault(head + text.slice(from, end + 1), (container, name) =>
    hasEarlierMember(unfinished[container], name),
  )
  const at = from - head.length + (fault?.at ?? 0)
  throw new BadJson(Math.max(from, at), fault?.message ?? 'is not well-formed')
}

function countMembers(value: unknown): number {
  if (value === null || typeof value !== 'object') return 0
  let count = 0
  if (Array.isArray(value)) {
    for (const element of value) count += countMembers(element)
    return count
  }
  // `for…in` is safe: objects from JSON inherit no members. `Object.keys` would create a list for each object.
  for (const name in value) count += 1 + countMembers((value as JsonObject)[name])
  return count
}

/** A list or object that is not closed yet. */
type OpenContainer = {
  readonly isList: boolean
  size: number
  /** Position of its last member's name, including the quotes. */
  nameFrom: number
  nameEnd: number
}

/** Splits a text at commas, at any depth. Also enforces the limits for depth and members. */
class Cutter {
  readonly #text: string
  readonly #open: OpenContainer[] = []
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  /** Start of the next piece. */
  get at(): number {
    return this.#at
  }

  next(): Piece {
    const text = this.#text
    const from = this.#at
    // Members that continue in this piece are counted again.
    let names = this.#open.reduce((count, { isList }) => count + (isList ? 0 : 1), 0)
    let string = 0
    let at = from
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code === 0x22) {
        string = at
        at = endOfString(text, at)
      } else if (code === 0x3a) {
        names++
        this.#onName(string, at)
      } else if (code === 0x2c) {
        if (at > from + PIECE_CHARS) break
        this.#onComma(at)
      } else if (code === 0x5b || code === 0x7b) this.#onOpen(code === 0x5b)
      else if (code === 0x5d || code === 0x7d) this.#open.pop()
    }
    this.#at = at
    return { from, end: at, names, tail: at < text.length ? this.#closing() : '' }
  }

  /** The lists and objects that are not closed yet, within the value parsed so far. */
  unfinished(whole: unknown): readonly UnfinishedContainer[] {
    let value = whole
    return this.#open.map(({ isList, nameFrom, nameEnd }) => {
      const here = value
      if (isList) {
        value = (here as readonly unknown[]).at(-1)
        return { value: here, name: null }
      }
      const name = String(JSON.parse(this.#text.slice(nameFrom, nameEnd)))
      value = (here as JsonObject)[name]
      return { value: here, name }
    })
  }

  #closing(): string {
    const closing = this.#open.map(({ isList }) => (isList ? ']' : '}'))
    return closing.toReversed().join('')
  }

  #onName(from: number, end: number): void {
    const object = this.#open.at(-1)
    if (object === undefined) return
    object.nameFrom = from
    object.nameEnd = end
  }

  #onComma(at: number): void {
    const open = this.#open.at(-1)
    if (open === undefined || ++open.size < BODY_MEMBERS_MAX) return
    const what = open.isList ? 'a list' : 'an object'
    throw new BadJson(at, `${what} has more than ${BODY_MEMBERS_MAX} members (BODY_MEMBERS_MAX)`)
  }

  #onOpen(isList: boolean): void {
    this.#open.push({ isList, size: 0, nameFrom: 0, nameEnd: 0 })
    if (this.#open.length <= BODY_DEPTH_MAX) return
    throw new BadJson(null, `is nested deeper than ${BODY_DEPTH_MAX} (BODY_DEPTH_MAX)`)
  }
}

function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end !== -1; end = text.indexOf('"', end + 1)) {
    let escapes = 0
    while (text[end - 1 - escapes] === '\\') escapes++
    if (escapes % 2 === 0) return end
  }
  return text.length
}
