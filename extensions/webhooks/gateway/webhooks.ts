import { hasIssuer } from '#shared/definitions/certificate-issuers.ts'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import type { SupervisorHost } from '#gateway/process/extensions.ts'
import {
  CERTIFICATE_EVENT,
  REQUEST_EVENTS,
  TARGET_EVENTS,
  type EventName,
} from '#shared/definitions/events.ts'
import type { ConfigChange } from '#shared/definitions/config-watch.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import type { WebhookSpec } from '../spec.ts'
import { CertificateEvents, RENEWAL_OVERDUE_SHARE, TargetEvents } from './polled-events.ts'
import { WebhookPoster, type PostedEvent } from './webhook-poster.ts'

/** How often a gateway checks its targets and Certificates, if a Webhook subscribes to them. */
const EVENTS_POLL_MS = 1_000

/** Posts the events of this gateway. Stopping sends the pending ones, within a short time. */
export function start(host: SupervisorHost): AsyncDisposable {
  const webhooks = new Webhooks(host)
  host.config.watch(['Webhook', 'Certificate', 'Secret'], (change) => webhooks.adopt(change))
  return webhooks
}

/** The Webhooks of a config. Collects only events that one of them subscribes to. */
class Webhooks {
  readonly #host: SupervisorHost
  readonly #posters = new Map<string, WebhookPoster>()
  readonly #certificates = new CertificateEvents()
  readonly #secrets: Secrets
  readonly #select: (events: Iterable<EventName>) => void
  #targets = new TargetEvents()
  #events: ReadonlySet<EventName> = new Set()
  #timer: NodeJS.Timeout | undefined
  #isPolling = false

  constructor(host: SupervisorHost) {
    this.#host = host
    this.#secrets = new Secrets(host.options.sealKeys)
    this.#select = host.events.subscribe((events, dropped) => this.#post(events, dropped))
  }

  adopt(change: ConfigChange<'Webhook' | 'Certificate' | 'Secret'>): void {
    const { puts, deletes } = change
    for (const { kind, name } of deletes) {
      if (kind === 'Certificate') this.#certificates.delete(name)
      if (kind !== 'Webhook') continue
      // Its pending events are still sent.
      void this.#posters.get(name)?.close()
      this.#posters.delete(name)
    }
    for (const definition of puts) {
      const { kind, name, spec } = definition
      if (kind === 'Webhook') this.#put(name, teamOf(definition), spec)
      if (kind !== 'Certificate') continue
      const share = hasIssuer(spec) ? RENEWAL_OVERDUE_SHARE : 1
      this.#certificates.put(name, spec.certificate ?? '', share)
    }
    this.#secrets.adopt(change)
    if ([...puts, ...deletes].some(({ kind }) => kind === 'Webhook')) this.#resubscribe()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all([...this.#posters.values()].map((poster) => poster.close()))
  }

  #put(name: string, team: string, spec: WebhookSpec): void {
    const { guard, logger, options } = this.#host
    const dependencies = { gateway: options.name, name, secrets: this.#secrets, guard, logger }
    const known = this.#posters.get(name)
    if (known?.team === team) {
      known.spec = spec
      return
    }
    // The pending events of another team go to its URL.
    void known?.close()
    this.#posters.set(name, new WebhookPoster(spec, team, dependencies))
  }

  /** `dropped` counts events of requests. */
  #post(events: readonly PostedEvent[], dropped = 0): void {
    const nowMs = Date.now()
    const at = new Date(nowMs).toISOString()
    for (const poster of this.#posters.values()) {
      for (const event of events)
        if (this.#host.covers(poster.team, 'code' in event ? event.api : null, nowMs))
          poster.add(event, at)
      if (poster.spec.events.some((event) => event in REQUEST_EVENTS)) poster.drop(dropped)
    }
  }

  /** Starts or stops collecting, as the Webhooks require. */
  #resubscribe(): void {
    this.#events = new Set([...this.#posters.values()].flatMap(({ spec }) => spec.events))
    this.#select(this.#events)
    if (!this.#needsTargets) this.#targets = new TargetEvents()
    clearInterval(this.#timer)
    if (this.#needsTargets || this.#events.has(CERTIFICATE_EVENT))
      this.#timer = setInterval(() => void this.#poll(), EVENTS_POLL_MS).unref()
  }

  get #needsTargets(): boolean {
    return TARGET_EVENTS.some((event) => this.#events.has(event))
  }

  /** Never rejects. */
  async #poll(): Promise<void> {
    if (this.#isPolling) return
    this.#isPolling = true
    // If one worker does not respond, skip this round. Its upstreams would seem to have disappeared.
    const upstreams = this.#needsTargets ? await this.#host.readTargets() : null
    this.#isPolling = false
    this.#post([
      ...(upstreams === null ? [] : this.#targets.poll(upstreams)),
      ...(this.#events.has(CERTIFICATE_EVENT) ? this.#certificates.poll(Date.now()) : []),
    ])
  }
}
