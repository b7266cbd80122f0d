// Goal: where callers need tokens, no node becomes a member without one, on any path. Method:
// complete nodes in this process, with real sockets and disks, and a stranger that speaks their protocol.
// @module-tag slow
import { createHmac } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, describe, expect, test, type TestContext } from 'vitest'
import { makeFoundingToken } from '#control-plane/cluster/founding-token.ts'
import type { ServerOptions } from '#control-plane/main.ts'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import { OWN_RELEASE } from '#shared/base/features.ts'
import { call, type Reply } from '../conformance/api-client.ts'
import { until } from '../kit/until.ts'
import { aToken, call as callOverTls } from './tls/client.ts'
import { TestNodes } from './transport/nodes.ts'
import { LineLogger } from '../nodes/line-logger.ts'
import type { Cluster } from '../nodes/cluster.ts'
import type { TestNode } from '../nodes/node.ts'
import { clusterForTest } from '../nodes/support.ts'

/** An attacker with the program and access to the peer port, but without secrets. */
const strangers = new TestNodes()
afterAll(() => strangers.closeAll())

/** A cluster on loopback that was started with `--auth on`, and with no option for TLS. */
class Guarded {
  readonly nodes: Cluster
  readonly first: TestNode
  readonly admin: string

  private constructor(nodes: Cluster, first: TestNode, admin: string) {
    this.nodes = nodes
    this.first = first
    this.admin = admin
  }

  static async found(context: TestContext): Promise<Guarded> {
    const nodes = clusterForTest(context)
    const told = Promise.withResolvers<string>()
    const announceToken = (token: string): void => told.resolve(token)
    const first = await nodes.start('n1', { auth: 'on', announceToken })
    const cluster = new Guarded(nodes, first, await told.promise)
    // The token is announced shortly before it becomes valid.
    await until(async () => (await cluster.call('GET /v1/cluster')).status === 200)
    return cluster
  }

  /** A cluster in which n1 and n2 vote. */
  static async foundWithSecond(context: TestContext): Promise<{
    readonly cluster: Guarded
    readonly second: TestNode
  }> {
    const cluster = await Guarded.found(context)
    const second = await cluster.newcomer('n2', { auth: 'on', joinToken: await cluster.token() })
    await second.server.formed
    await cluster.votes('n2')
    return { cluster, second }
  }

  call(line: string, json?: unknown, node: TestNode = this.first): Promise<Reply> {
    const headers = { authorization: `Bearer ${this.admin}` }
    return call(node.server.apiUrl, line, { headers, ...(json === undefined ? {} : { json }) })
  }

  async members(): Promise<readonly { name: string; role: string; auth: string | null }[]> {
    return (await this.call('GET /v1/cluster')).body.members
  }

  async member(name: string): Promise<{ readonly id: number }> {
    const { members } = (await this.call('GET /v1/cluster')).body
    return members.find((one: { name: string }) => one.name === name)
  }

  /** Creates a token in this cluster, and returns its text. */
  async token(spec: Readonly<Record<string, unknown>> = { role: 'node' }): Promise<string> {
    const token = aToken('j', spec, this.first.server.fingerprint ?? '')
    const made = await this.call(`PUT /v1/tokens/${token.name}`, { spec: token.spec })
    if (made.status !== 201) throw new Error(made.text)
    return token.text
  }

  /** A new node that searches for this cluster. */
  newcomer(name: string, more: Partial<ServerOptions>): Promise<TestNode> {
    return this.nodes.start(name, { join: [this.first.server.peer], ...more })
  }

  async votes(name: string): Promise<void> {
    await until(async () =>
      (await this.members()).some((one) => one.name === name && one.role === 'voter'),
    )
  }
}

describe('a cluster whose callers need tokens', () => {
  test.concurrent('refuses a new node whose own API would be open, and names the right option', async (context) => {
    const cluster = await Guarded.found(context)
    const { server } = await cluster.newcomer('n2', {
      auth: 'off',
      joinToken: await cluster.token(),
    })
    await expect(server.formed).rejects.toMatchObject({
      code: 'JOIN_REFUSED',
      message: expect.stringMatching(/n2 runs with --auth off.*cluster with --auth on/) as unknown,
    })
    expect(await cluster.members()).toHaveLength(1)
    expect(cluster.first.log.has('a node was refused')).toBe(true)
  })

  test.concurrent('refuses a new node without a join token', async (context) => {
    const cluster = await Guarded.found(context)
    await expect(cluster.newcomer('n2', { auth: 'on' })).rejects.toThrow(
      /needs --join-token.*raftway token create --role node/,
    )
    expect(await cluster.members()).toHaveLength(1)
  })

  test.concurrent('accepts a new node once for a join token, and no log line contains the token', async (context) => {
    const cluster = await Guarded.found(context)
    const joinToken = await cluster.token()
    const second = await cluster.newcomer('n2', { auth: 'on', joinToken })
    await second.server.formed
    await cluster.votes('n2')
    await expect(cluster.newcomer('n3', { auth: 'on', joinToken })).rejects.toMatchObject({
      code: 'TOKEN_USED_UP',
    })
    const [, secret = ''] = joinToken.split('.')
    for (const { log } of cluster.nodes.nodes) expect(log.lines.join('\n')).not.toContain(secret)
    // It restarts without the token.
    await second.server.stop()
    const again = await second.start({ auth: 'on' })
    await again.formed
    await until(async () => (await call(again.apiUrl, 'GET /readyz')).status === 200)
  })

  test.concurrent.for([
    { what: 'that it does not know', spec: null, why: 'refused: unknown' },
    { what: 'of another role', spec: { role: 'gateway' }, why: 'role gateway' },
    {
      what: 'that has expired',
      spec: { role: 'node', expiresAt: '2020-01-01T00:00:00Z' },
      why: 'expired',
    },
    {
      what: 'for another name',
      spec: { role: 'node', names: ['n9'] },
      why: 'is for n9, not for n2',
    },
  ])('refuses a join token $what', async ({ spec, why }, context) => {
    const cluster = await Guarded.found(context)
    const joinToken =
      spec === null
        ? aToken('j', {}, cluster.first.server.fingerprint ?? '').text
        : await cluster.token(spec)
    await expect(cluster.newcomer('n2', { auth: 'on', joinToken })).rejects.toThrow(why)
    expect(await cluster.members()).toHaveLength(1)
  })

  test.concurrent('readmits a member that lost its data, but not a node that only claims to be it', async (context) => {
    const cluster = await Guarded.found(context)
    const lost = await cluster.newcomer('n2', { auth: 'on', joinToken: await cluster.token() })
    await lost.server.formed
    await cluster.votes('n2')
    const third = await cluster.newcomer('n3', { auth: 'on', joinToken: await cluster.token() })
    await third.server.formed
    await cluster.votes('n3')
    await lost.server.stop()
    await rm(join(lost.dataDir, 'db'), { recursive: true })
    // Existing members may use another --auth for a while, also after a replacement.
    const again = await lost.start({ auth: 'off' })
    await again.formed
    await cluster.votes('n2')

    const { id: replaces } = await cluster.member('n3')
    const stranger = await strangers.open(99, { clusterId: null })
    const body = { ...stranger.address, clusterId: undefined, release: OWN_RELEASE, replaces }
    const asked = stranger.transport.call(cluster.first.server.peer, { type: 'join', body }, 5_000)
    await expect(asked).rejects.toMatchObject({ code: 'PEER_REFUSED' })
  })

  test.concurrent('does not trust a node without a certificate that claims to be a member', async (context) => {
    const { cluster } = await Guarded.foundWithSecond(context)
    const { clusterId } = (await cluster.call('GET /v1/cluster')).body
    const stranger = await strangers.open((await cluster.member('n2')).id, { clusterId })
    stranger.identity = { ...stranger.address, name: 'n2' }
    const asked = stranger.transport.call(
      cluster.first.server.peer,
      { type: 'hello', body: null },
      5_000,
    )
    await expect(asked).rejects.toThrow('TLS')
  })

  test.concurrent('does not grant admin rights for the secret in a backup', async (context) => {
    const { first } = await Guarded.found(context)
    const admin = { via: 'token', name: 'root', role: 'admin', kinds: null, address: '' }
    const text = Buffer.from(JSON.stringify(admin)).toString('base64url')
    const signed = Object.values(first.state.access ?? {}).map((secret) => {
      const words = `raftway-caller\nGET\n/v1/tokens\n\n${text}`
      return `${text}.${createHmac('sha256', String(secret)).update(words).digest('base64url')}`
    })
    for (const header of [text, ...signed]) {
      const reply = await call(first.url, 'GET /v1/tokens', {
        headers: { 'raftway-caller': header },
      })
      expect(reply.status).toBe(401)
    }
  })

  test.concurrent('cannot be started without TLS', async (context) => {
    const start = clusterForTest(context).start('n1', { auth: 'on', tls: 'off' })
    await expect(start).rejects.toThrow('a node that requires tokens needs TLS')
  })

  test.concurrent('can be a single node that had an open API before', async (context) => {
    const nodes = clusterForTest(context)
    await nodes.found(1)
    await nodes.node(0).stop()
    const { apiUrl, fingerprint } = await nodes.node(0).start({ auth: 'on' })
    expect(fingerprint).not.toBeNull()
    const headers = { authorization: `Bearer ${nodes.adminToken}` }
    await until(async () => (await call(apiUrl, 'GET /v1/tokens', { headers })).status === 200)
  })
})

test.concurrent('with TLS, a new node whose own API would be open is refused as well', async (context) => {
  const nodes = clusterForTest(context)
  const joinToken = await makeFoundingToken()
  const { server } = await nodes.start('n1', { joinToken, auth: 'on' })
  await server.formed
  const open = await nodes.start('n2', { join: [server.peer], joinToken, auth: 'off' })
  await expect(open.server.formed).rejects.toThrow('start n2 with --auth on')
})

test.concurrent('a cluster without tokens accepts nodes with the same --auth, and gives the reason to others', async (context) => {
  const nodes = clusterForTest(context)
  const joinToken = await makeFoundingToken()
  const { server } = await nodes.start('n1', { joinToken, auth: 'off' })
  const joined = await nodes.start('n2', { join: [server.peer], joinToken, auth: 'off' })
  await joined.server.formed
  const strict = await nodes.start('n3', { join: [server.peer], joinToken, auth: 'on' })
  await expect(strict.server.formed).rejects.toThrow(
    'n3 runs with --auth on, and this cluster with --auth off: start n3 with --auth off',
  )
})

describe('a cluster that seals secrets', () => {
  const [own, other] = [deriveSealKey(Buffer.alloc(32, 1)), deriveSealKey(Buffer.alloc(32, 2))]

  test.concurrent('accepts a new node with the same seal key, and names both keys to a node with another one', async (context) => {
    const nodes = clusterForTest(context)
    const { server } = await nodes.start('n1', { sealKeys: [own] })
    const join = [server.peer]
    const stranger = await nodes.start('n2', { join, sealKeys: [other] })
    await expect(stranger.server.formed).rejects.toMatchObject({
      code: 'JOIN_REFUSED',
      message: `n2 runs with seal key ${other.id}, and this cluster with seal key ${own.id}: start n2 with the --seal-key file that the members use`,
    })
    const bare = await nodes.start('n3', { join })
    await expect(bare.server.formed).rejects.toThrow('n3 runs without --seal-key, and this cluster')
    await stranger.server.stop()
    const cured = await stranger.start({ join, sealKeys: [own, other] })
    await cured.formed
  })

  test.concurrent('does not accept a waiting node with another seal key when an operator adds it', async (context) => {
    const nodes = clusterForTest(context)
    const { server } = await nodes.start('n1', { sealKeys: [own] })
    const waiting = await nodes.start('n2', { join: ['127.0.0.1:1'], sealKeys: [other] })
    const json = { peer: waiting.server.peer }
    const reply = await call(server.apiUrl, 'POST /v1/cluster/members', { json })
    expect(reply.body).toMatchObject({ status: 403, code: 'JOIN_REFUSED' })
    expect(reply.body.detail).toContain(`n2 runs with seal key ${other.id}`)
  })

  test.concurrent('gets its first seal key with new nodes', async (context) => {
    const nodes = clusterForTest(context)
    const { server } = await nodes.start('n1', {})
    const next = await nodes.start('n2', { join: [server.peer], sealKeys: [own] })
    await expect(next.server.formed).resolves.toBeUndefined()
  })
})

describe('founders', () => {
  test.concurrent('does not form from nodes with different seal keys, and they report why', async (context) => {
    const nodes = clusterForTest(context)
    const founders = await Promise.all(['n1', 'n2'].map((name) => nodes.prepare(name)))
    const join = founders.map(({ peer }) => peer)
    const logs = await Promise.all(
      founders.map(async (node, at) => {
        const logger = new LineLogger()
        const sealKeys = [deriveSealKey(Buffer.alloc(32, at))]
        await node.start({ join, expect: 2, logger, sealKeys })
        return logger
      }),
    )
    await until(() =>
      logs.every((log) => /with seal key .*with seal key .*with the same/.test(log.lines.join())),
    )
    expect(logs.some((log) => log.has('founded a cluster'))).toBe(false)
  })

  test.concurrent('nodes whose callers need tokens require a founding token', async (context) => {
    const nodes = clusterForTest(context)
    const join = ['127.0.0.1:1', '127.0.0.1:2']
    const start = nodes.start('n1', { join, expect: 2, auth: 'on' })
    await expect(start).rejects.toMatchObject({
      code: 'CERTIFICATE_MISSING',
      message: expect.stringContaining('raftway token create --role node --founding') as unknown,
    })
  })

  test.concurrent('do not found a cluster while one of them has an open API, and report why', async (context) => {
    const nodes = clusterForTest(context)
    const joinToken = await makeFoundingToken()
    const founders = await Promise.all(['n1', 'n2'].map((name) => nodes.prepare(name)))
    const join = founders.map(({ peer }) => peer)
    await Promise.all(
      founders.map((node, at) =>
        node.start({ join, expect: 2, joinToken, auth: at === 0 ? 'on' : 'off' }),
      ),
    )
    await until(() =>
      founders.every(({ log }) => /runs with --auth o.*with the same/.test(log.lines.join())),
    )
    expect(founders.some(({ log }) => log.has('founded a cluster'))).toBe(false)
  })
})

describe('a member whose --auth differs from the others', () => {
  test.concurrent('keeps running, and every member warns in its log and in the status', async (context) => {
    const { cluster, second } = await Guarded.foundWithSecond(context)
    expect(await cluster.members()).toMatchObject([{ auth: 'on' }, { auth: 'on' }])
    await second.server.stop()
    const log = new LineLogger()
    const again = await second.start({ auth: 'off', logger: log })
    await until(() => log.has('requires tokens (--auth on), but this node does not'))
    await until(() => cluster.first.log.has('a member runs with --auth off'))
    const line = cluster.first.log.lines.find((one) => one.includes('runs with --auth off'))
    expect(line).toContain('"audit":true')
    expect(await cluster.members()).toMatchObject([{ auth: 'on' }, { auth: 'off' }])
    // It serves every caller, but still no node with an open API can join through it.
    const ca = await readFile(join(second.dataDir, 'tls/authority.crt'), 'utf8')
    expect((await callOverTls(`${again.apiUrl}/v1/cluster`, { ca })).status).toBe(200)
    const third = await cluster.nodes.start('n3', {
      join: [again.peer],
      auth: 'off',
      joinToken: await cluster.token(),
    })
    await expect(third.server.formed).rejects.toMatchObject({ code: 'JOIN_REFUSED' })
  })
})
