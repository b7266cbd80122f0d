import type { SupervisorHost } from '#gateway/process/extensions.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Agent } from './agent.ts'

/** Joins the mesh if the gateway is a sidecar, or when a worker first needs it for `discover.group`. Until then, no code is loaded. */
export async function start(host: SupervisorHost): Promise<AsyncDisposable> {
  const { inbound, outbound } = host.options.mesh
  const isSidecar = inbound !== null || outbound !== null
  if (isSidecar && host.node === null) {
    const path = inbound === null ? 'mesh.outbound' : 'mesh.inbound'
    const message = 'needs nodes, which issue the certificates: omit it, or --definitions'
    throw new RaftwayError('INVALID_REQUEST', `gateway options: ${path}: ${message}`, {
      issues: [{ path, message }],
    })
  }
  let agent: Agent | null = null
  let opened: Promise<Agent> | null = null
  const open = (): Promise<Agent> =>
    (opened ??= import('./agent.ts').then(async ({ Agent }) => (agent = await Agent.open(host))))
  if (isSidecar) await open()
  host.services.provide('supervisorHooks', {
    name: 'mesh',
    onChannel: (port) =>
      void open().then(
        (ready) => ready.addWorker(port),
        (error: unknown) => host.warn({ reason: describeError(error) }, 'cannot join the mesh'),
      ),
    onNodeMessage: (body) => agent?.onNodeMessage(body),
    onListening: (ports) => agent?.onListening(ports['mesh']),
    report: () => agent?.report() ?? null,
    certificate: () => agent?.validity ?? null,
    unready: () => (isSidecar ? (agent?.unready() ?? null) : null),
    beforeDrain: async () => agent?.leave(),
  })
  return { [Symbol.asyncDispose]: async () => (await opened)?.close() }
}
