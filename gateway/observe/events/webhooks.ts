import { setTimeout as sleep } from 'node:timers/promises'
import { X509Certificate } from 'node:crypto'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { WebhookSpec } from '#shared/definitions/webhook.ts'
import {
  CERTIFICATE_EVENT,
  REQUEST_EVENTS,
  TARGET_EVENTS,
  type TargetEventName,
} from '#shared/events.ts'
import type { Logger } from '#shared/logger.ts'
import type { DefinitionName } from '../../base/definition-text.ts'
import { Secrets } from '../../callers/secrets/secrets.ts'
import type { UpstreamReport } from '../../upstream/report.ts'
import {
  bitOf,
  makeWantedEvents,
  type GatheredEvents,
  type RequestEvent,
} from '../../request/request-events.ts'
import { sendWebhook, type WebhookCall } from '#shared/net/webhook.ts'
import { EVENTS_WAITING_MAX } from '#shared/limits.ts'
import { describeError } from '#shared/errors.ts'
import type { CountersEvent } from './full-counters.ts'

/** A Certificate expires soon or has expired. */
type CertificateEvent = {
  readonly event: typeof CERTIFICATE_EVENT
  readonly certificate: string
  readonly expiresAt: string
}

/** A change of a target, or of an upstream's breaker. */
type TargetEvent = {
  readonly event: TargetEventName
  readonly upstream: string
  /** Null: the event concerns the whole upstream. */
  readonly target: string | null
  /** Why the target may not be called, or why its last check failed. Null if neither applies. */
  readonly reason: string | null
}

/** Any event that a Webhook can subscribe to. */
type GatewayEvent = RequestEvent | TargetEvent | CertificateEvent | CountersEvent

/** How often a gateway checks its targets and Certificates, if a Webhook subscribes to them. */
const EVENTS_LOOK_MS = 1_000

const API = '{"kind":"Api",'
const WEBHOOK = '{"kind":"Webhook",'
const CERTIFICATE = '{"kind":"Certificate",'
const SECRET = '{"kind":"Secret",'

type EventName = WebhookSpec['events'][number]

type WebhooksDependencies = {
  /** Name of the gateway. */
  readonly gateway: string
  /** Null if any worker does not respond. */
  readonly askTargets: () => Promise<readonly UpstreamReport[] | null>
  /** Keys that decrypt the Secrets of Webhooks. */
  readonly sealKeys: SealKeys
  readonly guard: TargetGuard
  readonly logger: Logger
}

/** The Webhooks of a config, with the events of this gateway. Collects only events that a Webhook subscribes to. */
export class Webhooks {
  /** For the workers. */
  readonly wanted = makeWantedEvents()
  readonly #dependencies: WebhooksDependencies
  readonly #posters = new Map<string, WebhookPoster>()
  readonly #certificates = new CertificateEvents()
  readonly #secrets: Secrets
  #targets = new TargetEvents()
  #events: ReadonlySet<EventName> = new Set()
  #looking: NodeJS.Timeout | null = null
  #isLooking = false

  constructor(dependencies: WebhooksDependencies) {
    this.#dependencies = dependencies
    this.#secrets = new Secrets(dependencies.sealKeys)
  }

  /** Extracts Webhooks, Certificates and Secrets from changed definitions. */
  adopt(puts: Iterable<string>, deletes: readonly DefinitionName[]): void {
    let isChanged = false
    const secrets: string[] = []
    for (const { kind, name } of deletes) {
      if (kind === 'Certificate') this.#certificates.delete(name)
      if (kind !== 'Webhook') continue
      // Its pending events are still sent.
      void this.#posters.get(name)?.close()
      this.#posters.delete(name)
      isChanged = true
    }
    for (const text of puts) {
      // One pass only: at start there may be 100,000 definitions.
      if (text.startsWith(API)) continue
      // The schemas have validated these texts, here or in a node with the same schemas.
      if (text.startsWith(CERTIFICATE)) {
        const { name, spec } = JSON.parse(text) as { name: string; spec: CertificateSpec }
        this.#certificates.put(
          name,
          spec.certificate ?? '',
          spec.acme === undefined ? 1 : RENEWAL_OVERDUE_SHARE,
        )
      }
      if (text.startsWith(SECRET)) secrets.push(text)
      if (!text.startsWith(WEBHOOK)) continue
      isChanged = true
      const { name, spec } = JSON.parse(text) as { name: string; spec: WebhookSpec }
      const known = this.#posters.get(name)
      if (known === undefined) {
        const { gateway, guard, logger } = this.#dependencies
        const dependencies = { gateway, name, secrets: this.#secrets, guard, logger }
        this.#posters.set(name, new WebhookPoster(spec, dependencies))
      } else known.spec = spec
    }
    this.#secrets.adopt(secrets, deletes)
    if (isChanged) this.#settle()
  }

  /** Adds the request events of a worker. */
  add({ events, dropped }: GatheredEvents): void {
    const at = new Date().toISOString()
    for (const poster of this.#posters.values()) {
      for (const event of events) poster.add(event, at)
      if (poster.spec.events.some((event) => event in REQUEST_EVENTS)) poster.drop(dropped)
    }
  }

  /** Sends an event of this gateway. */
  tell(event: GatewayEvent): void {
    const at = new Date().toISOString()
    for (const poster of this.#posters.values()) poster.add(event, at)
  }

  /** Sends pending events, within a short time. */
  async close(): Promise<void> {
    if (this.#looking !== null) clearInterval(this.#looking)
    await Promise.all([...this.#posters.values()].map((poster) => poster.close()))
  }

  /** Starts or stops collecting, as the Webhooks require. */
  #settle(): void {
    const events = new Set([...this.#posters.values()].flatMap(({ spec }) => spec.events))
    const bits = [...events].reduce((sum, event) => sum | bitOf(event), 0)
    Atomics.store(this.wanted, 0, bits)
    if (!asksForTargets(events)) this.#targets = new TargetEvents()
    this.#events = events
    if (this.#looking !== null) clearInterval(this.#looking)
    const isLooking = asksForTargets(events) || events.has(CERTIFICATE_EVENT)
    this.#looking = isLooking ? setInterval(() => void this.#look(), EVENTS_LOOK_MS) : null
    this.#looking?.unref()
  }

  /** Never rejects. */
  async #look(): Promise<void> {
    if (this.#isLooking) return
    this.#isLooking = true
    // If one worker does not respond, skip this round. Its upstreams would seem to have disappeared.
    const upstreams = asksForTargets(this.#events) ? await this.#dependencies.askTargets() : null
    this.#isLooking = false
    const events = [
      ...(upstreams === null ? [] : this.#targets.look(upstreams)),
      ...(this.#events.has(CERTIFICATE_EVENT) ? this.#certificates.look(Date.now()) : []),
    ]
    for (const event of events) this.tell(event)
  }
}

function asksForTargets(events: ReadonlySet<EventName>): boolean {
  return TARGET_EVENTS.some((event) => events.has(event))
}

/** How long a gateway gathers events before it posts them together. */
const EVENTS_GATHER_MS = 1_000
/** How long a stopping gateway may take to send its last events. */
const EVENTS_FLUSH_MS_MAX = 3_000

type SentEvent = GatewayEvent & { readonly at: string }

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
class WebhookPoster {
  /** The current definition. */
  spec: WebhookSpec
  readonly #dependencies: PosterDependencies
  #waiting = new Map<string, SentEvent>()
  #dropped = 0
  #others = 0
  #posting: Promise<void> | null = null
  readonly #stopped = new AbortController()

  constructor(spec: WebhookSpec, dependencies: PosterDependencies) {
    this.spec = spec
    this.#dependencies = dependencies
  }

  /** Adds an event if the Webhook subscribes to it. */
  add(event: GatewayEvent, at: string): void {
    const { events, apis } = this.spec
    if (!events.includes(event.event)) return
    if ('api' in event && apis !== undefined && !apis.includes(event.api ?? '')) return
    const key = this.#keyOf(event)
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
  #keyOf(event: GatewayEvent): string {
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

/** Finds changes by comparing successive reports. Targets that appear for the first time count too. */
export class TargetEvents {
  #down: ReadonlySet<string> = new Set()
  #open: ReadonlySet<string> = new Set()

  look(upstreams: readonly UpstreamReport[]): readonly TargetEvent[] {
    const events: TargetEvent[] = []
    const down = new Set<string>()
    const open = new Set<string>()
    for (const { upstream, breaker, targets } of upstreams) {
      const wasOpen = this.#open.has(upstream)
      // A half-open breaker may open again, so do not report it.
      const isOpen = breaker === 'open' || (breaker === 'half-open' && wasOpen)
      if (isOpen) open.add(upstream)
      const event = isOpen ? 'breaker-open' : 'breaker-closed'
      if (isOpen !== wasOpen) events.push({ event, upstream, target: null, reason: null })
      for (const { url, state, denied, lastCheck } of targets) {
        const key = `${upstream} ${url}`
        const isDown = state === 'down' || state === 'ejected'
        if (isDown) down.add(key)
        if (isDown === this.#down.has(key)) continue
        const reason = isDown ? (denied ?? lastCheck?.failure ?? null) : null
        events.push({ event: isDown ? 'target-down' : 'target-up', upstream, target: url, reason })
      }
    }
    this.#down = down
    this.#open = open
    return events
  }
}

/** How long before expiry we warn about a Certificate, and how often. */
const CERTIFICATE_WARNING_MS = 30 * 86_400_000
const CERTIFICATE_TOLD_MS = 86_400_000
/** With `acme`, a renewal is overdue only when this share of the lifetime is left. The whole lifetime may be six days. */
const RENEWAL_OVERDUE_SHARE = 1 / 4

/**
 * Reports Certificates that expire within CERTIFICATE_WARNING_MS. Repeats this every CERTIFICATE_TOLD_MS until they are
 * replaced.
 */
export class CertificateEvents {
  readonly #known = new Map<
    string,
    { readonly endsAtMs: number; readonly warningMs: number; toldAtMs: number }
  >()

  /** `pem`: the certificate, possibly followed by its chain. Unreadable ones are reported elsewhere. Warnings start when no more than `share` of its lifetime is left. */
  put(name: string, pem: string, share = 1): void {
    this.#known.delete(name)
    try {
      const { validFromDate, validToDate } = new X509Certificate(pem)
      const endsAtMs = validToDate.getTime()
      const warningMs = Math.min(
        CERTIFICATE_WARNING_MS,
        share * (endsAtMs - validFromDate.getTime()),
      )
      this.#known.set(name, { endsAtMs, warningMs, toldAtMs: -Infinity })
    } catch {
      // It is quarantined, or not issued yet.
    }
  }

  delete(name: string): void {
    this.#known.delete(name)
  }

  look(nowMs: number): readonly CertificateEvent[] {
    const events: CertificateEvent[] = []
    for (const [certificate, known] of this.#known) {
      if (known.endsAtMs - nowMs > known.warningMs) continue
      if (nowMs - known.toldAtMs < CERTIFICATE_TOLD_MS) continue
      known.toldAtMs = nowMs
      const expiresAt = new Date(known.endsAtMs).toISOString()
      events.push({ event: 'certificate-expires', certificate, expiresAt })
    }
    return events
  }
}
