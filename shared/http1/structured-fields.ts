import { SIGNED_COMPONENTS_MAX } from '../limits.ts'

/** Signatures that we read of one request, and components that one may cover. */
const SIGNATURES_MAX = 8

/** A parameter of a structured field: a text, a number or a boolean. Bytes and tokens are texts. */
type Value = string | number | boolean

export type Parameters = ReadonlyMap<string, Value>

/** A component that a signature covers. */
export type Component = {
  readonly name: string
  readonly parameters: Parameters
  /** As the client sent it: `"@query-param";name="a"`. */
  readonly raw: string
}

/** A member of Signature-Input. */
export type SignatureInput = {
  readonly label: string
  readonly components: readonly Component[]
  readonly parameters: Parameters
  /** The text after the `=`, as the client sent it. */
  readonly raw: string
}

/** Parses the members of Signature-Input (RFC 9421 4.1), in order. Null if it is malformed or has too many. */
export function readSignatureInput(text: string): readonly SignatureInput[] | null {
  return new Reader(text).dictionary(SIGNATURES_MAX, (reader, label) => {
    if (!reader.takeText('=')) return null
    const start = reader.at
    const components = reader.innerList()
    const parameters = components === null ? null : reader.parameters()
    if (components === null || parameters === null) return null
    return { label, components, parameters, raw: text.slice(start, reader.at) }
  })
}

/** Parses a dictionary of byte sequences, such as Signature and Content-Digest, by label. Null if malformed. */
export function readByteSequences(text: string): ReadonlyMap<string, Buffer> | null {
  const members = new Reader(text).dictionary(SIGNATURES_MAX, (reader, label) => {
    const bytes = reader.takeText('=') ? reader.byteSequence() : null
    if (bytes === null || reader.parameters() === null) return null
    return { label, bytes }
  })
  return members === null ? null : new Map(members.map(({ label, bytes }) => [label, bytes]))
}

/**
 * Parses a dictionary of items by key, without their parameters (RFC 8941 3.2). A key without a value is true, an inner list is
 * null. Null if the text is malformed or has too many members.
 */
export function readDictionary(text: string): ReadonlyMap<string, Value | null> | null {
  const members = new Reader(text).dictionary(MEMBERS_MAX, (reader, key) => {
    const value = reader.takeText('=') ? reader.itemOrList() : true
    return value === undefined || reader.parameters() === null ? null : { key, value }
  })
  return members === null ? null : new Map(members.map(({ key, value }) => [key, value]))
}

const MEMBERS_MAX = 64
const KEY = /[a-z*][a-z0-9_.*-]*/y
const NUMBER = /-?(?:[0-9]{1,12}\.[0-9]{1,3}|[0-9]{1,15})(?![0-9.])/y
const TOKEN = /[A-Za-z*][!#$%&'*+.^_`|~0-9A-Za-z:/-]*/y
const STRING = /"((?:[\x20\x21\x23-\x5b\x5d-\x7e]|\\["\\])*)"/y
const BYTES = /:([A-Za-z0-9+/]*={0,2}):/y
const SPACES = / */y
const OPTIONAL_SPACE = /[ \t]*/y

/** Parses structured fields (RFC 8941). */
class Reader {
  at = 0
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  /** Parses a dictionary. The last member with a label wins (RFC 8941 3.2). `member` parses what follows the label. */
  dictionary<T>(
    membersMax: number,
    member: (reader: Reader, label: string) => T | null,
  ): readonly T[] | null {
    const members = new Map<string, T>()
    this.#take(SPACES)
    for (;;) {
      const label = this.#take(KEY)
      if (label === null || members.size >= membersMax) return null
      const value = member(this, label)
      if (value === null) return null
      members.set(label, value)
      this.#take(OPTIONAL_SPACE)
      if (this.at === this.#text.length) return [...members.values()]
      if (!this.takeText(',')) return null
      this.#take(OPTIONAL_SPACE)
    }
  }

  /** Parses `("a" "b";c)`: texts with parameters. */
  innerList(): readonly Component[] | null {
    if (!this.takeText('(')) return null
    const components: Component[] = []
    for (;;) {
      this.#take(SPACES)
      if (this.takeText(')')) return components
      if (components.length >= SIGNED_COMPONENTS_MAX) return null
      const start = this.at
      const name = this.#string()
      const parameters = name === null ? null : this.parameters()
      if (name === null || parameters === null) return null
      components.push({ name, parameters, raw: this.#text.slice(start, this.at) })
      const next = this.#text[this.at]
      if (next !== ' ' && next !== ')') return null
    }
  }

  parameters(): Parameters | null {
    const parameters = new Map<string, Value>()
    while (this.takeText(';')) {
      this.#take(SPACES)
      const key = this.#take(KEY)
      if (key === null) return null
      const value = this.takeText('=') ? this.#bareItem() : true
      if (value === null) return null
      parameters.set(key, value)
    }
    return parameters
  }

  /** Null: an inner list. Undefined: malformed. */
  itemOrList(): Value | null | undefined {
    if (!this.takeText('(')) return this.#bareItem() ?? undefined
    for (;;) {
      this.#take(SPACES)
      if (this.takeText(')')) return null
      if (this.#bareItem() === null || this.parameters() === null) return undefined
      const next = this.#text[this.at]
      if (next !== ' ' && next !== ')') return undefined
    }
  }

  byteSequence(): Buffer | null {
    const text = this.#take(BYTES)
    return text === null ? null : Buffer.from(text.slice(1, -1), 'base64')
  }

  #bareItem(): Value | null {
    const text = this.#string()
    if (text !== null) return text
    if (this.takeText('?1')) return true
    if (this.takeText('?0')) return false
    const digits = this.#take(NUMBER)
    return digits === null ? (this.#take(TOKEN) ?? this.#take(BYTES)) : Number(digits)
  }

  #string(): string | null {
    const quoted = this.#take(STRING)
    return quoted === null ? null : quoted.slice(1, -1).replace(/\\(["\\])/g, '$1')
  }

  /** Takes the text that matches the pattern here. Returns null, and takes nothing, if it does not match. */
  #take(pattern: RegExp): string | null {
    pattern.lastIndex = this.at
    const found = pattern.exec(this.#text)
    if (found === null) return null
    this.at += found[0].length
    return found[0]
  }

  takeText(text: string): boolean {
    if (!this.#text.startsWith(text, this.at)) return false
    this.at += text.length
    return true
  }
}
