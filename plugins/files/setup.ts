import { hash } from 'node:crypto'
import { parseAcceptEncoding } from 'raftway/http'
import {
  encodeHeaderValue,
  pluginErrorReply,
  reply,
  RequestState,
  withHeaders,
  withReason,
  type Awaitable,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { describeError, detachText } from 'raftway/util'
import { ownError } from './error-messages.ts'
import { errorCode, lookUp, reopen, type Folder, type PathLookup, type Variant } from './folder.ts'
import plugin from './plugin.ts'
import { decodePath, isHidden } from './names.ts'
import type { FilesOptions } from './options.ts'
import { findProtectingRoute } from './other-names.ts'
import { FileResponse, type ChosenFile } from './response.ts'
import { service } from './service.ts'

const NO_FILE = ownError('NOT_FOUND.file')
const NOT_A_READ = ownError('METHOD_NOT_ALLOWED.file')
const WRONG_METHOD = withHeaders(NOT_A_READ, { Allow: 'GET, HEAD' })
const ROOT_UNKNOWN = pluginErrorReply(plugin, 'FILES_ROOT_UNKNOWN')
const UNAVAILABLE = pluginErrorReply(plugin, 'FILES_UNAVAILABLE')
const FORBIDDEN = pluginErrorReply(plugin, 'FILE_FORBIDDEN')

const CHOSEN = new RequestState<ChosenFile>()

/** Undefined: a file was chosen, or the request falls through. */
type Outcome = Awaitable<Reply | undefined>

/** Finds the file in `respond`, which may wait for the disk, and sends it in `serve`, which may stream. */
export const setup: Setup<typeof plugin> = (options, host) => {
  const { api } = host

  const { root, fallthrough } = options
  const dir = host.service(service).roots.get(root)
  const site = dir === undefined ? null : new Site(dir, options, host)
  const headers = Object.entries(options.headers ?? {})
  const setHeaders = ({ response }: RequestContext): void => {
    if (response.status < 400)
      for (const [name, value] of headers) response.headers.set(name, encodeHeaderValue(value))
  }
  return {
    respond(context) {
      const { method, upgrade } = context.outgoing
      const isRead = method === 'GET' || method === 'HEAD'
      if (fallthrough === true && (!isRead || upgrade !== null)) return undefined
      if (!isRead) return WRONG_METHOD
      if (site !== null) return site.choose(context)
      const reason = `the gateway has no root "${root}": start it with --files ${root}=DIR`
      host.warn({ api, root }, reason)
      return withReason(ROOT_UNKNOWN, reason)
    },
    serve(context, forwarder) {
      const chosen = CHOSEN.get(context)
      if (chosen === undefined) return false
      if (headers.length > 0) forwarder.addResponsePhase(context, setHeaders)
      new FileResponse(context, forwarder).send(chosen)
      return true
    },
  }
}

/** Maps the requests of a route to the files of its root. */
class Site {
  readonly #folder: Folder
  readonly #root: string
  readonly #fallback: string | null
  readonly #missing: Reply | undefined
  /** Routes with the same root and options share their lookups. */
  readonly #keyStart: string
  readonly #lookups: ReturnType<typeof service.inWorker>['lookups']
  readonly #warn: PluginServices['warn']
  readonly #options: FilesOptions
  readonly #current: PluginServices['current']

  constructor(dir: string, options: FilesOptions, services: PluginServices) {
    const { root, index = 'index.html', fallback, fallthrough, precompressed = true } = options
    this.#folder = {
      dir,
      index: [index].flat(),
      extensions: options.extensions ?? [],
      precompressed,
    }
    this.#root = root
    this.#fallback = fallback === undefined ? null : fallback.replace(/^\/*/, '/')
    this.#missing = fallthrough === true ? undefined : NO_FILE
    this.#keyStart = hash('sha256', JSON.stringify(this.#folder), 'base64').slice(0, 16)
    this.#lookups = services.service(service).lookups
    this.#warn = services.warn
    this.#options = options
    this.#current = services.current
  }

  choose(context: RequestContext): Outcome {
    const outcome = this.#choose(context, 1)
    return outcome instanceof Promise ? outcome.catch((error) => this.#failure(error)) : outcome
  }

  /** `retries`: how often to start again if a large file has disappeared since its lookup. */
  #choose(context: RequestContext, retries: number): Outcome {
    const sent = withoutQuery(context.outgoing.path)
    const path = /[%\\]/.test(sent) ? decodePath(sent) : sent
    if (path === null) return this.#fallBack(context, retries)
    if (isHidden(path)) return this.#missing
    return this.#find(path, (found) => {
      if (found === null) return this.#fallBack(context, retries)
      if (found.isFolder && lacksSlash(context, path)) return redirectTo(context, '/')
      // The disk merges slashes, but routes do not. The merged path may belong to a route with other checks.
      if (path.includes('//') && context.exchange.path.includes('//'))
        return redirectTo(context, '')
      return this.#serve(context, { path, isFallback: false }, found, retries)
    })
  }

  #fallBack(context: RequestContext, retries: number): Outcome {
    const path = this.#fallback
    if (path === null) return this.#missing
    return this.#find(path, (found) =>
      found === null
        ? withReason(NO_FILE, `the root "${this.#root}" does not contain the fallback ${path}`)
        : this.#serve(context, { path, isFallback: true }, found, retries),
    )
  }

  #find(path: string, proceed: (found: PathLookup) => Outcome): Outcome {
    const key = this.#keyStart + path
    const known = this.#lookups.get(key)
    if (known !== undefined) return known instanceof Promise ? known.then(proceed) : proceed(known)
    return this.#lookups.add(key, lookUp(this.#folder, detachText(path))).then(proceed)
  }

  #serve(
    context: RequestContext,
    { path, isFallback }: { readonly path: string; readonly isFallback: boolean },
    found: NonNullable<PathLookup>,
    retries: number,
  ): Outcome {
    if (context.isOver) return undefined
    const options = this.#options
    const protectorOf = ({ path: file }: Variant) =>
      findProtectingRoute(context, { options, file, isFallback }, this.#current)
    const { plain } = found
    const other = protectorOf(plain)
    if (other !== null)
      return withReason(
        NO_FILE,
        `the route ${other.name} protects ${plain.path} under another path`,
      )
    const best = variantFor(context, found)
    const variant = best === plain || protectorOf(best) === null ? best : plain
    if (variant.body !== null) return void CHOSEN.set(context, { variant, file: null })
    return reopen(this.#folder, variant).then((opened) => {
      if (opened === null) {
        this.#lookups.delete(this.#keyStart + path)
        return retries > 0 ? this.#choose(context, retries - 1) : this.#missing
      }
      // However the request ends. `close` waits for a read in progress, and its failure loses no data.
      context.whenOver({ requestOver: () => void opened.file.handle.close().catch(() => {}) })
      return void CHOSEN.set(context, opened)
    })
  }

  #failure(error: unknown): Reply {
    const reason = describeError(error)
    if (errorCode(error) === 'EACCES') return withReason(FORBIDDEN, reason)
    // Clients choose the path, so the message of a system error would defeat the log's deduplication.
    const fields = { root: this.#root, dir: this.#folder.dir, reason: errorCode(error) ?? reason }
    this.#warn(fields, 'a folder of --files cannot be read')
    return withReason(UNAVAILABLE, `the root "${this.#root}" cannot be read: ${reason}`)
  }
}

function withoutQuery(target: string): string {
  const question = target.indexOf('?')
  return question < 0 ? target : target.slice(0, question)
}

/** Whether the client must add a slash, so that relative links in the index of a folder work. */
function lacksSlash({ exchange, route }: RequestContext, path: string): boolean {
  if (exchange.path.endsWith('/')) return false
  // `rewrite: {prefix: /}` maps both `/docs` and `/docs/` to `/`.
  const isPrefix =
    route?.traits.match !== 'exact' && route?.path.replace(/\/$/, '') === exchange.path
  return !path.endsWith('/') || isPrefix
}

/** Redirects to the path without repeated slashes, followed by `end`. */
function redirectTo({ exchange: { path, query } }: RequestContext, end: '/' | ''): Reply {
  // Browsers read `//name` and `/\name` as another host.
  const merged = path.replace(/^[/\\]+/, '/').replaceAll(/\/{2,}/g, '/')
  const location = `${merged}${end}${query === '' ? '' : `?${query}`}`
  return reply({ status: 301, headers: { Location: location } })
}

/** The variant with the highest weight in Accept-Encoding, as other plugins have left it (RFC 9110 12.5.3). */
function variantFor(
  { request }: RequestContext,
  { plain, variants }: NonNullable<PathLookup>,
): Variant {
  if (variants.length === 1) return plain
  const accepted = parseAcceptEncoding(request.headers.get('accept-encoding') ?? '')
  let best = plain
  let bestWeight = 0
  for (const variant of variants) {
    const weight = accepted.get(variant.coding ?? 'identity') ?? accepted.get('*') ?? 0
    if (weight <= bestWeight) continue
    best = variant
    bestWeight = weight
  }
  return best
}
