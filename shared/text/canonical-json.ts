import type { JsonObject } from './json.ts'

/**
 * Returns a JSON value with sorted object keys, so that `JSON.stringify` of equal values gives equal text. The order survives parsing
 * and printing: integer-like keys first, as JavaScript orders them, then by code unit.
 *
 * Omits members that are `undefined`. Parts that are already canonical are not copied, so the result may share them.
 */
export function canonical(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value
  return Array.isArray(value) ? canonicalList(value) : canonicalObject(value as JsonObject)
}

function canonicalList(given: readonly unknown[]): readonly unknown[] {
  let copy: unknown[] | null = null
  for (let at = 0; at < given.length; at++) {
    const next = canonical(given[at])
    if (copy === null && next === given[at]) continue
    copy ??= given.slice(0, at)
    copy.push(next)
  }
  return copy ?? given
}

function canonicalObject(given: JsonObject): JsonObject {
  const keys = Object.keys(given)
  const isSorted = isInOrder(keys)
  if (!isSorted) keys.sort()
  let copy: Record<string, unknown> | null = isSorted && isPlain(given) ? null : {}
  for (let at = 0; at < keys.length; at++) {
    const key = keys[at] ?? ''
    const member = given[key]
    const next = canonical(member)
    if (copy === null) {
      if (next === member && member !== undefined) continue
      copy = {}
      for (const earlier of keys.slice(0, at)) setOwn(copy, earlier, given[earlier])
    }
    if (next !== undefined) setOwn(copy, key, next)
  }
  return copy ?? given
}

function isPlain(given: object): boolean {
  return Object.getPrototypeOf(given) === Object.prototype
}

/** Compares by code unit. */
function isInOrder(keys: readonly string[]): boolean {
  for (let at = 1; at < keys.length; at++) if ((keys[at - 1] ?? '') > (keys[at] ?? '')) return false
  return true
}

/** Sets a member of an object, regardless of its name. */
export function setOwn(copy: Record<string, unknown>, key: string, value: unknown): void {
  if (key !== '__proto__') {
    copy[key] = value
    return
  }
  // An assignment would change the prototype instead of adding a member.
  Object.defineProperty(copy, key, {
    value,
    enumerable: true,
    writable: true,
    configurable: true,
  })
}

/** Returns the canonical text of a JSON value on one line. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(canonical(value))
}

/** Returns the canonical text for display and git: indented by two spaces, with a final newline. */
export function readableJson(value: unknown): string {
  return `${JSON.stringify(canonical(value), null, 2)}\n`
}
