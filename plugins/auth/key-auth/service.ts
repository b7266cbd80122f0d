import { defineService, type SupervisorHost } from 'raftway/plugin'
import { BoundedMap, describeError } from 'raftway/util'
import type { Adoption } from './adoption-protocol.ts'

/** Keys of an old gateway that a gateway adopts at the same time, and how long each step of that may take. */
const ADOPTIONS_UNDER_WAY_MAX = 200
const ADOPTION_MS_MAX = 5_000
/** Connections to the old gateway. Any client can cause a request to it. */
const ADOPTION_CONNECTIONS_MAX = 16
/** Number and lifetime of the old gateway's cached verdicts on keys. */
const ADOPTION_VERDICTS_MAX = 100_000
const ADOPTION_VERDICT_MS = 60_000
const RESPONSE_BYTES_MAX = 64 * 1_024

/** The query to the old gateway about a key, and the data that the cluster receives. */
export type AdoptionRequest = {
  readonly adoption: Adoption
  /** `adopt.url`, with the key in its query if the client sent it there. */
  readonly target: string
  /** The header with the key, as the client sent it. */
  readonly headers: Readonly<Record<string, string>>
}

/**
 * adopted: this gateway knows the key now. refused: the old gateway does not accept it. unavailable: the verdict could not be obtained
 * or stored.
 */
export type AdoptionOutcome = 'adopted' | 'refused' | 'unavailable'

/** Adopts keys in the supervisor, for all workers. */
export const service = defineService({
  inSupervisor(host) {
    const adopter = new KeyAdopter(host)
    return { calls: { adopt: (request: AdoptionRequest) => adopter.adopt(request) } }
  },
  inWorker: (_services, { call }) => ({
    adopt: (request: AdoptionRequest) => call('adopt', request),
  }),
})

/** The old gateway's verdict on a key. */
type Verdict = { readonly isGood: boolean; readonly untilMs: number }

/**
 * Adopts keys of an old gateway, for all workers. It asks the old gateway about a key, has a node store a Consumer for it, and waits
 * until the workers know that Consumer.
 *
 * Several requests with one key share one attempt. Verdicts are remembered for a while, so neither a wrong key nor an unreachable node
 * causes repeated queries to the old gateway.
 */
class KeyAdopter {
  readonly #host: SupervisorHost
  readonly #verdicts = new BoundedMap<string, Verdict>(ADOPTION_VERDICTS_MAX)
  readonly #underWay = new Map<string, Promise<AdoptionOutcome>>()

  constructor(host: SupervisorHost) {
    this.#host = host
  }

  /** Never rejects. */
  adopt(request: AdoptionRequest): Promise<AdoptionOutcome> {
    const { url, hash } = request.adoption
    const key = `${hash} ${url}`
    const before = this.#underWay.get(key)
    if (before !== undefined) return before
    if (this.#underWay.size >= ADOPTIONS_UNDER_WAY_MAX) return Promise.resolve('unavailable')
    const outcome = this.#adopt(key, request)
      .catch((error: unknown): AdoptionOutcome => {
        const { api } = request.adoption
        this.#host.warn({ api, url, reason: describeError(error) }, 'keys cannot be adopted')
        return 'unavailable'
      })
      .finally(() => this.#underWay.delete(key))
    this.#underWay.set(key, outcome)
    return outcome
  }

  async #adopt(key: string, request: AdoptionRequest): Promise<AdoptionOutcome> {
    const known = this.#verdicts.get(key)
    const isKnown = known !== undefined && known.untilMs > performance.now()
    const isGood = isKnown ? known.isGood : await this.#query(request)
    if (!isKnown) this.#remember(key, isGood)
    if (!isGood) return 'refused'
    const revision = await this.#store(request)
    if (revision === null) {
      this.#remember(key, false)
      return 'refused'
    }
    return (await this.#host.whenApplied(revision, ADOPTION_MS_MAX)) ? 'adopted' : 'unavailable'
  }

  #remember(key: string, isGood: boolean): void {
    this.#verdicts.set(key, { isGood, untilMs: performance.now() + ADOPTION_VERDICT_MS })
  }

  /** Asks the old gateway. Only 401 and 403 are refusals. Throws if the response says nothing about the key. */
  async #query({ target, headers }: AdoptionRequest): Promise<boolean> {
    const { status, failure } = await this.#host.send({
      url: target,
      headers,
      timeoutMs: ADOPTION_MS_MAX,
      discardsBody: true,
      pool: this,
      connectionsMax: ADOPTION_CONNECTIONS_MAX,
    })
    if (failure !== null) throw new Error(failure.reason)
    if (status >= 200 && status < 300) return true
    if (status === 401 || status === 403) return false
    throw new Error(`the old gateway responded with ${status}`)
  }

  /** Returns the revision that has the Consumer. Null: the key was revoked here. */
  async #store({ adoption }: AdoptionRequest): Promise<number | null> {
    const { node } = this.#host
    if (node === null) throw new Error('this gateway has no control plane that could store the key')
    const bounds = { silenceMs: ADOPTION_MS_MAX, responseBytesMax: RESPONSE_BYTES_MAX }
    const response = await node.post('adoptions', adoption, bounds)
    const { revision } = Object(response) as { readonly revision?: unknown }
    if (revision === null || typeof revision === 'number') return revision
    throw new Error('the response of the node has no revision')
  }
}
