import { setTimeout as pause } from 'node:timers/promises'
import {
  CERTIFICATES,
  type CertificateStatus,
  type SecretStatus,
} from '#shared/api/certificates.ts'
import { CLUSTER, NODE, type Cluster } from '#shared/api/cluster.ts'
import { CONFIG } from '#shared/api/config.ts'
import { GATEWAYS, type Gateway } from '#shared/api/gateways.ts'
import { ApiProblem } from '#shared/command/failures.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { ControlClient } from '../client.ts'
import {
  fetchClusterWithLeader,
  inspectCluster,
  type InspectedCluster,
} from '../cluster/inspect.ts'
import { findUnserved, type Unserved } from '../unserved.ts'

/** How long a gateway may take to apply a change before it counts as lagging. */
const LAG_MS = 2_000

/** The result of a call, or why it failed. */
export type Outcome<T> = T | ApiProblem

/** Everything that `raftway doctor` reads from an installation. */
export type Installation = InspectedCluster & {
  /** The time of the responding node, in milliseconds since 1970. */
  readonly nowMs: number
  /** The role of the token. */
  readonly role: string | undefined
  /** What each URL of `--control` responds. */
  readonly endpoints: readonly { readonly url: string; readonly cluster: Outcome<Cluster> }[]
  /** `isLagging`: it is behind, and has applied nothing for LAG_MS. */
  readonly fleet: Outcome<readonly (Gateway & { readonly isLagging: boolean })[]>
  /** Empty if the gateways or the definitions could not be read. */
  readonly unserved: readonly Unserved[]
  /** The remaining members are null without a leader, because reading them needs one. */
  readonly certificates: Outcome<readonly CertificateStatus[]> | null
  readonly secrets: Outcome<readonly SecretStatus[]> | null
  readonly definitions: Outcome<readonly DefinitionInput[]> | null
}

/** Reads the state of an installation, and changes nothing. Throws ApiProblem if no node responds. */
export async function examine(client: ControlClient): Promise<Installation> {
  const cluster = await fetchClusterWithLeader(client)
  const inspected = await inspectCluster(client, cluster, null)
  const read = <T>(call: () => Promise<T>) => (cluster.leader === null ? null : attempt(call()))
  const endpoints = client.urls.map(async (url) => {
    const own = client.another(url)
    return { url, cluster: await attempt(own.call(CLUSTER.getCluster).finally(() => own.close())) }
  })
  const installation = {
    ...inspected,
    nowMs: Date.parse(cluster.time),
    role: (await client.call(NODE.getSession)).caller?.role,
    endpoints: await Promise.all(endpoints),
    fleet: await attempt(readFleet(client)),
    certificates: await read(
      async () => (await client.call(CERTIFICATES.listCertificateStatus)).items,
    ),
    secrets: await read(async () => (await client.call(CERTIFICATES.listSecretStatus)).items),
    // Nodes have validated them.
    definitions: await read(
      async () => (await client.call(CONFIG.getConfig)).definitions as readonly DefinitionInput[],
    ),
  }
  const { definitions, fleet } = installation
  if (definitions === null || definitions instanceof ApiProblem || fleet instanceof ApiProblem)
    return { ...installation, unserved: [] }
  return { ...installation, unserved: await findUnserved(client, definitions, fleet) }
}

async function readFleet(client: ControlClient) {
  const isBehind = ({ connected, behind }: Gateway): boolean => connected && (behind ?? 0) > 0
  let { items } = await client.call(GATEWAYS.listGateways)
  const earlier = new Map(items.filter(isBehind).map(({ name, revision }) => [name, revision]))
  if (earlier.size > 0) {
    await pause(LAG_MS)
    items = (await client.call(GATEWAYS.listGateways)).items
  }
  return items.map((each) => ({
    ...each,
    isLagging: isBehind(each) && earlier.get(each.name) === each.revision,
  }))
}

function attempt<T>(call: Promise<T>): Promise<Outcome<T>> {
  return call.catch((error: unknown) => {
    if (error instanceof ApiProblem) return error
    throw error
  })
}
