import type { Request, Response } from 'express'
import { isRaftwayError, RaftwayError } from '../../../shared/errors.ts'
import { HOST_CHARS_MAX, NAME_CHARS_MAX } from '../../../shared/limits.ts'
import { sendResponse, type ResponseContent } from '../response.ts'
import { pathName, type Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Envelope } from '../definitions/envelope.ts'
import { Query } from '../bodies/query.ts'
import { runOnLeader } from '../definitions/writes.ts'
import type { BackupReport } from '../../ports.ts'

const OPERATE = { right: 'operate' } as const

/** Calls for members and leadership. */
export const CLUSTER_CALLS: readonly Call[] = [
  { path: '/v1/cluster', methods: { get: { need: { right: 'discover' }, handle: getCluster } } },
  { path: '/v1/cluster/members', methods: { post: { need: OPERATE, handle: addMember } } },
  {
    path: '/v1/cluster/members/{name}',
    methods: { delete: { need: OPERATE, handle: changeMember('remove') } },
  },
  {
    path: '/v1/cluster/members/{name}/promote',
    methods: { post: { need: OPERATE, handle: changeMember('promote') } },
  },
  { path: '/v1/cluster/leader', methods: { post: { need: OPERATE, handle: transferLeadership } } },
]

function getCluster(api: ApiContext, request: Request, response: Response): void {
  new Query(request.url, []).finish()
  const { members, revision, hash, ...status } = api.plane.status()
  const body = {
    ...status,
    revision,
    hash,
    members: members.map(
      ({ name, role, state, api: url, peer, matchIndex, healthy, backup, ...more }) => ({
        name,
        role,
        state,
        api: url,
        peer,
        matchIndex,
        healthy,
        ...more,
        backup: backup === null ? null : shownBackup(backup),
      }),
    ),
  }
  sendResponse(response, { status: 200, revision, body })
}

function shownBackup({ to, everyMs, last, failure }: BackupReport): Record<string, unknown> {
  const at = (ms: number): string => new Date(ms).toISOString()
  return {
    to,
    everyMs,
    last: last === null ? null : { name: last.name, at: at(last.atMs), revision: last.revision },
    failure: failure === null ? null : { since: at(failure.atMs), reason: failure.reason },
  }
}

/** Runs a change that needs a majority. If there is none, the error names the missing members. */
async function changeCluster(
  api: ApiContext,
  request: Request,
  local: (body: unknown) => Promise<ResponseContent>,
): Promise<ResponseContent> {
  try {
    return await runOnLeader(api, request, local)
  } catch (error) {
    if (!isRaftwayError(error, 'NO_LEADER', 'WRITE_UNCERTAIN', 'TIMEOUT')) throw error
    const voters = api.plane.status().members.filter(({ role }) => role === 'voter')
    const silent = voters.filter(({ healthy }) => !healthy).map(({ name }) => name)
    if ((voters.length - silent.length) * 2 > voters.length) throw error
    const detail =
      `${error.message} Members change by a majority of the ${voters.length} voters, and ${silent.join(' and ')} ` +
      'cannot be heard: bring back what can be. If a majority is lost for good, ' +
      '"raftway server recover --force-new-cluster" makes a new cluster of one node.'
    throw new RaftwayError(error.code, detail, { cause: error, extra: error.extra })
  }
}

async function addMember(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  const answer = await changeCluster(api, request, async (body) => {
    const envelope = new Envelope(body, ['peer'])
    const peer = envelope.requiredText('peer', HOST_CHARS_MAX + 6)
    if (peer !== '' && !/^(\[[0-9A-Fa-f:.%]+\]|[^\s:/?#@]+):\d{1,5}$/.test(peer)) {
      envelope.issue('peer', 'must be HOST:PORT')
    }
    envelope.finish('INVALID_REQUEST')
    const member = await api.plane.membership.add(peer)
    return { status: 201, revision: api.plane.state.revision, body: { member } }
  })
  sendResponse(response, answer)
}

function changeMember(change: 'remove' | 'promote') {
  return async (api: ApiContext, request: Request, response: Response): Promise<void> => {
    new Query(request.url, []).finish()
    const name = pathName(request)
    const answer = await changeCluster(api, request, async (body) => {
      new Envelope(body, []).finish('INVALID_REQUEST')
      await api.plane.membership[change](name)
      return { status: 200, revision: api.plane.state.revision, body: { name } }
    })
    sendResponse(response, answer)
  }
}

async function transferLeadership(
  api: ApiContext,
  request: Request,
  response: Response,
): Promise<void> {
  new Query(request.url, []).finish()
  const answer = await changeCluster(api, request, async (body) => {
    const envelope = new Envelope(body, ['name'])
    const name = envelope.text('name', NAME_CHARS_MAX)
    envelope.finish('INVALID_REQUEST')
    const leader = await api.plane.membership.transferLeadership(name)
    return { status: 200, revision: api.plane.state.revision, body: { leader } }
  })
  sendResponse(response, answer)
}
