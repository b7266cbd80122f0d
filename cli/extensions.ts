import { ServiceRegistry, startParts } from '#shared/registry/extension.ts'
import { registered } from '#shared/registry/registry.ts'

/** What the command line gives to an extension. */
export type CliHost = { readonly services: ServiceRegistry }

/** The services that extensions provide to commands. */
export const SERVICES = new ServiceRegistry()

await startParts(
  registered().extensions.map(({ cli }) => cli),
  { services: SERVICES },
)
