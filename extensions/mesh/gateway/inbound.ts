import { CallingService } from '#gateway/request/mesh/calling-service.ts'
import { createMeshRules } from '#gateway/request/mesh/mesh-port.ts'
import type { Services } from '#shared/registry/extension.ts'
import { MESH_HOST } from '#shared/routing/match/hosts.ts'
import type { MeshWorker } from './mesh-worker.ts'

/** Returns the mesh port: its clients are the gateways of services, with their certificates. */
export function createInboundPort(mesh: MeshWorker): Services['port'] {
  return {
    name: 'mesh',
    fixedHost: MESH_HOST,
    tls: {
      accept: (socket, { onSecure }) =>
        mesh.peers.accept(socket, (secure, peer) => onSecure(secure, new CallingService(peer))),
    },
    createRules: (services) => createMeshRules(mesh, services),
  }
}
