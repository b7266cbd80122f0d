// Goal: both request readers give the same response. Method: real connections with requests as bytes. The same request
// with one extra header that only node:http accepts shows the response of the other reader.
import { once } from 'node:events'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { connect, type Socket } from 'node:net'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { readFastRequest } from '#control-plane/api/fast-path/request.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'

const SPEC = JSON.stringify({
  spec: { routes: [{ path: '/a/' }], upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } },
})

let running: Cluster

beforeAll(async () => {
  running = await startCluster(2)
})

beforeEach(() => ask(bytes('DELETE', '/v1/apis/a')))
afterAll(() => running.close())

class Line {
  readonly socket: Socket
  text = ''
  isClosed = false
  #onText: () => void = () => {}

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1' })
    this.socket.setEncoding('latin1')
    this.socket.on('data', (text: string) => {
      this.text += text
      this.#onText()
    })
    this.socket.on('close', () => {
      this.isClosed = true
      this.#onText()
    })
  }

  /** Resolves with the first `count` responses. */
  async answers(count: number): Promise<string[]> {
    for (;;) {
      const found = split(this.text)
      if (found.length >= count || this.isClosed) return found
      await new Promise<void>((resolve) => {
        this.#onText = resolve
      })
    }
  }
}

/** Resolves when node:http has parsed a request head on this connection. */
function takenByNodeHttp(client: Socket): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const hear = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket } // As Node documents this channel.
    if (socket.remotePort !== client.localPort) return
    unsubscribe('http.server.request.start', hear)
    resolve()
  }
  subscribe('http.server.request.start', hear)
  return promise
}

function split(text: string): string[] {
  const answers: string[] = []
  for (let at = 0; ;) {
    const headEnd = text.indexOf('\r\n\r\n', at)
    if (headEnd === -1) return answers
    const length = /\r\ncontent-length: (\d+)/i.exec(text.slice(at, headEnd))?.[1] ?? '0'
    const end = headEnd + 4 + Number(length)
    if (text.length < end) return answers
    answers.push(text.slice(at, end))
    at = end
  }
}

function open(at = 0): Line {
  return new Line(Number(new URL(running.url(at)).port))
}

function bytes(method: string, target: string, body = '', fields: readonly string[] = []): string {
  const head = [`${method} ${target} HTTP/1.1`, 'Host: localhost', ...fields]
  if (body !== '') head.push('Content-Type: application/json', `Content-Length: ${body.length}`)
  return `${head.join('\r\n')}\r\n\r\n${body}`
}

async function ask(text: string, at = 0): Promise<string> {
  const line = open(at)
  line.socket.write(text)
  const [answer = ''] = await line.answers(1)
  line.socket.destroy()
  return answer
}

/** Replaces what may differ between two responses to the same request. */
function comparable(answer: string): string {
  return answer.replace(/^Date: .*$/im, 'Date: now')
}

const OPERATIONS = JSON.stringify({
  operations: [{ op: 'put', kind: 'Api', name: 'a', ...(JSON.parse(SPEC) as object) }],
})

describe('both readers give the same response, header by header', () => {
  test.each([
    ['a read', bytes('GET', '/v1/apis/a')],
    ['a stale read', bytes('GET', '/v1/apis/a?consistency=stale')],
    ['a read that has it', bytes('GET', '/v1/apis/a', '', ['If-None-Match: ETAG'])],
    ['a read of nothing', bytes('GET', '/v1/apis/none')],
    ['a wrong query', bytes('GET', '/v1/apis/a?consistancy=stale')],
    ['a name that is none', bytes('PUT', '/v1/apis/A_B', SPEC)],
    ['a dry run', bytes('PUT', '/v1/apis/a?dryRun=true', SPEC)],
    ['a guard that fails', bytes('PUT', '/v1/apis/a', SPEC, ['If-Match: "7000"'])],
    ['a guard that is none', bytes('PUT', '/v1/apis/a', SPEC, ['If-Match: 7'])],
    ['a body that is no JSON', bytes('PUT', '/v1/apis/a', '{')],
    ['an empty delete of nothing', bytes('DELETE', '/v1/apis/none')],
    ['a delete with a body', bytes('DELETE', '/v1/apis/a', '{}')],
    ['a transaction of nothing', bytes('POST', '/v1/transactions', '{"operations":[]}')],
    ['a dry transaction', bytes('POST', '/v1/transactions?dryRun=true', OPERATIONS)],
    [
      'a media type',
      bytes('PUT', '/v1/apis/a', '').replace(
        '\r\n\r\n',
        '\r\nContent-Type: a/b\r\nContent-Length: 1\r\n\r\nx',
      ),
    ],
    ['a method that is not taken', bytes('POST', '/v1/apis/a', '{}')],
    ['a call that there is not', bytes('GET', '/v1/apiss/a')],
    ['a read with a body', bytes('GET', '/v1/apis/a', '{}')],
    ['a write without a body', bytes('PUT', '/v1/apis/a')],
  ])('%s', async (_name, template) => {
    // The follower responds when both nodes have applied the write.
    const created = await ask(bytes('PUT', '/v1/apis/a', SPEC), 1)
    const request = template.replace('ETAG', /^ETag: (.+)$/im.exec(created)![1]!)
    for (const at of [0, 1]) {
      const fast = await ask(request, at)
      const other = await ask(request.replace('\r\n', '\r\nTE: trailers\r\n'), at)
      expect(fast).toMatch(/^HTTP\/1\.1 \d{3} /)
      expect(comparable(fast)).toBe(comparable(other))
    }
  })
})

test('requests of one connection are answered in order, also when a request of another kind hands the connection to node:http', async () => {
  const line = open()
  line.socket.write(
    bytes('PUT', '/v1/apis/a', SPEC) +
      bytes('GET', '/v1/apis/a') +
      bytes('GET', '/healthz') +
      bytes('GET', '/v1/apis/a') +
      bytes('DELETE', '/v1/apis/a'),
  )
  const answers = await line.answers(5)
  expect(answers.map((answer) => answer.slice(9, 12))).toEqual(['201', '200', '200', '200', '200'])
  line.socket.destroy()
})

test('a pipelined request sees the effects of the earlier ones, and not those of the later ones', async () => {
  const line = open()
  const round = [
    bytes('PUT', '/v1/apis/a', SPEC),
    bytes('GET', '/v1/apis/a?consistency=stale'),
    bytes('DELETE', '/v1/apis/a'),
    bytes('GET', '/v1/apis/a?consistency=stale'),
  ]
  line.socket.write([bytes('GET', '/healthz'), ...round, ...round].join(''))
  const statuses = (await line.answers(9)).map((answer) => answer.slice(9, 12))
  expect(statuses.join(' ')).toBe('200 201 200 200 404 201 200 200 404')
  line.socket.destroy()
})

test('a request that arrives byte by byte is answered', async () => {
  const line = open()
  for (const byte of bytes('PUT', '/v1/apis/a', SPEC)) {
    line.socket.write(byte)
    await new Promise(setImmediate)
  }
  expect((await line.answers(1))[0]).toMatch(/^HTTP\/1\.1 201 /)
  line.socket.destroy()
})

test('a missing body delays no other connection, and its connection moves to node:http', async () => {
  const line = open()
  const request = bytes('PUT', '/v1/apis/a', SPEC)
  const taken = takenByNodeHttp(line.socket)
  line.socket.write(request.slice(0, -10))
  expect(await ask(bytes('GET', '/v1/apis/none'))).toMatch(/^HTTP\/1\.1 404 /)
  // After a second the connection moves to node:http, which has its own timeouts. The rest of the body is still
  // accepted.
  await taken
  line.socket.write(request.slice(-10))
  expect((await line.answers(1))[0]).toMatch(/^HTTP\/1\.1 201 /)
  line.socket.destroy()
})

test('forwarded requests that arrive together are answered in order', async () => {
  const line = open()
  const forwarded = (name: string) =>
    bytes('PUT', `/v1/apis/${name}`, SPEC.replace('/a/', `/${name}/`), [
      'Raftway-Forwarded: n1',
      `Idempotency-Key: ${name}`,
    ])
  const names = Array.from({ length: 50 }, (_, i) => `api-${i}`)
  line.socket.write(names.map(forwarded).join(''))
  const answers = await line.answers(names.length)
  const named = answers.map((answer) => /"name":"([^"]+)"/.exec(answer)?.[1])
  expect(named).toEqual(names)
  line.socket.destroy()
})

test('a client that half-closes its connection still gets its response', async () => {
  const line = open()
  line.socket.end(bytes('PUT', '/v1/apis/a', SPEC))
  await once(line.socket, 'close')
  expect(await line.answers(1)).toEqual([expect.stringMatching(/^HTTP\/1\.1 201 /)])
})

test('a client that half-closes its connection gets a response to each complete request', async () => {
  const line = open()
  const put = bytes('PUT', '/v1/apis/a', SPEC)
  line.socket.end(put + put + put.slice(0, -1))
  await once(line.socket, 'close')
  expect((await line.answers(3)).map((text) => text.slice(9, 12))).toEqual(['201', '200'])
})

test('closing the node closes idle connections', async () => {
  const own = await startCluster(1)
  const line = new Line(own.node(0).apiPort)
  line.socket.write(bytes('GET', '/v1/apis/none'))
  await line.answers(1)
  await Promise.all([once(line.socket, 'close'), own.close()])
  expect(line.isClosed).toBe(true)
})

describe('requests with unusual framing are left to node:http', () => {
  test.each([
    'GET /v1/apis/a HTTP/1.0\r\nHost: a\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\r\n\r\n',
    'GET /v1/apis/%61 HTTP/1.1\r\nHost: a\r\n\r\n',
    'GET  /v1/apis/a HTTP/1.1\r\nHost: a\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\nHost: a\n\n',
    'GET /v1/apis/a HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\r\nHost : a\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\r\nHost: a\r\nX: \x01\r\n\r\n',
    'PUT /v1/apis/a HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\nx',
    'PUT /v1/apis/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx',
    'PUT /v1/apis/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\nx',
    'PUT /v1/apis/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1001\r\n\r\nx',
    'PUT /v1/apis/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n',
    `GET /v1/apis/a HTTP/1.1\r\nHost: a\r\nX: ${'x'.repeat(5_000)}\r\n\r\n`,
    'GET /v1/apis/a HTTP/1.1\r\nHost: a\r\n',
  ])('%j', (text) => {
    expect(
      readFastRequest(Buffer.from(text, 'latin1'), 0, { socket: {}, bodyBytesMax: 1_000 }),
    ).toEqual({ type: 'other' })
  })
})
