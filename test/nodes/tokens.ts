import { randomBytes } from 'node:crypto'
import type { TokenSpec } from '#shared/definitions/consumers/access.ts'
import type { TeamSpec } from '#shared/definitions/team.ts'
import { formatToken, hashOfSecret } from '#shared/callers/token-text.ts'
import { call, type CallOptions, type Reply } from '../conformance/api-client.ts'
import type { Cluster } from './cluster.ts'

/** A token, and the definition that nodes store for it. */
export type MadeToken = {
  readonly name: string
  readonly text: string
  readonly spec: TokenSpec
}

/** Creates a token like `raftway token create`. */
export function makeToken(name: string, spec: Omit<TokenSpec, 'hash'>): MadeToken {
  const secret = randomBytes(32).toString('base64url')
  return {
    name,
    text: formatToken({ letter: 't', name, secret, fingerprint: '' }),
    spec: { ...spec, hash: hashOfSecret(secret) },
  }
}

/** Sends a request with a token. */
export function callAs(
  token: string,
  base: string,
  line: string,
  options: CallOptions = {},
): Promise<Reply> {
  const headers = { authorization: `Bearer ${token}`, ...options.headers }
  return call(base, line, { ...options, headers })
}

/** Writes a token to the cluster. Returns its text. */
export async function addToken(
  cluster: Cluster,
  name: string,
  spec: Omit<TokenSpec, 'hash'>,
): Promise<string> {
  const made = makeToken(name, spec)
  const reply = await callAs(cluster.adminToken, cluster.url(0), `PUT /v1/tokens/${name}`, {
    json: { spec: made.spec },
  })
  if (reply.status > 201) throw new Error(reply.text)
  return made.text
}

/** Writes a Team, and an editor's token with the same name. Unless `spec` says otherwise, it has the default group and loopback targets. */
export async function addTeam(
  cluster: Cluster,
  team: string,
  spec: TeamSpec = {},
): Promise<string> {
  const json = { spec: { groups: ['default'], targets: ['127.0.0.1'], ...spec } }
  const reply = await callAs(cluster.adminToken, cluster.url(0), `PUT /v1/teams/${team}`, { json })
  if (reply.status > 201) throw new Error(reply.text)
  return addToken(cluster, team, { role: 'editor', team })
}
