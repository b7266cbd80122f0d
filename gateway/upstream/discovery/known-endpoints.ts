import { backoffMs } from '#shared/base/backoff.ts'
import type { Reply } from '../../http/reply.ts'
import type { MeshTransport } from '../connections/transport.ts'

/** Delay after a failed discovery: the first one, and the longest. */
const DISCOVERY_RETRY_MS_MIN = 250
const DISCOVERY_RETRY_MS_MAX = 30_000
/** How many times in a row a source must return no targets before we accept that. */
const DISCOVERY_EMPTY_CONFIRMED = 3

/** One address that discovery found for an upstream. */
export type Endpoint = {
  /** Address or name to connect to. */
  readonly host: string
  readonly port: number
  readonly weight: number
  /** The name that led to this address, for TLS and Host. Null: use `host`. */
  readonly name: string | null
  /** Its availability zone, if the source knows it. */
  readonly zone?: string | undefined
  /** It gets requests only when the others fail. */
  readonly isBackup?: boolean | undefined
  /** For the sidecars of a service. */
  readonly transport?: MeshTransport
}

/** Result of one lookup. */
export type LookupResult =
  | { readonly type: 'found'; readonly endpoints: readonly Endpoint[]; readonly ttlMs: number }
  | { readonly type: 'nothing'; readonly ttlMs: number }
  /** `refusal` replaces the usual error while the upstream has no target. */
  | { readonly type: 'failed'; readonly reason: string; readonly refusal?: Reply }

/**
 * The known endpoints of an upstream. A failed lookup changes nothing: the last endpoints are kept, however long it
 * takes. An empty result counts only after several in a row, and for `keepMs` only for the endpoints that are down.
 */
export class KnownEndpoints {
  #endpoints: readonly Endpoint[] | null = null
  #foundAtMs: number | null = null
  #failure: string | null = null
  /** Failed lookups in a row. */
  #failures = 0
  /** Empty results in a row. */
  #empty = 0
  #emptySinceMs = 0
  /** `HOST PORT` of those that have failed since the first of the empty results. */
  readonly #down = new Set<string>()

  /** Sorted by host and port. The same array until they change. Null before the first result. */
  get endpoints(): readonly Endpoint[] | null {
    return this.#endpoints
  }

  /** When the endpoints were last confirmed. Null before the first result. */
  get foundAtMs(): number | null {
    return this.#foundAtMs
  }

  /** Why the last lookup failed. Null if it succeeded. */
  get failure(): string | null {
    return this.#failure
  }

  /** Adds the result of a lookup. Returns whether the endpoints changed, and the time until the next lookup. */
  update(
    finding: LookupResult,
    moment: { readonly nowMs: number; readonly ttlMsMin: number; readonly keepMs?: number },
  ): { readonly isChanged: boolean; readonly refreshAfterMs: number } {
    if (finding.type === 'failed') {
      this.#failure = finding.reason
      this.#failures += 1
      const refreshAfterMs = backoffMs(
        this.#failures - 1,
        DISCOVERY_RETRY_MS_MIN,
        DISCOVERY_RETRY_MS_MAX,
      )
      return { isChanged: false, refreshAfterMs }
    }
    this.#failure = null
    this.#failures = 0
    this.#empty = finding.type === 'nothing' ? this.#empty + 1 : 0
    const refreshAfterMs = Math.max(moment.ttlMsMin, finding.ttlMs)
    if (finding.type === 'found')
      return { isChanged: this.#become(finding.endpoints, moment.nowMs), refreshAfterMs }
    if (this.#empty === 1) {
      this.#emptySinceMs = moment.nowMs
      this.#down.clear()
    }
    if (this.#endpoints !== null && this.#empty < DISCOVERY_EMPTY_CONFIRMED)
      return { isChanged: false, refreshAfterMs }
    const isRecent = moment.nowMs - this.#emptySinceMs < (moment.keepMs ?? 0)
    const kept = (this.#endpoints ?? []).filter(
      ({ host, port }) => isRecent && !this.#down.has(`${host} ${port}`),
    )
    if (kept.length > 0)
      this.#failure = 'the source finds no targets, so the last ones stay for now'
    const foundAtMs = kept.length > 0 ? this.#foundAtMs : moment.nowMs
    return { isChanged: this.#become(kept, foundAtMs), refreshAfterMs }
  }

  /** An endpoint does not respond, so it is not kept if the source no longer finds it. */
  noteDown({ host, port }: Pick<Endpoint, 'host' | 'port'>): void {
    if (this.#empty > 0) this.#down.add(`${host} ${port}`)
  }

  /** Begins with the endpoints that an earlier process has found. */
  restore(endpoints: readonly Endpoint[]): void {
    this.#endpoints ??= endpoints
  }

  #become(endpoints: readonly Endpoint[], foundAtMs: number | null): boolean {
    const sorted = endpoints.toSorted((a, b) =>
      serializeEndpoints(a) < serializeEndpoints(b) ? -1 : 1,
    )
    const isChanged =
      this.#endpoints?.map(serializeEndpoints).join() !== sorted.map(serializeEndpoints).join()
    this.#foundAtMs = foundAtMs
    if (isChanged) this.#endpoints = sorted
    return isChanged
  }
}

function serializeEndpoints({ host, port, weight, name, zone, isBackup }: Endpoint): string {
  return `${host} ${port} ${weight} ${name ?? ''} ${zone ?? ''} ${isBackup === true}`
}
