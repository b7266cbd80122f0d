import { normalPath, pathBehind, placeInPath } from '../match/normal-path.ts'
import type { Regex } from './regex.ts'

/** Maps request paths from clients to targets, and paths in responses back to client paths. */
export type PathRewrite = {
  /** Maps the path of a client's request to the path for the target. */
  readonly rewritePath: (path: string) => string
  /**
   * Maps a path in a response to the corresponding client path. `called`: the path of the client's request. Paths outside the route
   * are left unchanged.
   */
  readonly restorePath: (path: string, called: string) => string
}

/** For a route without `rewrite`. */
export const KEEP_PATH: PathRewrite = {
  rewritePath: (path) => path,
  restorePath: (path) => path,
}

/**
 * Replaces a prefix of whole segments. `length` excludes a final slash, and a final slash in `replacement` is ignored.
 * The result is never empty. Source: Kubernetes Gateway API, HTTPPathModifier, ReplacePrefixMatch.
 */
export function replaceSegments(length: number, replacement: string): PathRewrite {
  const base = replacement.replace(/\/+$/, '')
  return {
    rewritePath: (path) => base + pathBehind(path, length) || '/',
    restorePath: (path, called) =>
      restored(path, {
        client: pathPrefix(called, length),
        target: base,
        isBelow: isBelowSegments,
      }) || '/',
  }
}

/** Replaces a literal prefix of known length. */
export function replaceText(length: number, replacement: string): PathRewrite {
  return {
    rewritePath: (path) => replacement + pathBehind(path, length),
    restorePath: (path, called) =>
      restored(path, {
        client: pathPrefix(called, length),
        target: replacement,
        isBelow: isBelowText,
      }),
  }
}

/** Replaces an exact path. */
export function replaceAll(replacement: string): PathRewrite {
  return {
    rewritePath: () => replacement,
    restorePath: (path, called) => (normalPath(path) === normalPath(replacement) ? called : path),
  }
}

/** Replaces the match of an anchored expression. */
export function replaceMatch(regex: Regex, replacement: string): PathRewrite {
  return {
    rewritePath: (path) => {
      const end = regex.endOfMatch(normalPath(path))
      return end < 0 ? path : replacement + pathBehind(path, end)
    },
    restorePath: (path, called) => {
      const end = regex.endOfMatch(normalPath(called))
      if (end < 0) return path
      return restored(path, {
        client: pathPrefix(called, end),
        target: replacement,
        isBelow: isBelowText,
      })
    },
  }
}

/** The same prefix, as the client and the target see it. */
type Prefixes = {
  readonly client: string
  readonly target: string
  readonly isBelow: (path: string, prefix: string) => boolean
}

function restored(path: string, { client, target, isBelow }: Prefixes): string {
  const normal = normalPath(path)
  const [ofClient, ofTarget] = [normalPath(client), normalPath(target)]
  if (!isBelow(normal, ofTarget)) {
    // `/back` is the folder `/back/` without its slash, mostly in cookies.
    const isFolder = `${normal}/` === ofTarget && client.endsWith('/')
    return isFolder ? client.slice(0, -1) : path
  }
  // Some targets know their public path and already use it.
  const isClients = isBelow(ofClient, ofTarget) && isBelow(normal, ofClient)
  return isClients ? path : client + pathBehind(path, ofTarget.length)
}

function pathPrefix(path: string, length: number): string {
  return path.slice(0, placeInPath(path, length))
}

function isBelowSegments(path: string, prefix: string): boolean {
  return path === prefix || path.startsWith(`${prefix}/`)
}

function isBelowText(path: string, prefix: string): boolean {
  return path.startsWith(prefix)
}

/** Removes a final slash, because `/pets/` and `/pets` are the same prefix. Returns an empty text for `/`. */
export function withoutTrailingSlash(path: string): string {
  return path.endsWith('/') ? path.slice(0, -1) : path
}

/**
 * Percent-encodes everything but visible ASCII as UTF-8 (RFC 3986 2.1), so that a text from a definition can go into a
 * request target. Unencoded, it could end the line, or turn into other characters on the wire.
 */
export function encodeRequestTarget(text: string): string {
  return text.replaceAll(/[^\x21-\x7e]+/g, (rest) =>
    Array.from(
      Buffer.from(rest),
      (byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`,
    ).join(''),
  )
}
