import type { PluginFacts } from '#shared/registry/plugin.ts'
import type { ServiceRegistry } from '#shared/registry/extension.ts'
import type { MetricHandles } from '../../base/metrics/plugin-metrics.ts'
import type { z } from 'zod'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { TeamConsumers } from '../../callers/consumers/team-consumers.ts'
import type { Identity } from '../../callers/consumers/identity.ts'
import type { UsageBook } from '../../callers/quotas/usage-book.ts'
import type { Counters } from '../../callers/limits/counters.ts'
import type { LimitStore } from '../../callers/limits/limit-store.ts'
import type { SharedCounts } from '../../callers/limits/shared-counts.ts'
import type { Reply } from '../../http/reply.ts'
import type { Check, PluginPhases, RequestContext, Effects } from '../context.ts'
import type { Random } from '#shared/base/random.ts'
import type { LoadShedder } from '../../callers/limits/load-shedder.ts'
import type { CurrentTable } from '../../base/current-table.ts'
import type { WorkerMetrics } from '../../base/metrics/worker-metrics.ts'
import type { Secrets } from '../../callers/secrets/secrets.ts'
import type { AffinityMemory } from '../../base/affinity-key.ts'
import type { Calls, ServiceLink, SupervisorHost, SupervisorPart, WorkerEvents } from './service.ts'
import type { ClientCertificateFacts, Exchange } from '../../http/exchange.ts'
import type { SendInner } from '../forward/inner-request.ts'
import type { CompiledRoute, CompiledUpstream } from '#shared/routing/types.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { upstreamOf } from '#shared/routing/table.ts'

/** The services that a worker provides to both the pipeline and plugins. */
export type SharedServices = {
  /** Calls `run` once, after `ms` milliseconds. The returned function cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void
  /** A monotonic clock of this thread, in milliseconds. */
  readonly now: () => number
  /** The routing table. */
  readonly current: CurrentTable
  readonly metrics: WorkerMetrics
  readonly random: Random
  /** Null: the gateway sheds no load. */
  readonly shedding: LoadShedder | null
  /** Null: there is no https port, and Listeners cannot open one. */
  readonly tls: TlsServices | null
  /** Logs a warning, at most once per hour for the same fields. */
  readonly warn: (fields: object, message: string) => void
}

/** The properties of the https port that requests need. */
type TlsServices = {
  readonly certificates: {
    requiresClient(exchange: Exchange): boolean
    clientOf(exchange: Exchange): ClientCertificateFacts | null
    needsOwnHandshake(exchange: Exchange): boolean
  }
  /** The https port for redirects of a route. Null: none is open. */
  redirectPort(route: CompiledRoute | null): number | null
  isMisdirected(exchange: Exchange): boolean
}

/** The services that a worker provides to plugins. */
export type PluginServices = Omit<SharedServices, 'metrics'> & {
  /** The metrics of the gateway. `of(plugin)` returns the handles of a plugin, for code that has no `PluginHost`. */
  readonly workerMetrics: WorkerMetrics
  /** Returns this worker's part of the plugin's service. */
  readonly service: <Part>(definition: { readonly inWorker: (...args: never[]) => Part }) => Part
  /** Returns the service with this name that an extension provides in this worker. Null: none does. */
  readonly findService: ServiceRegistry['find']
  /** The Consumers that are valid at the API. For a service, those of the default team. */
  readonly consumers: TeamConsumers
  readonly secrets: Secrets
  /** A key that all gateways of a cluster share. It signs which target a client's session belongs to. */
  readonly affinityKey: AffinityMemory
  /**
   * Sends a request to a `url`, to an `upstream`, or through an `envelope` to the plugin's own API, and reads the whole response. It
   * rejects only for an invalid header: check `failure` of the result.
   *
   * @example
   * const { status, body, failure } = await host.send({ url, headers: { Accept: 'text/plain' } })
   */
  readonly send: SendInner
  /** Quota usage. */
  readonly usage: UsageBook
  /** The counters of rate limits, which all workers share. */
  readonly counters: Counters
  readonly sharedCounts: SharedCounts
  /** Counts limits with scope `cluster`. Null: gateways exchange their counts. */
  readonly limitStore: LimitStore | null
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
  /** Like `epochMs`, but never jumps. For counters and other times that stay in the gateway. */
  readonly steadyMs: () => number
  /** Fractional milliseconds on a monotonic clock that all threads share. */
  readonly sharedClockMs: () => number
  /** Writes a line to the gateway's log, each time. */
  readonly log: (level: 'info' | 'warn', fields: object, message: string) => void
}

/** State of a plugin that outlives requests and config changes: shared memory, files, threads. */
export type PluginService<Shared = unknown, Own extends Calls = Calls, Part = WorkerEvents> = {
  /** Runs once, before the workers start. If it throws, the gateway does not start. */
  inSupervisor?(
    host: SupervisorHost,
  ): SupervisorPart<Shared, Own> | Promise<SupervisorPart<Shared, Own>>
  /** Runs once in each worker. `services.service(definition)` returns its result. */
  inWorker(this: void, services: PluginServices, link: ServiceLink<Shared, Own>): Part
}

/**
 * Defines the service of a plugin. `service.ts` in the plugin's folder exports the result as `service`.
 *
 * @example
 * export const service = defineService({
 *   inSupervisor: () => {
 *     let last = 0
 *     return { calls: { next: () => ++last } }
 *   },
 *   inWorker: (_services, { call }) => ({ next: () => call('next') }),
 * })
 * // In a phase: await host.service(service).next()
 */
export function defineService<Shared, Own extends Calls, Part extends object & WorkerEvents>(
  service: PluginService<Shared, Own, Part>,
): PluginService<Shared, Own, Part> {
  return service
}

/** The gateway times each phase, and lets expensive ones take turns by API. These are for work that it cannot see. */
export type PluginWork = {
  /**
   * Runs expensive work over `bytes` in the API's turn. Use it after waiting for I/O. The result is a reply if the API is overloaded, if
   * the client has left, or if `work` throws: end the phase with it.
   */
  readonly schedule: <T>(
    context: RequestContext,
    bytes: number,
    work: () => T,
  ) => T | Reply | Promise<T | Reply>
  /** Adds milliseconds that another thread has worked for a request to `raftway_gateway_plugin_seconds_total`. */
  readonly addTime: (context: RequestContext, ms: number) => void
}

/** Where a plugin is used: the routes with the same set of plugins. */
export type PluginSite = PluginWork & {
  /** The options of all plugins of these routes. */
  readonly plugins: PluginSet
  /** Name of the API. */
  readonly api: string
  /** The team that owns the API. */
  readonly team: string
  /** Default bucket for limits: the API, or the route if it has limits of its own. */
  readonly bucket: string
  /** The authenticators of these plugins. */
  readonly authenticators: readonly Authenticator[]
}

/**
 * A compiled plugin. Each phase is optional, and costs nothing if no plugin has it. Phases run in this order, and plugins within
 * a phase in the order of their registration. `RequestState` holds a plugin's own data about a request.
 */
export type CompiledPlugin = PluginPhases & {
  /** Checks a request before it is forwarded. */
  readonly request?: Check
  /**
   * Reads the gathered request body for limits and quotas. They then wait for the body, and run before `respond`.
   */
  readonly beforeLimits?: Check
  /** Replaces the check of another plugin, and may run it. */
  readonly around?: {
    readonly plugin: string
    readonly check: (inner: Check | null) => Check
  }
  /** For the plugin of an upstream: the token of the target that holds the client's session, or null. A split route stays with it. */
  readonly sessionTarget?: (context: RequestContext) => string | null
  readonly effects?: Effects
  /** Identifies callers. The `authentication` plugin runs it. */
  readonly authenticator?: Authenticator
}

type Declarations = Pick<PluginFacts, 'errors' | 'metrics'>

/** What `setup` gets besides the options: the services of the worker, the place of the routes, and what the plugin has declared. */
export type PluginHost<Own extends Declarations = {}> = PluginServices &
  PluginSite & {
    /**
     * Returns the reply for one of the plugin's `errors`. `reason` tells the operator more than the client gets. It goes into the access
     * record, so it must not contain a credential.
     */
    readonly refuse: (code: keyof NonNullable<Own['errors']> & string, reason?: string) => Reply
    /** The handles of the plugin's `metrics`. */
    readonly metrics: MetricHandles<Own>
  }

/** Returns the phases of a plugin for some options. */
export type SetupFunction<Options = object, Own extends Declarations = {}> = (
  options: Options,
  host: PluginHost<Own>,
) => CompiledPlugin

/**
 * The type of `setup`, for a plugin that loads it from a module of its own.
 *
 * @example
 * export const setup: Setup<typeof plugin> = (options, host) => ({ … })
 */
export type Setup<Own extends Declarations & { readonly options?: z.ZodType }> = SetupFunction<
  z.output<NonNullable<Own['options']>>,
  Own
>

/** The caller. A reply: the credentials are invalid. Null: the request has no credentials of this type. */
export type AuthenticationResult = Identity | Reply | null

/** The reply to an address that sent too many wrong passwords. Null: it may try again. Check it before a password is compared. */
export type Lockout = (context: RequestContext) => Reply | null

/** Identifies callers by one type of credentials. */
export type Authenticator = {
  readonly authenticate: (
    context: RequestContext,
    lockout: Lockout,
  ) => AuthenticationResult | Promise<AuthenticationResult>
  /** Lower-case names of the headers that may contain its credentials. They are removed from trailers, which nobody checks. */
  readonly fields: readonly string[]
  /**
   * Removes all credentials of its type from the request for the target, except one that it has verified and is configured to
   * keep. Runs for every admitted request, even if another authenticator has identified the caller.
   */
  readonly removeUnverified?: (context: RequestContext) => void
  /** The query parameter that may contain its credentials. */
  readonly parameter?: string | undefined
  /** The reply if a route needs credentials and the request has none. */
  readonly missing: Reply
  /** Whether a credential was revoked since, for callers without a Consumer. Omitted: it cannot be revoked. */
  readonly isRevoked?: (identity: Identity, context: RequestContext) => boolean
  /** Whether the client could send the credential only over another connection. Omitted: never. */
  readonly isElsewhere?: (context: RequestContext) => boolean
}

/** Returns an Upstream of the current config by its name. Null: there is none. */
export function findUpstream(
  { current }: Pick<SharedServices, 'current'>,
  name: string,
): CompiledUpstream | null {
  return upstreamOf(current.table, definitionKey('Upstream', name)) ?? null
}
