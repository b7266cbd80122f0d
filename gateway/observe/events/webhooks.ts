import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import type { CertificateSpec } from '../../../shared/definitions/certificate.ts'
import type { SealKeys } from '../../../shared/definitions/secrets/seal.ts'
import type { WebhookSpec } from '../../../shared/definitions/webhook.ts'
import { CERTIFICATE_EVENT, REQUEST_EVENTS, TARGET_EVENTS } from '../../../shared/events.ts'
import type { Logger } from '../../../shared/logger.ts'
import type { DefinitionName } from '../../base/definition-text.ts'
import { Secrets } from '../../callers/secrets/secrets.ts'
import type { UpstreamReport } from '../../upstream/report.ts'
import { CertificateEvents } from './certificate-events.ts'
import { bitOf, makeWantedEvents, type GatheredEvents } from '../../request/request-events.ts'
import { TargetEvents } from './target-events.ts'
import { WebhookPoster, type GatewayEvent } from './webhook-poster.ts'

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
        this.#certificates.put(name, spec.certificate)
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
