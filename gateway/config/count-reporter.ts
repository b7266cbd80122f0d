import type { Agent } from 'node:http'
import type { CountsResponse } from '../../shared/protocols/count-protocol.ts'
import { type Counted, CountSum } from '../../shared/protocols/count-sum.ts'
import { describeError } from '../../shared/errors.ts'
import type { EndedSession } from '../../shared/callers/ended-sessions.ts'
import { COUNTS_MS } from '../../shared/limits.ts'
import type { Logger } from '../../shared/logger.ts'
import type {
  CounterName,
  ReadingRequest,
  Readings,
} from '../../shared/protocols/reading-protocol.ts'
import type { SessionKeeper } from '../../plugins/auth/oidc/session-keeper.ts'
import type { ControlAccess } from '../control/control-access.ts'
import { LinkedCounts } from '../control/linked-counts.ts'
import type { NodeLink } from '../control/node-link.ts'
import { readCountsResponse } from '../control/node-responses.ts'
import { postJson } from '../control/post-json.ts'

/** Counts without a response after this time are sent again. A node that was only slow then has them twice. */
const COUNTS_RESPONSE_MS_MAX = 5_000
/** How often a gateway asks a new cluster for the seed of shared keys. */
const COUNTS_SEED_MS = 500
/** How often a gateway asks for sessions revoked elsewhere, and how often all of them are sent again. */
const ENDED_SESSIONS_MS = 1_000
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024

/** Reads this gateway's counters. Null if that takes too long. */
type CounterReader = (counters: readonly CounterName[]) => Promise<readonly Readings[] | null>

/**
 * Exchanges the counts of limits that all gateways share. Every COUNTS_MS, it sends the workers' counts to the watched
 * node and passes the counts of other gateways to the workers. It starts with the first such request. Counts that
 * cannot be sent are added up by key. It uses the link of the watch, and polls if there is none. Also sends nodes the
 * counters that they request.
 */
export class CountReporter {
  readonly #path: string
  readonly #access: () => ControlAccess | null
  readonly #onResponse: (response: CountsResponse) => void
  readonly #read: CounterReader
  readonly #sessions: SessionKeeper
  /** How many of the sessions that ended here the node knows. */
  #toldSessions = 0
  readonly #logger: Logger
  readonly #sum = new CountSum()
  #node: { readonly origin: string; readonly agent: Agent } | null = null
  #linked: LinkedCounts | null = null
  #timer: NodeJS.Timeout | null = null
  #everyMs = Infinity
  /** Runs while the cluster has no hash seed yet. */
  #seedTimer: NodeJS.Timeout | null = null
  #isAsking = false

  constructor(parts: {
    readonly name: string
    readonly access: () => ControlAccess | null
    readonly onResponse: (response: CountsResponse) => void
    readonly read: CounterReader
    readonly sessions: SessionKeeper
    readonly logger: Logger
  }) {
    this.#path = `/v1/gateways/${encodeURIComponent(parts.name)}`
    this.#access = parts.access
    this.#onResponse = parts.onResponse
    this.#read = parts.read
    this.#sessions = parts.sessions
    this.#logger = parts.logger
  }

  /** Sets the node to report to, and the link of its watch if there is one. Null while none is known. */
  follow(origin: string | null, link: NodeLink | null = null): void {
    if (origin === this.#node?.origin && link === (this.#linked?.link ?? null)) return
    this.#linked = link === null ? null : new LinkedCounts(link, (others) => this.#hear(others))
    this.#node?.agent.destroy()
    const access = this.#access()
    this.#node =
      origin === null || access === null
        ? null
        : { origin, agent: access.agent(origin, { keepAlive: true, maxSockets: 1 }) }
    this.#toldSessions = 0
    // Fetch the hash seed before the first request: a request counted with another seed would not count at other
    // gateways.
    this.#ask()
  }

  /** Adds the counts of a worker. */
  add(counts: readonly Counted[]): void {
    for (const counted of counts) this.#sum.add(counted)
    this.#askEvery(COUNTS_MS)
  }

  /** Reports sessions that ended here. An empty list only subscribes to sessions that end elsewhere. */
  endSessions(ended: readonly EndedSession[]): void {
    this.#sessions.end(ended)
    this.#askEvery(ENDED_SESSIONS_MS)
    this.#ask()
  }

  /** Sends a node the counters that it asked for. Sends nothing if they cannot be read in time. Never rejects. */
  async respond({ ask, counters }: ReadingRequest): Promise<void> {
    const readings = await this.#read(counters)
    if (readings === null || this.#node === null) return
    try {
      await postJson(
        { ...this.#node, token: this.#access()?.token ?? null },
        {
          path: `${this.#path}/readings`,
          body: { ask, readings },
          silenceMs: COUNTS_RESPONSE_MS_MAX,
          responseBytesMax: RESPONSE_BYTES_MAX,
        },
      )
    } catch (error) {
      this.#logger.debug({ reason: describeError(error) }, 'readings of counters were not taken')
    }
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer)
    if (this.#seedTimer !== null) clearTimeout(this.#seedTimer)
    this.#node?.agent.destroy()
    this.#node = null
    this.#linked = null
  }

  /** On a link the node sends by itself, so a gateway without counts is mostly silent. */
  #askIfDue(): void {
    this.#toldSessions = this.#sessions.tell(this.#toldSessions, this.#sum)
    if (this.#linked === null || this.#linked.isRenewalDue || this.#sum.size > 0) this.#ask()
  }

  #ask(): void {
    if (this.#linked !== null) return this.#send(this.#linked)
    if (this.#isAsking || this.#node === null) return
    this.#isAsking = true
    // It handles its own failures.
    void this.#exchange({ ...this.#node, token: this.#access()?.token ?? null })
  }

  /** Once started, it never stops. The shortest interval wins. */
  #askEvery(ms: number): void {
    if (ms >= this.#everyMs) return
    if (this.#timer !== null) clearInterval(this.#timer)
    this.#everyMs = ms
    this.#timer = setInterval(() => this.#askIfDue(), ms)
    this.#timer.unref()
    this.#ask()
  }

  #askForSeed(): void {
    if (this.#seedTimer !== null) clearTimeout(this.#seedTimer)
    this.#seedTimer = setTimeout(() => this.#ask(), COUNTS_SEED_MS)
    this.#seedTimer.unref()
  }

  /** Counts stay in the sum while the link cannot take them. */
  #send(linked: LinkedCounts): void {
    if (!linked.link.isOpen || linked.link.isCongested) return
    this.#toldSessions = this.#sessions.tell(this.#toldSessions, this.#sum)
    linked.send(this.#sum.take())
  }

  #hear({ seed, counts }: CountsResponse): void {
    if (seed === null) this.#askForSeed()
    this.#onResponse({ seed, counts: this.#sessions.hear(counts) })
  }

  async #exchange(node: Parameters<typeof postJson>[0]): Promise<void> {
    this.#toldSessions = this.#sessions.tell(this.#toldSessions, this.#sum)
    const counts = this.#sum.take()
    try {
      const response = await postJson(node, {
        path: `${this.#path}/counters`,
        body: { counts },
        silenceMs: COUNTS_RESPONSE_MS_MAX,
        responseBytesMax: RESPONSE_BYTES_MAX,
      })
      const read = readCountsResponse(response)
      if (read !== null) this.#hear(read)
      else this.#logger.debug({ node: node.origin }, 'the response to counts is none')
    } catch (error) {
      for (const counted of counts) this.#sum.add(counted)
      this.#logger.debug({ reason: describeError(error) }, 'counts could not be reported')
    } finally {
      this.#isAsking = false
    }
  }
}
