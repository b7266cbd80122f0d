/** A JSON object. */
export type JsonObject = Readonly<Record<string, unknown>>

/** Whether a value is an object, but not an array. */
export function isObject(value: unknown): value is JsonObject {
  return value !== null && typeof value === 'object' && !Array.isArray(value)
}

/** Returns an own member of an object or list. Undefined for anything else. */
export function getOwnMember(value: unknown, name: string): unknown {
  if (value === null || typeof value !== 'object' || !Object.hasOwn(value, name)) return undefined
  return (value as JsonObject)[name]
}

/** Resolves a JSON Pointer in a URL fragment: `#/components/schemas/Pet` (RFC 6901 6). Undefined if it matches nothing. */
export function resolvePointer(root: unknown, pointer: string): unknown {
  if (pointer === '#' || pointer === '') return root
  if (!pointer.startsWith('#/')) return undefined
  return splitPointer(pointer).reduce(getOwnMember, root)
}

/** Splits a pointer that begins with `#/` into names. */
export function splitPointer(pointer: string): readonly string[] {
  return pointer
    .slice(2)
    .split('/')
    .map((step) => (/[%~]/.test(step) ? unescaped(step) : step))
}

function unescaped(text: string): string {
  let decoded = text
  try {
    decoded = decodeURIComponent(text)
  } catch {
    // Keep it as written.
  }
  return decoded.replaceAll('~1', '/').replaceAll('~0', '~')
}

/** Whether a text is meant as a JSON object. A YAML one may also begin with a brace, but then without quotes. */
export function isJsonLike(text: string): boolean {
  return /^\s*\{\s*["}]/.test(text)
}

/** Parses JSON. Returns undefined if the text is invalid. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Whether `JSON.parse` accepts a text. */
export function isJson(text: string): boolean {
  return tryParseJson(text) !== undefined
}

/** Returns an object as it is, and an empty one for any other value, so that untrusted data can be destructured. */
export function asObject(value: unknown): JsonObject {
  return isObject(value) ? value : {}
}
