// Routes protect paths, but one file has several: /docs/, /docs/index, /docs/index.html, and each precompressed variant.
import { posix } from 'node:path'
import type { RequestContext } from 'raftway/plugin'
import {
  normalPath,
  matchesLeniently,
  type CompiledRoute,
  type CurrentTable,
} from 'raftway/routing'
import { SUFFIXES } from './folder.ts'
import { decodePath } from './names.ts'
import type { FilesOptions } from './options.ts'

/** A path below the root that leads to a file. `needs`: only with such options of `files`. */
type Name = { readonly path: string; readonly needs?: (options: FilesOptions) => boolean }

/** A file that a request is about to get. */
export type Access = {
  readonly options: FilesOptions
  /** Below the root. */
  readonly file: string
  /** The request did not ask for the file. */
  readonly isFallback: boolean
}

const AS_WRITTEN = { ignoresCase: false, ignoresSlash: false }

/**
 * Returns a route that protects the file under another name, with checks that the request has not passed. Null: there is none.
 *
 * A route that also matches the request does not count. With a protected `/` and a public `/about`, about.html is an exception that the
 * operator has written.
 */
export function findProtectingRoute(
  context: RequestContext,
  { options, file, isFallback }: Access,
  current: CurrentTable,
): CompiledRoute | null {
  if (!current.hasGuards) return null
  const names = listNames(posix.normalize(file))
  const [sent = ''] = context.outgoing.path.split('?', 1)
  // An API that calls this one has its own routes and paths.
  for (let each: RequestContext | null = context; each !== null; each = each.calledBy) {
    const { exchange, route } = each
    if (route === null) continue
    const toClientPath = reverseRewrite(exchange.path, sent)
    const requested = (isFallback && toClientPath(file)) || exchange.path
    const { method, host, localPort, query } = exchange
    const header = (name: string): string | undefined => exchange.header(name)
    for (const { path: name, needs } of names) {
      const path = toClientPath(name)
      if (path === null || path === exchange.path) continue
      const request = { method, host, localPort, path, query, header }
      const other = current.matchRoute(request)
      if (other === null || other === route || !current.isStricter(other, route)) continue
      const theirs = current.pluginsOf(other)?.files
      if (needs !== undefined && !needs(options) && !(theirs && needs(theirs))) continue
      const isOwnRoute = isFallback && other === current.matchRoute({ ...request, path: requested })
      if (isOwnRoute || !matchesLeniently(other, request, normalPath(requested), AS_WRITTEN))
        return other
    }
  }
  return null
}

function listNames(file: string): readonly Name[] {
  const suffix = SUFFIXES.find(([, end]) => file.endsWith(end))?.[1]
  return [file, ...(suffix === undefined ? [] : [file.slice(0, -suffix.length)])].flatMap(
    (path) => {
      const { dir, base, ext } = posix.parse(path)
      const isIndex = ({ index = 'index.html' }: FilesOptions) => [index].flat().includes(base)
      return [
        { path },
        {
          path: path.slice(0, path.length - ext.length),
          needs: ({ extensions = [] }: FilesOptions) => extensions.includes(ext.slice(1)),
        },
        { path: posix.join(dir, '/'), needs: isIndex },
        { path: dir, needs: isIndex },
      ]
    },
  )
}

/**
 * Returns a function from a path below the root to the path that a client would send for it, or to null. A client's `/static/a/b` that
 * was sent as `/www/a/b` shows that `/www` is `/static`.
 */
function reverseRewrite(received: string, sent: string): (name: string) => string | null {
  const [outer = [], inner = []] = [received, sent].map((path) =>
    path.replace(/\/$/, '').split('/'),
  )
  while (inner.length > 1 && outer.at(-1) === inner.at(-1)) {
    outer.pop()
    inner.pop()
  }
  const [start, root] = [outer.join('/'), decodePath(inner.join('/'))]
  return (name) =>
    root !== null && name.startsWith(root)
      ? start +
        encodeURI(name.slice(root.length).toWellFormed()).replaceAll(/[?#]/g, encodeURIComponent)
      : null
}
