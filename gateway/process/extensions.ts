import type { MessagePort } from 'node:worker_threads'
import type { Validity } from '#shared/definitions/certificate-expiry.ts'
import type { OwnPort } from '#shared/addresses/denied-targets.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import { describeError } from '#shared/base/errors.ts'
import { ServiceRegistry, startParts, type LoadPart } from '#shared/registry/extension.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { registered } from '#shared/registry/registry.ts'
import type { Config } from '#shared/definitions/config-watch.ts'
import { ConfigWatchers } from '../base/config-watchers.ts'
import type { DefinitionName } from '../base/definition-text.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import type { GatewayEvents } from '../observe/events/gateway-events.ts'
import type { UpstreamReport } from '../upstream/report.ts'
import type { CounterSink } from '../base/metrics/counters.ts'
import type { Secrets } from '../callers/secrets/secrets.ts'
import type { NodeCalls } from '../control/node-calls.ts'
import type { GatewaySettings } from './options.ts'
import type { Ports } from './worker-protocol.ts'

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
  /**
   * Whether a team may learn of a request that began at `atMs`, in milliseconds since 1970: its API has belonged to that team ever
   * since. The default team may learn of all requests, including those without an API.
   */
  readonly covers: (team: string, api: string | null, atMs: number) => boolean
  /** Calls the watched node. Null if the gateway has no control plane. */
  readonly node: Pick<NodeCalls, 'origin' | 'post'> | null
  /** Reports to the node now, or `later` with the next regular report. Call it when the result of `report` has changed. */
  readonly sendReport: (when?: 'later') => void
  /** Runs `--ready-check`. Resolves with the reason why the application is not ready, or null. Null without that option. */
  readonly checkApplication: (() => Promise<string | null>) | null
  /** Notes the last change that the extension has received apart from the config. A restored cluster that lacks it needs a confirmation. */
  readonly noteChange: (change: { readonly clusterId: string; readonly revision: number }) => void
  /** Whether a reload has passed the data directory on to another process. */
  readonly isReplaced: () => boolean
}

/** How the part of an extension takes part in the life of its gateway. None of the functions may throw. */
export type SupervisorHooks = {
  /** The name of the extension. */
  readonly name: string
  /** Gets the other end of `openChannel` of a worker. It closes when that worker ends. */
  onChannel?(port: MessagePort): void
  /** Gets the body of a message that its part on the watched node has sent with `encodeLine`. */
  onNodeMessage?(body: unknown): void
  /** All workers listen. Gets the numbers of its `gatewayPorts`, by name. */
  onListening?(ports: Readonly<Record<string, number>>): void
  /** Returns its member of `extensions` in the gateway's report, as its `gatewayReport` describes it. Null: it has none. */
  report?(): object | null
  /** Returns why the gateway is not ready, or null. Anyone can read the reason at `/readyz`. */
  unready?(): string | null
  /** Returns the validity of the certificate that the extension holds for this gateway, for the metrics. Null: it has none. */
  certificate?(): Validity | null
  /** The gateway is about to drain. It keeps serving until the promise resolves. */
  beforeDrain?(): Promise<void>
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
  /** Opens a channel to the `supervisorHooks` with this name. Close it when the part stops. */
  readonly openChannel: (extension: string) => MessagePort
}

type Hosts = { readonly supervisor: SupervisorHost; readonly worker: WorkerHost }

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In the supervisor. */
    supervisorHooks: SupervisorHooks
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

  /** Those of the supervisor. */
  get hooks(): readonly SupervisorHooks[] {
    return this.services.findAll('supervisorHooks')
  }

  /** Returns the hooks of one extension, if it has any. */
  findHooks(extension: string): SupervisorHooks | undefined {
    return this.hooks.find(({ name }) => name === extension)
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

/** Returns the ports of extensions that definitions may not reach. Before they are open, the number of a free port is unknown. */
export function listLocalPorts({ extensionPorts }: GatewaySettings, open?: Ports): OwnPort[] {
  return Object.entries(extensionPorts)
    .filter(([, { isLocal }]) => isLocal)
    .map(([name, { host, port }]) => ({
      host,
      port: open?.others?.[name] ?? port,
      name: `the ${name} port of this gateway`,
    }))
}
