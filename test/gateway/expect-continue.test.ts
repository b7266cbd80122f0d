// Goal: a client that waits for 100 Continue never depends on a target that does not send it. Method: targets that stay
// silent until they have the body, and clients that send it only when told.
// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import { api, targets } from './support/definitions.ts'
import { responseOf, connectHttp2 } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { openRaw, readUntil, sendRaw } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Silent = {
  readonly url: string
  readonly protocol: 'http1' | 'http2'
  readonly heads: string[]
}

/** Responds when it has the four bytes of the body, and sends nothing before. */
async function silent(version: '1.0' | '1.1' | '2'): Promise<Silent> {
  const heads: string[] = []
  if (version === '2') {
    const target = await startHttp2Target((stream, { expect: asked }) => {
      heads.push(`expect: ${asked}`)
      stream.on('data', () => {})
      stream.on('end', () => {
        stream.respond({ ':status': 200 })
        stream.end('taken')
      })
    })
    closing.push(() => target.close())
    return { url: target.url, protocol: 'http2', heads }
  }
  const target = await startRawTarget((socket, data) => {
    const text = data.toString('latin1')
    if (text.startsWith('PUT')) heads.push(text.toLowerCase())
    if (text.includes('body')) socket.end(`HTTP/${version} 200 x\r\nContent-Length: 5\r\n\r\ntaken`)
  })
  closing.push(() => target.close())
  return { url: target.url, protocol: 'http1', heads }
}

async function gatewayTo(url: string, protocol: 'http1' | 'http2' = 'http1'): Promise<OneWorker> {
  const gateway = await startOneWorker(api('a', '/', { ...targets(url), protocol }))
  closing.push(() => gateway.stop())
  return gateway
}

/** Sends the body when told to, and returns the final response. */
async function obedient(port: number): Promise<string> {
  const socket = await openRaw(port)
  socket.write('PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n')
  const first = await readUntil(socket, (text) => text.endsWith('\r\n\r\n'))
  expect(first).toMatch(/^HTTP\/1.1 100 [^]*\r\n\r\n$/)
  const answer = readUntil(socket, (text) => /taken|\}/.test(text))
  socket.write('body')
  const text = await answer
  socket.destroy()
  return text
}

test.each(['1.0', '1.1', '2'] as const)(
  'the gateway sends 100 Continue on behalf of a silent HTTP/%s target',
  async (version) => {
    const { url, protocol, heads } = await silent(version)
    const gateway = await gatewayTo(url, protocol)
    expect(await obedient(gateway.port)).toMatch(/^HTTP\/1.1 200 /)
    expect(heads[0]).toContain('expect: 100-continue')
  },
)

test('a target that speaks HTTP/1.0 gets no Expect field', async () => {
  const { url, heads } = await silent('1.0')
  const gateway = await gatewayTo(url)
  for (let i = 0; i < 2; i++) expect(await obedient(gateway.port)).toMatch(/^HTTP\/1.1 200 /)
  expect(heads[1]).not.toContain('expect')
})

test('an HTTP/2 client gets 100 Continue too, once', async () => {
  const { url } = await silent('1.1')
  const gateway = await gatewayTo(url)
  const session = await connectHttp2(gateway.url)
  closing.push(() => session.destroy())
  const stream = session.request({ ':method': 'PUT', expect: '100-continue' }, { endStream: false })
  const answer = responseOf(stream)
  await new Promise<void>((resolve) => stream.once('continue', () => resolve()))
  stream.end('body')
  expect(await answer).toMatchObject({ status: 200, body: 'taken', informed: [{ ':status': 100 }] })
})

test('the timeout of a target pauses while its client sends the body', async () => {
  const { url } = await silent('1.1')
  const upstream = { ...targets(url), timeouts: { firstByte: '150ms' } }
  const gateway = await startOneWorker(api('a', '/', upstream))
  closing.push(() => gateway.stop())
  const socket = await openRaw(gateway.port)
  socket.write('PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n')
  await readUntil(socket, (text) => text.endsWith('\r\n\r\n'))
  const answer = readUntil(socket, (text) => /taken|\}/.test(text))
  await new Promise((resolve) => setTimeout(resolve, 400))
  socket.write('body')
  expect(await answer).toMatch(/^HTTP\/1.1 200 /)
  socket.destroy()
})

test('a client that does not wait is not delayed, and a silent target still times out', async () => {
  const behind = await startTarget((request) => void request.resume())
  closing.push(() => behind.close())
  const upstream = { ...targets(behind.url), timeouts: { firstByte: '300ms' } }
  const gateway = await startOneWorker(api('a', '/', upstream))
  closing.push(() => gateway.stop())
  const socket = await openRaw(gateway.port)
  const answer = readUntil(socket, (text) => text.includes('}'))
  const head =
    'PUT / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n'
  socket.write(`${head}0\r\n\r\n`)
  expect(await answer).toMatch(/HTTP\/1.1 504 /)
  socket.destroy()
})

test('a response instead of 100 Continue ends the exchange: the client need not send its body', async () => {
  const behind = await startRawTarget((socket) => {
    socket.write('HTTP/1.1 200 x\r\nContent-Length: 6\r\n\r\nenough')
  })
  closing.push(() => behind.close())
  const gateway = await gatewayTo(behind.url)
  const head = 'PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n'
  expect(await sendRaw(gateway.port, head)).toMatch(
    /^HTTP\/1.1 200 [^]*Connection: close[^]*enough$/,
  )
})
