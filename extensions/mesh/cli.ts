import type { CliHost } from '#cli/extensions.ts'

/** Adds the demo, the list of services and the warnings of the mesh to the commands of the core. */
export function start({ services }: CliHost): void {
  services.provide('demo', {
    name: 'mesh',
    start: async (context) => (await import('./demo.ts')).startDemo(context),
  })
  services.provide('listing', {
    plural: 'services',
    filters: [],
    read: async (...args) => (await import('./commands.ts')).readServices(...args),
  })
  services.provide('unservedCheck', async (...args) =>
    (await import('./unserved.ts')).findUnreachable(...args),
  )
}
