import { randomUUID } from 'node:crypto'

/** A text that must not be shown, and the names of the Secrets that it contains. */
export type SecretValue = { readonly text: string; readonly names: readonly string[] }

/** Placeholders with their values. Plain data, so that threads can exchange it. */
export type PlacedSecrets<Value = SecretValue> = readonly (readonly [string, Value])[]

/** Looks the same in a URL, a header, JSON and XML, and in lower case. */
const PLACEHOLDER = /secret-[0-9a-f]{32}-/g

/**
 * Random strings that plugins and scripts get in place of Secrets. A placeholder is valid only in the instance that registered it, so
 * one that leaks to a log or a client is useless.
 */
export class Placeholders<Value extends SecretValue = SecretValue> {
  readonly #values: Map<string, Value>

  constructor(placed: PlacedSecrets<Value> = []) {
    this.#values = new Map(placed)
  }

  /** Returns a new placeholder for a value, or registers the given one. */
  add(value: Value, placeholder = `secret-${randomUUID().replaceAll('-', '')}-`): string {
    this.#values.set(placeholder, value)
    return placeholder
  }

  /** Returns each occurrence of a placeholder in a text. */
  findIn(text: string): PlacedSecrets<Value> {
    if (this.#values.size === 0) return []
    return (text.match(PLACEHOLDER) ?? []).flatMap((placeholder) => {
      const value = this.#values.get(placeholder)
      return value === undefined ? [] : [[placeholder, value] as const]
    })
  }

  has(text: string): boolean {
    return this.findIn(text).length > 0
  }

  /** Replaces the placeholders with their values, as `encode` writes them. */
  open(text: string, encode = (value: string): string => value): string {
    return this.#replace(text, (value) => encode(value.text))
  }

  /** Replaces the placeholders with the names of their Secrets, for display. */
  named(text: string): string {
    return this.#replace(text, ({ names }) => names.map((name) => `{{secret.${name}}}`).join(''))
  }

  #replace(text: string, write: (value: Value) => string): string {
    if (this.#values.size === 0) return text
    return text.replaceAll(PLACEHOLDER, (placeholder) => {
      const value = this.#values.get(placeholder)
      return value === undefined ? placeholder : write(value)
    })
  }
}

/** Encodes a value for a path, a query or a form. */
export function encodeForUrl(value: string): string {
  return encodeURIComponent(value.toWellFormed())
}

/** Returns the encoding of values in a body of this media type. */
export function getBodyEncoder(type: string): (value: string) => string {
  if (/\bjson\b/i.test(type)) return (value) => JSON.stringify(value).slice(1, -1)
  if (/x-www-form-urlencoded/i.test(type)) return encodeForUrl
  return (value) => value
}
