import { z } from 'zod'
import { releaseSchema } from '#shared/schemas/release.ts'
import type { Identity, NodeAddress, NodeId } from '../ports.ts'

const nodeIdSchema = z.int().min(1)
const clusterIdSchema = z.string().min(1).max(64)

/** A node's address, as received from another node or read from disk. */
export const nodeAddressSchema = z.object({
  id: nodeIdSchema,
  name: z.string().min(1).max(253),
  api: z.string().max(2_048),
  peer: z.string().min(1).max(300),
  release: releaseSchema.optional(),
})

export const identitySchema = z.object({ clusterId: clusterIdSchema, nodeId: nodeIdSchema })

/** A proposed cluster: its id, chosen by the proposer, and its founders by ascending id. */
export const proposalSchema = z.object({
  clusterId: clusterIdSchema,
  founders: z.array(nodeAddressSchema).min(1),
})

export const formationStateSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('fresh') }),
  proposalSchema.extend({ type: z.literal('promised'), proposer: nodeIdSchema }),
  z.object({ type: z.literal('joining'), clusterId: clusterIdSchema }),
  proposalSchema.extend({ type: z.literal('founded') }),
  z.object({
    type: z.literal('joined'),
    identity: identitySchema,
    members: z.array(nodeAddressSchema),
  }),
])

export type Proposal = z.infer<typeof proposalSchema>

/**
 * The progress of a node that has no data yet. Every state is on disk before it is reported to other nodes.
 *
 *   fresh ──► promised ──► founded        promised: bound to one proposal, its own or another node's
 *     │ ▲────────╯                        joining:  has asked to join. It may already be a member without knowing it,
 *     ╰─► joining ──► joined                        so it must not join another cluster
 */
export type FormationState = z.infer<typeof formationStateSchema>

export type PromisedState = Extract<FormationState, { type: 'promised' }>

/** The cluster or proposal that the node is bound to; null while it is free. */
export function boundTo(state: FormationState): string | null {
  if (state.type === 'fresh') return null
  return state.type === 'joined' ? state.identity.clusterId : state.clusterId
}

/** The cluster that the node belongs to permanently, or null. */
export function findCluster(state: FormationState): string | null {
  return state.type === 'founded' || state.type === 'joined' ? boundTo(state) : null
}

/** The result of forming or joining a cluster. */
export type Formation =
  | {
      readonly type: 'founded'
      readonly identity: Identity
      /** The first voters by ascending id, identical on every founder. */
      readonly founders: readonly NodeAddress[]
    }
  | {
      readonly type: 'joined'
      readonly identity: Identity
      readonly members: readonly NodeAddress[]
    }

/** The result for node `self`, or null while forming continues. */
export function resolveFormation(state: FormationState, self: NodeId): Formation | null {
  if (state.type === 'joined') {
    return { type: 'joined', identity: state.identity, members: state.members }
  }
  if (state.type !== 'founded') return null
  const identity = { clusterId: state.clusterId, nodeId: self }
  return { type: 'founded', identity, founders: state.founders }
}
