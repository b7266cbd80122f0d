import type { Validity } from '#shared/definitions/certificate-expiry.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { CrashRecovery } from '../crash-recovery.ts'
import type { ConfigPipeline } from '../pipeline.ts'
import type { ConnectionStatus } from './follower.ts'

/**
 * Where a gateway gets its config: nodes, a directory or a store. A source changes the replica, and passes each step to `receive` of
 * the pipeline. The calls come in this order.
 */
export type ConfigSource = {
  /** Null if the source has no connection to lose, or is not open. */
  readonly status: (SourceStatus & { readonly clusterId?: string | null }) | null
  /** When the stored config expires, in milliseconds since 1970. Null: never. */
  readonly configExpiresAtMs?: number | null
  /** The certificate that identifies the gateway to the source, if it has one. */
  readonly certificate?: Validity | null
  /** Loads the first config, while the workers start. If it throws, the gateway does not start. */
  open(inherited?: InheritedState): Promise<void>
  /** The files of the previous process have been taken over. Resolves when the ports may open. */
  start?(): Promise<void>
  /** Clients can connect from now on. */
  listening?(): void
  /** Sends the state of the gateway: now unless it is `later`, and regularly until the next call. */
  report?(report: GatewayReport, when?: 'later'): void
  /** A reload has begun, or has failed. */
  expectSuccessor?(isExpected: boolean): void
  /** Another process reports under this name from now on. */
  stopReporting?(): void
  /** Also after a failed or missing `open`. */
  stop(): Promise<void>
}

/** For the status port. Its `url` has no password. */
export type SourceStatus = Pick<
  ConnectionStatus,
  'isConnected' | 'url' | 'lastConnectedAtMs' | 'reason'
>

/** What the source of the previous process has passed on in a reload. */
export type InheritedState = {
  /** The end of `--stored-config-max-age`, in milliseconds since 1970. Null if the config does not expire. */
  readonly configExpiresAtMs: number | null
  /** See `Installation`. Only a gateway that follows nodes has one. */
  readonly installationId?: string | undefined
}

/** What every source gets. */
export type SourceParts = {
  readonly logger: Logger
  readonly alarms: Alarms
  readonly pipeline: ConfigPipeline
  readonly recovery: CrashRecovery
}

/** Returns the scheme of a value of `--definitions`. Null for a path. */
export function parseScheme(location: string | null): string | null {
  return /^([a-z][a-z0-9+.-]*):\/\//i.exec(location ?? '')?.[1] ?? null
}
