import { isObject, type JsonObject } from '#shared/text/json.ts'
import { missingIn } from './placeholders.ts'
import type { Remarks } from '../../parts/remarks.ts'

/** A part of the source config with its location. */
export type Item = { readonly place: string; readonly value: JsonObject }

/**
 * Reads the fields of a part of the source config, and tracks which were read. Null counts as absent, as in Kong. Unread fields are
 * unsupported.
 */
export class Fields {
  readonly place: string
  readonly #value: JsonObject
  readonly #known = new Set<string>()
  readonly #missing: Set<string>

  /** `missing`: shared with the parent, which collects the missing variables of its groups. */
  constructor({ place, value }: Item, missing = new Set<string>()) {
    this.#missing = missing
    this.place = place
    this.#value = value
  }

  /** Returns a text. Numbers and booleans of YAML count, too. */
  text(name: string): string | undefined {
    return this.#toText(this.#consume(name))
  }

  /** Returns a number, even if a placeholder gave it as a text. */
  number(name: string): number | undefined {
    const text = this.text(name)
    const number = Number(text)
    return text === undefined || text === '' || Number.isNaN(number) ? undefined : number
  }

  flag(name: string): boolean | undefined {
    const text = this.text(name)?.toLowerCase()
    if (text === undefined || text === '') return undefined
    return text === 'true' || text === 'yes' || text === 'on'
  }

  /** Returns a list of texts. A single text is a list of one. */
  texts(name: string): readonly string[] {
    const value = this.#consume(name)
    const values: readonly unknown[] = Array.isArray(value) ? value : [value]
    return values.flatMap((each) => this.#toText(each) ?? [])
  }

  /** Returns a group of fields. Empty if it is absent. */
  group(name: string): Fields {
    const value = this.#consume(name)
    const item = { place: `${this.place}.${name}`, value: isObject(value) ? value : {} }
    return new Fields(item, this.#missing)
  }

  /** Returns a map of lists, such as the headers of a route. */
  lists(name: string): readonly (readonly [string, readonly string[]])[] {
    const group = this.group(name)
    return group.names.map((each) => [each, group.texts(each)])
  }

  /** Marks fields as having no effect. */
  ignore(...names: readonly string[]): this {
    for (const name of names) this.#known.add(name)
    return this
  }

  /** Names of the fields that have a value. */
  get names(): readonly string[] {
    return Object.entries(this.#value).flatMap(([name, value]) =>
      value === null || value === undefined ? [] : [name],
    )
  }

  /** Names of fields with a value that were never read. Empty lists, `false` and names that begin with `_` change nothing. */
  get unknown(): readonly string[] {
    return this.names.filter((name) => {
      const value = this.#value[name]
      const isEmpty =
        value === false || value === '' || (Array.isArray(value) && value.length === 0)
      return !this.#known.has(name) && !name.startsWith('_') && !isEmpty
    })
  }

  /** Reports the fields that were never read, except for the `harmless` ones. */
  reportUnknown(harmless: readonly string[], remarks: Remarks): void {
    for (const name of this.ignore(...harmless).unknown)
      remarks.lost(`${this.place}.${name}`, 'the importer does not support this field')
  }

  /** The unset variables in the fields that were read. */
  get missing(): readonly string[] {
    return [...this.#missing]
  }

  #consume(name: string): unknown {
    this.#known.add(name)
    return this.#value[name]
  }

  #toText(value: unknown): string | undefined {
    if (typeof value === 'number' || typeof value === 'boolean') return String(value)
    if (typeof value !== 'string') return undefined
    for (const what of missingIn(value)) this.#missing.add(what)
    return value
  }
}

/** Returns a field as a text. Empty if it is absent. */
export function textAt(value: JsonObject, name: string): string {
  const text = value[name]
  return typeof text === 'string' || typeof text === 'number' ? String(text) : ''
}

/** Splits a string into a list of names. */
export function splitNames(text: string): readonly string[] {
  return text.trim().split(/\s+/)
}
