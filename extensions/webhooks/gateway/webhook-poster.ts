import { setTimeout as sleep } from 'node:timers/promises'
import type { Secrets } from '#gateway/callers/secrets/secrets.ts'
import type { GatewayEvent } from '#gateway/observe/events/gateway-events.ts'
import { describeError } from '#shared/base/errors.ts'
import { EVENTS_WAITING_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { WebhookCall } from '#shared/net/webhook.ts'
import type { WebhookSpec } from '../spec.ts'
import type { CertificateEvent, TargetEvent } from './polled-events.ts'

/** Any event that a gateway posts. */
export type PostedEvent = GatewayEvent | TargetEvent | CertificateEvent

/** How long a gateway gathers events before it posts them together. */
const EVENTS_GATHER_MS = 1_000
/** How long a stopping gateway may take to send its last events. */
const EVENTS_FLUSH_MS_MAX = 3_000

type SentEvent = PostedEvent & { readonly at: string }

type PosterDependencies = {
  readonly gateway: string
  readonly name: string
  readonly secrets: Pick<Secrets, 'getFor'>
  readonly guard: TargetGuard
  readonly logger: Logger
}

/**
 * Sends events to one Webhook. Events within EVENTS_GATHER_MS share one call, and only one call runs at a time.
 * Requests refused for the same reason become one event with a count. Events beyond the limit are only counted.
 */
export class WebhookPoster {
  /** The current definition. */
  spec: WebhookSpec
  readonly team: string
  readonly #dependencies: PosterDependencies
  #waiting = new Map<string, SentEvent>()
  #dropped = 0
  #others = 0
  #posting: Promise<void> | null = null
  readonly #stopped = new AbortController()

  constructor(spec: WebhookSpec, team: string, dependencies: PosterDependencies) {
    this.team = team
    this.spec = spec
    this.#dependencies = dependencies
  }

  /** Adds an event if the Webhook subscribes to it. */
  add(event: PostedEvent, at: string): void {
    const { events, apis } = this.spec
    if (!events.includes(event.event)) return
    if ('api' in event && apis !== undefined && !apis.includes(event.api ?? '')) return
    const key = this.#eventKey(event)
    const known = this.#waiting.get(key)
    if (known === undefined && this.#waiting.size >= EVENTS_WAITING_MAX) {
      this.drop('count' in event ? event.count : 1)
      return
    }
    const before = known !== undefined && 'count' in known ? known.count : 0
    const sent = 'count' in event ? { ...event, count: before + event.count } : event
    this.#waiting.set(key, { ...sent, at })
    this.#posting ??= this.#post().finally(() => {
      this.#posting = null
    })
  }

  /** Counts lost events. */
  drop(count: number): void {
    this.#dropped += count
  }

  /** Sends the waiting events once, within EVENTS_FLUSH_MS_MAX. */
  async close(): Promise<void> {
    this.#stopped.abort()
    const late = sleep(EVENTS_FLUSH_MS_MAX, undefined, { ref: false })
    await Promise.race([this.#posting, late])
  }

  /** Requests refused for the same reason share a key. All other events have their own. */
  #eventKey(event: PostedEvent): string {
    if (!('code' in event)) return `${(this.#others += 1)}`
    const { code, route, consumer, credential, client } = event
    return JSON.stringify([code, route, consumer, credential, consumer === null ? client : null])
  }

  /** Never rejects. */
  async #post(): Promise<void> {
    while (this.#waiting.size > 0) {
      await this.#pause(EVENTS_GATHER_MS)
      const events = [...this.#waiting.values()]
      const dropped = this.#dropped
      this.#waiting = new Map()
      this.#dropped = 0
      const { gateway, name, guard, logger } = this.#dependencies
      const call = (): WebhookCall => this.#callWith({ gateway, webhook: name, events, dropped })
      try {
        const { sendWebhook } = await import('#shared/net/webhook.ts')
        await sendWebhook(guard, call, (ms) => this.#pause(ms))
      } catch (error) {
        this.drop(events.reduce((sum, each) => sum + ('count' in each ? each.count : 1), dropped))
        logger.warn({ webhook: name, reason: describeError(error) }, 'events could not be sent')
      }
    }
  }

  #callWith(body: object): WebhookCall {
    const { authorization, url } = this.spec
    if (authorization === undefined) return { url, authorization: null, body }
    const { secret } = authorization
    const value = this.#dependencies.secrets.getFor(secret, url)
    if (value !== null) return { url, authorization: value === '' ? null : value, body }
    throw new Error(`the Secret "${secret}" cannot be used here, or is not for this host`)
  }

  /** Ends early when the gateway stops. Null if it has stopped already. */
  #pause(ms: number): Promise<void> | null {
    const { signal } = this.#stopped
    return signal.aborted ? null : sleep(ms, undefined, { ref: false, signal }).catch(() => {})
  }
}
