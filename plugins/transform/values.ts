/** A parsed body. */
export type BodyData = {
  readonly value: unknown
  /** It was XML or a form, where a single element is not a list, but may be one in the next body. */
  readonly isXml: boolean
}

declare global {
  // Added in ECMAScript 2026. TypeScript has no types for it yet.
  // oxlint-disable-next-line consistent-type-definitions -- only an interface can be extended
  interface JSON {
    rawJSON(text: string): object
    isRawJSON(value: unknown): boolean
  }
}

/** Text that is already JSON or XML. Also a number with more digits than JavaScript can hold. */
export class RawText {
  readonly format: 'json' | 'xml'
  readonly text: string

  constructor(format: 'json' | 'xml', text: string) {
    this.format = format
    this.text = text
  }

  toJSON(): unknown {
    return this.format === 'json' ? JSON.rawJSON(this.text) : this.text
  }
}

/** A template exceeded a limit. */
export class TemplateStop extends Error {
  override readonly name = 'TemplateStop'
}

/** The body may be valid, but exceeds a limit. The message is the end of a sentence about the body. */
export class LimitExceeded extends Error {
  override readonly name = 'LimitExceeded'
}

/** Ends the message of a limit that grows with the option. */
export const REMEDY = 'Raise bodyBytesMax to allow more'

/** An array, or an object with members. */
export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !(value instanceof RawText)
}

/** An own member of an object or array, never an inherited one. */
export function readField(value: unknown, name: string, isXml: boolean): unknown {
  if (isXml && name === '0' && !Array.isArray(value)) return value
  if (!isObject(value) || !Object.hasOwn(value, name)) return undefined
  return Array.isArray(value) && name === 'length' ? undefined : Reflect.get(value, name)
}

/** The keys and values that `range` iterates over. */
export function listEntries(
  value: unknown,
  isXml: boolean,
): readonly (readonly [unknown, unknown])[] {
  if (Array.isArray(value)) return value.map((item, index) => [index, item])
  if (value === undefined || value === null || value === '') return []
  if (isXml) return [[0, value]]
  return isObject(value) ? Object.entries(value) : []
}

/** Missing values, 0, and empty strings, lists and objects are false. */
export function isTrue(value: unknown): boolean {
  if (value instanceof RawText) return value.text !== ''
  return isObject(value) ? countMembers(value) > 0 : Boolean(value)
}

/** The number of members. A body never changes, so they are counted once. */
export function countMembers(value: object): number {
  if (Array.isArray(value)) return value.length
  let size = SIZES.get(value)
  if (size === undefined) {
    size = Object.keys(value).length
    SIZES.set(value, size)
  }
  return size
}

const SIZES = new WeakMap<object, number>()

/** A value as plain text. */
export function toText(value: unknown): string {
  if (typeof value === 'string') return value
  if (value === undefined || value === null) return ''
  if (value instanceof RawText) return value.text
  // An XML element with attributes has its text in a member.
  if (isObject(value) && Object.hasOwn(value, TEXT)) return toText(Reflect.get(value, TEXT))
  return JSON.stringify(value)
}

/** The member with the text of an XML element that also has attributes or elements. */
export const TEXT = '#text'

/** Prefix of members that represent XML attributes. */
export const ATTRIBUTE = '-'
