// Goal: only nodes of this cluster can use a peer port, and both sides log the reason of a refusal. Method: real
// transports on loopback, each with the certificate of its case.
// @module-tag slow
import { connect as connectPlain } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { afterEach, describe, expect, test } from 'vitest'
import type { Authority } from '#control-plane/cluster/authority.ts'
import { TCP_LINKS } from '#control-plane/transport/links.ts'
import { computeFingerprint } from '#shared/callers/certificate.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import {
  anAuthority,
  aPair,
  linksOf,
  TestCredentials,
  TestRevocations,
  type Wanted,
} from '../tls/certificates.ts'
import { until } from '../../kit/until.ts'
import { TestNodes, type TestNode } from './nodes.ts'
import { CallClient } from '#control-plane/transport/call-client.ts'
import { PEER_UNVERIFIED_BYTES_MAX, dial } from '#control-plane/transport/greeting.ts'
import { pinnedLinks } from '#control-plane/transport/tls-links.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { LineLogger } from '../../nodes/line-logger.ts'

const nodes = new TestNodes()
afterEach(() => nodes.closeAll())

type SecureNode = TestNode & {
  readonly credentials: TestCredentials
  readonly revocations: TestRevocations
  readonly log: LineLogger
}

async function open(authority: Authority, id: number, wanted: Wanted = {}): Promise<SecureNode> {
  const credentials = new TestCredentials(
    authority,
    await aPair(authority, { nodeId: id, ...wanted }),
  )
  const revocations = new TestRevocations()
  const log = new LineLogger()
  const links = linksOf({ credentials, revocations, logger: log })
  const clusterId = wanted.clusterId === undefined ? 'one' : wanted.clusterId
  const node = await nodes.open(id, { links, logger: log, clusterId })
  return Object.assign(node, { credentials, revocations, log })
}

async function refusalOf(work: Promise<unknown>): Promise<string> {
  const error = await work.then(
    () => null,
    (reason: unknown) => reason,
  )
  expect(error).toBeInstanceOf(RaftwayError)
  return error instanceof RaftwayError ? `${error.code}: ${error.message}` : ''
}

const ask = (from: TestNode, to: TestNode): Promise<unknown> =>
  from.transport.call(to.transport.address, { type: 'hello', body: 'you' }, 5_000)

describe('nodes of one authority', () => {
  test('talk to each other, and the traffic is encrypted', async () => {
    const authority = await anAuthority()
    const [a, b] = [await open(authority, 1), await open(authority, 2)]
    const relay = await nodes.relay(b.transport.address)
    let seen = Buffer.alloc(0)
    relay.spoil = (chunk) => {
      seen = Buffer.concat([seen, chunk])
      return chunk
    }
    const note = { type: 'hello', body: 'this is not for everybody' }
    expect(await a.transport.call(relay.address, note, 5_000)).toMatchObject({ body: note.body })
    expect(seen.length).toBeGreaterThan(200)
    expect(seen.includes('everybody')).toBe(false)
    expect(seen[0]).toBe(0x16)
  })

  test('may connect before they have a cluster', async () => {
    const authority = await anAuthority()
    const [a, b] = [
      await open(authority, 1, { clusterId: null }),
      await open(authority, 2, { clusterId: null }),
    ]
    expect(await ask(a, b)).toMatchObject({ body: 'you', from: { id: 2, clusterId: null } })
  })
})

describe('is refused, and both sides log the reason', () => {
  const cases: readonly { readonly what: string; readonly wanted: Wanted; readonly why: RegExp }[] =
    [
      {
        what: 'an expired certificate',
        wanted: { validToMs: Date.now() - 1_000 },
        why: /its certificate expired at/,
      },
      {
        what: 'a certificate from the future',
        wanted: { validFromMs: Date.now() + 600_000, validToMs: Date.now() + 700_000 },
        why: /its certificate is not valid before/,
      },
      {
        what: 'the certificate of another node',
        wanted: { nodeId: 7, name: 'n7' },
        why: /n2 \(2\) presented the certificate of node n7 \(7\)/,
      },
      {
        what: 'the certificate of a gateway',
        wanted: { role: 'gateway', name: 'n2' },
        why: /n2 \(2\) presented the certificate of gateway n2/,
      },
      {
        what: 'the certificate of another cluster',
        wanted: { clusterId: 'two' },
        why: /belongs to cluster one, and n2 to two/,
      },
    ]
  test.each(cases)('$what', async ({ wanted, why }) => {
    const authority = await anAuthority()
    const a = await open(authority, 1)
    const b = await open(authority, 2, wanted)
    expect(await refusalOf(ask(b, a))).toMatch(new RegExp(`^PEER_REFUSED: .*${why.source}`))
    await until('a says so', () => a.log.has('refused a peer'))
    expect(a.log.lines.join('\n')).toMatch(why)
    expect(a.handler.messages).toEqual([])
  })

  test('a certificate of one cluster, used by a node that claims another one', async () => {
    const authority = await anAuthority()
    const a = await open(authority, 1)
    const b = await open(authority, 2, { clusterId: 'two' })
    b.identity = { ...b.identity, clusterId: 'one' }
    expect(await refusalOf(ask(b, a))).toMatch(/^PEER_REFUSED: .*presented the certificate/)
  })

  test('a forged certificate, made by an authority of the same name', async () => {
    const a = await open(await anAuthority(), 1)
    const b = await open(await anAuthority(), 2)
    expect(await refusalOf(ask(b, a))).toMatch(
      /^PEER_REFUSED: .*its certificate is not from this cluster’s authority/,
    )
  })

  test('a forger that accepts every certificate', async () => {
    const real = await anAuthority()
    const a = await open(real, 1)
    const forged = await aPair(await anAuthority(), { nodeId: 2 })
    const links = linksOf({ credentials: new TestCredentials(real, forged) })
    const b = await nodes.open(2, { links })
    expect(await refusalOf(ask(b, a))).toMatch(
      /^PEER_REFUSED: its certificate is not from this cluster’s authority/,
    )
    await until('a says so', () => a.log.has('not from this cluster’s authority'))
  })

  test('no certificate', async () => {
    const authority = await anAuthority()
    const a = await open(authority, 1)
    const links = pinnedLinks(authority.fingerprint, SYSTEM_CLOCK)
    const self = { ...a.identity, id: 2, name: 'n2' }
    const dialled = dial({
      links,
      peer: a.transport.address,
      purpose: 'calls',
      self,
      expected: null,
      adopt: () => ({ onFrame() {}, onClose() {} }),
      signal: AbortSignal.timeout(5_000),
    })
    expect(await refusalOf(dialled)).toBe(
      'PEER_REFUSED: n2 has no certificate of this cluster: start it with --join-token',
    )
    await until('a says so', () => a.log.has('n2 has no certificate'))
  })

  test('a node without TLS at a TLS port', async () => {
    const a = await open(await anAuthority(), 1)
    const b = await nodes.open(2, { links: TCP_LINKS })
    expect(await refusalOf(ask(b, a))).toBe(
      'PEER_REFUSED: this node uses TLS on its peer port: start the other one with --tls on',
    )
    await until('a says so', () => a.log.has('start the other one with --tls on'))
  })

  test('a TLS node at a port without TLS', async () => {
    const log = new LineLogger()
    const a = await nodes.open(1, { links: TCP_LINKS, logger: log })
    const b = await open(await anAuthority(), 2)
    expect(await refusalOf(ask(b, a))).toMatch(
      /^PEER_REFUSED: .*does not use TLS on this port, but this node does/,
    )
    await until('a says so', () => log.has('it uses TLS, but this node does not'))
  })

  test('another protocol over TLS', async () => {
    const a = await open(await anAuthority(), 1)
    const [host = '', port] = a.transport.address.split(':')
    const code = await new Promise((resolve) => {
      const options = { rejectUnauthorized: false, ALPNProtocols: ['http/1.1'] }
      const socket = connectTls(Number(port), host, options)
      socket.on('error', (error: Error & { code?: string }) => resolve(error.code))
      socket.on('secureConnect', () => resolve('let in'))
    })
    expect(code).toBe('ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL')
  })

  test('a connection that stays silent or closes', async () => {
    const a = await open(await anAuthority(), 1)
    const [host = '', port] = a.transport.address.split(':')
    const mute = connectPlain(Number(port), host)
    const closed = new Promise((resolve) => {
      mute.on('error', () => {})
      mute.on('close', () => resolve('closed'))
    })
    connectPlain(Number(port), host).end()
    expect(await closed).toBe('closed')
    expect((await ask(a, a)) as object).toMatchObject({ body: 'you' })
  })
})

describe('while links are open', () => {
  test('a node with a revoked certificate loses its links immediately, and cannot open new ones', async () => {
    const authority = await anAuthority()
    const [a, b] = [await open(authority, 1), await open(authority, 2)]
    a.transport.setPeers([a.address, b.address])
    b.transport.setPeers([a.address, b.address])
    await until(
      'connected',
      () => a.transport.lastHeardMs(2) !== null && b.transport.lastHeardMs(1) !== null,
    )
    await ask(b, a)
    a.revocations.revoke('n2')
    await until('b hears of it', () => b.handler.unreachable.includes(1))
    expect(a.log.lines.join('\n')).toContain(
      'closing a link: the certificate of n2 is revoked: lost',
    )
    expect(await refusalOf(ask(b, a))).toMatch(/^PEER_REFUSED: its certificate is revoked: lost/)
    expect(await refusalOf(ask(a, b))).toMatch(/^PEER_REFUSED: .*its certificate is revoked: lost/)
  })

  test('a link ends with its certificate, and the next one uses the renewed certificate', async () => {
    const authority = await anAuthority()
    const [a, b] = [
      await open(authority, 1),
      await open(authority, 2, { validToMs: Date.now() + 2_000 }),
    ]
    expect(await ask(b, a)).toMatchObject({ body: 'you' })
    b.credentials.renew(await aPair(authority, { nodeId: 2 }))
    await until('the old link is closed', () => a.log.has('the certificate of n2 has expired'))
    // Whether b has noticed the end or not, its next link is a new one.
    expect(await ask(b, a).catch(() => ask(b, a))).toMatchObject({ body: 'you' })
    // A node that dials b now also sees the renewed certificate.
    expect(await ask(a, b)).toMatchObject({ body: 'you' })
  })
})

describe('a node without a certificate that knows the fingerprint of the authority', () => {
  function caller(fingerprint: string): CallClient {
    const self = () => ({ id: 9, name: 'n9', api: '', peer: '127.0.0.1:1', clusterId: null })
    const links = pinnedLinks(fingerprint, SYSTEM_CLOCK)
    return new CallClient({
      self,
      dial: (peer, adopt, signal) =>
        dial({ links, peer, purpose: 'enrol', self: self(), expected: null, adopt, signal }),
    })
  }
  const closing = new RaftwayError('STOPPING', 'the test is over')

  test('can call the enrolment service, and nothing else', async () => {
    const authority = await anAuthority()
    const links = linksOf({ credentials: new TestCredentials(authority, await aPair(authority)) })
    const a = await nodes.open(1, {
      links,
      onEnrol: (call) => Promise.resolve({ enrolled: call.type }),
    })
    const calls = caller(authority.fingerprint)
    const answer = await calls.call(a.transport.address, { type: 'join', body: {} }, 5_000)
    expect(answer.body).toEqual({ enrolled: 'join' })
    calls.close(closing)
  })

  test('can send only as much as an enrolment needs', async () => {
    const authority = await anAuthority()
    const links = linksOf({ credentials: new TestCredentials(authority, await aPair(authority)) })
    const a = await nodes.open(1, { links, onEnrol: () => Promise.resolve('taken') })
    const calls = caller(authority.fingerprint)
    const large = { type: 'join', body: 'x'.repeat(PEER_UNVERIFIED_BYTES_MAX) }
    await expect(calls.call(a.transport.address, large, 5_000)).rejects.toThrow(/closed|ECONNRESET/)
    calls.close(closing)
  })

  test('sends nothing to a node of another cluster', async () => {
    const authority = await anAuthority()
    const a = await open(authority, 1)
    const calls = caller((await anAuthority()).fingerprint)
    const refusal = await refusalOf(
      calls.call(a.transport.address, { type: 'enrol', body: {} }, 5_000),
    )
    expect(refusal).toMatch(/^PEER_REFUSED: .*it belongs to another cluster/)
    calls.close(closing)
  })

  test('does not accept a forged certificate that is followed by the real authority’s certificate', async () => {
    const [real, other] = [await anAuthority(), await anAuthority()]
    const forged = await aPair(other, { nodeId: 1 })
    const leaf = forged.cert.slice(0, forged.cert.indexOf('-----END CERTIFICATE-----\n') + 26)
    const pair = { key: forged.key, cert: leaf + real.certificate.toString() }
    const fake = await nodes.open(1, {
      links: linksOf({ credentials: new TestCredentials(other, pair) }),
    })
    const calls = caller(computeFingerprint(real.certificate.raw))
    const refusal = await refusalOf(
      calls.call(fake.transport.address, { type: 'enrol', body: {} }, 5_000),
    )
    expect(refusal).toMatch(/^PEER_REFUSED/)
    calls.close(closing)
  })
})
