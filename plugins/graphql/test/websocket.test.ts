import { once } from 'node:events'
import { connect } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { applyMask, frameFor, FrameReader } from '../frames.ts'
import type { GraphqlOptions } from '../options.ts'
import type { PluginOptions } from 'raftway/testing'
import { gatewayTo } from './support.ts'

const PROTOCOL = 'graphql-transport-ws'
const DENY = { deniedFields: ['Subscription.secret'] }

const subscribe = (id: string, query: string, type = 'subscribe'): string =>
  JSON.stringify({ id, type, payload: { query } })

/** A worker in front of a target that keeps all messages, and would compress them. */
async function socketBench(graphql: GraphqlOptions, others: PluginOptions = {}) {
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1', perMessageDeflate: true })
  await once(server, 'listening')
  onTestFinished(() => server.close())
  const reached: string[] = []
  server.on('connection', (socket) =>
    socket.on('error', () => {}).on('message', (data: Buffer) => reached.push(data.toString())),
  )
  const worker = await gatewayTo(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {
    graphql,
    ...others,
  })
  const open = async (protocol = PROTOCOL) => {
    const accepted = once(server, 'connection') as Promise<[WebSocket]>
    const client = new WebSocket(worker.url.replace('http', 'ws'), ['other', protocol])
    const received: unknown[] = []
    client.on('message', (data: Buffer) => received.push(JSON.parse(data.toString())))
    await once(client, 'open')
    return { client, received, target: (await accepted)[0] }
  }
  return { worker, reached, open }
}

test.each([
  [PROTOCOL, 'subscribe', (error: object): object => [error]],
  ['graphql-ws', 'start', (error: object): object => error],
])(
  'with %s, a refused operation gets an error, and the others continue',
  async (protocol, type, payloadOf) => {
    const { open, reached, worker } = await socketBench(DENY)
    const { client, received } = await open(protocol)
    expect([client.protocol, client.extensions]).toEqual([protocol, ''])
    const allowed = [
      '{"type":"connection_init","payload":{"token":"t"}}',
      subscribe('1', `subscription News { a } #${'a'.repeat(70_000)}`, type),
    ]
    for (const message of allowed) client.send(message)
    const denied = subscribe('2', 'subscription { secret }', type)
    client.send(denied.slice(0, -9), { fin: false })
    client.ping()
    await once(client, 'pong')
    client.send(denied.slice(-9))
    client.send('{"type":"complete","id":"1"}')
    await expect.poll(() => reached).toEqual([...allowed, '{"type":"complete","id":"1"}'])
    const error = {
      message: 'the field secret is not allowed',
      extensions: { code: 'GRAPHQL_FORBIDDEN' },
    }
    await expect
      .poll(() => received)
      .toEqual([{ id: '2', type: 'error', payload: payloadOf(error) }])
    client.close(1000)
    expect((await once(client, 'close'))[0]).toBe(1000)
    await expect
      .poll(() => worker.records())
      .toMatchObject([
        {
          status: 101,
          graphqlOperation: 'subscription News',
          graphqlCost: 1,
          code: 'GRAPHQL_FORBIDDEN',
        },
      ])
  },
)

test.each([
  ['{"type":"ping","Type":"subscribe","payload":{"query":"{secret}"}}', 4400],
  ['{"type":"subscribe","type":"ping","payload":{"query":"{secret}"}}', 4400],
  ['{"type":"subscribe","payload":[{"query":"{a}"}]}', 4400],
  ['{"type":"other"}', 4400],
  ['{secret}', 4400],
  [subscribe('1', `{a}${' '.repeat(200)}`), 1009],
])('a message that cannot be checked closes the connection: %#', async (message, code) => {
  const { open, reached } = await socketBench({ bodyBytesMax: 200 })
  const { client, target } = await open()
  client.send(message)
  client.send(subscribe('2', '{a}'))
  const [[received]] = await Promise.all([once(client, 'close'), once(target, 'close')])
  expect([received, reached]).toEqual([code, []])
})

test('an error waits for the end of a message of the target', async () => {
  const { open } = await socketBench(DENY)
  const { client, received, target } = await open()
  target.send('{"type":', { fin: false })
  target.ping()
  await once(client, 'ping')
  client.ping()
  client.send(subscribe('1', '{secret}'))
  await once(target, 'ping')
  target.send('"next"}')
  await expect.poll(() => received).toMatchObject([{ type: 'next' }, { type: 'error' }])
})

test('large messages of the target arrive whole before it closes, and a lost target closes the client', async () => {
  const { open } = await socketBench({})
  const first = await open()
  const text = 'a'.repeat(2_000_000)
  for (let at = 0; at < 4; at++) first.target.send(JSON.stringify(text))
  first.target.close(4401)
  expect((await once(first.client, 'close'))[0]).toBe(4401)
  expect(first.received.filter((each) => each === text)).toHaveLength(4)
  const second = await open()
  second.target.terminate()
  expect((await once(second.client, 'close'))[0]).toBe(1006)
})

test('each operation counts against limits of cost, and the connection against limits of requests', async () => {
  const window = '1h'
  const limits = [
    { name: 'cost', limit: 5, window, count: 'query-cost' as const },
    { name: 'requests', limit: 1, window },
  ]
  const { open, reached } = await socketBench({}, { 'rate-limit': { limits } })
  const { client, received } = await open()
  for (const id of ['1', '2', '3']) client.send(subscribe(id, '{ a b }'))
  await expect
    .poll(() => received)
    .toMatchObject([{ id: '3', payload: [{ extensions: { code: 'OVER_RATE_LIMIT' } }] }])
  await expect.poll(() => reached).toHaveLength(2)
})

test('the id of a persisted query is replaced with its text', async () => {
  const { open, reached } = await socketBench({ persistedQueries: { news: 'subscription{a}' } })
  const { client } = await open()
  client.send('{"payload":{"documentId":"news"},"id":"1","type":"subscribe"}')
  await expect
    .poll(() => reached)
    .toEqual(['{"payload":{"query":"subscription{a}"},"id":"1","type":"subscribe"}'])
})

test('a WebSocket without a GraphQL subprotocol is refused', async () => {
  const { worker } = await socketBench({})
  const client = new WebSocket(worker.url.replace('http', 'ws'), 'other')
  await expect(once(client, 'open')).rejects.toThrow('400')
})

test('a WebSocket over HTTP/2 is checked too, and a compressed frame ends it', async () => {
  const { reached, worker } = await socketBench(DENY)
  const session = connect(worker.url).on('error', () => {})
  onTestFinished(() => session.destroy())
  await expect.poll(() => session.remoteSettings.enableConnectProtocol).toBe(true)
  const stream = session.request({
    ':method': 'CONNECT',
    ':protocol': 'websocket',
    ':path': '/',
    'sec-websocket-version': '13',
    'sec-websocket-protocol': PROTOCOL,
  })
  let received = ''
  stream.on('error', () => {}).on('data', (data: Buffer) => (received += data.toString('latin1')))
  await once(stream, 'response')
  for (const query of ['{secret}', '{a}'])
    stream.write(frameFor('target', 1, Buffer.from(subscribe('1', query))))
  await expect.poll(() => reached).toEqual([subscribe('1', '{a}')])
  stream.write(frameFor('target', 0x41, Buffer.from(subscribe('2', '{a}'))))
  await expect.poll(() => received).toMatch(/GRAPHQL_FORBIDDEN.*frame is malformed/s)
  expect(reached).toHaveLength(1)
})

test.each([1, 3, 1_000])('frames are read the same in pieces of %i bytes', (size) => {
  const payloads = [0, 125, 126, 65_536, 0].map((length) => Buffer.alloc(length, 'abc'))
  const bytes = Buffer.concat(payloads.map((payload) => frameFor('target', 1, payload)))
  const reader = new FrameReader()
  const read: string[] = []
  const pieces: Buffer[] = []
  for (let at = 0; at < bytes.length; at += size) {
    for (const { head, offset, payload } of reader.read(bytes.subarray(at, at + size))) {
      pieces.push(payload)
      if (offset + payload.length === head.length && head.mask !== null)
        read.push(applyMask(Buffer.concat(pieces.splice(0)), head.mask).toString())
    }
  }
  expect(read).toEqual(payloads.map(String))
})
