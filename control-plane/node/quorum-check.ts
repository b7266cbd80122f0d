import type { NodeId } from '../ports.ts'

/** The voters, and which of them were heard from recently. This node is always among those. */
export type QuorumView = {
  readonly voters: readonly NodeId[]
  readonly isHeard: (id: NodeId) => boolean
  readonly nameOf: (id: NodeId) => string
}

/**
 * Why a change from the current voters to `next` must not start; null if it may. A majority of the current voters must
 * commit it. Afterwards a majority of the next ones must respond, or nothing commits any more.
 */
export function changeIssue(view: QuorumView, next: readonly NodeId[]): string | null {
  const { voters } = view
  const before = missingQuorum(view, voters)
  if (before !== null) {
    return (
      `nothing can be decided while only ${before.heard} of ${voters.length} voters are reachable: bring ${before.silent} ` +
      'back first. If a majority is permanently lost, "raftway server recover --force-new-cluster" creates a new cluster of one'
    )
  }
  const after = missingQuorum(view, next)
  if (after === null) return null
  return (
    `afterwards only ${after.heard} of ${next.length} voters would be reachable, and writes would be impossible: ` +
    `bring ${after.silent} back first, or remove the unreachable members instead`
  )
}

/** Returns the names of responding and silent voters if the former are not a majority, otherwise null. */
function missingQuorum(
  { isHeard, nameOf }: QuorumView,
  voters: readonly NodeId[],
): { readonly heard: string; readonly silent: string } | null {
  const heard = voters.filter(isHeard)
  if (heard.length * 2 > voters.length) return null
  const silent = voters.filter((id) => !isHeard(id))
  return { heard: listed(heard.map(nameOf)), silent: listed(silent.map(nameOf)) }
}

function listed(names: readonly string[]): string {
  return names.length === 0 ? 'none' : names.toSorted().join(' and ')
}
