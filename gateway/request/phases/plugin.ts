import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import type { z } from 'zod'
import type { PluginName } from '../../../plugins/list.ts'
import type { PluginSet } from '../../../shared/plugins/schema.ts'
import type { SealKeys } from '../../../shared/definitions/secrets/seal.ts'
import type { WorkerCache } from '../../../plugins/cache/store/worker-cache.ts'
import type { Consumers } from '../../callers/consumers/consumers.ts'
import type { Identity } from '../../callers/consumers/identity.ts'
import type { Renewals } from '../../../plugins/auth/oidc/renewals.ts'
import type { Adoptions } from '../../../plugins/auth/key-auth/adoptions.ts'
import type { UsageBook } from '../../callers/quotas/usage-book.ts'
import type { Counters } from '../../callers/limits/counters.ts'
import type { LimitStore } from '../../callers/limits/limit-store.ts'
import type { SharedCounts } from '../../callers/limits/shared-counts.ts'
import type { Reply } from '../../http/reply.ts'
import type { Check, PluginPhases, RequestContext } from '../context.ts'
import type { Random } from '../../../shared/random.ts'
import type { Scripts } from '../../../plugins/script/sandbox/scripts.ts'
import type { Shedding } from '../../callers/limits/shedding.ts'
import type { CurrentTable } from '../../base/current-table.ts'
import type { Certificates } from '../../downstream/tls/certificates.ts'
import type { WorkerMetrics } from '../../base/metrics/worker-metrics.ts'
import type { Secrets } from '../../callers/secrets/secrets.ts'
import type { EndedTable } from '../../../plugins/auth/oidc/ended-table.ts'
import type { Nonces } from '../../../plugins/auth/hmac/nonces.ts'
import type { Passwords } from '../../../plugins/auth/basic-auth/passwords.ts'

/** Services of the worker for requests and plugins. */
export type SharedServices = {
  readonly after: After
  readonly current: CurrentTable
  readonly metrics: WorkerMetrics
  readonly random: Random
  /** Null: the gateway sheds no load. */
  readonly shedding: Shedding | null
  /** Null: there is no https port. */
  readonly tls: TlsServices | null
  /** Logs a warning, once for the same fields. */
  readonly warn: (fields: object, message: string) => void
}

/** The TLS options that requests need. */
type TlsServices = {
  readonly certificates: Pick<Certificates, 'requiresClient' | 'clientOf' | 'needsOwnHandshake'>
  /** The https port for redirects. */
  readonly port: number
}

/** Calls `run` once, after `ms` milliseconds. The returned function cancels the call. */
type After = (ms: number, run: () => void) => () => void

/** Services of the worker for plugins. */
export type PluginServices = SharedServices & {
  readonly consumers: Consumers
  /** Takes over keys that an old gateway knows. */
  readonly adoptions: Adoptions
  readonly secrets: Secrets
  /** Decides which URLs the gateway may call. */
  readonly guard: TargetGuard
  /** Decrypt the secrets of Consumers. */
  readonly sealKeys: SealKeys
  readonly passwords: Passwords
  /** Nonces of signed requests. */
  readonly nonces: Nonces
  readonly endedSessions: EndedTable
  /** Decides which worker renews a session. */
  readonly renewals: Renewals
  /** Runs JavaScript of definitions. */
  readonly scripts: Scripts
  readonly usage: UsageBook
  readonly counters: Counters
  /** Counts wrong credentials by client address. */
  readonly attemptCounters: Counters
  readonly sharedCounts: SharedCounts
  /** Counts limits of scope `cluster`. Null: gateways exchange their counts. */
  readonly limitStore: LimitStore | null
  /** The store of responses that all workers share. */
  readonly cache: WorkerCache
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
  /** Like `epochMs`, but never jumps. For counters and other times that stay in the gateway. */
  readonly steadyMs: () => number
}

/** The place of a plugin: the routes with the same set of plugins. */
export type PluginSite = {
  /** The options of all plugins of these routes. */
  readonly plugins: PluginSet
  /** Name of the Api. */
  readonly api: string
  /** Default bucket for limits: the Api, or the route if it has limits of its own. */
  readonly bucket: string
  /** The authenticators of these plugins. */
  readonly authenticators: readonly Authenticator[]
}

/**
 * A compiled plugin. Each phase is optional, and costs nothing if no plugin has it. Phases run in this order, and plugins within
 * a phase in the order of `plugins/list.ts`. A plugin keeps its own state of a request, for example in a WeakMap by context.
 */
export type CompiledPlugin = PluginPhases & {
  /** Checks a request before it is forwarded. */
  readonly request?: Check
  /**
   * Reads the gathered request body for limits and quotas. They then wait for the body, and run before `respond`. Not for
   * operators' own plugins.
   */
  readonly beforeLimits?: Check
  /** Replaces the check of another plugin, and may run it. */
  readonly around?: {
    readonly plugin: PluginName
    readonly check: (inner: Check | null) => Check
  }
  /** Identifies callers. The `authentication` plugin runs it. */
  readonly authenticator?: Authenticator
}

/** Compiles a plugin, once for all routes with the same plugins. `plugin.ts` in its folder exports it as `compile`. */
export type CompilePlugin<Declaration extends { readonly options: z.ZodType }> = (
  options: z.output<Declaration['options']>,
  services: PluginServices,
  site: PluginSite,
) => CompiledPlugin

/** The caller. A reply: the credentials are invalid. Null: the request has no credentials of this type. */
export type Authenticated = Identity | Reply | null

/** The reply to an address that sent too many wrong passwords. Null: it may try again. Check it before a password is compared. */
export type Lockout = (context: RequestContext) => Reply | null

/** Identifies callers by one type of credentials. */
export type Authenticator = {
  readonly authenticate: (
    context: RequestContext,
    lockout: Lockout,
  ) => Authenticated | Promise<Authenticated>
  /** Lower-case names of the headers that may contain its credentials. They are removed from trailers, which nobody checks. */
  readonly fields: readonly string[]
  /** The reply if a route needs credentials and the request has none. */
  readonly missing: Reply
  /** Whether a credential was revoked since, for callers without a Consumer. Omitted: it cannot be revoked. */
  readonly isRevoked?: (identity: Identity, context: RequestContext) => boolean
  /** Whether the client could send the credential only over another connection. Omitted: never. */
  readonly isElsewhere?: (context: RequestContext) => boolean
}
