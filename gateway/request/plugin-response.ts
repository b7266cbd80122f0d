import type { Fields } from '../http/http1/fields.ts'
import { fieldSeparator } from '#shared/text/cookies.ts'
import {
  createView,
  findValue,
  fromLines,
  fromReceivedLines,
  NO_HEADERS,
  type HeaderStore,
  type HttpHeaders,
  type ReadonlyHeaders,
} from '../http/headers.ts'
import { without } from '../http/hop-by-hop.ts'

/** What the gateway keeps about the headers of a response. */
export type ResponseHeaderState = {
  /** The headers of the target or of a reply. Null: there are none yet, or no plugin can read them. */
  received: ReadonlyHeaders | null
  /** Header lines to add to the response. The gateway's own replies get them too. */
  responseLines: string
  /** Lower-case names of the target's headers that the client does not get. Null: it gets all. */
  responseDropped: readonly string[] | null
  /** Set-Cookie lines that renew a session. See `addSessionCookies`. */
  cookieLines: string
  /** The header lines of the response after the phase `response`. Null: they can still be edited. */
  sentLines: string | null
  /** `responseDropped` after that phase. It applies to trailers too. */
  trailersDropped: readonly string[] | null
}

/** The response for the client, as `context.response`. */
export class PluginResponse {
  /** The status for the client. 0: none yet, or the client has disconnected. To send another one, return a reply. */
  status = 0
  /** Body bytes sent. */
  bytes = 0
  /** An internal API has made the response depend on a credential, a header or the client's address. */
  isPersonal = false
  /** The client waits for each piece, so the response must not be stored or held back. */
  isLive = false
  readonly #internal: ResponseHeaderState
  #headers: HttpHeaders | null = null

  constructor(internal: ResponseHeaderState) {
    this.#internal = internal
  }

  /**
   * The headers for the client, with all edits so far. Edits before there is a response apply to whichever one is sent, including an
   * error of the gateway. After the phase `response`, an edit throws.
   */
  get headers(): HttpHeaders {
    return (this.#headers ??= createView(new ResponseStore(this.#internal)))
  }

  /** The headers of the target, or of the reply in its place, without edits. Empty before there is a response. */
  get receivedHeaders(): ReadonlyHeaders {
    const { received } = this.#internal
    return received ?? NO_HEADERS
  }

  /** The part of `headers` that plugins have added so far. */
  get addedHeaders(): ReadonlyHeaders {
    return fromLines(this.#internal.responseLines)
  }
}

/** Returns the headers of a head that has just been read. They stay valid when the connection reuses the fields. */
export function fromFields(fields: Fields): ReadonlyHeaders {
  return fromReceivedLines(fields.lines(0, fields.count))
}

/** Applies the edits that plugins have made so far to the header lines of a response. */
export function withResponseEdits(internal: ResponseHeaderState, lines: string): string {
  const { responseDropped, responseLines } = internal
  return (responseDropped === null ? lines : without(lines, responseDropped)) + responseLines
}

class ResponseStore implements HeaderStore {
  readonly #internal: ResponseHeaderState

  constructor(internal: ResponseHeaderState) {
    this.#internal = internal
  }

  lines(): string {
    const internal = this.#internal
    return internal.sentLines ?? withResponseEdits(internal, internal.received?.serialize() ?? '')
  }

  get(name: string): string | undefined {
    const { received, responseDropped, responseLines, sentLines } = this.#internal
    if (sentLines !== null) return findValue(sentLines, name)
    const given = responseDropped?.includes(name) ? undefined : (received?.get(name) ?? undefined)
    const added = findValue(responseLines, name)
    if (given === undefined || added === undefined) return given ?? added
    return given + fieldSeparator(name) + added
  }

  add(lines: string): void {
    this.#assertEditable()
    this.#internal.responseLines += lines
  }

  remove(names: readonly string[]): void {
    this.#assertEditable()
    const internal = this.#internal
    const { responseDropped } = internal
    internal.responseDropped = responseDropped === null ? names : [...responseDropped, ...names]
    internal.responseLines = without(internal.responseLines, names)
  }

  #assertEditable(): void {
    if (this.#internal.sentLines === null) return
    throw new TypeError(
      'the response headers can no longer be changed: edit them in the phase `response`, or return a reply with other headers',
    )
  }
}
