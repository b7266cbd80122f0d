import type { Agent } from 'node:http'
import type { MessagePort } from 'node:worker_threads'
import { httpRequest } from '../../../shared/net/http-client.ts'
import { BoundedMap } from '../../../shared/bounded-map.ts'
import { describeError } from '../../../shared/errors.ts'
import type { Logger } from '../../../shared/logger.ts'
import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import type { ControlAccess } from '../../../gateway/control/control-access.ts'
import { postJson } from '../../../gateway/control/post-json.ts'
import { Warnings } from '../../../gateway/base/warnings.ts'
import type { AdoptionOutcome, AdoptionRequest } from './adoption-request.ts'

/** Keys of an old gateway that a gateway adopts at the same time, and how long each step of that may take. */
const ADOPTIONS_UNDER_WAY_MAX = 200
const ADOPTION_MS_MAX = 5_000
/** What the old gateway said about keys: how many answers a gateway remembers, and how long. */
const ADOPTION_VERDICTS_MAX = 100_000
const ADOPTION_VERDICT_MS = 60_000
const RESPONSE_BYTES_MAX = 64 * 1_024

type AdopterParts = {
  /** Name of this gateway. */
  readonly name: string
  readonly guard: TargetGuard
  /** Null without a control plane. */
  readonly access: () => ControlAccess | null
  readonly logger: Logger
}

/** What the old gateway said about a key. */
type Verdict = { readonly isGood: boolean; readonly untilMs: number }

/**
 * Adopts keys of an old gateway, for all workers. It asks the old gateway about a key, has a node store a Consumer for it, and
 * waits until the workers know that Consumer.
 *
 * Several requests with one key share one attempt. Verdicts are remembered for a while, so neither a wrong key nor an
 * unreachable node makes the old gateway answer twice.
 */
export class KeyAdopter {
  readonly #parts: AdopterParts
  readonly #warnings: Warnings
  readonly #verdicts = new BoundedMap<string, Verdict>(ADOPTION_VERDICTS_MAX)
  readonly #underWay = new Map<string, Promise<AdoptionOutcome>>()
  readonly #waiting = new Set<{ readonly revision: number; readonly resolve: () => void }>()
  #node: { readonly origin: string; readonly agent: Agent } | null = null
  #revision = 0

  constructor(parts: AdopterParts) {
    this.#parts = parts
    this.#warnings = new Warnings(parts.logger)
  }

  /** Sets the node that stores Consumers. Null while none is known. */
  follow(origin: string | null): void {
    if (origin === this.#node?.origin) return
    this.#node?.agent.destroy()
    const access = this.#parts.access()
    this.#node =
      origin === null || access === null
        ? null
        : { origin, agent: access.agent(origin, { keepAlive: true, maxSockets: 8 }) }
  }

  /** All workers serve this revision. */
  applied(revision: number): void {
    this.#revision = revision
    for (const waiting of this.#waiting) {
      if (waiting.revision <= revision) waiting.resolve()
    }
  }

  close(): void {
    this.follow(null)
  }

  /** Answers a worker, once. */
  async answer(request: AdoptionRequest, port: MessagePort): Promise<void> {
    port.postMessage(await this.#shared(request))
    port.close()
  }

  #shared(request: AdoptionRequest): Promise<AdoptionOutcome> {
    const { url, hash } = request.adoption
    const key = `${hash} ${url}`
    const before = this.#underWay.get(key)
    if (before !== undefined) return before
    if (this.#underWay.size >= ADOPTIONS_UNDER_WAY_MAX) return Promise.resolve('unavailable')
    const outcome = this.#adopt(key, request)
      .catch((error: unknown): AdoptionOutcome => {
        const { api } = request.adoption
        this.#warnings.say({ api, url, reason: describeError(error) }, 'keys cannot be adopted')
        return 'unavailable'
      })
      .finally(() => this.#underWay.delete(key))
    this.#underWay.set(key, outcome)
    return outcome
  }

  async #adopt(key: string, request: AdoptionRequest): Promise<AdoptionOutcome> {
    const known = this.#verdicts.get(key)
    const isKnown = known !== undefined && known.untilMs > performance.now()
    const isGood = isKnown ? known.isGood : await this.#ask(request)
    if (!isKnown) this.#remember(key, isGood)
    if (!isGood) return 'refused'
    const revision = await this.#store(request)
    if (revision === null) {
      this.#remember(key, false)
      return 'refused'
    }
    return (await this.#isApplied(revision)) ? 'adopted' : 'unavailable'
  }

  #remember(key: string, isGood: boolean): void {
    this.#verdicts.set(key, { isGood, untilMs: performance.now() + ADOPTION_VERDICT_MS })
  }

  /** Asks the old gateway. Only 401 and 403 are refusals. Throws if the response says nothing about the key. */
  async #ask({ target, headers }: AdoptionRequest): Promise<boolean> {
    const { guard } = this.#parts
    const call = { url: target, guard, pool: guard, headers, timeoutMs: ADOPTION_MS_MAX }
    const { status } = await httpRequest(call)
    if (status >= 200 && status < 300) return true
    if (status === 401 || status === 403) return false
    throw new Error(`the old gateway responded with ${status}`)
  }

  /** Returns the revision that has the Consumer. Null: the key was revoked here. */
  async #store({ adoption }: AdoptionRequest): Promise<number | null> {
    const { access, name } = this.#parts
    if (this.#node === null) throw new Error('no node is connected, which could store the key')
    const response = await postJson(
      { ...this.#node, token: access()?.token ?? null },
      {
        path: `/v1/gateways/${encodeURIComponent(name)}/adoptions`,
        body: adoption,
        silenceMs: ADOPTION_MS_MAX,
        responseBytesMax: RESPONSE_BYTES_MAX,
      },
    )
    const { revision } = Object(response) as { readonly revision?: unknown }
    if (revision === null || typeof revision === 'number') return revision
    throw new Error('the response of the node has no revision')
  }

  /** Resolves when all workers serve the revision, or with false after ADOPTION_MS_MAX. */
  async #isApplied(revision: number): Promise<boolean> {
    if (this.#revision >= revision) return true
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const waiting = { revision, resolve: () => resolve(true) }
    this.#waiting.add(waiting)
    const timer = setTimeout(() => resolve(false), ADOPTION_MS_MAX)
    const isApplied = await promise
    clearTimeout(timer)
    this.#waiting.delete(waiting)
    return isApplied
  }
}
