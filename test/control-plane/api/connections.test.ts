// Goal: the API serves the requests of a connection in order, and bounds what a connection may hold. Method: real connections
// with requests as bytes.
// @module-tag slow
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'

const SPEC = JSON.stringify({
  spec: { routes: [{ path: '/a/' }], upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } },
})

let running: Cluster

beforeAll(async () => {
  running = await startCluster(1)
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

function open(): Line {
  return new Line(Number(new URL(running.url(0)).port))
}

function bytes(method: string, target: string, body = '', fields: readonly string[] = []): string {
  const head = [`${method} ${target} HTTP/1.1`, 'Host: localhost', ...fields]
  if (body !== '') head.push('Content-Type: application/json', `Content-Length: ${body.length}`)
  return `${head.join('\r\n')}\r\n\r\n${body}`
}

async function ask(text: string): Promise<string> {
  const line = open()
  line.socket.write(text)
  const [answer = ''] = await line.answers(1)
  line.socket.destroy()
  return answer
}

test('requests of one connection are answered in order', async () => {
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

test.each([
  ['a call', ''],
  ['a request that node:http refuses itself', 'Expect: nothing\r\n'],
])('an upgrade that is pipelined behind %s closes the connection', async (_what, header) => {
  const line = open()
  const upgrade = 'Connection: Upgrade\r\nUpgrade: raftway-link\r\n'
  const head = (target: string, more: string) =>
    `GET ${target} HTTP/1.1\r\nHost: 127.0.0.1\r\n${more}\r\n`
  line.socket.write(head('/v1/apis', header) + head('/v1/watch?gateway=a', upgrade))
  await expect.poll(() => line.isClosed).toBe(true)
  expect(await ask(bytes('GET', '/v1/cluster'))).not.toContain('internal-error')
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

test('a missing body delays no other connection', async () => {
  const line = open()
  const request = bytes('PUT', '/v1/apis/a', SPEC)
  line.socket.write(request.slice(0, -10))
  expect(await ask(bytes('GET', '/v1/apis/none'))).toMatch(/^HTTP\/1\.1 404 /)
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
  const names = Array.from({ length: 30 }, (_, i) => `api-${i}`)
  line.socket.write(names.map(forwarded).join(''))
  const answers = await line.answers(names.length)
  const named = answers.map((answer) => /"name":"([^"]+)"/.exec(answer)?.[1])
  expect(named).toEqual(names)
  line.socket.destroy()
})

test('a connection without a complete request head is closed after the timeout', async () => {
  const own = await startCluster(1, { bounds: { headersMsMax: 200 } })
  onTestFinished(() => own.close())
  const [silent, slow] = [new Line(own.node(0).apiPort), new Line(own.node(0).apiPort)]
  slow.socket.write('GET /v1/apis/a HTTP/1.1\r\nHost: localhost\r\n')
  await Promise.all([once(silent.socket, 'close'), once(slow.socket, 'close')])
  expect(slow.text).toContain('REQUEST_TIMEOUT')
})

test('closing the node closes idle connections', async () => {
  const own = await startCluster(1)
  const line = new Line(own.node(0).apiPort)
  line.socket.write(bytes('GET', '/v1/apis/none'))
  await line.answers(1)
  await Promise.all([once(line.socket, 'close'), own.close()])
  expect(line.isClosed).toBe(true)
})

describe('a request with ambiguous framing is refused', () => {
  test.each([
    'GET /v1/apis/a HTTP/1.1\r\n\r\n',
    'GET /v1/apis/a HTTP/1.1\nHost: localhost\n\n',
    'GET /v1/apis/a HTTP/1.1\r\nHost : localhost\r\n\r\n',
    bytes('GET', '/v1/apis/a', '', [' folded']),
    bytes('GET', '/v1/apis/a', '', ['X: \x01']),
    bytes('PUT', '/v1/apis/a', '', ['Content-Length: +1']),
    bytes('PUT', '/v1/apis/a', SPEC, [`Content-Length: ${SPEC.length}`]),
    bytes('PUT', '/v1/apis/a', SPEC, ['Transfer-Encoding: chunked']),
  ])('%j', async (text) => {
    expect(await ask(text)).toMatch(/^HTTP\/1\.1 400 /)
  })
})
