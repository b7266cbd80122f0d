import { createHash, createHmac, randomUUID } from 'node:crypto'
import { Placeholders } from 'raftway/callers'
import { SCRIPT_FETCHES_MAX, SCRIPT_LOG_CHARS_MAX, SCRIPT_LOG_LINES_MAX } from './bounds.ts'
import type { ScriptCall, ScriptRequest } from './protocol.ts'
import { fieldFault } from './read-output.ts'
import type { HostResult, ScriptBody } from './sandbox.ts'

const ALGORITHMS = ['sha256', 'sha384', 'sha512', 'sha1', 'md5']
const ENCODINGS = ['hex', 'base64', 'base64url'] as const
const METHOD = /^[A-Z]{1,32}$/

/** `http://login/token?a=b`: the host is the name of an Upstream. */
const URL_PARTS = /^https?:\/\/(?<upstream>[^/?#@]+)(?<path>[/?][^#]*)?(?:#.*)?$/is

/** A request as the prelude writes it. */
type FetchText = Pick<ScriptRequest, 'id' | 'method' | 'headers'> & { readonly url: string }

/** The effects of a call outside the sandbox. */
export type CallEffects = {
  readonly fetch: (request: ScriptRequest) => void
  readonly log: (level: string, text: string) => void
}

/** Handles the prelude's host calls during one script call. */
export class CallHost {
  /** A script gets placeholders, so it cannot log a Secret, return it to a client, or send it in another form. */
  readonly secrets = new Placeholders()
  readonly #values: Readonly<Record<string, string>>
  readonly #shared: readonly string[]
  /**
   * Placeholders by the call that returned them, so that equal calls compare equal in a script. Not by their values:
   * `btoa(key + guess) === btoa(guess + key)` would then test a guess.
   */
  readonly #known = new Map<string, string>()
  readonly #effects: CallEffects
  #fetches = 0
  #lines = 0
  /** The call's fetches in flight. */
  openFetches = 0

  constructor(
    { secrets, shared = [] }: Pick<ScriptCall, 'secrets' | 'shared'>,
    effects: CallEffects,
  ) {
    this.#values = secrets
    this.#shared = shared
    this.#effects = effects
  }

  readonly answer = (what: string, values: readonly ScriptBody[]): HostResult => {
    switch (what) {
      case 'field':
        return errorResult(fieldFault(toText(values[0])))
      case 'secret':
        return this.#secret(toText(values[0]))
      case 'btoa':
        return this.#base64(toText(values[0]))
      case 'hash':
      case 'hmac':
        return this.#digest(what, values)
      case 'uuid':
        return { text: randomUUID() }
      case 'log':
        this.#log(toText(values[0]), toText(values[1]))
        return undefined
      case 'fetch':
        return this.#fetch(toText(values[0]), values[1] ?? null)
      default:
        return { error: `there is no ${what}` }
    }
  }

  #log(level: string, text: string): void {
    this.#lines += 1
    if (this.#lines > SCRIPT_LOG_LINES_MAX) return
    // Substitute names first: truncation could leave an unrecognizable fragment of a value.
    this.#effects.log(level, this.secrets.named(text).slice(0, SCRIPT_LOG_CHARS_MAX))
  }

  #secret(name: string): HostResult {
    const text = Object.hasOwn(this.#values, name) ? this.#values[name] : undefined
    if (text !== undefined)
      return { text: this.#createPlaceholder(`secret ${name}`, { text, names: [name] }) }
    return {
      error: `the script does not reference the Secret "${name}": write secret('NAME') with the name as plain text`,
    }
  }

  /** Returns undefined for text without Secrets, which the sandbox encodes itself. */
  #base64(text: string): HostResult {
    const names = new Set(this.secrets.findIn(text).flatMap(([, value]) => value.names))
    if (names.size === 0) return undefined
    const encoded = Buffer.from(this.secrets.open(text)).toString('base64')
    return { text: this.#createPlaceholder(`btoa ${text}`, { text: encoded, names: [...names] }) }
  }

  #createPlaceholder(key: string, value: Parameters<Placeholders['add']>[0]): string {
    const placeholder = this.#known.get(key) ?? this.secrets.add(value)
    this.#known.set(key, placeholder)
    return placeholder
  }

  #digest(
    what: 'hash' | 'hmac',
    [algorithm, encoding, data, key]: readonly ScriptBody[],
  ): HostResult {
    const known = ALGORITHMS.find((each) => each === algorithm)
    const written = ENCODINGS.find((each) => each === encoding)
    if (known === undefined) return { error: `${what}: use one of ${ALGORITHMS.join(', ')}` }
    if (written === undefined) return { error: `${what}: use one of ${ENCODINGS.join(', ')}` }
    if (data === null || data === undefined) return { error: `${what}: there is no text to read` }
    if (what === 'hmac' && !key) return { error: 'hmac: there is no key' }
    const shared = [toText(key), toText(data)]
      .flatMap((text) => this.secrets.findIn(text))
      .flatMap(([, { names }]) => names)
      .find((name) => this.#shared.includes(name))
    if (shared !== undefined)
      return {
        error: `${what}: the Secret "${shared}" belongs to another team, so you may only have it sent to its \`hosts\`. Use one of your own`,
      }
    const digest = what === 'hash' ? createHash(known) : createHmac(known, this.#opened(key ?? ''))
    return { text: digest.update(this.#opened(data)).digest(written) }
  }

  #opened(value: string | Uint8Array): string | Uint8Array {
    return typeof value === 'string' ? this.secrets.open(value) : value
  }

  #fetch(text: string, body: ScriptBody): HostResult {
    this.#fetches += 1
    if (this.#fetches > SCRIPT_FETCHES_MAX) {
      return { error: `fetch: one call may fetch ${SCRIPT_FETCHES_MAX} times` }
    }
    const request = JSON.parse(text) as FetchText // The prelude produces this format.
    const { upstream, path = '/' } = URL_PARTS.exec(request.url)?.groups ?? {}
    if (upstream === undefined || this.secrets.has(upstream)) {
      return { error: `fetch: "${request.url}" is not a URL such as http://UPSTREAM/path` }
    }
    const fault = request.headers.map(([name]) => fieldFault(name)).find((each) => each !== null)
    if (fault !== undefined) return errorResult(fault)
    if (!METHOD.test(request.method)) return { error: `fetch: "${request.method}" is not a method` }
    // It must not contain anything that could end the request line.
    const target = encodeURI(path.toWellFormed()).replaceAll('%25', '%')
    const found = this.secrets.findIn(typeof body === 'string' ? `${text} ${body}` : text)
    this.openFetches += 1
    this.#effects.fetch({
      id: request.id,
      method: request.method,
      upstream,
      path: target.startsWith('?') ? `/${target}` : target,
      headers: request.headers,
      body,
      secrets: [...new Map(found)],
    })
    return undefined
  }
}

function errorResult(fault: string | null): HostResult {
  return fault === null ? undefined : { error: fault }
}

/** Other values are not converted to text, because that could be slow. */
function toText(value: ScriptBody | undefined): string {
  return typeof value === 'string' ? value : ''
}
