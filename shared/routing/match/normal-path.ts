/** An escape sequence for one character: ASCII, or UTF-8 of 2 to 4 bytes. */
const ESCAPE =
  /%[0-7][\da-f]|%[c-d][\da-f]%[89ab][\da-f]|%e[\da-f](?:%[89ab][\da-f]){2}|%f[0-4](?:%[89ab][\da-f]){3}/gi

/** Unreserved characters of RFC 3986 2.3, and everything above ASCII as in RFC 3987. */
const UNRESERVED = /^[\w.~-]$|^[^\0-\x7f]+$/u

/**
 * Normalizes a path for comparison with routes. Decodes unreserved characters (RFC 3986 6.2.2.2), so that `/%61dmin` is `/admin`.
 * Other escapes stay, because `%2F` is not a slash.
 */
export function normalPath(path: string): string {
  return path.includes('%') ? path.replaceAll(ESCAPE, normalEscape) : path
}

/** Returns what follows the first `length` characters of the normalized path, as the client sent it. */
export function pathBehind(path: string, length: number): string {
  return path.slice(placeInPath(path, length))
}

/** Returns the position in the client's path that corresponds to `place` in the normalized path. Never within an escape. */
export function placeInPath(path: string, place: number): number {
  if (!path.includes('%')) return place
  let at = 0
  let left = place
  for (const { 0: escape, index } of path.matchAll(ESCAPE)) {
    if (left <= index - at) break
    left -= index - at + normalEscape(escape).length
    at = index + escape.length
  }
  const found = at + left
  for (const start of [found - 1, found - 2]) if (isEscapeAt(path, start)) return start
  return found
}

function isEscapeAt(path: string, at: number): boolean {
  return at >= 0 && /^%[\da-f]{2}$/i.test(path.slice(at, at + 3))
}

function normalEscape(escape: string): string {
  const character = decoded(escape)
  return UNRESERVED.test(character) ? character : escape
}

/** Returns the character of an escape, or the escape itself if it is not valid UTF-8. */
function decoded(escape: string): string {
  try {
    return decodeURIComponent(escape)
  } catch {
    return escape
  }
}

/** Whether some server may read the path differently: by letter case, escapes, slashes or parameters. */
export function isUnusual(path: string): boolean {
  return /[A-Z%\\;]|\/\/|.\/$/.test(path)
}

/** Whether that different reading changes more than letter case and a final slash. */
export function isAmbiguousPath(path: string): boolean {
  return /[%\\;]|\/\//.test(path)
}

/** What lenient servers do to a path, alone or combined, in this order. */
export const LENIENT_STEPS: readonly ((path: string) => string)[] = [
  (path) =>
    path.replaceAll(ESCAPE, (escape) => (/^%(2f|5c|3b)$/i.test(escape) ? escape : decoded(escape))),
  (path) => path.replaceAll(/%2f|%5c|\\/gi, '/'),
  (path) => path.replaceAll(/(;|%3b)[^/]*/gi, ''),
  (path) => path.replaceAll(/\/{2,}/g, '/'),
]

/** Returns the path as the most lenient server reads it, except for letter case and a final slash. */
export function toLenientPath(path: string): string {
  return LENIENT_STEPS.reduce((text, step) => step(text), path)
}
