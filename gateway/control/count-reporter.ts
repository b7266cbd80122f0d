import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { type SharedCount, CountSum, type CountSource } from '#shared/protocols/count-sum.ts'
import { describeError } from '#shared/base/errors.ts'
import { COUNTS_MS } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { ControlAccess } from './control-access.ts'
import { LinkedCounts } from './linked-counts.ts'
import type { NodeLink } from './node-link.ts'
import { readCountsResponse } from './node-responses.ts'
import { NodeCalls } from './node-calls.ts'

/** Counts without a response after this time are sent again. A node that was only slow then has them twice. */
const COUNTS_RESPONSE_MS_MAX = 5_000
/** How often a gateway asks a new cluster for the seed of shared keys. */
const COUNTS_SEED_MS = 500
const BOUNDS = { silenceMs: COUNTS_RESPONSE_MS_MAX, responseBytesMax: 4 * 1024 * 1024 }

/**
 * Exchanges the counts of limits that all gateways share. Every COUNTS_MS, it sends the workers' counts to the watched
 * node and passes the counts of other gateways to the workers. It starts with the first such request. Counts that
 * cannot be sent are added up by key. It uses the link of the watch, and polls if there is none.
 */
export class CountReporter {
  readonly #node: NodeCalls
  readonly #onResponse: (response: CountsResponse) => void
  /** The position up to which the node knows the entries of each source. */
  readonly #sources = new Map<CountSource, number>()
  readonly #logger: Logger
  readonly #sum = new CountSum()
  #linked: LinkedCounts | null = null
  #timer: NodeJS.Timeout | null = null
  #everyMs = Infinity
  /** Runs while the cluster has no hash seed yet. */
  #seedTimer: NodeJS.Timeout | null = null
  #isQuerying = false

  constructor(parts: {
    readonly name: string
    readonly access: () => ControlAccess | null
    readonly onResponse: (response: CountsResponse) => void
    readonly logger: Logger
  }) {
    this.#node = new NodeCalls(parts.name, parts.access)
    this.#onResponse = parts.onResponse
    this.#logger = parts.logger
  }

  /** Sets the node to report to, and the link of its watch if there is one. Null while none is known. */
  follow(origin: string | null, link: NodeLink | null = null): void {
    if (origin === this.#node.origin && link === (this.#linked?.link ?? null)) return
    this.#linked =
      link === null ? null : new LinkedCounts(link, (others) => this.#handleCounts(others))
    this.#node.follow(origin)
    for (const source of this.#sources.keys()) this.#sources.set(source, 0)
    // Fetch the hash seed before the first request: a request counted with another seed would not count at other
    // gateways.
    this.#poll()
  }

  /** Adds the counts of a worker. */
  add(counts: readonly SharedCount[]): void {
    for (const counted of counts) this.#sum.add(counted)
    this.#pollEvery(COUNTS_MS)
  }

  /** Adds a source of entries. Call the result to exchange counts now, and from then on at least at this interval. */
  addSource(source: CountSource): (everyMs: number) => void {
    this.#sources.set(source, 0)
    return (everyMs) => {
      this.#pollEvery(everyMs)
      this.#poll()
    }
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer)
    if (this.#seedTimer !== null) clearTimeout(this.#seedTimer)
    this.#node.follow(null)
    this.#linked = null
  }

  /** On a link the node pushes updates, so a gateway without counts is mostly silent. */
  #pollIfDue(): void {
    this.#addSources()
    if (this.#linked === null || this.#linked.isRenewalDue || this.#sum.size > 0) this.#poll()
  }

  #poll(): void {
    if (this.#linked !== null) return this.#send(this.#linked)
    if (this.#isQuerying || this.#node.origin === null) return
    this.#isQuerying = true
    // It handles its own failures.
    void this.#exchange()
  }

  /** Once started, it never stops. The shortest interval wins. */
  #pollEvery(ms: number): void {
    if (ms >= this.#everyMs) return
    if (this.#timer !== null) clearInterval(this.#timer)
    this.#everyMs = ms
    this.#timer = setInterval(() => this.#pollIfDue(), ms)
    this.#timer.unref()
    this.#poll()
  }

  #requestSeed(): void {
    if (this.#seedTimer !== null) clearTimeout(this.#seedTimer)
    this.#seedTimer = setTimeout(() => this.#poll(), COUNTS_SEED_MS)
    this.#seedTimer.unref()
  }

  /** Counts accumulate while the link is congested. */
  #send(linked: LinkedCounts): void {
    if (!linked.link.isOpen || linked.link.isCongested) return
    this.#addSources()
    linked.send(this.#sum.drain())
  }

  #handleCounts({ seed, counts }: CountsResponse): void {
    if (seed === null) this.#requestSeed()
    const left = this.#sources
      .keys()
      .reduce((others, source) => source.importCounts(others), counts)
    this.#onResponse({ seed, counts: left })
  }

  #addSources(): void {
    for (const [source, position] of this.#sources)
      this.#sources.set(source, source.exportCounts(position, this.#sum))
  }

  async #exchange(): Promise<void> {
    this.#addSources()
    const counts = this.#sum.drain()
    try {
      const response = await this.#node.post('counters', { counts }, BOUNDS)
      const read = readCountsResponse(response)
      if (read !== null) this.#handleCounts(read)
      else
        this.#logger.debug(
          { node: this.#node.origin },
          'the response to the count report is invalid',
        )
    } catch (error) {
      for (const counted of counts) this.#sum.add(counted)
      this.#logger.debug({ reason: describeError(error) }, 'counts could not be reported')
    } finally {
      this.#isQuerying = false
    }
  }
}
