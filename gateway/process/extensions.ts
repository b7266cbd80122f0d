import type { Alarms } from '#shared/alarms.ts'
import { describeError } from '#shared/errors.ts'
import { ServiceRegistry, startParts, type LoadPart } from '#shared/extension.ts'
import type { Logger } from '#shared/logger.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { registered } from '#shared/registry.ts'
import type { Config } from '#shared/definitions/config-watch.ts'
import { ConfigWatchers } from '../base/config-watchers.ts'
import type { DefinitionName } from '../base/definition-text.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import type { GatewayEvents } from '../observe/events/gateway-events.ts'
import type { UpstreamReport } from '../upstream/report.ts'
import type { CounterSink } from '../base/metrics/counters.ts'
import type { Secrets } from '../callers/secrets/secrets.ts'
import type { GatewaySettings } from './options.ts'

/** What both the supervisor and a worker give to an extension. */
type GatewayHost = {
  /** The extension's own options are under its name. */
  readonly options: GatewaySettings
  readonly services: ServiceRegistry
  readonly config: Config
  /** Decides which URLs the gateway may call. */
  readonly guard: TargetGuard
  /** Logs a warning, at most once per hour for the same fields. */
  readonly warn: (fields: object, message: string) => void
}

/** What the supervisor gives to an extension. It runs once in each gateway, and handles no requests. */
export type SupervisorHost = GatewayHost & {
  readonly logger: Logger
  readonly alarms: Alarms
  /** Adds and removes destinations of access records. Each has a spool on disk, which is deleted unless the first config adds it again. */
  readonly deliveries: Pick<Deliveries, 'connect' | 'disconnect' | 'retire'>
  readonly events: Pick<GatewayEvents, 'subscribe'>
  /** Returns the state of all upstreams. Null if any worker does not respond in time. */
  readonly readTargets: () => Promise<readonly UpstreamReport[] | null>
  /** Returns the labels of a definition, without parsing its spec. Null if the gateway does not serve it. */
  readonly findLabels: (name: DefinitionName) => Readonly<Record<string, string>> | null
}

/** What a worker gives to an extension. */
export type WorkerHost = GatewayHost & {
  /** The index of this worker, from 0. */
  readonly worker: number
  readonly metrics: CounterSink
  /** The Secrets that definitions of this gateway reference. */
  readonly secrets: Pick<Secrets, 'get' | 'getFor'>
  /** The gateway has an alarm while any worker has it. */
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>
}

type Hosts = { readonly supervisor: SupervisorHost; readonly worker: WorkerHost }

declare module '#shared/extension.ts' {
  interface Extension {
    /** Starts before the workers, and stops after them. */
    readonly supervisor?: LoadPart<SupervisorHost>
    /** Starts in each worker before it gets a config, and stops after its last request. */
    readonly worker?: LoadPart<WorkerHost>
  }
}

/** The parts of extensions in the supervisor, or in one worker. */
export class GatewayExtensions {
  readonly services = new ServiceRegistry()
  readonly config: ConfigWatchers
  readonly #warn: GatewayHost['warn']
  #running: AsyncDisposable | null = null

  constructor(warn: GatewayHost['warn']) {
    this.#warn = warn
    this.config = new ConfigWatchers((error) => this.#report(error))
  }

  /** Throws what a part throws. Nothing keeps running then. */
  async start<Type extends keyof Hosts>(
    type: Type,
    given: Omit<Hosts[Type], 'services' | 'config' | 'warn'>,
  ): Promise<void> {
    const host = { ...given, services: this.services, config: this.config, warn: this.#warn }
    // The loaders of a type accept its host.
    const loaders = registered().extensions.map(
      (each) => each[type] as LoadPart<unknown> | undefined,
    )
    this.#running = await startParts(loaders, host)
  }

  /** Never rejects. */
  async stop(): Promise<void> {
    try {
      await this.#running?.[Symbol.asyncDispose]()
    } catch (error) {
      this.#report(error)
    }
  }

  #report(error: unknown): void {
    this.#warn({ reason: describeError(error) }, 'an extension threw an error')
  }
}
