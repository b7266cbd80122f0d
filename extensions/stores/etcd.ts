import { setTimeout as sleep } from 'node:timers/promises'
import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import { closePool, httpRequest, type HttpCall } from '#shared/net/http-client.ts'
import { asObject, tryParseJson, type JsonObject } from '#shared/text/json.ts'
import { HEAD, StoreRefusal, type Store, type Write } from './store.ts'

/** How long a member may take to respond. Then the next one is asked. */
const CALL_MS_MAX = 4_000
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024
/** A watch is replaced after this time, in case its connection has died silently. */
const WATCH_MS_MAX = 240_000
const WATCH_RETRY_MS_MIN = 100
const WATCH_RETRY_MS_MAX = 5_000

/** Messages of etcd, and what to do about them. Its status codes are too coarse. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/user name is empty/, 'add USER:PASSWORD@ to the URL'],
  [/permission denied/, 'grant the user access to the keys below /PREFIX/'],
  [/space exceeded/, 'compact and defragment etcd, then run "etcdctl alarm disarm"'],
  [
    /^(404 page n|Not Found)/i,
    'specify the members themselves, because the gRPC proxy of etcd has no JSON API',
  ],
  [/CommonName/, 'use a client certificate without a common name, and a password'],
]
/** Refusals that another member, or a later attempt, may not repeat. */
const TRANSIENT = /too many requests|not supported for learner/
const DENIED = /authentication failed|user name is empty|permission denied|auth token|CommonName/

/** How to reach etcd. It contains a password: never log it. */
export type EtcdLocation = {
  /** `HOST:PORT` of some members. */
  readonly hosts: readonly string[]
  /** Without slashes at its ends. */
  readonly prefix: string
  readonly login: { readonly name: string; readonly password: string } | null
  /** Called for each connection, so renewed certificates need no restart. Null without TLS. */
  readonly readTls: NonNullable<HttpCall['tls']> | null
}

/**
 * The keys `/PREFIX/NAME` in etcd, through its JSON API. It stays with one member until that fails. Reads are linearizable, so
 * a member that is cut off fails instead of returning old values.
 */
export class EtcdStore implements Store {
  readonly url: string
  readonly #location: EtcdLocation
  readonly #closing = new AbortController()
  /** Counts the changes of member. */
  #at = 0
  /** Null: not logged in. Empty: etcd needs no token. */
  #token: string | null = null
  #watch: AbortController | null = null

  constructor(location: EtcdLocation) {
    const { readTls, hosts, prefix } = location
    this.url = `etcd${readTls === null ? '' : 's'}://${hosts.join(',')}/${prefix}`
    this.#location = location
  }

  async get(name: string): Promise<Buffer | null> {
    const [entry] = readEntries(await this.#call('kv/range', { key: this.#key(name) }))
    return entry === undefined ? null : decodeBase64(entry['value'])
  }

  async list(): Promise<readonly string[]> {
    const start = `/${this.#location.prefix}/`
    // "0" is the character after "/".
    const range = { key: btoa(start), range_end: btoa(`${start.slice(0, -1)}0`), keys_only: true }
    const entries = readEntries(await this.#call('kv/range', range))
    return entries.map(({ key }) => decodeBase64(key).toString().slice(start.length))
  }

  async write({ ifHead, put, deletes = [] }: Write): Promise<boolean> {
    // Comparing the value of an absent key always fails.
    const guard =
      ifHead === null
        ? { target: 'CREATE', create_revision: '0' }
        : { target: 'VALUE', value: ifHead.toString('base64') }
    const success: object[] = deletes.map((name) => ({
      request_delete_range: { key: this.#key(name) },
    }))
    if (put !== undefined)
      success.push({
        request_put: { key: this.#key(put.name), value: put.value.toString('base64') },
      })
    const compare = [{ key: this.#key(HEAD), result: 'EQUAL', ...guard }]
    // etcd omits members that are false.
    return (await this.#call('kv/txn', { compare, success }))['succeeded'] === true
  }

  watch(onChange: () => void): void {
    // It handles its own failures.
    void this.#keepWatching(onChange)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#watch?.abort()
    await closePool(this)
  }

  /** A watch always starts at the current revision. Its first message triggers a read, which covers the time without a watch. */
  async #keepWatching(onChange: () => void): Promise<void> {
    const { signal } = this.#closing
    for (let failures = 0; !signal.aborted; failures++) {
      this.#watch = new AbortController()
      let rest = ''
      const onData = (bytes: Buffer): void => {
        const lines = (rest + bytes.toString('latin1')).split('\n')
        rest = lines.pop() ?? ''
        for (const line of lines) {
          const { result } = asObject(tryParseJson(line))
          // After an error or a cancellation, the stream may stay open.
          if (result === undefined || asObject(result)['canceled'] === true) throw new Error(line)
          failures = 0
          onChange()
        }
      }
      const request = this.#request('watch', { create_request: { key: this.#key(HEAD) } })
      const watch = { ...request, signal: this.#watch.signal, timeoutMs: WATCH_MS_MAX, onData }
      await httpRequest(watch).catch(() => {})
      // A read moves to another member or logs in again, and reports what fails.
      onChange()
      const pauseMs = backoffMs(failures, WATCH_RETRY_MS_MIN, WATCH_RETRY_MS_MAX)
      await sleep(withJitter(pauseMs, Math.random()), null, { signal }).catch(() => {})
    }
  }

  /** Asks each member at most once. Repeating a write is safe because of its guard. */
  async #call(path: string, body: object): Promise<JsonObject> {
    const failures: string[] = []
    for (const _ of this.#location.hosts) {
      const host = this.#host
      try {
        return await this.#callAsUser(path, body)
      } catch (error) {
        if (error instanceof StoreRefusal || this.#closing.signal.aborted) throw error
        failures.push(`${host}: ${describeError(error)}`)
        this.#at += 1
        this.#watch?.abort()
      }
    }
    throw new Error(failures.join('; '))
  }

  async #callAsUser(path: string, body: object): Promise<JsonObject> {
    const { login } = this.#location
    if (login === null) return await this.#post(path, body)
    try {
      if (this.#token !== null) return await this.#post(path, body)
    } catch (error) {
      // A token expires, and does not survive a restart or a change of roles.
      if (!(error instanceof StoreRefusal)) throw error
    }
    this.#token = null
    const { token } = await this.#post('auth/authenticate', login).catch((error: unknown) => {
      if (describeError(error).includes('authentication is not enabled')) return { token: '' }
      throw error
    })
    this.#token = String(token)
    return await this.#post(path, body)
  }

  async #post(path: string, body: object): Promise<JsonObject> {
    const { status, text } = await httpRequest({
      ...this.#request(path, body),
      pool: this,
      signal: this.#closing.signal,
      timeoutMs: CALL_MS_MAX,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
    const response = asObject(tryParseJson(text))
    if (status === 200 && 'header' in response) return response
    const { message: given = `not a response of etcd: ${status} ${text.slice(0, 200)}` } = response
    const reason = String(given).trim()
    if (status >= 500 || status === 408 || status === 499 || TRANSIENT.test(reason))
      throw new Error(reason)
    const remedy = REMEDIES.find(([pattern]) => pattern.test(text))?.[1]
    const message = remedy === undefined ? reason : `${reason}: ${remedy}`
    throw new StoreRefusal(message, { isDenied: DENIED.test(text) })
  }

  #request(path: string, body: object): Omit<HttpCall, 'timeoutMs'> {
    const { readTls } = this.#location
    return {
      url: `http${readTls === null ? '' : 's'}://${this.#host}/v3/${path}`,
      guard: null,
      method: 'POST',
      headers: {
        // A member without a leader then fails at once, and ends its watches.
        'grpc-metadata-hasleader': 'true',
        ...(this.#token && { authorization: this.#token }),
      },
      body: JSON.stringify(body),
      ...(readTls && { tls: readTls }),
    }
  }

  get #host(): string {
    const { hosts } = this.#location
    return hosts[this.#at % hosts.length] ?? ''
  }

  #key(name: string): string {
    return Buffer.from(`/${this.#location.prefix}/${name}`).toString('base64')
  }
}

/** etcd omits empty lists. */
function readEntries({ kvs }: JsonObject): readonly JsonObject[] {
  return Array.isArray(kvs) ? kvs.map(asObject) : []
}

function decodeBase64(base64: unknown): Buffer {
  return Buffer.from(typeof base64 === 'string' ? base64 : '', 'base64')
}
