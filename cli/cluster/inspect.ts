import { setTimeout as pause } from 'node:timers/promises'
import { CLUSTER, type Cluster } from '#shared/api/cluster.ts'
import type { GatewayList } from '#shared/api/gateways.ts'
import { CLIENT_RETRY_MS, CLIENT_ROUNDS_MAX } from '#shared/base/bounds.ts'
import type { ControlClient } from '../client/control-client.ts'
import { collectAlarms, type SourcedAlarm } from '../render/alarms.ts'

/** How long to wait for a member's own response before it counts as silent. */
const QUERY_MS = 1_000

/** Members exchange their state several times per second. */
const SILENT_MS = 3_000

/** The control plane from every node's view: `GET /v1/cluster` of one node, and details from each member. */
export type InspectedCluster = {
  readonly cluster: Cluster
  readonly members: readonly InspectedMember[]
  /** Null if unknown. */
  readonly gateways: GatewaySummary | null
}

type GatewaySummary = {
  readonly connected: number
  /** Connected gateways without the newest revision. */
  readonly behind: number
  /** Gateways that disconnected without stopping. */
  readonly lost: number
  readonly alarms: readonly SourcedAlarm[]
}

export type InspectedMember = Cluster['members'][number] & {
  /** up: the member responds. unreachable: the leader can reach it, but it does not respond to us. down: neither. */
  readonly condition: 'up' | 'unreachable' | 'down'
  /** Committed entries that the member has not applied. Null if unknown. */
  readonly lag: number | null
  readonly revision: number | null
  /** How far its clock is at least ahead of this machine's; negative if it is behind. Null if unknown. */
  readonly clockAheadMs: number | null
  /** Members that respond to us but not to this one. Listed only if it cannot reach the leader or a majority. */
  readonly cutOffFrom: readonly string[]
}

/** Calls `GET /v1/cluster`. Retries if there is no leader, because an election takes only a moment. */
export async function fetchClusterWithLeader(client: ControlClient): Promise<Cluster> {
  for (let round = 1; ; round++) {
    const cluster = await client.call(CLUSTER.getCluster)
    if (cluster.leader !== null || round >= CLIENT_ROUNDS_MAX) return cluster
    client.transport.moveOn()
    await pause(CLIENT_RETRY_MS)
  }
}

/** Whether the member's vote counts. A voter with a full disk acknowledges nothing. */
export function isOfUse({ condition, disk, cutOffFrom }: InspectedMember): boolean {
  return condition !== 'down' && disk !== 'none' && cutOffFrom.length === 0
}

/**
 * Queries all members concurrently, and combines the responses with one node's view. Never throws: a silent member is part of the result.
 */
export async function inspectCluster(
  client: ControlClient,
  cluster: Cluster,
  gateways: GatewayList | null,
): Promise<InspectedCluster> {
  const responses = await Promise.all(
    cluster.members.map(({ api }) => queryMember(client.another(api))),
  )
  const commitIndex = Math.max(
    cluster.commitIndex,
    ...responses.map((response) => response?.commitIndex ?? 0),
  )
  const isThere = (name: string): boolean =>
    cluster.members.some((one, at) => one.name === name && (one.healthy || responses[at] !== null))
  const members = cluster.members.map((member, at): InspectedMember => {
    const own = responses[at] ?? null
    if (own === null) {
      const condition = member.healthy ? 'unreachable' : 'down'
      const lag = member.matchIndex > 0 ? Math.max(0, commitIndex - member.matchIndex) : null
      return { ...member, condition, lag, revision: null, clockAheadMs: null, cutOffFrom: [] }
    }
    const state = own.members.find(({ name }) => name === member.name)?.state ?? member.state
    const lag = Math.max(0, commitIndex - own.appliedIndex)
    const cutOffFrom = cutOff(own, { name: member.name, leader: cluster.leader, isThere })
    // A member that is cut off cannot report its alarms to the others.
    const alarms = own.members.find(({ name }) => name === member.name)?.alarms ?? []
    const { revision, clockAheadMs } = own
    return { ...member, state, alarms, condition: 'up', lag, revision, clockAheadMs, cutOffFrom }
  })
  return { cluster, members, gateways: gateways === null ? null : countGateways(gateways) }
}

/**
 * Returns the members that a member cannot reach. Empty while it can reach the leader or, without a leader, a majority. A single
 * broken link is harmless.
 */
function cutOff(
  own: Cluster,
  around: {
    readonly name: string
    readonly leader: string | null
    readonly isThere: (name: string) => boolean
  },
): readonly string[] {
  const { name, leader, isThere } = around
  const silent = own.members.filter((one) => {
    const isHeard = one.healthy && (one.lastHeardMs ?? 0) < SILENT_MS
    return one.name !== name && !isHeard
  })
  const silentVoters = silent.filter(({ role }) => role === 'voter').length
  const voters = own.members.filter(({ role }) => role === 'voter').length
  const isFine =
    leader === null
      ? 2 * (voters - silentVoters) > voters
      : silent.every((one) => one.name !== leader)
  return isFine ? [] : silent.map((one) => one.name).filter(isThere)
}

async function queryMember(
  client: ControlClient,
): Promise<(Cluster & { readonly clockAheadMs: number }) | null> {
  const sentMs = Date.now()
  const response = client.call(CLUSTER.getCluster).then(
    (cluster) => {
      const timeMs = Date.parse(cluster.time)
      // Any time between the request and the response is right.
      const clockAheadMs = timeMs - Math.min(Math.max(timeMs, sentMs), Date.now())
      return { ...cluster, clockAheadMs }
    },
    () => null,
  )
  const silence = Promise.withResolvers<null>()
  const timer = setTimeout(() => silence.resolve(null), QUERY_MS)
  try {
    return await Promise.race([response, silence.promise])
  } finally {
    clearTimeout(timer)
    client.close()
  }
}

function countGateways({ items }: GatewayList): GatewaySummary {
  const connected = items.filter((gateway) => gateway.connected)
  return {
    connected: connected.length,
    behind: connected.filter((gateway) => (gateway.behind ?? 0) > 0).length,
    lost: items.filter((gateway) => !gateway.connected && gateway.status !== 'stopped').length,
    alarms: collectAlarms(items),
  }
}
