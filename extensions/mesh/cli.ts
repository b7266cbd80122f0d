import type { CliHost } from '#cli/extensions.ts'

/** Adds the warnings of the mesh to the commands of the core. */
export function start({ services }: CliHost): void {
  services.provide('unservedCheck', async (...args) =>
    (await import('./unserved.ts')).findUnreachable(...args),
  )
}
