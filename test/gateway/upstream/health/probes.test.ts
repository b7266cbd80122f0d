// @module-tag slow
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import type { HealthSpec } from '#shared/definitions/upstreams/health.ts'
import type { UpstreamTls } from '#shared/definitions/upstreams/upstream-tls.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import { encodeCheckRequest, decodeCheckResponse } from '#gateway/upstream/health/grpc-probe.ts'
import { targetProbe } from '#gateway/upstream/health/probes.ts'
import { OPEN_GUARD } from '../../support/open-guard.ts'
import { startSecureTarget } from '../../support/secure-target.ts'
import { deadUrl, startRawTarget, startTarget } from '../../support/target.ts'
import { TestAuthority } from '../../support/test-authority.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** The result of a check of this URL. */
async function probe(
  url: string,
  active: NonNullable<HealthSpec['active']>,
  tls: UpstreamTls = {},
  protocol: UpstreamSpec['protocol'] = 'http1',
): Promise<string | null> {
  const spec = { targets: [{ url }], health: { active }, tls, protocol }
  const compiled = compileUpstream('Upstream/x', spec)
  const [target] = compiled.targets
  const check = compiled.health.active
  if (target === undefined || check === null) throw new Error('nothing to check')
  return targetProbe(OPEN_GUARD)(target, check, AbortSignal.timeout(check.timeoutMs))
}

describe('http', () => {
  test('requests the path with the host and port, and accepts 2xx and 3xx', async () => {
    let status = 200
    const target = await startTarget((_request, response) => {
      response.statusCode = status
      response.end('x'.repeat(100_000))
    })
    closing.push(() => target.close())
    const check = { path: '/healthz?deep=1', host: 'inner.example.com' }
    expect(await probe(target.url, check)).toBeNull()
    expect(target.requests[0]?.url).toBe('/healthz?deep=1')
    expect(target.requests[0]?.headers.host).toBe('inner.example.com')
    const port = Number(new URL(target.url).port)
    expect(await probe(await deadUrl(), { port })).toBeNull()
    status = 302
    expect(await probe(target.url, {})).toBeNull()
    status = 503
    expect(await probe(target.url, {})).toBe('status 503')
    expect(await probe(target.url, { statuses: [503] })).toBeNull()
    status = 200
    expect(await probe(target.url, { statuses: [204] })).toBe('status 200')
  })

  test('reports why there was no response', async () => {
    expect(await probe(await deadUrl(), {})).toBe('ECONNREFUSED')
    const silent = await startRawTarget(() => {})
    closing.push(() => silent.close())
    expect(await probe(silent.url, { timeout: '50ms' })).toBe('no response in time')
  })
})

test('a tcp check only needs a connection', async () => {
  const silent = await startRawTarget(() => {})
  closing.push(() => silent.close())
  expect(await probe(silent.url, { type: 'tcp' })).toBeNull()
  expect(await probe(await deadUrl(), { type: 'tcp' })).toBe('ECONNREFUSED')
})

function respondWith(stream: ServerHttp2Stream, message: readonly number[]): void {
  const type = { ':status': 200, 'content-type': 'application/grpc' }
  stream.respond(type, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
  stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]))
}

test.each(['http', 'grpc'] as const)(
  'with %s a target behind TLS must prove its identity, as for requests',
  async (type) => {
    const authority = await TestAuthority.make('targets')
    const { certificate, key } = await authority.issue(['pets.internal'])
    const target = await startSecureTarget({ cert: certificate, key }, (request, response) => {
      if (request.httpVersion === '2.0') response.addTrailers({ 'grpc-status': '0' })
      response.end(Buffer.from([0, 0, 0, 0, 2, 0x08, 1]))
    })
    closing.push(() => target.close())
    const believed = { ca: authority.pem, serverName: 'pets.internal' }
    expect(await probe(target.url, { type }, believed)).toBeNull()
    expect(target.handshakes[0]?.servername).toBe('pets.internal')
    const another = { ...believed, serverName: 'cats.internal' }
    expect(await probe(target.url, { type }, another)).toBe('ERR_TLS_CERT_ALTNAME_INVALID')
    expect(await probe(target.url, { type }, { ...another, verify: false })).toBeNull()
    expect(await probe(target.url, { type }, { serverName: 'pets.internal' })).not.toBeNull()
  },
)

describe('http/2', () => {
  /** A server that speaks only HTTP/2, and responds with a status. */
  async function http2Server(status: number, asked: string[] = []): Promise<string> {
    const server = createHttp2Server()
    server.on('stream', (stream: ServerHttp2Stream, headers) => {
      asked.push(`${headers[':method']} ${headers[':authority']} ${headers[':path']}`)
      stream.on('error', () => {})
      if (status === 0) return
      stream.respond({ ':status': status })
      stream.end('x'.repeat(200_000))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
    closing.push(() => new Promise((resolve) => server.close(() => resolve())))
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  test('a target that speaks only HTTP/2 is checked over HTTP/2', async () => {
    const asked: string[] = []
    const check = { path: '/healthz', host: 'inner.example.com' }
    expect(await probe(await http2Server(204, asked), check, {}, 'http2')).toBeNull()
    expect(asked).toEqual(['GET inner.example.com /healthz'])
    expect(await probe(await http2Server(503), {}, {}, 'http2')).toBe('status 503')
    expect(await probe(await deadUrl(), {}, {}, 'http2')).toBe('ECONNREFUSED')
    const silent = await http2Server(0)
    expect(await probe(silent, { timeout: '100ms' }, {}, 'http2')).toBe('no response in time')
  })

  test('another port is checked over HTTP/1.1', async () => {
    const plain = await startTarget((_request, response) => response.end())
    closing.push(() => plain.close())
    const port = Number(new URL(plain.url).port)
    expect(await probe(await http2Server(503), { port }, {}, 'http2')).toBeNull()
  })

  test('with `auto`, a TLS target is checked over the protocol that it chooses', async () => {
    const authority = await TestAuthority.make('targets')
    const { certificate: cert, key } = await authority.issue(['pets.internal'])
    const tls = { ca: authority.pem, serverName: 'pets.internal' }
    const kinds = [
      { server: { allowHTTP1: false }, version: '2.0' },
      { server: { isOld: true }, version: '1.1' },
    ]
    for (const { server, version } of kinds) {
      const target = await startSecureTarget({ cert, key, ...server })
      closing.push(() => target.close())
      expect(await probe(target.url, {}, tls, 'auto')).toBeNull()
      expect(target.versions).toEqual([version])
      const another = { ...tls, serverName: 'cats.internal' }
      expect(await probe(target.url, {}, another, 'auto')).toBe('ERR_TLS_CERT_ALTNAME_INVALID')
    }
  })
})

describe('grpc', () => {
  async function grpcServer(
    answer: (stream: ServerHttp2Stream, asked: { path: string; body: Buffer }) => void,
  ): Promise<string> {
    const server = createHttp2Server()
    server.on('stream', (stream: ServerHttp2Stream, headers) => {
      const chunks: Buffer[] = []
      stream.on('data', (chunk: Buffer) => chunks.push(chunk))
      stream.on('error', () => {})
      stream.on('end', () => {
        answer(stream, { path: String(headers[':path']), body: Buffer.concat(chunks) })
      })
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
    closing.push(() => new Promise((resolve) => server.close(() => resolve())))
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  test('checks the service, and accepts only SERVING', async () => {
    let serving = 1
    const asked: { path: string; body: Buffer }[] = []
    const url = await grpcServer((stream, request) => {
      asked.push(request)
      respondWith(stream, [0x08, serving])
    })
    expect(await probe(url, { type: 'grpc', service: 'pets.v1.Pets' })).toBeNull()
    expect(asked[0]?.path).toBe('/grpc.health.v1.Health/Check')
    expect(asked[0]?.body).toEqual(
      Buffer.from([0, 0, 0, 0, 14, 0x0a, 12, ...Buffer.from('pets.v1.Pets')]),
    )
    serving = 2
    expect(await probe(url, { type: 'grpc' })).toBe('NOT_SERVING')
    expect(asked[1]?.body).toEqual(Buffer.from([0, 0, 0, 0, 0]))
  })

  test('reports the gRPC or HTTP status, and silence as a timeout', async () => {
    const refusing = await grpcServer((stream) => {
      stream.respond({ ':status': 200, 'grpc-status': '12' }, { endStream: true })
    })
    expect(await probe(refusing, { type: 'grpc' })).toBe('grpc-status 12')
    const broken = await grpcServer((stream) => {
      stream.respond({ ':status': 503 }, { endStream: true })
    })
    expect(await probe(broken, { type: 'grpc' })).toBe('status 503')
    const silent = await grpcServer(() => {})
    expect(await probe(silent, { type: 'grpc', timeout: '100ms' })).toBe('no response in time')
    expect(await probe(await deadUrl(), { type: 'grpc' })).toBe('ECONNREFUSED')
  })

  test('encodes and decodes protocol buffer frames', () => {
    expect(encodeCheckRequest('x'.repeat(200)).subarray(0, 8)).toEqual(
      Buffer.from([0, 0, 0, 0, 203, 0x0a, 0xc8, 0x01]),
    )
    expect(decodeCheckResponse(Buffer.from([0, 0, 0, 0, 2, 8, 1]))).toBeNull()
    expect(decodeCheckResponse(Buffer.from([0, 0, 0, 0, 0]))).toBe('UNKNOWN')
    expect(decodeCheckResponse(Buffer.from([0, 0, 0, 0, 2, 8, 3]))).toBe('SERVICE_UNKNOWN')
    for (const bad of [[], [1, 0, 0, 0, 2, 8, 1], [0, 0, 0, 0, 3, 8, 1], [0, 0, 0, 0, 2, 9, 1]]) {
      expect(decodeCheckResponse(Buffer.from(bad))).toBe('malformed response')
    }
  })
})
