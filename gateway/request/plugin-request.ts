import { FIELD, fieldIdOfName } from '../http/http1/field-names.ts'
import { fieldSeparator } from '#shared/text/cookies.ts'
import {
  createView,
  findValue,
  fromLines,
  lowerCased,
  type HeaderStore,
  type HttpHeaders,
  type ReadonlyHeaders,
} from '../http/headers.ts'
import { requestedHost } from '../http/host.ts'
import { without } from '../http/hop-by-hop.ts'
import type { Exchange, HttpExchange } from '../http/exchange.ts'
import { ADDED, rewriteRequest } from './forward/rewrite-request.ts'
import { assignRequestId } from './request-id.ts'

/** What the gateway keeps about the headers of a request. */
export type RequestHeaderState = {
  /** All header lines for the target, each with its CRLF. Null until they are derived, after the phase `requestHead`. */
  requestLines: string | null
  /** The request header lines that plugins have added. */
  addedLines: string
  /** Lower-case names of the client's headers that are not forwarded. Null: all are forwarded. */
  requestDropped: readonly string[] | null
  /** The request headers have been sent, or never will be. */
  isRequestFinal: boolean
}

/** The part of the request context that the headers depend on. */
type Owner = {
  readonly exchange: Exchange
  readonly internal: RequestHeaderState & {
    readonly isOver: boolean
    readonly exchange: HttpExchange
  }
  readonly outgoing: { readonly bodyLength: number | null }
  readonly isOver: boolean
  requestId: string | null
}

/** The request, as `context.request`. */
export class PluginRequest {
  readonly #context: Owner
  #headers: HttpHeaders | null = null
  #receivedHeaders: ReadonlyHeaders | null = null

  constructor(context: Owner) {
    this.#context = context
  }

  /** The method that the client sent. */
  get method(): string {
    return this.#context.exchange.method
  }

  /** The host that the client sent, in lower case and without a port. */
  get host(): string {
    return requestedHost(this.#context.exchange)
  }

  /** The path that the client sent, without the query. It is not decoded. */
  get path(): string {
    return this.#context.exchange.path
  }

  /** The query that the client sent, without the `?`. Empty: none. Parse it with `URLSearchParams`. */
  get query(): string {
    return this.#context.exchange.query
  }

  /** The IP address of the client, as trusted proxies report it. */
  get clientAddress(): string {
    return this.#context.exchange.clientAddress
  }

  /**
   * The headers as they will reach the target, with all edits so far. An edit throws once they have been sent. `get` also returns Host
   * and Content-Length, which iteration omits because the gateway writes them for each attempt. Removing or replacing a header also
   * removes the client's other spellings of it, such as `X_User` for `X-User`.
   */
  get headers(): HttpHeaders {
    return (this.#headers ??= createView(new OutgoingStore(this.#context)))
  }

  /** The headers that the client sent, without forged identity headers and private cookies. Empty once the request has ended. */
  get receivedHeaders(): ReadonlyHeaders {
    return (this.#receivedHeaders ??= createView(new ReceivedStore(this.#context)))
  }

  /** The part of `headers` that plugins have added so far. */
  get addedHeaders(): ReadonlyHeaders {
    return fromLines(this.#context.internal.addedLines)
  }

  /** The lower-case names for which the client's headers are not forwarded. */
  get removedNames(): readonly string[] {
    return this.#context.internal.requestDropped ?? NO_NAMES
  }

  /** Removes the client's headers of these names from `headers`, such as a credential. Values that plugins have added stay. */
  removeReceived(names: readonly string[]): void {
    const context = this.#context
    const { internal } = context
    const keys = lowerCased(names)
    assertEditable(context)
    dropFields(context, keys)
    if (internal.requestLines === null) return
    internal.requestLines =
      without(internal.requestLines, withSpellings(context, keys)) +
      fromLines(internal.addedLines).pick(keys).serialize()
  }
}

const NO_NAMES: readonly string[] = []
/** No other name can be taken for one of these. */
const USUAL_NAME = /^[a-z\d-]+$/

/** Edits are noted as changes to the client's headers. Once the gateway has derived the lines for the target, they change those too. */
class OutgoingStore implements HeaderStore {
  readonly #context: Owner

  constructor(context: Owner) {
    this.#context = context
  }

  lines(): string {
    const context = this.#context
    const { requestLines, requestDropped, addedLines, isOver } = context.internal
    if (requestLines !== null || isOver) return requestLines ?? addedLines
    const ids = { next: () => assignRequestId(context) }
    return rewriteRequest(context.internal.exchange, ids, requestDropped).lines + addedLines
  }

  get(name: string): string | undefined {
    const { exchange, internal, outgoing } = this.#context
    if (name === 'host') return exchange.authority
    if (name === 'content-length')
      return outgoing.bodyLength ? String(outgoing.bodyLength) : undefined
    if (internal.requestLines !== null || internal.isOver || !isForwardedAsReceived(name))
      return findValue(this.lines(), name)
    const received = internal.requestDropped?.includes(name) ? undefined : exchange.header(name)
    const added = findValue(internal.addedLines, name)
    if (received === undefined || added === undefined) return received ?? added
    return received + fieldSeparator(name) + added
  }

  add(lines: string): void {
    const { internal } = this.#context
    assertEditable(this.#context)
    internal.addedLines += lines
    if (internal.requestLines !== null) internal.requestLines += lines
  }

  remove(names: readonly string[]): void {
    const context = this.#context
    const { internal } = context
    assertEditable(context)
    dropFields(context, names)
    internal.addedLines = without(internal.addedLines, names)
    if (internal.requestLines !== null)
      internal.requestLines = without(internal.requestLines, withSpellings(context, names))
  }
}

/** After the end of a request, the connection reuses its fields for the next one, which may be another client's. */
class ReceivedStore implements HeaderStore {
  readonly #context: Owner

  constructor(context: Owner) {
    this.#context = context
  }

  lines(): string {
    const { internal, isOver } = this.#context
    const { fields } = internal.exchange
    return isOver ? '' : fields.lines(0, fields.count)
  }

  get(name: string): string | undefined {
    const { exchange, isOver } = this.#context
    return isOver ? undefined : exchange.header(name)
  }
}

function isForwardedAsReceived(name: string): boolean {
  return fieldIdOfName(name) === FIELD.OTHER && !ADDED.has(name) && USUAL_NAME.test(name)
}

/** Adds the spellings in which the client has sent these headers. */
function withSpellings({ internal }: Owner, names: readonly string[]) {
  const { fields } = internal.exchange
  const all = [...names]
  for (let at = 0; at < fields.count; at++)
    if (fields.isNamed(at, names)) all.push(fields.nameAt(at).toLowerCase())
  return all
}

/** An edit after the client has disconnected does not throw, because a plugin that waits cannot prevent it. */
function assertEditable({ internal }: Owner): void {
  if (!internal.isRequestFinal) return
  throw new TypeError(
    'the request headers can no longer be changed: edit them before the request is forwarded, for example in the phase `request`',
  )
}

/** Removes the client's headers, before the lines for the target are derived. `names` are in lower case. Use a constant list: the result is cached by it. */
export function dropFields(context: Owner, names: readonly string[]): void {
  const { requestDropped: before } = context.internal
  if (before === null) {
    context.internal.requestDropped = names
    return
  }
  // Most requests to a route drop the same lists in the same order, so the joined list is cached.
  let known = JOINED.get(before)
  if (known === undefined || known.names !== names) {
    known = { names, joined: [...before, ...names] }
    JOINED.set(before, known)
  }
  context.internal.requestDropped = known.joined
}

type JoinedNames = { readonly names: readonly string[]; readonly joined: readonly string[] }

/** By first list: the last second list, and both joined. */
const JOINED = new WeakMap<readonly string[], JoinedNames>()
