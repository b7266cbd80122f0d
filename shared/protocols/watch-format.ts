/** Gateways that reconnect per second after their node is lost. Each waits a random time to achieve this rate. */
const RECONNECTS_PER_SECOND_MAX = 2_500
const MEMBER_URLS_MAX = 64

// No schemas here, so that gateways can load this file.

/** Response header of a watch with the format of its lines. */
export const WATCH_FORMAT_HEADER = 'raftway-watch-format'

/** Response header of `GET /readyz`: this node has fewer gateways than its share. */
export const GATEWAY_ROOM_HEADER = 'raftway-gateway-room'

/** Response header of a gateway's watch and of its reports: the number of connected gateways in the cluster. */
export const FLEET_SIZE_HEADER = 'raftway-fleet-size'

/** Response header of a watch and of `GET /readyz`: the id of the node's cluster. */
export const CLUSTER_ID_HEADER = 'raftway-cluster-id'

/** A cluster from which another one was restored or recovered, and the last of its revisions that the new cluster contains. */
export type Ancestor = { readonly clusterId: string; readonly revision: number }

/** Response header of a gateway's watch and of `GET /readyz`: the ancestors of the node's cluster. Empty if it was never restored. */
export const ANCESTORS_HEADER = 'raftway-ancestors'

/** Formats the value of ANCESTORS_HEADER. */
export function formatAncestors(ancestors: readonly Ancestor[]): string {
  return ancestors.map(({ clusterId, revision }) => `${clusterId}@${revision}`).join(',')
}

/** Parses the value of ANCESTORS_HEADER. Skips what is malformed. */
export function parseAncestors(header: string | readonly string[] = ''): readonly Ancestor[] {
  const matches = String(header).matchAll(/([^,@]{1,64})@(\d{1,15})/g)
  return Array.from(matches, ([, clusterId = '', revision]) => ({
    clusterId,
    revision: Number(revision),
  }))
}

/** Whether the headers of a response to `GET /readyz` are from a node of this cluster, or of one that was restored from it. */
export function isOfCluster(
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
  clusterId: string,
): boolean {
  const ancestors = parseAncestors(headers[ANCESTORS_HEADER]).map((each) => each.clusterId)
  return [headers[CLUSTER_ID_HEADER], ...ancestors].includes(clusterId)
}

/** Returns the origins in a line `members` that came from the node at `from`. Credentials never move from https to http. */
export function readMemberUrls(urls: unknown, from: string): readonly string[] {
  const schemes = from.startsWith('https:') ? ['https:'] : ['http:', 'https:']
  return (Array.isArray(urls) ? urls : []).slice(0, MEMBER_URLS_MAX).flatMap((text) => {
    const url = URL.parse(String(text))
    return url !== null && schemes.includes(url.protocol) ? url.origin : []
  })
}

/**
 * Response header of a gateway's watch, only over TLS or loopback: the key that opens the `resealed` members of the secrets in this
 * watch. 32 bytes in base64url.
 */
export const SECRETS_KEY_HEADER = 'raftway-secrets-key'

/** The alarm of a gateway that does not follow the nodes' cluster until an operator confirms it. */
export const OTHER_CLUSTER_ALARM = 'cluster'

/** The format that this program writes and reads. An incompatible one gets the next number. */
export const WATCH_FORMAT = 1

/** Returns why this program cannot read a watch with this header, or null. A missing header means the first format. */
export function watchFormatIssue(header: string | readonly string[] | undefined): string | null {
  if (header === undefined || header === String(WATCH_FORMAT)) return null
  return `the node sends its watch in format ${String(header)}, and this program reads format ${WATCH_FORMAT}: upgrade it`
}

/** The time over which the gateways of a fleet spread their reconnects, in milliseconds. */
export function reconnectSpreadMs(gateways: number): number {
  return (1_000 * gateways) / RECONNECTS_PER_SECOND_MAX
}
