import type { Validity } from '#shared/definitions/certificate-expiry.ts'
import type { Alarms } from '#shared/alarms.ts'
import type { ServiceRegistry } from '#shared/extension.ts'
import type { Logger } from '#shared/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { openSource, type DefinitionSource } from '../config/definition-source.ts'
import type { DefinitionsDirectory } from '../config/definitions-dir.ts'
import type { ConfigPipeline } from './config-pipeline.ts'
import type { Inheritance } from './handover.ts'
import type { GatewaySettings } from './options.ts'
import type { GatewayPorts } from './test-requests.ts'

/** Where a gateway gets its config: nodes, a directory or a store. A source feeds the pipeline. The calls come in this order. */
export type ConfigSource = {
  /** Null if the source has no connection to lose, or is not open. */
  readonly status: (DefinitionSource['status'] & { readonly clusterId?: string | null }) | null
  /** When the stored config expires, in milliseconds since 1970. Null: never. */
  readonly configExpiresAtMs?: number | null
  /** The certificate that identifies the gateway to the source, if it has one. */
  readonly certificate?: Validity | null
  /** Loads the first config, while the workers start. If it throws, the gateway does not start. */
  open(inherited?: Inheritance): Promise<void>
  /** The files of the previous process have been taken over. Resolves when the ports may open. */
  start?(): Promise<void>
  /** Clients can connect from now on. */
  listening?(ports: GatewayPorts): void
  /** Sends the state of the gateway: now unless it is `later`, and regularly until the next call. */
  report?(report: GatewayReport, when?: 'later'): void
  /** A reload has begun, or has failed. */
  expectSuccessor?(isExpected: boolean): void
  /** Another process reports under this name from now on. */
  stopReporting?(): void
  /** Also after a failed or missing `open`. */
  stop(): Promise<void>
}

/** What every source gets. */
export type SourceParts = {
  readonly settings: GatewaySettings
  readonly logger: Logger
  readonly alarms: Alarms
  readonly services: ServiceRegistry
  readonly pipeline: ConfigPipeline
}

/** Follows a file or a folder of definitions. It needs no last good config, because the files are local. */
export function createDirectorySource(
  path: string,
  { settings, logger, pipeline }: SourceParts,
): ConfigSource {
  let directory: DefinitionsDirectory | null = null
  return {
    status: null,
    async open() {
      const { DefinitionsDirectory: Directory } = await import('../config/definitions-dir.ts')
      directory = new Directory(
        path,
        logger,
        (config) => {
          const stepped = pipeline.replica.snapshot(config)
          // The hash was just computed from the same texts.
          if (stepped.ok) pipeline.adopt(stepped.delta)
        },
        {
          group: settings.group,
          variables: {
            files: settings.variableFiles,
            names: settings.variableNames,
            environment: process.env,
            allowFiles: settings.denied.allowedFolders?.join(),
          },
        },
      )
      await directory.start()
    },
    stop: async () => directory?.stop(),
  }
}

/** Follows a URL through the extension that knows its scheme. */
export function createStoreSource(url: string, parts: SourceParts): ConfigSource {
  const { settings, logger, alarms, services, pipeline } = parts
  let store: DefinitionSource | null = null
  return {
    get status() {
      return store?.status ?? null
    },
    async open() {
      await pipeline.restore()
      const { dataDir, group, sealKeys } = settings
      store = await openSource(
        { url, dataDir, group, sealKeys, logger, alarms },
        {
          replica: pipeline.replica,
          loadCheck: () => pipeline.loadCheck(),
          onDelta(delta, reasons) {
            pipeline.source = 'definitions'
            pipeline.adopt(delta, reasons)
          },
        },
        services,
      )
      // Even with a last good config, which may still accept a revoked key.
      await pipeline.waitForFirstStep(store.start())
    },
    stop: async () => store?.stop(),
  }
}
