import { ServiceRegistry, startParts } from '#shared/registry/extension.ts'
import { registered } from '#shared/registry/registry.ts'
import { lazy } from '#shared/base/lazy.ts'

/** What the command line gives to an extension. */
export type CliHost = { readonly services: ServiceRegistry }

/** Returns the services that extensions provide to commands. The first call starts their parts. */
export const loadServices = lazy(async () => {
  const services = new ServiceRegistry()
  await startParts(
    registered().extensions.map(({ cli }) => cli),
    { services },
  )
  return services
})
