import type { Cluster, Member } from '#shared/api/cluster.ts'
import type { Gateway } from '#shared/api/gateways.ts'

/** How far a node or a gateway has followed the leader, from best to worst. */
const PROGRESS = ['current', 'unknown', 'behind', 'faulty', 'lost'] as const
export type Progress = (typeof PROGRESS)[number]

/** The running gateways of one group. */
export type Group = {
  readonly name: string
  /** The worst first. */
  readonly gateways: readonly { readonly name: string; readonly progress: Progress }[]
  /** That of its worst gateway. */
  readonly progress: Progress
  /** The oldest revision that a connected gateway serves. Null: none serves one. */
  readonly revision: number | null
}

/** The number of log entries that a member lacks. Null if it is unknown: only a leader tracks the logs of others. */
export function findLag(
  { leader, members }: Pick<Cluster, 'leader' | 'members'>,
  { matchIndex, healthy }: Member,
): number | null {
  // An index of 0 means that there is no report.
  const last = members.find(({ name }) => name === leader)?.matchIndex ?? 0
  if (last === 0 || (matchIndex === 0 && !healthy)) return null
  // A follower knows its own index sooner than that of the leader.
  return Math.max(0, last - matchIndex)
}

/** Returns how far a member has followed the leader. */
export function classifyMember(cluster: Cluster, member: Member): Progress {
  if (!member.healthy) return 'lost'
  const lag = findLag(cluster, member)
  if (lag === null) return 'unknown'
  return lag === 0 ? 'current' : 'behind'
}

/** Lists the groups of the gateways that were not stopped on purpose: those with faults first, and then by name. */
export function listGroups(gateways: readonly Gateway[]): readonly Group[] {
  const running = gateways.filter(({ connected, status }) => connected || status !== 'stopped')
  const groups = Array.from(
    Map.groupBy(running, ({ group }) => group),
    ([name, own]): Group => {
      const members = own
        .map((gateway) => ({ name: gateway.name, progress: classifyGateway(gateway) }))
        .sort((a, b) => PROGRESS.indexOf(b.progress) - PROGRESS.indexOf(a.progress))
      const revisions = own.flatMap(({ connected, otherCluster, revision }) =>
        connected && otherCluster === null ? (revision ?? []) : [],
      )
      const revision = revisions.length === 0 ? null : Math.min(...revisions)
      return { name, gateways: members, progress: members[0]?.progress ?? 'unknown', revision }
    },
  )
  // A group is behind for a moment after every change, and must not move then.
  const rank = ({ progress }: Group): number =>
    progress === 'lost' || progress === 'faulty' ? 0 : 1
  return groups.sort(
    (a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en', { numeric: true }),
  )
}

function classifyGateway({ connected, behind, quarantined, otherCluster }: Gateway): Progress {
  if (!connected) return 'lost'
  if (quarantined.length > 0 || otherCluster !== null) return 'faulty'
  if (behind === null) return 'unknown'
  return behind === 0 ? 'current' : 'behind'
}
