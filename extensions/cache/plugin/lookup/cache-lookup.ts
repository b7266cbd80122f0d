import type { MessagePort } from 'node:worker_threads'
import { headerReader, isStreamType } from 'raftway/http'
import { pluginErrorReply } from 'raftway/plugin'
import type { CurrentTable } from 'raftway/routing'
import type { WorkerCache } from '../store/worker-cache.ts'
import plugin from '../plugin.ts'
import { hasDemands, meetsDemands } from '../policy/conditions.ts'
import { hasClientDirective } from '../policy/directives.ts'
import { isFor, mayLookUp, reuse, wantsOnlyStored } from '../policy/reuse.ts'
import { type LookupRequest, RESULTS } from './lookup-request.ts'
import { BodyKeeper, type KeptBody } from './body-keeper.ts'
import { chooseCoalescing, type Coalescing } from './coalescing.ts'
import { Flight, type FlightOwner } from './flight.ts'
import { pass } from './pass.ts'
import { RemoteFollower, RemoteSource } from './remote.ts'
import { Responses, type LookupResult } from './responses.ts'
import { sendStored } from './send-stored.ts'
import type { Body, Bytes } from './stored-body.ts'
import type { Reason, StoredHead } from './stored-entry.ts'
import { Waiter } from './waiter.ts'

/** How long requests for a URL are not coalesced after a response that cannot be stored. */
const NOT_STORED_MS = 10_000

const NOT_CACHED = pluginErrorReply(plugin, 'NOT_CACHED')

const TRIES_MAX = 3

/** One worker's cache lookup: serves from the store, or coalesces identical requests into one request to the target. */
export class CacheLookup implements FlightOwner {
  readonly #cache: WorkerCache
  readonly #current: CurrentTable
  readonly #responses: Responses
  /** This worker's fetches in flight, by the key of their `Coalescing`. Without one, a flight is its own key. */
  readonly #flights = new Map<string | Flight, Flight>()
  /** Those whose response has begun and is being stored, by its key. Any request for which it is valid may join. */
  readonly #shared = new Map<string, { readonly flight: Flight; readonly head: StoredHead }>()

  constructor(cache: WorkerCache, current: CurrentTable) {
    this.#current = current
    this.#cache = cache
    this.#responses = new Responses(cache)
  }

  /** Another worker joins one of this worker's fetches. The port is closed when the fetch ends. */
  onJoin(key: string, port: MessagePort): void {
    const follower = new RemoteFollower(port)
    const flight = this.#flights.get(key)
    if (flight === undefined || this.#isOutdated(flight)) return port.close()
    follower.follow(flight)
    flight.join(follower)
  }

  /** Cancels the remaining fetches, for which no client waits. */
  cancelAll(): void {
    for (const flight of this.#flights.values()) flight.cancel()
  }

  /** Serves a request. False: it must be forwarded separately. */
  serve(lookup: LookupRequest): boolean {
    const { request, route } = lookup
    if (!mayLookUp(request, route.options)) return this.#pass(lookup, 'method')
    const nowMs = this.nowMs()
    const found = this.#findStored(lookup, nowMs)
    if (found.head !== null && this.#serveStored(lookup, found, found.head, nowMs)) return true
    this.#responses.release()
    if (!lookup.isPlain && wantsOnlyStored(request)) {
      lookup.forwarder.reply(lookup.context, NOT_CACHED)
      return true
    }
    if (found.reason !== null) return this.#pass(lookup, found.reason)
    // The head of a stream may arrive only with its first event, and other clients must not wait for that.
    if (isStreamType(request.get('accept'))) return this.#pass(lookup, 'event-stream')
    if (request.method === 'HEAD') return this.#pass(lookup, 'method')
    // Partial responses are not stored, and the full response may be large.
    if (found.head === null && request.get('range') !== undefined)
      return this.#pass(lookup, 'partial')
    if (hasDemands(request)) return this.#pass(lookup, 'condition')
    if (hasClientDirective(request.get, 'no-store')) return this.#pass(lookup, 'request-no-store')
    const refusal = this.#responses.refusalFor(lookup, found.key)
    if (refusal !== null && refusal.untilMs > nowMs) return this.#pass(lookup, refusal.reason)
    const storedAtMs = found.last?.type === 'response' ? found.last.requestedAtMs : -Infinity
    const isRefusalNewer = refusal !== null && refusal.untilMs - NOT_STORED_MS >= storedAtMs
    const known = isRefusalNewer ? { ...found, last: refusal } : found
    const isOwn = found.head !== null && isFor(found.head.rules, request, route.options)
    // A response stored for other requests does not predict the response to this one.
    return this.#wait(lookup, isOwn ? known : { ...known, head: null })
  }

  nowMs(): number {
    return this.#cache.nowMs()
  }

  bodyOf({ lookup, number }: Flight): Body | null {
    const found = this.#findStored(lookup, this.nowMs())
    const body = found.head !== null && found.number === number ? this.#body() : null
    // Copy the body, because other workers may overwrite the store.
    const own = body !== null && 'bytes' in body ? ownBytes(body) : body
    this.#responses.release()
    return own
  }

  keeperOf({ lookup }: Flight, length: number | null, onDrain: () => void): BodyKeeper {
    const { bodyBytesMax: bytesMax } = lookup.route.options
    return new BodyKeeper({ files: this.#cache.files, bytesMax, length, onDrain })
  }

  share(flight: Flight, head: StoredHead): void {
    this.#shared.set(flight.key, { flight, head })
  }

  store({ lookup }: Flight, head: StoredHead, body: KeptBody): void {
    if (!this.#responses.isOutdated(lookup, head)) this.#responses.put(lookup, head, body)
    else if (typeof body === 'number') this.#cache.files?.drop(body)
  }

  refuse(flight: Flight, reason: Reason): void {
    if (this.#isOutdated(flight)) return
    const { lookup, key, stale } = flight
    const refusal = { key, reason, isOwn: stale !== null }
    this.#responses.refuse(lookup, refusal, this.nowMs() + NOT_STORED_MS)
  }

  close(flight: Flight): void {
    if (this.#shared.get(flight.key)?.flight === flight) this.#shared.delete(flight.key)
    const { key } = flight.coalescing
    if (this.#flights.get(key ?? flight) !== flight) return
    this.#flights.delete(key ?? flight)
    if (key !== null) this.#cache.claims.release(key)
  }

  /** Finds the stored response for a request. Removes an entry whose file was evicted. */
  #findStored(lookup: LookupRequest, nowMs: number): LookupResult {
    const found = this.#responses.find(lookup, nowMs)
    if (found.head === null || this.#body() !== null) return found
    this.#responses.release()
    this.#cache.store.remove(found.key)
    return this.#responses.find(lookup, nowMs)
  }

  /** The body of the response that was found. Null: its file was evicted. */
  #body(): Body | null {
    const { files, store } = this.#cache
    const { bodyBytes, bodyFrom: from, bytes, file } = store
    if (file === 0) return { bytes, from, to: from + bodyBytes }
    const length = files?.use(file) ?? null
    return length === null || files === null ? null : { file, length, path: files.pathOf(file) }
  }

  #pass({ context }: LookupRequest, reason: Reason): boolean {
    RESULTS.set(context, { cache: 'pass', notStored: reason })
    return false
  }

  /** Serves from the store, if the response is usable. */
  #serveStored(
    lookup: LookupRequest,
    found: LookupResult,
    head: StoredHead,
    nowMs: number,
  ): boolean {
    const { context, request, route } = lookup
    const use = reuse(head.rules, request, route.options, nowMs)
    if (use !== 'fresh' && use !== 'stale') return false
    const body = this.#body()
    if (body === null) return false
    if (!lookup.isPlain) {
      const get = headerReader(head.headers)
      const bodyBytes = 'file' in body ? body.length : body.to - body.from
      const stored = { rules: head.rules, status: head.status, get, bodyBytes }
      if (!meetsDemands(request, stored)) return false
    }
    const outcome = use === 'fresh' ? 'hit' : 'stale'
    RESULTS.set(context, { cache: outcome, notStored: null })
    const release = (): void => {
      this.#responses.release()
      // Before the response ends: the connection's next request replaces this one.
      if (use === 'stale') this.#refresh(lookup, found)
    }
    const onGone = (file: number): void => {
      this.#cache.files?.drop(file)
      this.#forward(lookup)
    }
    sendStored(lookup, head, body, { outcome, nowMs, release, onGone })
    return true
  }

  /** Revalidates a stale response in the background. */
  #refresh(lookup: LookupRequest, found: LookupResult): void {
    const owner = this.#flights.has(found.key) ? -1 : this.#cache.claims.claim(found.key)
    if (owner === this.#cache.worker)
      this.#fly(lookup, found, { key: found.key, isProven: true }).start(null)
  }

  /** Waits for a response together with the requests that can probably share it. False: forward the request. */
  #wait(lookup: LookupRequest, found: LookupResult): boolean {
    const { claims, worker } = this.#cache
    const shared = this.#shared.get(found.key)
    const isValid = shared && isFor(shared.head.rules, lookup.request, lookup.route.options)
    if (isValid && this.#join(lookup, shared.flight)) return true
    const coalescing = chooseCoalescing(lookup, found)
    const { key } = coalescing
    if (key === null) return this.#fetch(lookup, found, coalescing)
    const flight = this.#flights.get(key)
    if (flight !== undefined && this.#join(lookup, flight)) return true
    const owner = claims.claim(key)
    if (owner >= 0 && owner !== worker) {
      const waiter = this.#waiter(lookup)
      const port = this.#cache.join(owner, key)
      waiter.waitFor(new RemoteSource(port, waiter, () => waiter.again()))
      return true
    }
    // The worker that had the claim may just have stored the response.
    const { number } = this.#responses.find(lookup, this.nowMs())
    this.#responses.release()
    if (number !== found.number && this.#mayTryAgain(lookup)) {
      if (flight === undefined) claims.release(key)
      return this.serve(lookup)
    }
    return this.#fetch(lookup, found, coalescing)
  }

  /** False: the flight is only for earlier requests. */
  #join(lookup: LookupRequest, flight: Flight): boolean {
    if (this.#isOutdated(flight)) return false
    const waiter = this.#waiter(lookup)
    waiter.waitFor(flight)
    flight.join(waiter)
    return true
  }

  #fetch(lookup: LookupRequest, found: LookupResult, coalescing: Coalescing): true {
    const waiter = this.#waiter(lookup)
    const own = this.#fly(lookup, found, coalescing)
    waiter.waitFor(own)
    own.start(waiter)
    return true
  }

  #fly(lookup: LookupRequest, { key, head, number }: LookupResult, coalescing: Coalescing): Flight {
    const flight = new Flight(
      lookup,
      { key, coalescing, number, stale: head, purge: this.#cache.purges.newest },
      this,
    )
    this.#flights.set(coalescing.key ?? flight, flight)
    return flight
  }

  #waiter(lookup: LookupRequest): Waiter {
    const alone = (each: LookupRequest): void => this.#forward(each)
    return new Waiter(lookup, {
      nowMs: () => this.nowMs(),
      again: (each) => {
        if (!this.#mayTryAgain(each) || !this.serve(each)) alone(each)
      },
      alone,
    })
  }

  /** Forwards one request separately, after a lookup or a shared fetch could not serve it. */
  #forward(lookup: LookupRequest): void {
    const { context, forwarder } = lookup
    if (RESULTS.get(context)?.cache !== 'pass')
      RESULTS.set(context, { cache: 'pass', notStored: null })
    pass(lookup, this.#cache)
    forwarder.forward(context)
  }

  /** Retries are limited, because another request may win every race. */
  #mayTryAgain(lookup: LookupRequest): boolean {
    lookup.tries += 1
    return lookup.tries <= TRIES_MAX
  }

  /** Whether a purge, an invalidation or a change of the upstream happened since the request was sent. If so, the response is only for earlier requests. */
  #isOutdated({ requestedAtMs, lookup, purge }: Flight): boolean {
    const { outdated, purges } = this.#cache
    const { upstream } = lookup.context
    return (
      (upstream !== null && this.#current.upstreamOf(upstream.key)?.spec !== upstream.spec) ||
      purges.newest > purge ||
      outdated.sinceMs(outdated.timestampIndex(lookup.url)) >= requestedAtMs
    )
  }
}

function ownBytes({ bytes, from, to }: Bytes): Bytes {
  return { bytes: Buffer.from(bytes.subarray(from, to)), from: 0, to: to - from }
}
