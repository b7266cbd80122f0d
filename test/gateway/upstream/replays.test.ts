// Goal: a replayed request arrives complete, however its body is sent. Method: a target that closes the connection at
// the second request, behind a relay that delays the next connection until more of the body has come.
// @module-tag slow
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { api, targets } from '../support/definitions.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { startOneWorker } from '../support/one-worker.ts'
import { openRaw, readUntil } from '../support/raw-client.ts'
import { startTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'

const PROTOCOLS = ['http1', 'http2'] as const
const PIECE = Buffer.alloc(32 * 1024, 'x')
const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** Responds with the number of received bytes. Closes at the first bytes of the second request. */
async function cutting(protocol: (typeof PROTOCOLS)[number]): Promise<string> {
  let requests = 0
  const target =
    protocol === 'http1'
      ? await startTarget((request, response) => {
          const isCut = ++requests === 2
          let size = 0
          request.on('data', (bytes: Buffer) => {
            size += bytes.length
            if (isCut) request.socket.destroy()
          })
          request.on('end', () => response.end(`${size} bytes`))
        })
      : await startHttp2Target((stream) => {
          const isCut = ++requests === 2
          let size = 0
          stream.on('data', (bytes: Buffer) => {
            size += bytes.length
            if (isCut) stream.session?.destroy()
          })
          stream.on('end', () => {
            if (isCut) return
            stream.respond({ ':status': 200 })
            stream.end(`${size} bytes`)
          })
        })
  closing.push(() => target.close())
  return target.url
}

/** Forwards the first connection immediately, and the others when it is opened. */
async function relayTo(url: string) {
  const held: (() => void)[] = []
  let isOpen = true
  const server = createServer({ allowHalfOpen: true }, (client) => {
    client.on('error', () => {})
    const pass = (): void => splice(client, connect(Number(new URL(url).port), '127.0.0.1'))
    if (isOpen) pass()
    else held.push(pass)
    isOpen = false
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
  closing.push(() => void server.close())
  const { port } = server.address() as AddressInfo
  return { url: `http://127.0.0.1:${port}`, held }
}

function splice(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.on('error', () => {})
    from.on('close', () => to.destroy())
    from.pipe(to)
  }
}

test.each(PROTOCOLS)('an upload that is sent again arrives whole (%s)', async (protocol) => {
  const relay = await relayTo(await cutting(protocol))
  const gateway = await startOneWorker(api('a', '/', { ...targets(relay.url), protocol }))
  closing.push(() => gateway.stop())
  expect(await (await fetch(gateway.url)).text()).toBe('0 bytes')
  const socket = await openRaw(gateway.port)
  closing.push(() => void socket.destroy())
  const answer = readUntil(socket, (text) => /bytes|\}/.test(text))
  const size = 8 * 1024 * 1024
  socket.write(`PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: ${size + 1}\r\n\r\na`)
  const pass = await until('another connection', () => relay.held[0])
  for (let sent = 0; sent < size; sent += PIECE.length) socket.write(PIECE)
  await until('some of it to be on its way', () => socket.writableLength < size)
  pass()
  expect(await answer).toMatch(new RegExp(`^HTTP/1.1 200 [^]*${size + 1} bytes`))
})

test.each(PROTOCOLS)(
  'a small, fully buffered upload that is sent again arrives complete (%s)',
  async (protocol) => {
    const relay = await relayTo(await cutting(protocol))
    const gateway = await startOneWorker(api('a', '/', { ...targets(relay.url), protocol }))
    closing.push(() => gateway.stop())
    expect(await (await fetch(gateway.url)).text()).toBe('0 bytes')
    const answer = fetch(gateway.url, { method: 'PUT', body: 'ab' })
    const pass = await until('another connection', () => relay.held[0])
    pass()
    expect(await (await answer).text()).toBe('2 bytes')
  },
)
