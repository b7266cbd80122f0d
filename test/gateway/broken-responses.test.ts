// Goal: half a response never looks complete. Method: targets that stream events and die in the middle, with every
// framing, and clients of every version that report how the response ended.
// @module-tag slow
import type { ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { until } from '../kit/until.ts'
import { api, targets } from './support/definitions.ts'
import { responseOf, connectHttp2 } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker } from './support/one-worker.ts'
import { openRaw } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'

const EVENT = 'data: {"token":"Hello"}\n\n'
const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** A target that sends one event, and dies when the client has received it. */
type Dying = { readonly url: string; readonly protocol: 'http1' | 'http2'; die(): void }

async function dyingHttp1(head: string, die: (socket: Socket) => void): Promise<Dying> {
  let open: Socket | null = null
  const target = await startRawTarget((socket) => {
    open = socket
    socket.write(`${head}Content-Type: text/event-stream\r\n\r\n`)
    socket.write(head.includes('chunked') ? `${EVENT.length.toString(16)}\r\n${EVENT}\r\n` : EVENT)
  })
  closing.push(() => target.close())
  return { url: target.url, protocol: 'http1', die: () => open !== null && die(open) }
}

async function dyingHttp2(die: (stream: ServerHttp2Stream) => void): Promise<Dying> {
  let open: ServerHttp2Stream | null = null
  const target = await startHttp2Target((stream) => {
    open = stream
    stream.on('error', () => {})
    stream.respond({ ':status': 200, 'content-type': 'text/event-stream' })
    stream.write(EVENT)
  })
  closing.push(() => target.close())
  return { url: target.url, protocol: 'http2', die: () => open !== null && die(open) }
}

const close = (socket: Socket): void => void socket.destroy()
const reset = (socket: Socket): void => void socket.resetAndDestroy()

const TARGETS: Readonly<Record<string, () => Promise<Dying>>> = {
  'in chunks, closed': () => dyingHttp1('HTTP/1.1 200 x\r\nTransfer-Encoding: chunked\r\n', close),
  'in chunks, reset': () => dyingHttp1('HTTP/1.1 200 x\r\nTransfer-Encoding: chunked\r\n', reset),
  'with a length, closed': () => dyingHttp1('HTTP/1.1 200 x\r\nContent-Length: 1000\r\n', close),
  'with a length, reset': () => dyingHttp1('HTTP/1.1 200 x\r\nContent-Length: 1000\r\n', reset),
  'of HTTP/1.0 with a length': () =>
    dyingHttp1('HTTP/1.0 200 x\r\nContent-Length: 1000\r\n', close),
  // A stream that is closed properly looks complete to everyone.
  'of HTTP/1.0 without one, reset': () => dyingHttp1('HTTP/1.0 200 x\r\n', reset),
  'of HTTP/2, its stream reset': () => dyingHttp2((stream) => stream.destroy(new Error('dead'))),
  'of HTTP/2, its stream reset without an error': () => dyingHttp2((stream) => stream.destroy()),
  'of HTTP/2, its connection closed': () =>
    dyingHttp2((stream) => stream.session?.socket.destroy()),
  'of HTTP/2, its session ended': () => dyingHttp2((stream) => stream.session?.destroy()),
}

type Ending = 'whole' | 'broken'

/** Sends a request over HTTP/1.x. Calls `onEvent` when the first event has arrived. */
async function askHttp1(
  port: number,
  version: '1.0' | '1.1',
  onEvent: () => void,
): Promise<Ending> {
  const socket = await openRaw(port)
  let text = ''
  let isReset = false
  socket.on('error', () => (isReset = true))
  socket.on('data', (bytes: Buffer) => {
    const isFirst = !text.includes(EVENT)
    text += bytes.toString('latin1')
    if (isFirst && text.includes(EVENT)) onEvent()
  })
  socket.write(`GET / HTTP/${version}\r\nHost: x\r\n\r\n`)
  await new Promise<void>((resolve) => socket.once('close', () => resolve()))
  const length = /Content-Length: (\d+)/.exec(text)?.[1]
  const body = text.slice(text.indexOf('\r\n\r\n') + 4)
  if (length !== undefined) return body.length < Number(length) ? 'broken' : 'whole'
  if (text.includes('Transfer-Encoding: chunked'))
    return text.endsWith('0\r\n\r\n') ? 'whole' : 'broken'
  return isReset ? 'broken' : 'whole'
}

async function askHttp2(url: string, onEvent: () => void): Promise<Ending> {
  const session = await connectHttp2(url)
  closing.push(() => session.destroy())
  const stream = session.request({ ':path': '/' })
  stream.once('data', onEvent)
  return (await responseOf(stream)).code === 0 ? 'whole' : 'broken'
}

describe.each(Object.entries(TARGETS))('a stream of events that dies (%s)', (_what, start) => {
  test.each(['1.0', '1.1', '2'] as const)('is aborted for a client of HTTP/%s', async (version) => {
    const target = await start()
    const gateway = await startOneWorker(
      api('a', '/', { ...targets(target.url), protocol: target.protocol }),
    )
    closing.push(() => gateway.stop())
    const ending =
      version === '2'
        ? askHttp2(gateway.url, () => target.die())
        : askHttp1(gateway.port, version, () => target.die())
    expect(await ending).toBe('broken')
  })
})

test.each(['http1', 'http2'] as const)(
  'a partial upload that its client resets without an error does not look complete either (%s)',
  async (protocol) => {
    const ends: string[] = []
    let began = 0
    const target =
      protocol === 'http1'
        ? await startTarget((request) => {
            request.once('data', () => (began += 1))
            request.on('end', () => ends.push('whole')).on('close', () => ends.push('over'))
          })
        : await startHttp2Target((stream) => {
            stream.once('data', () => (began += 1))
            stream.on('aborted', () => ends.push('aborted')).on('error', () => {})
            stream.on('close', () => ends.push(stream.aborted ? 'over' : 'whole'))
          })
    closing.push(() => target.close())
    const gateway = await startOneWorker(api('a', '/', { ...targets(target.url), protocol }))
    closing.push(() => gateway.stop())
    const session = await connectHttp2(gateway.url)
    closing.push(() => session.destroy())
    const stream = session.request({ ':method': 'PUT' }, { endStream: false })
    stream.on('error', () => {})
    stream.write('half')
    await until('half of it', () => began === 1)
    stream.destroy()
    await until('the end', () => ends.at(-1))
    expect(ends).not.toContain('whole')
  },
)
