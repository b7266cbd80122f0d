import type { CommonOptions, NodeAddress, NodeId } from '../ports.ts'
import { describeDifference, hasSameAuth } from './common-options.ts'

/** Entries of the join list with the id of the node that answered there; null if none has responded. */
export type JoinList = ReadonlyMap<string, NodeId | null>

/** A node without a cluster, as seen by another node. */
export type FreshNode = {
  readonly address: NodeAddress
  readonly options: CommonOptions
  readonly expect: number | null
  /** The proposal or cluster that it is bound to; null while it is free. */
  readonly bound: string | null
  /** Nodes without a cluster that it has seen recently. */
  readonly sees: readonly NodeId[]
  /** Nodes in its join list. */
  readonly lists: readonly NodeId[]
}

/** The founders, or why none can be chosen yet. `isMistake`: a node must be restarted with other options. */
export type Choice =
  | { readonly ok: true; readonly founders: readonly NodeAddress[] }
  | { readonly ok: false; readonly missing: string; readonly isMistake?: true }

/**
 * Whether a node with this join list may found a cluster of these nodes. Two rules must hold:
 *
 * 1. The founders are more than half of all nodes that it knows: those in its list, and itself.
 * 2. Either the list contains all founders (the node itself may be missing), or the listed founders are more than half
 *    of the list.
 *
 * Why: assume that every node has the same list of M entries, with or without itself. If all founders are listed, rule
 * 1 makes them more than half of those nodes. Otherwise rule 2 does. So any two sets of founders that their members
 * accept share a node, and a node accepts one at a time.
 */
export function mayFound(founders: readonly NodeAddress[], list: JoinList, self: NodeId): boolean {
  if (founders.length * 2 <= boxes(list, self, founders)) return false
  const listed = founders.filter((founder) => isListed(founder, list))
  const hasStranger = founders.some((founder) => founder.id !== self && !listed.includes(founder))
  return !hasStranger || listed.length > listSize(list) / 2
}

/** Number of distinct nodes in the list. An entry that no node answered counts as one. */
export function listSize(list: JoinList): number {
  const answered = [...list.values()].filter((id) => id !== null)
  return list.size - answered.length + new Set(answered).size
}

/** Number of nodes known to a node: those in its list, and itself. */
function boxes(list: JoinList, self: NodeId, known: readonly NodeAddress[]): number {
  const own = known.find(({ id }) => id === self)
  const isNamed = own !== undefined && isListed(own, list)
  return listSize(list) + (isNamed ? 0 : 1)
}

function isListed(node: NodeAddress, list: JoinList): boolean {
  return list.has(node.peer) || [...list.values()].includes(node.id)
}

/**
 * Chooses `expect` founders among this node and the nodes that it sees. Nodes in join lists come first, then lower ids.
 * The lowest id proposes, and only after all founders see each other.
 */
export function chooseFounders(view: {
  readonly self: NodeAddress
  readonly options: CommonOptions
  readonly expect: number
  readonly list: JoinList
  readonly fresh: readonly FreshNode[]
}): Choice {
  const { self, options, expect, list } = view
  const free = view.fresh.filter((node) => node.expect === expect && node.bound === null)
  const difference = (node: FreshNode): string | null =>
    describeDifference(
      { ...node.options, name: node.address.name },
      { ...options, name: 'this node' },
    )
  const willing = free.filter((node) => difference(node) === null)
  if (willing.length + 1 < expect) {
    const other = free.find((node) => !willing.includes(node))
    if (other === undefined) return missing(`sees ${willing.length + 1} of ${expect} nodes`)
    const remedy = hasSameAuth(other.options.auth, options.auth)
      ? 'copy one seal key file to all founders, and restart them with the same --seal-key'
      : 'start all founders with the same options'
    return { ...missing(`${difference(other)}: ${remedy}`), isMistake: true }
  }
  const named = new Set(view.fresh.flatMap((node) => node.lists))
  const rank = (node: NodeAddress) => (named.has(node.id) || isListed(node, list) ? 0 : 1)
  const founders = [self, ...willing.map((node) => node.address)]
    .toSorted((a, b) => rank(a) - rank(b) || a.id - b.id)
    .slice(0, expect)
    .toSorted((a, b) => a.id - b.id)
  const [proposer] = founders
  if (proposer !== undefined && proposer.id !== self.id) {
    return missing(`waiting for ${proposer.name} to propose the cluster`)
  }
  for (const { address, sees } of willing) {
    const blind = founders.find(({ id }) => id !== address.id && !sees.includes(id))
    if (!founders.includes(address) || blind === undefined) continue
    return missing(`waiting until ${address.name} sees ${blind.name}`)
  }
  if (mayFound(founders, list, self.id)) return { ok: true, founders }
  return missing(
    `sees enough nodes, but too few of its join list, or ${expect} are at most half of the nodes that it names: two ` +
      'clusters could form',
  )
}

function missing(what: string): { readonly ok: false; readonly missing: string } {
  return { ok: false, missing: what }
}
