import { CLUSTER, type Member } from '#shared/api/cluster.ts'
import type { Contract } from '#shared/api/contract.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { sendResponse } from '../response.ts'
import { type Call, type Handler, rawCall, runOnLeader, localCall } from '../calls.ts'
import type { BackupReport } from '../../ports.ts'
import { alarmsSeenBy } from '../definitions/shown.ts'

/** Calls for members and leadership. */
export const CLUSTER_CALLS: readonly Call[] = [
  localCall(CLUSTER.getCluster, ({ api, request }) => {
    const { members, ...status } = api.plane.status()
    const shown = members.map((member) => ({
      ...member,
      alarms: alarmsSeenBy(api, request, member.alarms),
      backup: member.backup && shownBackup(member.backup),
    }))
    return { ...status, time: new Date(api.clock.now()).toISOString(), members: shown }
  }),
  changeCall(CLUSTER.addMember, async ({ api }, { peer }) => ({
    member: await api.plane.node.membership.add(peer),
  })),
  changeCall(CLUSTER.removeMember, async ({ api, params: { name } }) => {
    await api.plane.node.membership.remove(name)
    return { name }
  }),
  changeCall(CLUSTER.promoteMember, async ({ api, params: { name } }) => {
    await api.plane.node.membership.promote(name)
    return { name }
  }),
  changeCall(CLUSTER.transferLeadership, async ({ api }, { name = null }) => ({
    leader: await api.plane.node.membership.transferLeadership(name),
  })),
]

function shownBackup({ to, everyMs, last, failure }: BackupReport): Member['backup'] {
  const at = (ms: number): string => new Date(ms).toISOString()
  return {
    to,
    everyMs,
    last: last === null ? null : { name: last.name, at: at(last.atMs), revision: last.revision },
    failure: failure === null ? null : { since: at(failure.atMs), reason: failure.reason },
  }
}

/** A change that needs a majority. If there is none, the error lists the missing members. */
function changeCall<C extends Contract>(contract: C, handler: Handler<C>): Call {
  return rawCall(contract, async (call) => {
    const { api, response } = call
    try {
      sendResponse(response, await runOnLeader(call, handler))
    } catch (error) {
      if (!isRaftwayError(error, 'NO_LEADER', 'WRITE_UNCERTAIN', 'TIMEOUT')) throw error
      const voters = api.plane.status().members.filter(({ role }) => role === 'voter')
      const silent = voters.filter(({ healthy }) => !healthy).map(({ name }) => name)
      if ((voters.length - silent.length) * 2 > voters.length) throw error
      const detail =
        `${error.message} Membership changes need a majority of the ${voters.length} voters, and ${silent.join(' and ')} ` +
        'cannot be reached: restore connectivity if possible. If a majority is permanently lost, ' +
        '"raftway server recover --force-new-cluster" creates a new cluster of one node.'
      throw new RaftwayError(error.code, detail, { cause: error, extra: error.extra })
    }
  })
}
