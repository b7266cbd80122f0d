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
  services.provide('unservedCheck', async (client, definitions, running) => {
    const { findUnreachable, listMeshApis } = await import('./unserved.ts')
    const apis = listMeshApis(definitions)
    if (apis.length === 0) return []
    const { MESH } = await import('./contracts.ts')
    return findUnreachable(apis, (await client.call(MESH.listServices)).items, running)
  })
}
