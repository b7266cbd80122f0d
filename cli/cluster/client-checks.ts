import { CLUSTER, NODE, type Cluster } from '#shared/api/cluster.ts'
import type { Problem } from '#shared/api/problems.ts'
import { isUntrusted } from '../client/transport.ts'
import { ApiProblem } from '../command/failures.ts'
import type { ControlClient } from '../client/control-client.ts'
import type { InspectedCluster, InspectedMember } from './inspect.ts'

/** Quota periods tolerate a minute. */
const SKEW_MS = { warning: 5_000, error: 60_000 }
const MERGE = 'See "If the nodes form separate clusters" in docs/operate/high-availability.md.'

/** Finds the problems that no single node can see. Throws as the client does. */
export async function checkFromClient(
  client: ControlClient,
  inspected: InspectedCluster,
): Promise<Problem[]> {
  const endpoints = await Promise.all(
    client.urls.map((url) => checkEndpoint(client, url, inspected.cluster)),
  )
  const { members } = inspected
  const problems = [...endpoints.flat(), ...checkLinks(members), ...checkClocks(members)]
  if ((await client.call(NODE.getSession)).caller?.role === 'admin') return problems
  const message = 'Only the definitions that this token may see were checked.'
  const remedy = 'Use the token of an admin to check all.'
  return [
    ...problems,
    { code: 'NOT_CHECKED', severity: 'warning', subject: 'Cluster', message, remedy },
  ]
}

async function checkEndpoint(
  client: ControlClient,
  url: string,
  cluster: Cluster,
): Promise<Problem[]> {
  const split = {
    code: 'SPLIT_CLUSTER',
    severity: 'error',
    subject: 'Cluster',
    remedy: MERGE,
  } as const
  const own = client.another(url)
  try {
    const { clusterId } = await own.call(CLUSTER.getCluster)
    const message = `${url} belongs to cluster ${clusterId}, but node ${cluster.node} belongs to ${cluster.clusterId}.`
    return clusterId === cluster.clusterId ? [] : [{ ...split, message }]
  } catch (error) {
    if (!(error instanceof ApiProblem)) throw error
    if (error.status === 401 || isUntrusted(error.cause)) {
      const message = `${url} does not share the tokens or the certificate authority of node ${cluster.node}: ${error.message}`
      return [{ ...split, message }]
    }
    if (cluster.members.some(({ api }) => api === url)) return []
    const message = `${url} is not the address of a member, and fails: ${error.message}`
    const remedy = 'Check the log of that node, or remove the URL from --control.'
    return [{ code: 'UNKNOWN_ENDPOINT', severity: 'warning', subject: 'Cluster', message, remedy }]
  } finally {
    own.close()
  }
}

function* checkLinks(members: readonly InspectedMember[]): Generator<Problem> {
  for (const { name, api, peer, condition, cutOffFrom } of members) {
    const subject = `Node/${name}`
    if (condition === 'unreachable') {
      const message = `Node ${name} is up, but ${api} does not respond to this machine.`
      const remedy = 'Check its --advertise-api, and the firewall.'
      yield { code: 'NODE_UNREACHABLE', severity: 'warning', subject, message, remedy }
    }
    if (cutOffFrom.length > 0) {
      const message = `Node ${name} cannot reach ${cutOffFrom.join(', ')}.`
      const remedy = `Allow connections between ${peer} and the peer ports of the others.`
      yield { code: 'NODE_CUT_OFF', severity: 'error', subject, message, remedy }
    }
  }
}

/** The median of all clocks counts as right, so one wrong clock is one problem. */
export function* checkClocks(members: readonly InspectedMember[]): Generator<Problem> {
  const clocks = [
    { name: 'this machine', aheadMs: 0 },
    ...members.flatMap(({ name, clockAheadMs: aheadMs }) =>
      aheadMs === null ? [] : { name: `node ${name}`, aheadMs },
    ),
  ]
  const medianMs =
    clocks.map(({ aheadMs }) => aheadMs).toSorted((a, b) => a - b)[clocks.length >> 1] ?? 0
  for (const [at, { name, aheadMs }] of clocks.entries()) {
    const skewMs = Math.abs(aheadMs - medianMs)
    if (skewMs < SKEW_MS.warning) continue
    yield {
      code: 'CLOCK_SKEW',
      severity: at > 0 && skewMs >= SKEW_MS.error ? 'error' : 'warning',
      subject: 'Cluster',
      message: `The clock of ${name} is ${Math.round(skewMs / 1_000)} s ${aheadMs > medianMs ? 'ahead of' : 'behind'} the others.`,
      remedy: 'Synchronize the clocks of all machines, for example with NTP.',
    }
  }
}
