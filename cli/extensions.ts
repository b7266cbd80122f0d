import { ServiceRegistry, startParts, type LoadPart } from '#shared/extension.ts'
import { registered } from '#shared/registry.ts'

/** What the command line gives to an extension. */
export type CliHost = { readonly services: ServiceRegistry }

declare module '#shared/extension.ts' {
  interface Extension {
    /** Provides services to commands. It must not start anything that has to be stopped. */
    readonly cli?: LoadPart<CliHost>
  }
}

/** The services that extensions provide to commands. */
export const SERVICES = new ServiceRegistry()

await startParts(
  registered().extensions.map(({ cli }) => cli),
  { services: SERVICES },
)
