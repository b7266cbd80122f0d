/** A string value in JSON. */
export type JsonString = {
  readonly path: string
  /** Its first characters, with escapes as they are written. */
  readonly text: string
  /** The offset after its opening quote. -1: an earlier piece has it. */
  readonly start: number
  /** The offset of its closing quote. */
  readonly end: number
  /** Identifies the object or list that contains it. */
  readonly parent: object | undefined
}

/** Deeper values, and values below longer names, are skipped. */
const LEVELS_MAX = 16
const NAME_CHARS_MAX = 64
/** Further paths are skipped. Real bodies have about a hundred, and callers do work for each. */
const PATHS_MAX = 4_096

const LF = 0x0a
const QUOTE = 0x22
const COMMA = 0x2c
const OPEN_LIST = 0x5b
const BACKSLASH = 0x5c
const CLOSE_LIST = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d

/** A path, and those below it by their last name. Null: it is skipped. */
type Place = { readonly path: string; readonly members: Map<string, Place> } | null

/** An object or a list that has not ended. */
type Level = { readonly place: Place; readonly isObject: boolean }

/**
 * Finds the strings that are not empty in JSON objects, while their bytes pass. Text between the objects is ignored. A path has the
 * names of the members, without list positions: in `{"input": [{"id": "a"}]}`, it is `.input.id`. It does not validate the JSON.
 */
export class JsonStrings {
  readonly #isSkipped: (path: string) => boolean
  readonly #isByLine: boolean
  #levels: Level[] = []
  /** Open levels beyond LEVELS_MAX. */
  #deeper = 0
  readonly #root: Place = { path: '', members: new Map() }
  #paths = 0
  /** Where the next value is. */
  #place: Place = null
  #expectsName = false
  #isInString = false
  #isEscaped = false
  /** The start of the current string. */
  #text = ''

  /** `isSkipped` excludes a member with everything below it. With `isByLine`, each line is read separately, as in an event stream. */
  constructor(options: {
    readonly isSkipped: (path: string) => boolean
    readonly isByLine: boolean
  }) {
    this.#isSkipped = options.isSkipped
    this.#isByLine = options.isByLine
  }

  /** Reads the next piece, and calls `visit` for each string that ends in it. */
  write(piece: Buffer, visit: (found: JsonString) => void): void {
    let start = -1
    for (let at = 0; at < piece.length; at++) {
      if (!this.#isInString) {
        this.#readSyntax(piece[at] ?? 0)
        start = at + 1
        continue
      }
      at = this.#readString(piece, at)
      if (this.#isInString || piece[at] !== QUOTE) continue
      if (this.#expectsName) this.#enterMember()
      else if (this.#place !== null && this.#text !== '')
        visit({
          path: this.#place.path,
          text: this.#text,
          start,
          end: at,
          parent: this.#levels.at(-1),
        })
    }
  }

  /** Returns the offset at which the string ends, or the length of the piece. */
  #readString(piece: Buffer, from: number): number {
    let at = this.#isEscaped ? from + 1 : from
    for (; at < piece.length && piece[at] !== QUOTE && piece[at] !== LF; at++)
      if (piece[at] === BACKSLASH) at += 1
    this.#isEscaped = at > piece.length
    this.#isInString = at >= piece.length
    if (piece[at] === LF) this.#readSyntax(LF)
    else if (this.#place !== null) {
      // For short texts, this is faster than `toString`.
      const end = Math.min(at, piece.length, from + NAME_CHARS_MAX + 1 - this.#text.length)
      for (let each = from; each < end; each++) this.#text += String.fromCharCode(piece[each] ?? 0)
    }
    return at
  }

  #enterMember(): void {
    const parent = this.#place
    const name = this.#text
    const known = parent?.members.get(name)
    this.#expectsName = false
    this.#place = known ?? null
    if (parent === null || known !== undefined || name.length > NAME_CHARS_MAX) return
    if (++this.#paths > PATHS_MAX) return
    const path = `${parent.path}.${name}`
    this.#place = this.#isSkipped(path) ? null : { path, members: new Map() }
    parent.members.set(name, this.#place)
  }

  #readSyntax(byte: number): void {
    if (byte === LF && this.#isByLine) [this.#levels, this.#deeper] = [[], 0]
    if (this.#levels.length === 0) {
      if (byte !== OPEN_OBJECT) return
      this.#place = this.#root
    }
    if (byte === QUOTE) [this.#isInString, this.#text] = [true, '']
    else if (byte === OPEN_OBJECT || byte === OPEN_LIST) {
      if (this.#levels.length === LEVELS_MAX) this.#deeper += 1
      else this.#levels.push({ place: this.#place, isObject: byte === OPEN_OBJECT })
      this.#beginItem()
    } else if (byte === CLOSE_OBJECT || byte === CLOSE_LIST) {
      if (this.#deeper > 0) this.#deeper -= 1
      else this.#levels.pop()
    } else if (byte === COMMA) this.#beginItem()
  }

  #beginItem(): void {
    const level = this.#deeper > 0 ? undefined : this.#levels.at(-1)
    this.#expectsName = level?.isObject === true
    this.#place = level?.place ?? null
  }
}
