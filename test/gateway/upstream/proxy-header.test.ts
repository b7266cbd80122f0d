/**
 * Goal: targets that want a PROXY header get the right client's address before each request. Method: raw targets that
 * keep the bytes of each connection, and an nginx that closes connections without such a header.
 */
import type { Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { upstreamSpecSchema, type UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { readProxyHeader } from '#gateway/http/proxy-protocol/read-proxy-header.ts'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { startSecureNginx } from '../smuggling/fronts.ts'
import { api } from '../support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { sendRaw } from '../support/raw-client.ts'
import { startRawTarget } from '../support/target.ts'
import { TestAuthority } from '../support/test-authority.ts'
import { until } from '../../kit/until.ts'

const OK = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** A worker behind a trusted proxy, with an API on this upstream. */
async function worker(upstream: UpstreamSpec): Promise<OneWorker> {
  const trusted = { networks: ['127.0.0.0/8'], field: 'x-forwarded-for' } as const
  const started = await startImpatientWorker({ trusted }, api('shop', '/', upstream))
  closing.push(() => started.stop())
  return started
}

/** A target that responds to each request, and keeps the bytes of each connection. */
async function target(answer = OK): Promise<{ url: string; heard: Map<Socket, Buffer> }> {
  const heard = new Map<Socket, Buffer>()
  const started = await startRawTarget((socket, data) => {
    const all = Buffer.concat([heard.get(socket) ?? Buffer.alloc(0), data])
    heard.set(socket, all)
    // The signature of version 2 contains an empty line.
    if (all.includes('\r\n\r\n', 16)) socket.write(answer)
  })
  closing.push(() => started.close())
  return { url: started.url, heard }
}

function ask({ port }: OneWorker, client: string): Promise<string> {
  const head = `GET /a HTTP/1.1\r\nHost: shop.example\r\nX-Forwarded-For: ${client}\r\n`
  return sendRaw(port, `${head}Connection: close\r\n\r\n`)
}

test.each(['v1', 'v2'] as const)(
  '%s is sent first, separately for each request',
  async (version) => {
    const { url, heard } = await target()
    const gateway = await worker({ targets: [{ url }], proxyProtocol: version })
    const clients = ['203.0.113.7', '2001:db8::7', '203.0.113.7']
    for (const client of clients) expect(await ask(gateway, client)).toContain('\r\n\r\nok')
    const told = Array.from(heard.values(), (bytes) => {
      const read = readProxyHeader(bytes)
      if (read.type !== 'header') throw new Error(`no header: ${bytes.toString('latin1')}`)
      expect(bytes.toString('latin1', read.length)).toMatch(/^GET \/a HTTP\/1\.1\r\n/)
      expect(bytes.toString('latin1').match(/GET /g)).toHaveLength(1)
      expect(read.endpoints?.destination.port).toBe(gateway.port)
      return read.endpoints?.source
    })
    expect(told).toEqual(clients.map((address) => ({ address, port: 0 })))
  },
)

test('connections stay within the limit of the upstream, and other requests wait', async () => {
  const waiting: Socket[] = []
  const started = await startRawTarget((socket) => waiting.push(socket))
  closing.push(() => started.close())
  const keepAlive = { connectionsMax: 2 }
  const gateway = await worker({ targets: [{ url: started.url }], proxyProtocol: 'v1', keepAlive })
  const answers = ['1', '2', '3', '4', '5'].map((n) => ask(gateway, `203.0.113.${n}`))
  for (let answered = 0; answered < answers.length; answered++) {
    const most = Math.min(answered + 2, answers.length)
    await until('as many as may be', () => (waiting.length >= most ? true : null))
    expect(waiting).toHaveLength(most)
    waiting[answered]?.write(OK)
  }
  for (const answer of answers) expect(await answer).toContain('\r\n\r\nok')
})

test('an unrequested protocol switch is rejected', async () => {
  const { url } = await target('HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\n')
  const gateway = await worker({ targets: [{ url }], proxyProtocol: 'v1' })
  expect(await ask(gateway, '203.0.113.7')).toContain('UPSTREAM_BAD_RESPONSE')
})

test('health checks declare the connection as the gateway’s own', async () => {
  const { url, heard } = await target()
  const health = { active: { path: '/healthz', interval: '100ms' } }
  await worker({ targets: [{ url }], proxyProtocol: 'v1', health })
  const [first] = await until('a check', () => (heard.size > 0 ? [...heard.values()] : null))
  expect(first?.toString()).toMatch(/^PROXY UNKNOWN\r\nGET \/healthz HTTP\/1\.1\r\n/)
})

test.each(['v1', 'v2'] as const)(
  'nginx behind TLS accepts %s before the handshake',
  needs('nginx'),
  async (proxyProtocol) => {
    const authority = await TestAuthority.make('targets')
    const pair = await authority.issue(['pets.internal'])
    const nginx = await startSecureNginx(pathOf('nginx'), pair, { needsProxyHeader: true })
    closing.push(() => nginx.close())
    const tls = { ca: authority.pem, serverName: 'pets.internal' }
    const health = { active: { interval: '100ms', unhealthyAfter: 1 }, panicPercent: 0 }
    const gateway = await worker({ targets: [{ url: nginx.url }], proxyProtocol, tls, health })
    for (const client of ['203.0.113.7', '203.0.113.8']) {
      expect(await ask(gateway, client)).toContain(`HTTP/1.1 pets.internal ${client}`)
    }
    await nginx.close()
    expect(await ask(gateway, '203.0.113.7')).toMatch(/^HTTP\/1\.1 50[23] /)
  },
)

test('HTTP/2 connections are shared by many clients, so they carry no PROXY header', () => {
  const spec = { targets: [{ url: 'http://a' }], proxyProtocol: 'v1' }
  expect(upstreamSpecSchema().safeParse(spec).success).toBe(true)
  for (const protocol of ['http2', 'auto']) {
    expect(upstreamSpecSchema().safeParse({ ...spec, protocol }).success).toBe(false)
  }
})
