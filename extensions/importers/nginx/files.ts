import { hash } from 'node:crypto'
import { posix } from 'node:path'
import type { PluginSet } from '#shared/registry/schema.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { same, withoutEmpty } from '../parts/values.ts'
import { addressIn, buildRewrite, writtenValue } from './address.ts'
import { UnsupportedError } from './conditions.ts'
import type { Piece, Server } from './piece.ts'
import { responseHeaders, savings } from './headers.ts'
import { bothProtections, sizeLimit } from './protection.ts'
import type { Directive } from './read/parse.ts'
import { closest, ofLocation, setting, type Scope } from './read/scope.ts'
import type { Decision, Region } from './script.ts'
import { expand, constantText, type Evaluation } from './values.ts'
import type { HeadersOptions } from '#plugins/headers/options.ts'

/** A location without a content handler, or with `try_files` before its handler. */
type ServeDecision = Extract<Decision, { type: 'serve' }> & {
  readonly region: Region
  readonly run: Evaluation
  readonly server: Server
  readonly protection: PluginSet
  readonly hasHandler: boolean
}

type Files = Exclude<PluginSet['files'], false | undefined>

/** The route for the files that exist. */
type FilesPiece = Piece & { readonly plugins: PluginSet & { readonly files: Files } }

/** A file that cannot exist is a common idiom for jumping to another location. */
const NO_FILE = /^\/?(?:dev\/null|_*|none|non[_-]?exist[ae]nt|(?:does[_-]?)?not[_-]?exists?)$/i

/** The runs that follow an internal redirect to one file. That file is assumed to exist, which ends the chain. */
const REDIRECTED = new WeakSet<Evaluation>()

/** The blocks of `if` and `limit_except` do not inherit `try_files`. */
export function triedFiles(scope: Scope): Directive | undefined {
  const isInBlock = scope.isPart && scope.directives.length > 0
  return isInBlock ? undefined : ofLocation(scope, (name) => name === 'try_files')
}

/** Converts `root`, `alias`, `index` and `try_files`. */
export function filesPiece(serving: ServeDecision): Piece {
  const { address, hasHandler, run, scope, server } = serving
  const tried = triedFiles(scope)
  const page = closest(scope, 'error_page').find(
    ({ args }) => args.includes('404') && args.some((arg) => /^(?:@|=200$)/.test(arg)),
  )
  const { args = [], place = '' } = tried ?? page ?? {}
  const last = args.at(-1) ?? '=404'
  const [base] = closest(scope, 'root', 'alias')
  const names =
    tried?.args
      .slice(0, -1)
      .filter((name, at) => !NO_FILE.test(name) && !isRepeatedBy(name, args[at + 1])) ??
    (base === undefined ? [] : ['$uri', '$uri/'])
  const own =
    base === undefined || hasHandler || names.length === 0 ? null : existing(serving, base, names)
  if (own !== null && (last.startsWith('=') || REDIRECTED.has(run))) return own
  if (last.startsWith('@')) {
    if (own === null && names.length > 0) reportForwarded(serving, place, last)
    return followedBy(own, server.search.location(last, address, place), serving, place)
  }
  if (hasHandler)
    throw new UnsupportedError(
      place,
      'lets only requests for existing files reach the target, which no route can do',
    )
  if (own === null && (names.length > 0 || last.startsWith('='))) return { special: 'missing' }
  const next = redirected(serving, last, place)
  const fallback = own === null ? null : findSingleFile(next, own, serving, place)
  if (own === null || fallback === null) return followedBy(own, next, serving, place)
  return { ...own, plugins: { ...own.plugins, files: { ...own.plugins.files, fallback } } }
}

/** `/a$is_args$args` is the file `/a` without a query, and no file with one. So it has no effect directly before `/a`. */
function isRepeatedBy(name: string, next: string | undefined): boolean {
  return name !== next && name.replace(/(?:\$is_args|\?)\$(?:args|query_string)$/, '') === next
}

/** `names`: the files that `try_files` looks for. */
function existing(serving: ServeDecision, base: Directive, names: readonly string[]): FilesPiece {
  const { protection, run, scope, server } = serving
  const { remarks } = server
  const place = triedFiles(scope)?.place ?? base.place
  // `/public$uri` is `$uri` below the folder `public`.
  const folder =
    base.name === 'root' ? (/^(?:\/\w[\w.-]*)+(?=\$\{?uri\b)/.exec(names[0] ?? '')?.[0] ?? '') : ''
  const isBelow = names.every(
    (name) => /^[/$]/.test(name.slice(folder.length)) && name.startsWith(folder),
  )
  const { fixed, ...tried } = readNames(
    isBelow ? names.map((name) => name.slice(folder.length)) : names,
    scope,
    place,
  )
  if (fixed !== undefined && base.name === 'alias')
    throw new UnsupportedError(place, `looks for ${fixed} below an alias. Use root`)
  const { dir: top, rewrite } =
    base.name === 'root' ? convertRoot(serving, base) : convertAlias(serving, base)
  const dir = folder === '' ? top : posix.join(top, folder)
  const root = folderName(dir)
  remarks.note(
    `start gateways with --files ${root}=${dir.replace(/(?<=.)\/$/, '')}; files whose names begin with a dot are not served`,
  )
  if (names.some((name) => /\$\{?uri\}?\/./.test(name)))
    remarks.note(
      `${place}: a request for a folder without a trailing slash now gets 301 to the path with one, where nginx served the index`,
    )
  const [listing] = closest(scope, 'autoindex')
  if (listing?.args[0] === 'on') remarks.changed(listing.place, 'Raftway does not list folders')
  const isPrecompressed = ['gzip', 'brotli', 'zstd'].some((coding) =>
    /^(?:on|always)$/.test(setting(scope, `${coding}_static`) ?? ''),
  )
  const isOneFile = fixed !== undefined && names.length === 1
  const files = {
    root,
    ...withoutEmpty({ extensions: tried.extensions }),
    ...(fixed !== undefined && !isOneFile && { fallback: fixed }),
    ...(!isPrecompressed && { precompressed: false }),
  }
  const { compress } = savings(scope, run, remarks)
  const headers = responseHeaders(scope, run, remarks)
  const plugins = {
    ...protection,
    ...sizeLimit(scope),
    ...withoutEmpty({ headers, compress }),
    files,
  }
  const piece = { ...(isOneFile ? { rewrite: { to: fixed } } : rewrite && { rewrite }), plugins }
  const index = tried.index.filter((name) => isStaticIndex(name, piece, serving, place))
  if (isOneFile || same(index, ['index.html'])) return piece
  return { ...piece, plugins: { ...plugins, files: { ...files, index } } }
}

/** Reads the list of `try_files`. Throws Unsupported unless it is `$uri`, its extensions, its index and a fixed file, in this order. */
function readNames(
  names: readonly string[],
  scope: Scope,
  place: string,
): { readonly extensions: string[]; readonly index: string[]; readonly fixed: string | undefined } {
  const list = names.map((name) => `${name.replace('${uri}', '$uri')} `).join('')
  if (!/^(?:\$uri (?:\$uri(?:\.\w+|\/|\/\w[\w.-]*) )*)?(?:\/\w[\w./-]* )?$/.test(list))
    throw new UnsupportedError(
      place,
      'looks for files other than $uri, $uri.EXTENSION, $uri/ and one fixed file',
    )
  const given = closest(scope, 'index').flatMap(({ args }) => args)
  const index = [...list.matchAll(/\$uri\/(\S*)/g)].flatMap(
    ([, name]) => name || (given.length > 0 ? given : 'index.html'),
  )
  return {
    extensions: list.match(/(?<=\$uri\.)\w+/g) ?? [],
    index: [...new Set(index)],
    fixed: /(?:^| )(\/\S+) $/.exec(list)?.[1],
  }
}

/** nginx looks for another location for an index. If that one runs index.php, we must not serve its source. */
function isStaticIndex(
  name: string,
  own: FilesPiece,
  serving: ServeDecision,
  place: string,
): boolean {
  const { region, run, scope, server } = serving
  const at = closest(scope, 'index')[0]?.place ?? place
  const folder = region.type === 'matching' ? null : region.text.replace(/\/?$/, '/')
  const isName = /^\w[\w.-]*$/.test(name)
  // These paths are files.
  if (
    REDIRECTED.has(run) ||
    (region.type === 'exact' && !region.text.endsWith('/')) ||
    folder === null
  )
    return isName && /\.html?$/.test(name)
  const guarded = guardedIndex(folder, name, server)
  if (guarded !== undefined) {
    server.remarks.lost(
      at,
      `${guarded} has its own checks, so folders do not get the index ${name}`,
    )
    return false
  }
  const next = isName ? redirected(serving, folder + name, at) : {}
  if (next.plugins?.files !== undefined && findSingleFile(next, own, serving, at) !== null)
    return true
  server.remarks.lost(at, `another location handles the index ${name}, so folders do not get it`)
  return false
}

/** Returns the path of a subfolder's index that an exact location protects. A request for the subfolder would bypass its checks. */
function guardedIndex(folder: string, name: string, { search }: Server): string | undefined {
  return search.locations.find(
    ({ kind, scope, text }) =>
      kind === 'exact' &&
      text.startsWith(folder) &&
      text.slice(folder.length).endsWith(`/${name}`) &&
      search.find(text.slice(0, -name.length)) === search.find(folder) &&
      scope.directives.some(
        (each) => /^(?:auth_request|auth_basic|deny)$/.test(each.name) && each.args[0] !== 'off',
      ),
  )?.text
}

/** Follows an internal redirect. */
function redirected({ captured, run, server }: ServeDecision, uri: string, place: string): Piece {
  const isOutermost = !REDIRECTED.has(run)
  REDIRECTED.add(run)
  try {
    return server.search.again(addressIn(uri, captured, false), place)
  } finally {
    if (isOutermost) REDIRECTED.delete(run)
  }
}

/** Returns the one file that `next` serves, if the route `own` can serve it just as well. */
function findSingleFile(
  next: Piece,
  own: FilesPiece,
  { server }: ServeDecision,
  place: string,
): string | null {
  const { files, headers } = next.plugins ?? {}
  const path = next.rewrite?.to
  if (!files || files.root !== own.plugins.files.root || path === undefined) return null
  if (/[$?{]|\/$/.test(path) || addsChecks(next, own)) return null
  if (!same(headers, own.plugins.headers))
    server.remarks.changed(
      place,
      `${path} gets the headers of this location, unless it is requested by name`,
    )
  return path
}

/** Whether `next` checks something that `own` does not. */
function addsChecks(next: Piece, own: FilesPiece): boolean {
  const others = ['files', 'headers', 'compress', 'cache', 'size-limit', 'buffer']
  const known: Readonly<Record<string, unknown>> = own.plugins
  return Object.entries(next.plugins ?? {}).some(
    ([name, options]) => !others.includes(name) && !same(options, known[name]),
  )
}

/** Combines the files that exist with the location that gets all other requests. */
function followedBy(
  own: FilesPiece | null,
  next: Piece,
  serving: ServeDecision,
  place: string,
): Piece {
  const { protection, scope, server } = serving
  if (next.special === 'missing') return own ?? next
  if (next.special !== undefined) return next
  // nginx checks the size in the first location only.
  const { 'size-limit': _, ...inner } = next.plugins ?? {}
  const plugins = { ...bothProtections(protection, inner, place), ...sizeLimit(scope) }
  if (own === null) return { ...next, plugins }
  if (own.plugins.files.fallback !== undefined) return own
  const isSameRoute =
    next.upstream !== undefined && same(next.rewrite, own.rewrite) && !addsChecks(next, own)
  if (!isSameRoute && own.rewrite !== undefined) {
    reportForwarded(serving, place, 'the next location')
    return { ...next, plugins }
  }
  // The headers of files, such as `expires 1y`, must not reach the responses of the application, nor the other way round.
  const { headers = {}, ...rest } = own.plugins
  const { request: __, ...ofNext } = inner.headers || {}
  const isShared = same(headers, ofNext)
  const isOneRoute = isSameRoute && (isShared || same(ofNext, {}) || own.rewrite !== undefined)
  const fixed = isOneRoute && isShared ? {} : fixedHeaders(headers || {}, serving, place)
  const files = { ...own.plugins.files, fallthrough: true, ...withoutEmpty({ headers: fixed }) }
  if (isOneRoute && !isShared && !same(ofNext, {}))
    server.remarks.changed(place, 'files also get the response headers of the next location')
  if (isOneRoute)
    return { ...next, plugins: { ...withoutEmpty({ compress: rest.compress }), ...plugins, files } }
  // Requests have passed the checks that both locations share.
  const known: Readonly<Record<string, unknown>> = protection
  const left = Object.entries(inner).filter(([name, options]) => !same(options, known[name]))
  const value = { ...next, plugins: Object.fromEntries(left) }
  return { plugins: { ...rest, files }, nested: [{ spot: { path: '/' }, value }] }
}

/** Returns the added headers that do not depend on the request, and reports the others. */
function fixedHeaders(
  { response, success }: HeadersOptions,
  { server }: ServeDecision,
  place: string,
): Record<string, string> {
  const fixed: Record<string, string> = {}
  for (const [name, value] of [success?.set, success?.add, response?.add].flatMap((each) =>
    Object.entries(each ?? {}),
  )) {
    if (value.includes('{{')) server.remarks.changed(place, `files lose the header ${name}`)
    else fixed[name] = name in fixed ? `${fixed[name]}, ${value}` : value
  }
  return fixed
}

function reportForwarded({ server }: ServeDecision, place: string, to: string): void {
  server.remarks.changed(
    place,
    `these files cannot be served, so ${to} also gets the requests for files that exist`,
  )
}

/** The folder to serve, and the rewrite that turns a request's path into one below it. */
type FolderMapping = { readonly dir: string; readonly rewrite: Piece['rewrite'] }

function convertRoot(
  { address, run }: ServeDecision,
  { args: [text = ''], place }: Directive,
): FolderMapping {
  const dir = constantText(expand(text, run, place), run.known)
  if (dir === null) throw new UnsupportedError(place, 'has a folder that depends on the request')
  // Files ignore the query.
  const path = address === null ? null : { ...address, query: [], keepsQuery: true }
  return { dir, rewrite: path === null ? undefined : buildRewrite(path, run.known, place) }
}

/** An alias replaces the path of its location. In a regular expression's location, it is the whole path of the file. */
function convertAlias(
  { address, captured, region, run, scope }: ServeDecision,
  alias: Directive,
): FolderMapping {
  const { place } = alias
  const value = expand(alias.args[0] ?? '', run, place)
  const text = constantText(value, run.known) ?? writtenValue(value)
  const [, parent = '', name = ''] = /^([^$]*\/)(.*)$/.exec(text) ?? []
  const { args = [] } = locationWith(alias, scope) ?? {}
  const start = args.at(-1)?.replace(/^(?:=|\^~)/, '') ?? ''
  const isExpression = args[0]?.startsWith('~') === true
  if (isExpression && parent !== '' && address === null)
    return {
      dir: parent,
      rewrite: buildRewrite(addressIn(`/${name}`, captured, true), run.known, place),
    }
  if (text.includes('$') || !start.startsWith('/') || parent === '')
    throw new UnsupportedError(place, 'has a folder that depends on the request')
  const isFile =
    !start.endsWith('/') &&
    name !== '' &&
    (args[0]?.startsWith('=') === true || /\.\w+$/.test(start))
  const [dir, to] = isFile ? [parent, `/${name}`] : [text, '/']
  if (address !== null || region.type === 'exact') {
    const path =
      address === null
        ? region.type === 'exact'
          ? region.text
          : null
        : constantText(address.path, run.known)
    if (path?.startsWith(start) !== true)
      throw new UnsupportedError(place, 'follows a rewrite. Use root')
    return { dir, rewrite: { to: posix.join(to, path.slice(start.length)) } }
  }
  if (region.type === 'below' && region.text === start && start.endsWith('/'))
    return { dir, rewrite: { prefix: to } }
  if (start === '/') return { dir, rewrite: undefined }
  // With `location /files`, `/filesprivate` must not lead to `private` in the folder.
  const end = start.endsWith('/') ? '' : isFile ? '$' : '(?:/|$)'
  return { dir, rewrite: { regex: `^${quoteRegex(start)}${end}`, to } }
}

/** Nested locations inherit an alias, which still replaces the path of its own location. */
function locationWith(alias: Directive, scope: Scope | null): Directive | undefined {
  if (scope === null) return undefined
  return (
    scope.directives.find(({ block }) => block?.includes(alias)) ?? locationWith(alias, scope.outer)
  )
}

/** `/var/www/shop` becomes `var-www-shop`. A hash separates folders that could get the same name. */
function folderName(dir: string): string {
  const path = dir.replace(/\/+$/, '')
  const name = path.replaceAll(/[^\w.]+/g, '-').replace(/^[-_.]+/, '')
  if (/^(?:\/[a-z\d][\w.]*)+$/i.test(path) && name.length <= 63) return name
  return `${name.slice(0, 56) || 'root'}-${hash('sha256', path).slice(0, 6)}`
}
