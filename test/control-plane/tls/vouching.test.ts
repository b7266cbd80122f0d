// Goal: only a current member may forward callers, or talk to members as one of them. Method: complete nodes with TLS
// and tokens, and an attacker with a stolen certificate or a copy of a disk.
// @module-tag slow
import { generateKeyPairSync } from 'node:crypto'
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:tls'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { encodeCaller, type Caller } from '#control-plane/access/caller.ts'
import { TestNodes, type TestNode as Peer } from '../transport/nodes.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { linksOf } from './certificates.ts'
import { call, tlsCluster, type Answer } from './client.ts'
import {
  enrolled,
  joinToken,
  lone,
  pairOf,
  two,
  type Lone,
  type Pair,
} from './stolen-credentials.ts'
import type { TestNode } from '../../nodes/node.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

const nodes = tlsCluster()
const strangers = new TestNodes()
afterEach(async () => {
  await strangers.closeAll()
  await nodes.close()
})

const ROOT: Caller = { via: 'token', name: 'root', role: 'admin', kinds: null, address: '10.9.9.9' }

/** Writes in the name of an admin that does not exist. */
function forge(
  { node, ca }: Lone,
  how: { readonly pair?: Pair; readonly name?: string },
): Promise<Answer> {
  const target = `/v1/upstreams/${how.name ?? 'forged'}`
  const headers = {
    'raftway-caller': encodeCaller(ROOT),
    'raftway-forwarded': 'n1',
    'idempotency-key': 'k',
  }
  const body = { spec: { targets: [{ url: 'http://127.0.0.1:9' }] } }
  const { pair } = how
  const shown = pair === undefined ? {} : { pair }
  return call(node.server.apiUrl + target, { ca, method: 'PUT', headers, body, ...shown })
}

/** A peer that uses this certificate, and can claim anything. */
async function peerWith({ node }: Lone, pair: Pair, clusterId: string | null): Promise<Peer> {
  const certificate = readCertificate(pair.cert)
  const subject = certificate?.toLegacyObject().subject as Record<string, string>
  const authority = readCertificate(await readFile(join(node.dataDir, 'tls/authority.crt')))
  if (authority === null) throw new Error('a node with TLS has an authority')
  const links = linksOf({ credentials: { seed: null, authority, pair, onRenewal: () => () => {} } })
  const peer = await strangers.open(Number(subject['serialNumber']), { links, clusterId })
  peer.identity = { ...peer.identity, name: subject['CN'] ?? '' }
  return peer
}

const ask = (peer: Peer, { node }: Lone, type: string, body: unknown = null) =>
  peer.transport.call(node.server.peer, { type, body }, 5_000)

describe('a certificate whose holder never joined', () => {
  test('does not authorize forwarded callers', async () => {
    const cluster = await lone(nodes)
    const pair = await enrolled(cluster, await joinToken(cluster), { name: 'n2', nodeId: 2 })
    const { status, body } = await forge(cluster, { pair })
    expect({ status, detail: body['detail'] }).toEqual({
      status: 401,
      detail: 'The certificate of n2 does not belong to a member of this cluster.',
    })
  })

  test('cannot be issued for the public name and id of a member', async () => {
    const cluster = await lone(nodes)
    const member = { name: 'n1', nodeId: await idOf(cluster) }
    await expect(enrolled(cluster, await joinToken(cluster), member)).rejects.toMatchObject({
      code: 'MEMBER_EXISTS',
      message: expect.stringContaining('raftway cluster remove n1') as unknown,
    })
  })

  test('can be issued for a member only with the key of that member', async () => {
    const cluster = await lone(nodes)
    const { privateKey } = generateKeyPairSync('ed25519')
    const dataDir = temporaryFolder()
    await mkdir(join(dataDir, 'tls'))
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
    await writeFile(join(dataDir, 'tls/node.pem'), key)
    const { second } = await two(nodes, cluster, { dataDir })
    const subject = readCertificate((await pairOf(second)).cert)?.toLegacyObject().subject
    const nodeId = Number((subject as Record<string, string> | undefined)?.['serialNumber'])
    const member = { name: 'n2', nodeId }
    // Like a member that was down for a month and had not received the authority.
    const again = await enrolled(cluster, await joinToken(cluster), { ...member, privateKey })
    expect(again.cert).toContain('BEGIN CERTIFICATE')
    await expect(enrolled(cluster, await joinToken(cluster), member)).rejects.toMatchObject({
      code: 'MEMBER_EXISTS',
    })
  })

  test('allows only requests to join, and no Raft messages', async () => {
    const cluster = await lone(nodes)
    const pair = await enrolled(cluster, await joinToken(cluster), { name: 'n2', nodeId: 2 })
    const clusterId = await clusterOf(cluster)
    const peer = await peerWith(cluster, pair, clusterId)
    for (const type of ['gateways', 'gateway-line', 'authority', 'heal', 'moved']) {
      await expect(ask(peer, cluster, type, { index: 0 })).rejects.toMatchObject({
        code: expect.stringMatching(/PEER_REFUSED|MEMBER/) as unknown,
      })
    }
    const other = { id: 3, name: 'n3', api: 'http://127.0.0.1:1', peer: '127.0.0.1:2' }
    await expect(ask(peer, cluster, 'join', other)).rejects.toThrow(
      'n2 cannot request the admission of n3',
    )
    // This would claim to be the leader and tell the node to restart its log.
    peer.transport.setPeers([{ ...other, id: await idOf(cluster), peer: cluster.node.server.peer }])
    await until('n1 refuses it', () => cluster.node.log.has('n2 has not joined this cluster yet'))
  })
})

describe('the certificate of a member', () => {
  test('authorizes forwarded callers, with a line in the audit log, until the member is removed', async () => {
    const cluster = await lone(nodes)
    const { node, admin, ca } = cluster
    const { second, token } = await two(nodes, cluster)
    const pair = await pairOf(second)
    expect(await forge(cluster, { pair, name: 'one' })).toMatchObject({ status: 201 })
    const line = await lineWith(node, '/v1/upstreams/one')
    expect(line).toContain('"caller":"token:root"')
    expect(line).toContain('"vouchedBy":"n2","vouchedFrom":"127.0.0.1"')
    // An idle connection from before the removal.
    const open = await connectionOf(node.server.apiUrl, pair)
    const clusterId = await clusterOf(cluster)
    const url = `${node.server.apiUrl}/v1/cluster/members/n2`
    expect(await call(url, { ca, token: admin, method: 'DELETE' })).toMatchObject({ status: 200 })
    expect(await forge(cluster, { pair, name: 'two' })).toMatchObject({
      status: 401,
      body: { detail: expect.stringContaining('n2 was removed from the cluster') as unknown },
    })
    await open.closed
    expect(await second.server.ended).toMatchObject({ code: 'MEMBER_REMOVED' })
    await second.stop()

    const peer = await peerWith(cluster, pair, clusterId)
    expect(await ask(peer, cluster, 'am-i-member')).toMatchObject({ body: false })
    const self = { id: peer.id, name: 'n2', api: 'http://127.0.0.1:1', peer: '127.0.0.1:2' }
    for (const [type, body] of [['gateways'], ['authority'], ['join', self]] as const) {
      await expect(ask(peer, cluster, type, body ?? null)).rejects.toMatchObject({
        code: expect.stringMatching(/PEER_REFUSED|MEMBER_REMOVED/) as unknown,
      })
    }
    peer.transport.setPeers([{ ...self, id: await idOf(cluster), peer: node.server.peer }])
    await until('n1 refuses its messages', () => node.log.has('n2 was removed from this cluster'))
    // With its key, and the token that admitted it.
    const dataDir = temporaryFolder()
    await cp(join(second.dataDir, 'tls/node.pem'), join(dataDir, 'tls/node.pem'))
    const again = nodes.start('n2', { dataDir, joinToken: token, join: [node.server.peer] })
    await expect(again).rejects.toMatchObject({ code: 'TOKEN_USED_UP' })
  })

  test('is a new one when a removed node returns with its name and an empty disk', async () => {
    const cluster = await lone(nodes)
    const { node, admin, ca } = cluster
    const { second } = await two(nodes, cluster)
    const url = `${node.server.apiUrl}/v1/cluster/members/n2`
    expect(await call(url, { ca, token: admin, method: 'DELETE' })).toMatchObject({ status: 200 })
    await second.server.ended
    await second.stop()
    const { second: again } = await two(nodes, cluster)
    // Through n2, which forwards the request to n1.
    const target = `${again.server.apiUrl}/v1/upstreams/u`
    const body = { spec: { targets: [{ url: 'http://127.0.0.1:9' }] } }
    expect(await call(target, { ca, token: admin, method: 'PUT', body })).toMatchObject({
      status: 201,
    })
  })
})

async function lineWith({ log }: TestNode, text: string): Promise<string> {
  await until(`a line with ${text}`, () => log.has(text))
  return log.lines.find((line) => line.includes(text)) ?? ''
}

/** An API connection that sends nothing. `closed` resolves when the node closes it. */
async function connectionOf(url: string, pair: Pair): Promise<{ readonly closed: Promise<void> }> {
  const { hostname, port } = new URL(url)
  const socket = connect({ host: hostname, port: Number(port), rejectUnauthorized: false, ...pair })
  const closed = new Promise<void>((resolve) => {
    socket.on('error', () => {})
    socket.on('close', () => resolve())
  })
  await new Promise<void>((resolve) => {
    socket.once('secureConnect', resolve)
  })
  return { closed }
}

async function clusterOf({ node, ca, admin }: Lone): Promise<string> {
  const { body } = await call(`${node.server.apiUrl}/v1/cluster`, { ca, token: admin })
  return String(body['clusterId'])
}

async function idOf({ node, ca }: Lone): Promise<number> {
  const { hostname, port } = new URL(node.server.apiUrl)
  const options = { host: hostname, port: Number(port), ca, servername: 'node.raftway.internal' }
  const { promise, resolve, reject } = Promise.withResolvers<number>()
  const socket = connect({ ...options, checkServerIdentity: () => undefined }, () => {
    const subject = socket.getPeerX509Certificate()?.toLegacyObject().subject
    resolve(Number((subject as Record<string, string> | undefined)?.['serialNumber']))
    socket.destroy()
  })
  socket.on('error', reject)
  return promise
}
