// @module-tag isolated
// @module-tag slow
/**
 * Goal: no Sink connects to a denied address, and each verifies its server. Method: a server that records what it receives, and all
 * Sink types.
 */
import { once } from 'node:events'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import type { SinkSpec } from '../spec.ts'
import { TargetGuard } from '#shared/net/target-guard.ts'
import { OPEN_GUARD } from '#test/gateway/support/open-guard.ts'
import { startRawTarget, startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { TestAuthority, type Pair } from '#test/gateway/support/test-authority.ts'
import { until } from '#test/kit/until.ts'
import { manyRecords, openTestSink } from './support.ts'

type Tls = { readonly ca: string } | undefined

/** A Sink of each type with TLS to `authority`, which is HOST:PORT. */
function sinksWith(authority: string, tls: Tls): Readonly<Record<string, SinkSpec>> {
  const url = `https://${authority}`
  const secretAccessKey = { secret: 's' }
  const s3 = { bucket: 'test', region: 'x', accessKeyId: 'a', secretAccessKey }
  return {
    http: { http: { url, tls } },
    kafka: { kafka: { brokers: [authority], topic: 't', tls } },
    clickhouse: { clickhouse: { url, table: 't', tls } },
    opensearch: { opensearch: { url, index: 'i', tls } },
    postgres: { postgres: { url: `postgres://u@${authority}/d`, table: 't', tls } },
    s3: { s3: { ...s3, endpoint: url, tls } },
    syslog: { syslog: { url: `tls://${authority}`, tls } },
    otlp: { otlp: { url, tls } },
  }
}

const TYPES = Object.keys(sinksWith('', undefined))
const DENIED = new TargetGuard({ networks: ['127.0.0.0/8', '::1'], ownPorts: [] }, () => {})

let authority: TestAuthority
let pair: Pair
let server: TestTarget
let bytes: number
let handshakes: string[]

beforeAll(async () => {
  authority = await TestAuthority.make('sinks')
  pair = await authority.issue(['localhost'])
  bytes = 0
  handshakes = []
  const seen = new WeakSet<Socket>()
  server = await startRawTarget((socket, data) => {
    bytes += data.length
    if (seen.has(socket)) return
    const isPostgres = data[0] === 0
    if (isPostgres) socket.write('S')
    else {
      seen.add(socket)
      socket.removeAllListeners('data')
      socket.pause()
      socket.unshift(data)
      const secure = new TLSSocket(socket, {
        isServer: true,
        cert: pair.certificate,
        key: pair.key,
      })
      secure.on('error', () => {})
      secure.on('secure', () => {
        const name: unknown = Reflect.get(secure, 'servername')
        handshakes.push(String(name))
        // The rest of the exchange is irrelevant to this test.
        setImmediate(() => secure.destroy())
      })
    }
  })
})

afterAll(() => server.close())

/** Sends a batch, and returns why that failed. */
async function failureOf(spec: SinkSpec | undefined, guard: TargetGuard): Promise<string> {
  const sender = await openTestSink(spec ?? {}, { s: 'x' }, {}, guard)
  const failure = await sender.deliver(manyRecords(1)).then(
    () => 'none',
    (error: unknown) => textOf(error),
  )
  await sender.close()
  return failure
}

/** With all causes: some libraries wrap errors several times. */
function textOf(error: unknown): string {
  if (!(error instanceof Error)) return ''
  const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : []
  return [error.message, ...[error.cause, ...errors].map(textOf)].join('; ')
}

test.each(TYPES)('%s: nothing is sent to a denied address', async (type) => {
  const port = server.authority.split(':')[1] ?? ''
  for (const host of ['127.0.0.1', 'localhost']) {
    bytes = 0
    const failure = await failureOf(sinksWith(`${host}:${port}`, undefined)[type], DENIED)
    expect(failure).toContain('definitions may not use')
    expect(bytes).toBe(0)
  }
})

test.each(['http', 'clickhouse', 'opensearch', 's3', 'otlp'])(
  '%s: a gateway can recognize the requests',
  async (type) => {
    const target = await startTarget((_request, response) => response.writeHead(400).end())
    onTestFinished(() => target.close())
    const spec = JSON.stringify(sinksWith(target.authority, undefined)[type])
    await failureOf(JSON.parse(spec.replace('https:', 'http:')) as SinkSpec, OPEN_GUARD)
    expect(target.requests[0]?.headers['cdn-loop']).toBe('raftway')
  },
)

test.each(TYPES)('%s: the server must have a certificate for its name', async (type) => {
  const place = `localhost:${server.authority.split(':')[1] ?? ''}`
  handshakes = []
  const unknown = await failureOf(sinksWith(place, undefined)[type], OPEN_GUARD)
  expect(unknown).toMatch(/unable to (verify|get)|self-signed/)
  handshakes = []
  await failureOf(sinksWith(place, { ca: authority.pem })[type], OPEN_GUARD)
  expect(handshakes[0]).toBe('localhost')
})

test('postgres: a password in the environment of the gateway is sent to no server', async () => {
  vi.stubEnv('PGPASSWORD', 'of-the-operator')
  onTestFinished(() => void vi.unstubAllEnvs())
  // AuthenticationCleartextPassword of the PostgreSQL protocol.
  const askForPassword = Buffer.from([0x52, 0, 0, 0, 8, 0, 0, 0, 3])
  let received = ''
  const database = await startRawTarget((socket, data) => {
    if (received === '') socket.write(askForPassword)
    else socket.destroy()
    received += data.toString('latin1')
  })
  onTestFinished(() => database.close())
  const url = `postgres://u@${database.authority}/d`
  const failure = await failureOf({ postgres: { url, table: 't', tls: false } }, OPEN_GUARD)
  expect(received).not.toContain('of-the-operator')
  expect(failure).toContain('specify a Secret in `password`')
})

test('syslog: the connection is closed immediately after an error of TLS', async () => {
  const listener = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1')
  onTestFinished(() => void listener.close())
  await once(listener, 'listening')
  const url = `tls://localhost:${(listener.address() as AddressInfo).port}`
  const failure = failureOf({ syslog: { url, tls: { ca: authority.pem } } }, OPEN_GUARD)
  const [carrier] = (await once(listener, 'connection')) as [Socket]
  onTestFinished(() => void carrier.destroy())
  const between = new Duplex({
    read() {},
    write: (chunk, _, done) => void carrier.write(chunk, done),
  })
  carrier.on('data', (chunk: Buffer) => between.push(chunk))
  const secure = new TLSSocket(between, { isServer: true, cert: pair.certificate, key: pair.key })
  for (const stream of [carrier, between, secure]) stream.on('error', () => {})
  await once(secure, 'data')
  carrier.write(Buffer.concat([Buffer.of(23, 3, 3, 0, 32), Buffer.alloc(32)]))
  expect(await failure).toMatch(/bad record mac/)
  // Only a write shows that a connection is closed.
  await until('the end', () => {
    carrier.write(' ')
    return carrier.destroyed
  })
})
