// A cluster with TLS and tokens, and things an attacker may have obtained: a certificate, or a node's key.
import { createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { ServerOptions } from '#control-plane/options.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { openPinnedCalls } from '#control-plane/transport/call-client.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { until } from '../../kit/until.ts'
import { aToken, call } from './client.ts'
import type { TestNode } from '../../nodes/node.ts'
import type { Cluster } from '../../nodes/cluster.ts'

export type Pair = { readonly key: string; readonly cert: string }
/** A cluster of one that requires tokens, and the token of its first admin. */
export type Lone = { readonly node: TestNode; readonly admin: string; readonly ca: string }

export async function lone(nodes: Cluster, options: Partial<ServerOptions> = {}): Promise<Lone> {
  const told = Promise.withResolvers<string>()
  const node = await nodes.start('n1', { auth: 'on', announceToken: told.resolve, ...options })
  await node.server.formed
  const ca = await readFile(join(node.dataDir, 'tls/authority.crt'), 'utf8')
  const admin = await told.promise
  // The token is announced before it is committed.
  const url = `${node.server.apiUrl}/v1/config`
  await until(
    'the token is good',
    async () => (await call(url, { ca, token: admin })).status === 200,
  )
  return { node, admin, ca }
}

/** A token that admits this many nodes. */
export async function joinToken({ node, admin, ca }: Lone, maxUses = 1): Promise<string> {
  const token = aToken('j', { role: 'node', maxUses }, node.server.fingerprint ?? '')
  const url = `${node.server.apiUrl}/v1/tokens/${token.name}`
  const { status } = await call(url, {
    ca,
    token: admin,
    method: 'PUT',
    body: { spec: token.spec },
  })
  expect(status).toBe(201)
  return token.text
}

/** The certificate that `enrol` returns for a token. Its holder never joins. */
export async function enrolled(
  { node }: Lone,
  token: string,
  who: { readonly name: string; readonly nodeId: number; readonly privateKey?: KeyObject },
): Promise<Pair> {
  const { name, nodeId, privateKey = generateKeyPairSync('ed25519').privateKey } = who
  const keys = { publicKey: createPublicKey(privateKey), privateKey }
  const request = signEnrolment({ role: 'node', name, nodeId, hosts: [] }, keys)
  const calls = openPinnedCalls({
    fingerprint: node.server.fingerprint ?? '',
    clock: SYSTEM_CLOCK,
    self: () => ({ id: nodeId, name, api: '', peer: '', clusterId: null }),
  })
  try {
    const note = { type: 'enrol', body: { token, request } }
    const { body } = await calls.call(node.server.peer, note, 5_000)
    const { certificate, authority } = body as { certificate: string; authority: string }
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
    return { key, cert: certificate + authority }
  } finally {
    calls.close()
  }
}

/** n1, and n2 that has joined it and votes. */
export async function two(
  nodes: Cluster,
  cluster: Lone,
  options: Partial<ServerOptions> = {},
): Promise<{ readonly second: TestNode; readonly token: string }> {
  const { node } = cluster
  const token = await joinToken(cluster)
  const join = [node.server.peer]
  const second = await nodes.start('n2', {
    auth: 'on',
    joinToken: token,
    join,
    ...options,
  })
  await second.server.formed
  await until('n2 votes', async () => (await membersOf(cluster)).includes('n2 voter'))
  return { second, token }
}

export async function pairOf({ dataDir }: TestNode): Promise<Pair> {
  const text = await readFile(join(dataDir, 'tls/node.pem'), 'utf8')
  const end = text.indexOf('-----BEGIN CERTIFICATE-----')
  return { key: text.slice(0, end), cert: text.slice(end) }
}

async function membersOf({ node, admin, ca }: Lone): Promise<string[]> {
  const { body } = await call(`${node.server.apiUrl}/v1/cluster`, { ca, token: admin })
  const members = body['members'] as { name: string; role: string }[]
  return members.map(({ name, role }) => `${name} ${role}`)
}
