import { randomBytes } from 'node:crypto'
import type { Registry } from 'prom-client'
import { localCall, rawCall, resolveSender } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { seenBy } from '#control-plane/api/definitions/shown.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { parseContractBody } from '#control-plane/api/input.ts'
import { runWrite, type WriteHandler } from '#control-plane/api/write.ts'
import { assert } from '#shared/base/assert.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { MESH } from '../contracts.ts'
import { ROOTS_MAX } from '../schemas.ts'
import { addServiceMetrics } from './metrics.ts'
import { checkServices, reviseTargets } from './problems.ts'
import { Publisher } from './publisher.ts'
import { ServiceRegistry } from './registry.ts'
import { sumTraffic } from './traffic.ts'
import { listRoots, TrustKeeper } from './trust.ts'
import { verifyCaller } from '#control-plane/api/verify-caller.ts'
import { hasGroup } from '#shared/base/groups.ts'

/** What a certificate costs in the budget of its gateway and token. Signing takes as long as reading a message of this size. */
const CERTIFICATE_BYTES = 32 * 1024
/** A node that lags may issue certificates under the previous root for this long, or for the lifetime of a certificate if that is less. */
const LAG_MS_MAX = 300_000

type Mesh = {
  readonly certificateLifetimeMs: number
  isOpen(): boolean
  /** Starts the parts on first use, so that a cluster without a mesh pays nothing. */
  open(): { readonly trust: TrustKeeper; readonly registry: ServiceRegistry }
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: only for the calls of this extension. */
    mesh: Mesh
  }
}

/** The admin calls of the mesh. */
export const calls = [
  localCall(MESH.listServices, ({ api, request }) => ({
    items: meshOf(api).open().registry.list(seenBy(api, request)),
  })),
  localCall(MESH.getServiceTraffic, ({ api, request }) => {
    const shown = meshOf(api).open().registry.list(seenBy(api, request))
    return sumTraffic(api.gateways.statuses(), shown)
  }),
  localCall(
    MESH.issueMeshCertificate,
    async ({ api, contract, request, params }, { publicKey }) => {
      const sender = resolveSender(api, request, params.name)
      api.gate.chargeCall(sender, contract.route, CERTIFICATE_BYTES)
      const untilMs = await verifyCaller(api, request, 'issue')
      const issued = await meshOf(api).open().trust.issue(sender, publicKey, untilMs)
      return { ...issued, isLeaderless: untilMs !== null }
    },
  ),
  rawCall(MESH.rotateMeshRoot, (call) =>
    runWrite(call, rotateRoot, definitionKey('MeshAuthority', 'default')),
  ),
]

/** Registers the metrics of this extension. */
export function addMetrics(registers: Registry[], api: ApiContext | null): void {
  addServiceMetrics(registers, () => {
    if (api === null || !meshOf(api).isOpen()) return null
    const { registry } = meshOf(api).open()
    const services = registry.list(() => true)
    return { services, traffic: sumTraffic(api.gateways.statuses(), services) }
  })
}

/** Serves the mesh from the first report of one of its gateways on. */
export function start({ api, options, services }: NodeHost): AsyncDisposable {
  const stack = new AsyncDisposableStack()
  const startedAtMs = api.clock.monotonic()
  let parts: ReturnType<Mesh['open']> | null = null
  const open: Mesh['open'] = () => {
    if (parts !== null) return parts
    const trust = new TrustKeeper(api, options.mesh, stack)
    const registry = new ServiceRegistry(api, trust, startedAtMs, stack)
    new Publisher(api, trust, registry).start(stack)
    return (parts = { trust, registry })
  }
  const { certificateLifetimeMs } = options.mesh
  services.provide('mesh', { certificateLifetimeMs, isOpen: () => parts !== null, open })
  services.provide('replicaRegistry', {
    list(group, sees) {
      const service = open()
        .registry.list(sees)
        .find(({ name }) => name === group)
      return service?.replicas.map(({ gateway, address, ready }) => ({ gateway, address, ready }))
    },
    isForbidden: (group, service) =>
      group !== service && !hasGroup(open().registry.find(service)?.callers ?? [group], group),
    mergeTargets: (targets, sees, group) =>
      parts === null ? [...targets] : reviseTargets(targets, parts.registry, { api, sees, group }),
  })
  services.provide('problemCheck', (installation) =>
    checkServices(installation, () => open().registry),
  )
  stack.defer(api.gateways.onChange((_name, status) => status?.report?.extensions?.mesh && open()))
  return stack
}

const rotateRoot: WriteHandler<typeof MESH.rotateMeshRoot, unknown> = ({ api, contract }, body) => {
  const { retireAfterMs } = parseContractBody(contract, body ?? {})
  const { certificateLifetimeMs: lifetimeMs } = meshOf(api)
  const nowMs = api.clock.now()
  const waitMs = retireAfterMs ?? lifetimeMs + Math.min(lifetimeMs, LAG_MS_MAX)
  const retiresAt = new Date(nowMs + waitMs).toISOString()
  const id = randomBytes(24).toString('base64url')
  return {
    action: {
      type: 'edit',
      kind: 'MeshAuthority',
      name: 'default',
      asked: { call: 'rotate-root', retireAfterMs },
      change(current) {
        const earlier = listRoots(current, nowMs).map((root) =>
          root.retiresAt !== undefined && root.retiresAt < retiresAt
            ? root
            : { ...root, retiresAt },
        )
        if (earlier.length >= ROOTS_MAX && retireAfterMs === undefined) {
          const detail = `The mesh already trusts ${ROOTS_MAX} roots (ROOTS_MAX): wait until ${earlier[0]?.retiresAt}, or retire them with --retire-after.`
          throw new RaftwayError('INVALID_REQUEST', detail)
        }
        const roots = [...earlier, { id }].slice(-ROOTS_MAX)
        return { kind: 'MeshAuthority', name: 'default', spec: { roots } }
      },
    },
    message: 'rotate the root of the mesh',
    isAllowed: true,
    buildResponse: ({ revision }) => ({ status: 200, revision, body: { revision, retiresAt } }),
  }
}

function meshOf({ services }: ApiContext): Mesh {
  const mesh = services.find('mesh')
  assert(mesh !== null, 'extensions start before the API listens')
  return mesh
}
