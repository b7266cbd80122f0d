// Every member of an extension. The core reads them from the registry, whose `Extension` this file completes.
import type { z } from 'zod'
import type { CliHost } from '#cli/extensions.ts'
import type { NodePart } from '#control-plane/api/extensions.ts'
import type { CounterSpec } from '#gateway/base/metrics/counters.ts'
import type { SupervisorHost, WorkerHost } from '#gateway/process/extensions.ts'
import type { ExtensionPort, GatewayOptionTables } from '#gateway/process/options.ts'
import type { Command } from '#shared/registry/command.ts'
import type {
  CertificateIssuer,
  CertificateIssuers,
} from '#shared/definitions/certificate-issuers.ts'
import type { ExtensionKinds } from '#shared/registry/kind-spec.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type {
  DiscoveryProvider,
  DiscoveryProviders,
} from '#shared/definitions/upstreams/discovery-providers.ts'
import type { LoadPart } from '#shared/registry/extension.ts'
import type { Plugin } from '#shared/registry/plugin.ts'
import type { OptionTable, SettingsOf } from '#shared/process/options.ts'

export type { Extension } from '#shared/registry/extension.ts'

declare module '#shared/registry/extension.ts' {
  /**
   * A large optional part of Raftway. Every process loads its manifest, so all code is loaded on demand. An operator's extension may have
   * `name`, `needs`, `needsPlugins`, `kinds`, `plugins`, `node`, `supervisor`, `worker` and `commands`. The other members are for built-in ones.
   */
  interface Extension {
    /** The name of its folder, or of its file. */
    readonly name: string
    /** The extensions whose services, kinds or code it cannot work without. It may import them. They start before it, and stop after it. */
    readonly needs?: readonly string[]
    /** The plugins that it cannot work without. It may import their folders, and is deleted with them. */
    readonly needsPlugins?: readonly string[]

    // Definitions
    /** Kinds of definitions. Add the type of each `spec` to the interface `Specs`. */
    readonly kinds?: ExtensionKinds
    /** Add their types to the interface `Plugins`. */
    readonly plugins?: readonly Plugin[]
    /** Members of a Certificate that replace `certificate` and `key`. Add the types of their options to `CertificateIssuers`. */
    readonly certificateIssuers?: {
      readonly [Name in keyof CertificateIssuers]?: CertificateIssuer<CertificateIssuers[Name]>
    }
    /** Members of `discover`. Add the types of their options to `DiscoveryProviders`. */
    readonly discoveryProviders?: {
      readonly [Name in keyof DiscoveryProviders]?: DiscoveryProvider<DiscoveryProviders[Name]>
    }

    // Nodes
    /** Starts before the API listens, and stops after it has closed. */
    readonly node?: () => Promise<NodePart>
    /** Options of `raftway server start`. Add the type of the table to the interface `NodeOptionTables`. */
    readonly nodeOptions?: () => Promise<OptionTable>
    /** The events that it derives from revisions, with the service `revisionEvents`. Add them to the interface `RevisionEvents`. */
    readonly events?: readonly string[]

    // Gateways
    /** Starts before the workers, and stops after them. */
    readonly supervisor?: LoadPart<SupervisorHost>
    /** Starts in each worker before it gets a config, and stops after its last request. */
    readonly worker?: LoadPart<WorkerHost>
    /** Options of `raftway gateway start`. Workers get copies of the values. Add the type of the table to `GatewayOptionTables`. */
    readonly gatewayOptions?: () => Promise<OptionTable>
    /** Returns the ports that its options ask for, by name. Its `worker` provides the service `port` for each. */
    readonly gatewayPorts?: (
      options: SettingsOf<GatewayOptionTables>,
    ) => Readonly<Record<string, ExtensionPort>>
    /** Unlabeled counters that its workers add to with `host.metrics.count(KEY)`. Add the keys to `ExtensionCounters`. */
    readonly gatewayCounters?: Readonly<Record<string, CounterSpec>>
    /**
     * Loads the zod schema of what gateways report to all nodes: an object of bounded size. A gateway is not trusted, and nodes may
     * shorten the lists among its members. Add its type to `ExtensionReports`.
     */
    readonly gatewayReport?: () => Promise<z.ZodType>
    /** Private cookies, as in a plugin. */
    readonly cookies?: NonNullable<Plugin['cookies']>
    /** The errors that its ports respond with, by code. */
    readonly errors?: NonNullable<Plugin['errors']>

    // The command line
    /** Commands, by their first word, or by their first two if they are added to a group such as `cluster`. */
    readonly commands?: Readonly<Record<string, () => Promise<readonly Command[]>>>
    /** Provides services to commands. It must not start anything that has to be stopped. */
    readonly cli?: LoadPart<CliHost>
    /** For `raftway test`, which has no nodes: returns the definitions that its admission rules would derive from these. */
    readonly testDefinitions?: (
      definitions: readonly DefinitionInput[],
    ) => Promise<readonly DefinitionInput[]>
  }
}
