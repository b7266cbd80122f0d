import type { WorkerHost } from '#gateway/process/extensions.ts'
import type { MeshWorker } from './mesh-worker.ts'

/** Provides the mesh port, the outbound port and `discover.group`. A gateway that uses none of them loads no more code. */
export async function start(host: WorkerHost): Promise<AsyncDisposable> {
  const { options, services } = host
  const { inbound, outbound } = options.mesh
  let opened: Promise<MeshWorker> | null = null
  const open = (): Promise<MeshWorker> =>
    (opened ??= import('./mesh-worker.ts').then(({ MeshWorker }) => new MeshWorker(host)))
  services.provide('targetSources', {
    async group(name) {
      if (options.definitionSource !== null)
        throw new Error('`discover.group` needs nodes, but this gateway has --definitions')
      return (await open()).createSource(name)
    },
  })
  if (inbound !== null) {
    const { createInboundPort } = await import('./inbound.ts')
    services.provide('port', createInboundPort(await open()))
  }
  if (outbound !== null) {
    const { createOutboundPort } = await import('./outbound.ts')
    services.provide('port', createOutboundPort(await open(), host))
  }
  return { [Symbol.asyncDispose]: async () => (await opened)?.close() }
}
