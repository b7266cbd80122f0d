import type { TokenMark } from '#shared/callers/certificate.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { ControlPlane, NodeId } from '../../ports.ts'

/** How long a node may catch up before it refuses a token that it does not know. */
export const TOKEN_CATCH_UP_MS_MAX = 1_000

/** The holder of a client certificate from the cluster's authority. */
export type Peer = {
  readonly role: 'node' | 'gateway'
  readonly name: string
  /** Null for a gateway. */
  readonly nodeId: NodeId | null
  /** The token with which the holder enrolled, if the certificate contains it. */
  readonly token: TokenMark | null
  /** When the certificate expires, in milliseconds since 1970. */
  readonly validToMs: number
  /** Whether the certificate was revoked in the meantime. */
  readonly isRevoked: () => boolean
}

/**
 * Returns the name of the node that forwarded a call. It must be a member. Its certificate alone is not enough: it is
 * issued before the node joins, and stays valid after a removal. Throws UNAUTHENTICATED or NOT_LEADER. Returns a
 * promise only for an unknown node, which may have joined a moment ago.
 */
export function memberVouching(plane: ControlPlane, peer: Peer | null): string | Promise<string> {
  const { nodeId = null, name = '' } = peer ?? {}
  if (nodeId === null) {
    throw new RaftwayError(
      'UNAUTHENTICATED',
      'Only a member may forward requests of other callers.',
    )
  }
  return isMember(plane, nodeId) ? name : afterCatchUp(plane, nodeId, name)
}

async function afterCatchUp(plane: ControlPlane, nodeId: NodeId, name: string): Promise<string> {
  try {
    await plane.node.readBarrier(TOKEN_CATCH_UP_MS_MAX)
  } catch (error) {
    if (!isRaftwayError(error)) throw error
    throw notLeaderError(plane, error)
  }
  if (isMember(plane, nodeId)) return name
  const detail = `The certificate of ${name} does not belong to a member of this cluster.`
  throw new RaftwayError('UNAUTHENTICATED', detail)
}

function isMember({ state }: ControlPlane, nodeId: NodeId): boolean {
  return state.membershipOf(nodeId) === 'member'
}

/** This node is not the leader, or is not up to date yet. */
function notLeaderError({ self }: ControlPlane, cause: unknown): RaftwayError {
  const detail = `${self.name} cannot verify forwarded requests yet.`
  return new RaftwayError('NOT_LEADER', detail, { cause })
}
