// Goal: a connection to a target is reused only while that is safe, and a request is repeated only as its upstream allows. Method:
// targets that close, fail and respond as application servers do. application-servers.real.test.ts has the originals.
// @module-tag slow
import { writeFile } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { IdleTimeout } from '#gateway/upstream/connections/idle-timeout.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { api, targets } from '../../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../../support/one-worker.ts'
import { startSecureTarget } from '../../support/secure-target.ts'
import { startRawTarget, startTarget } from '../../support/target.ts'
import { TestAuthority } from '../../support/test-authority.ts'

const PROTOCOLS = ['http1', 'http2'] as const
const POST = { method: 'POST', body: 'x' }
const authority = await TestAuthority.make('a')

type Target = { readonly url: string; close(): Promise<void> }

async function gatewayTo(target: Target, more: UpstreamSpec = {}): Promise<OneWorker> {
  const gateway = await startOneWorker(api('a', '/', { ...targets(target.url), ...more }))
  onTestFinished(async () => {
    await gateway.stop({ drainMs: 0 })
    await target.close()
  })
  return gateway
}

async function statusOf({ url }: OneWorker, path = '/', init: RequestInit = {}): Promise<number> {
  const response = await fetch(url + path, init)
  await response.text()
  return response.status
}

/** A TLS target for both protocols. `answer` gets the socket below the request. */
async function secure(answer: (socket: TLSSocket, path: string, respond: () => void) => void) {
  const { certificate: cert, key } = await authority.issue(['127.0.0.1'])
  const options = { cert, key, ca: authority.pem, requestCert: true, rejectUnauthorized: false }
  const target = await startSecureTarget(options, (request, response) => {
    const { remotePort } = request.socket
    const socket = target.handshakes.find((each) => each.remotePort === remotePort)
    if (socket !== undefined) answer(socket, request.url ?? '', () => response.end('ok'))
  })
  return target
}

const tls = { ca: authority.pem }

describe.each(PROTOCOLS)('over %s', (protocol) => {
  test('a renewed client certificate replaces open connections and their session', async () => {
    const shown: string[] = []
    const held: (() => void)[] = []
    const target = await secure((socket, path, respond) => {
      shown.push(socket.getPeerX509Certificate()?.subject ?? '')
      if (path === '/held') held.push(respond)
      else respond()
    })
    const path = join(temporaryFolder(), 'pair.pem')
    const [old, renewed] = [await authority.issue(['old']), await authority.issue(['new'])]
    await writeFile(path, old.certificate + old.key)
    const clientCertificate = { certFile: path, keyFile: path }
    const gateway = await gatewayTo(target, { protocol, tls: { ...tls, clientCertificate } })
    const inFlight = statusOf(gateway, '/held')
    await until(() => held.length === 1)
    await writeFile(path, renewed.certificate + renewed.key)
    const isRenewed = async () => (await statusOf(gateway)) === 200 && shown.at(-1) === 'CN=new'
    await until('the new certificate', isRenewed, 20_000)
    held[0]?.()
    expect(await inFlight).toBe(200)
    // A renewal that has written only one of two files.
    await writeFile(path, old.certificate + renewed.key)
    for (const socket of target.handshakes) socket.destroy()
    expect(await isRenewed()).toBe(true)
  })

  test.each([1, 256])(
    'a POST avoids a connection that the target is about to close (of at most %i)',
    async (connectionsMax) => {
      let timeoutMs = 400
      const idleSince = new Map<Socket, number>()
      const target = await secure((socket, _path, respond) => {
        const idleMs = performance.now() - (idleSince.get(socket) ?? Infinity)
        // The request and the target's FIN cross.
        if (idleMs > 0.8 * timeoutMs) return void socket.destroy()
        idleSince.set(socket, performance.now())
        setTimeout(() => socket.destroy(), timeoutMs)
        return respond()
      })
      const gateway = await gatewayTo(target, { protocol, tls, keepAlive: { connectionsMax } })
      const startMs = performance.now()
      expect(await statusOf(gateway, '/', POST)).toBe(200)
      await until(() => target.handshakes[0]?.closed)
      timeoutMs = Math.min(performance.now() - startMs, 20_000)
      expect(await statusOf(gateway, '/', POST)).toBe(200)
      const idleAtMs = performance.now()
      await until(() => performance.now() - idleAtMs > 0.8 * timeoutMs)
      expect(await statusOf(gateway, '/', POST)).toBe(200)
    },
  )

  test.each([
    ['at once', 0],
    ['late', 1_100],
  ])('with attempts: 0, a request whose connection closes %s runs once', async (_when, ms) => {
    let runs = 0
    const target = await secure((socket, path, respond) => {
      if (path === '/') return respond()
      runs += 1
      return void setTimeout(() => socket.destroy(), ms)
    })
    const gateway = await gatewayTo(target, { protocol, tls, retries: { attempts: 0 } })
    expect([await statusOf(gateway), await statusOf(gateway, '/cut'), runs]).toEqual([200, 502, 1])
  })

  test("a target's Alt-Svc does not reach the client", async () => {
    const { certificate: cert, key } = await authority.issue(['127.0.0.1'])
    const target = await startSecureTarget({ cert, key }, (_request, response) => {
      response.setHeader('Alt-Svc', 'h3=":8443"')
      response.end('')
    })
    const { headers, status } = await fetch((await gatewayTo(target, { protocol, tls })).url)
    expect([status, headers.get('alt-svc')]).toEqual([200, null])
  })
})

test('an idle timeout is the shortest one seen, until a connection outlives it', () => {
  const timeout = new IdleTimeout(() => 0)
  const nearAfter = (): number | undefined => [100, 1_000, 9_500].find((ms) => timeout.isNear(-ms))
  // A restart under load.
  timeout.noteClosed(-20)
  expect(nearAfter()).toBe(undefined)
  timeout.noteClosed(-10_000)
  timeout.noteClosed(-14_000)
  timeout.noteOpen(-14_000)
  expect(nearAfter()).toBe(9_500)
  // A restart at a quiet time.
  timeout.noteClosed(-300)
  expect(nearAfter()).toBe(1_000)
  timeout.noteOpen(-700)
  expect(nearAfter()).toBe(undefined)
})

test('a close long after the request is a failed attempt, and its reason does not suggest TLS', async () => {
  const target = await startTarget(({ url, socket }, response) => {
    if (url === '/') response.end()
    else setTimeout(() => socket.destroy(), 1_100)
  })
  const gateway = await gatewayTo(target)
  expect([await statusOf(gateway), await statusOf(gateway, '/slow')]).toEqual([200, 502])
  expect(target.requests.map(({ url }) => url)).toEqual(['/', '/slow', '/slow'])
  expect(gateway.allRecords().at(-1)?.reason).toMatch(/ s after the request, without a response$/)
})

test.each([
  ['a 500', 'GET', '500 x\r\nContent-Length: 0'],
  ['a streamed response to HEAD', 'HEAD', '200 OK\r\nTransfer-Encoding: chunked'],
])('a connection is not reused after %s', async (_what, method, head) => {
  const sockets: Socket[] = []
  const target = await startRawTarget((socket) => {
    if (sockets.includes(socket)) socket.end('2\r\nhi\r\n0\r\n\r\n')
    else socket.write(`HTTP/1.1 ${sockets.push(socket) === 1 ? head : '204 x'}\r\n\r\n`)
  })
  const gateway = await gatewayTo(target)
  await statusOf(gateway, '/', { method })
  expect(await statusOf(gateway, '/', POST)).toBe(204)
})
