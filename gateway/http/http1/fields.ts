import { fieldSeparator } from '#shared/text/cookies.ts'
import { FIELD, isAlphanumeric, type FieldId } from './field-names.ts'

const FRAMING: ReadonlySet<FieldId> = new Set([
  FIELD.CONNECTION,
  FIELD.CONTENT_LENGTH,
  FIELD.KEEP_ALIVE,
  FIELD.TRANSFER_ENCODING,
])

/** Numbers stored per field: start of its line, end of its name, start and end of its value, and its id. */
const WIDTH = 5

/**
 * The fields of one head: its text, with one character per byte, and the positions of the fields in it. Names and
 * values become strings only on demand. Fields that are forwarded unchanged are copied as whole lines (`lines`).
 */
export class Fields {
  /** Start line, fields and the empty line, one character per byte. Set when the head is complete. */
  text = ''
  /** How many fields there are. Only this class writes it. */
  count = 0
  readonly #places: number[] = []

  /** Clears the fields, so that the next head of the connection can reuse the object. */
  clear(): void {
    this.text = ''
    this.count = 0
  }

  /** Returns a copy, which stays as it is when the connection reads its next head. */
  copy(): Fields {
    const copy = new Fields()
    copy.text = this.text
    copy.count = this.count
    for (let at = 0; at < this.count * WIDTH; at++) copy.#places.push(this.#places[at] ?? 0)
    return copy
  }

  /** Adds a field. Positions count from the start of the head. `line` is where the field's line begins. */
  add(line: number, nameEnd: number, valueStart: number, valueEnd: number, id: FieldId): void {
    const at = this.count * WIDTH
    this.count += 1
    const places = this.#places
    places[at] = line
    places[at + 1] = nameEnd
    places[at + 2] = valueStart
    places[at + 3] = valueEnd
    places[at + 4] = id
  }

  /**
   * Extends the last field to `valueEnd` on the next line. Returns false if there is no field, or if it frames the
   * message. Two parsers could then disagree about where the message ends.
   */
  extend(valueEnd: number): boolean {
    if (this.count === 0 || FRAMING.has(this.idAt(this.count - 1))) return false
    this.#places[this.count * WIDTH - 2] = valueEnd
    return true
  }

  /** Rewrites every line in its proper form. A folded line becomes one line, with spaces for its line breaks. */
  tidy(): void {
    this.keep(() => true)
  }

  /** Like `tidy`, and removes the fields that are not wanted. */
  keep(isWanted: (i: number) => boolean): void {
    this.rewrite((value, i) =>
      isWanted(i) ? value.replaceAll(/\r?\n[ \t]*|\r/g, ' ').trim() : null,
    )
  }

  /** Replaces each value with what `edit` returns for it. Null removes the field. Drops the start line. */
  rewrite(edit: (value: string, i: number) => string | null): void {
    const given = Array.from({ length: this.count }, (_, i) => {
      return { name: this.nameAt(i), value: edit(this.valueAt(i), i), id: this.idAt(i) }
    })
    let text = ''
    this.count = 0
    for (const { name, value, id } of given) {
      if (value === null) continue
      const line = text.length
      const valueStart = line + name.length + 2
      this.add(line, line + name.length, valueStart, valueStart + value.length, id)
      text += `${name}: ${value}\r\n`
    }
    this.text = `${text}\r\n`
  }

  /** Adds a field that the gateway does not interpret. Call it after `keep` or `rewrite`, which normalize the end of `text`. */
  append(name: string, value: string): void {
    const line = this.text.length - 2
    const valueStart = line + name.length + 2
    this.add(line, line + name.length, valueStart, valueStart + value.length, FIELD.OTHER)
    this.text = `${this.text.slice(0, line)}${name}: ${value}\r\n\r\n`
  }

  idAt(i: number): FieldId {
    return this.#places[i * WIDTH + 4] as FieldId // Only `add` writes it.
  }

  nameAt(i: number): string {
    const at = i * WIDTH
    return this.text.slice(this.#places[at], this.#places[at + 1])
  }

  /** The value without surrounding whitespace. */
  valueAt(i: number): string {
    const at = i * WIDTH
    return this.text.slice(this.#places[at + 2], this.#places[at + 3])
  }

  /** Returns the lines of the fields from `from` up to `to` unchanged, each with its CRLF. */
  lines(from: number, to: number): string {
    if (from >= to) return ''
    // The empty line follows the last field.
    const end = to < this.count ? this.#places[to * WIDTH] : this.text.length - 2
    return this.text.slice(this.#places[from * WIDTH], end)
  }

  /**
   * Returns a field by its lower-case name, or undefined if there is none. Several fields of the name are joined by `,
   * `, those of Cookie by `; `.
   */
  get(name: string): string | undefined {
    let found: string | undefined
    for (let i = 0; i < this.count; i++) {
      if (!this.#hasName(i, name)) continue
      const value = this.valueAt(i)
      if (found === undefined) found = value
      else found += fieldSeparator(name) + value
    }
    return found
  }

  /** Whether a field has one of these lower-case names. Servers read `_`, `.` and other marks as `-`, so these match too. */
  isNamed(i: number, names: readonly string[]): boolean {
    for (let at = 0; at < names.length; at++) {
      if (this.#hasName(i, names[at] ?? '', 'any')) return true
    }
    return false
  }

  /**
   * Whether a field has one of these lower-case names, of up to 31 characters. `sizes` has a bit for the length of each, so that
   * nearly all fields cost only one comparison.
   */
  hasAny(names: readonly string[], sizes: number): boolean {
    const places = this.#places
    for (let i = 0; i < this.count; i++) {
      const size = (places[i * WIDTH + 1] ?? 0) - (places[i * WIDTH] ?? 0)
      if (size < 32 && ((sizes >>> size) & 1) === 1 && this.isNamed(i, names)) return true
    }
    return false
  }

  #hasName(i: number, name: string, spelling: 'exact' | 'any' = 'exact'): boolean {
    const from = this.#places[i * WIDTH] ?? 0
    if ((this.#places[i * WIDTH + 1] ?? 0) - from !== name.length) return false
    for (let at = 0; at < name.length; at++) {
      const code = this.text.charCodeAt(from + at)
      const lower = code >= 65 && code <= 90 ? code + 32 : code
      const wanted = name.charCodeAt(at)
      if (lower === wanted) continue
      if (spelling === 'exact' || wanted !== HYPHEN || isAlphanumeric(lower)) return false
    }
    return true
  }
}

const HYPHEN = 45

/** An empty set of fields. */
export const NO_FIELDS: Fields = new Fields()
