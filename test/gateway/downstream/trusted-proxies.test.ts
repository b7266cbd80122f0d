// Goal: only a trusted proxy can name a client's address. Method: a whole worker with real sockets. The target returns
// what it received, and the access record shows what the gateway saw.
import { afterEach, describe, expect, test } from 'vitest'
import type { ClientField } from '#gateway/downstream/forwarded.ts'
import type { ProxyProtocol } from '#gateway/downstream/trusted-proxies.ts'
import { writeProxyHeader } from '#gateway/http/proxy-protocol/write-proxy-header.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { needs } from '../../skips/needs.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readToEnd, readUntil, sendRaw } from '../support/raw-client.ts'
import { startTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'

const stops: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop()
})

type Front = {
  readonly trusted: readonly string[]
  readonly field?: ClientField
  readonly proxyProtocol?: ProxyProtocol
}

/** A worker whose target responds with the X-Forwarded-For that it received. */
async function start(front: Front): Promise<OneWorker> {
  const target = await startTarget((request, response) => {
    response.end(`seen=${String(request.headers['x-forwarded-for'])}`)
  })
  stops.push(() => target.close())
  const { trusted, field = 'x-forwarded-for', proxyProtocol = 'off' } = front
  const records = { gateway: 'gw', format: '{client}', query: 'mask', sample: 1 } as const
  const worker = await startImpatientWorker(
    {
      records,
      proxyProtocol,
      trusted: trusted.length === 0 ? null : { networks: trusted, field },
    },
    api('all', '/', targets(target.url)),
  )
  stops.push(() => worker.stop())
  return worker
}

function get(...fields: readonly string[]): string {
  return ['GET / HTTP/1.1', 'Host: x', 'Connection: close', ...fields, '', ''].join('\r\n')
}

/** The client according to the target and to the access record. */
async function ask(worker: OneWorker, ...bytes: readonly (string | Buffer)[]): Promise<object> {
  const before = worker.records.length
  const answer = await sendRaw(worker.port, Buffer.concat(bytes.map((part) => Buffer.from(part))))
  const client = await until('a record', () => worker.records[before])
  return { told: /seen=(.*)$/.exec(answer)?.[1], client }
}

describe('fields of requests', () => {
  test('of an untrusted client change nothing', async () => {
    for (const trusted of [[], ['10.0.0.0/8']]) {
      const worker = await start({ trusted })
      const asked = ask(worker, get('X-Forwarded-For: 203.0.113.5', 'Forwarded: for=203.0.113.5'))
      expect(await asked).toEqual({ told: '203.0.113.5, 127.0.0.1', client: '127.0.0.1' })
    }
  })

  test('of a trusted proxy name the client, and forged entries do not count', async () => {
    const worker = await start({ trusted: ['127.0.0.0/8', '10.0.0.0/8'] })
    const asked = ask(
      worker,
      get('X-Forwarded-For: 192.0.2.1, 203.0.113.5', 'X-Forwarded-For: 10.0.0.2'),
    )
    expect(await asked).toEqual({
      told: '192.0.2.1, 203.0.113.5, 10.0.0.2, 127.0.0.1',
      client: '203.0.113.5',
    })
  })

  test('only the configured field counts', async () => {
    const fields = ['X-Forwarded-For: 192.0.2.1', 'Forwarded: for="[2001:db8::7]:80";proto=https']
    const worker = await start({ trusted: ['127.0.0.1'], field: 'forwarded' })
    expect(await ask(worker, get(...fields))).toMatchObject({ client: '2001:db8::7' })
    const other = await start({ trusted: ['127.0.0.1'] })
    expect(await ask(other, get(...fields))).toMatchObject({ client: '192.0.2.1' })
    expect(await ask(other, get(fields[1] ?? ''))).toMatchObject({ client: '127.0.0.1' })
  })

  test('each request of a connection has its own client', async () => {
    const worker = await start({ trusted: ['127.0.0.1'] })
    const keep = 'GET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n'
    await sendRaw(worker.port, keep + get('X-Forwarded-For: 192.0.2.2'))
    await until('two records', () => worker.records.length >= 2)
    expect(worker.records.slice(0, 2)).toEqual(['192.0.2.1', '192.0.2.2'])
  })
})

describe('PROXY headers', () => {
  const ends = {
    source: { address: '203.0.113.5', port: 4711 },
    destination: { address: '192.0.2.80', port: 443 },
  }
  const v1 = Buffer.from(writeProxyHeader('v1', ends))
  const v2 = Buffer.from(writeProxyHeader('v2', ends))

  test.each([
    ['v1', v1],
    ['v2', v2],
  ])('of version %s name the client of a trusted proxy', async (_version, header) => {
    for (const proxyProtocol of ['accept', 'require'] as const) {
      const worker = await start({ trusted: ['127.0.0.1'], proxyProtocol })
      const asked = ask(worker, header, get('X-Forwarded-For: 192.0.2.1'))
      expect(await asked).toEqual({ told: '192.0.2.1, 203.0.113.5', client: '203.0.113.5' })
    }
  })

  test('may come in pieces, with the first request in the last one', async () => {
    const worker = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'require' })
    const socket = await openRaw(worker.port)
    socket.setNoDelay(true)
    const bytes = Buffer.concat([v2, Buffer.from(get())])
    for (const byte of bytes.subarray(0, v2.length)) {
      await new Promise((resolve) => socket.write(Buffer.of(byte), resolve))
    }
    socket.write(bytes.subarray(v2.length))
    expect(await readToEnd(socket)).toContain('seen=203.0.113.5')
  })

  test('a chain of trusted proxies is followed to its end', async () => {
    const worker = await start({
      trusted: ['127.0.0.1', '203.0.113.0/24'],
      proxyProtocol: 'accept',
    })
    const asked = ask(worker, v1, get('X-Forwarded-For: 192.0.2.1'))
    expect(await asked).toEqual({ told: '192.0.2.1, 203.0.113.5', client: '192.0.2.1' })
  })

  test('of an untrusted client are not accepted as requests', async () => {
    for (const proxyProtocol of ['off', 'accept', 'require'] as const) {
      const worker = await start({ trusted: ['10.0.0.0/8'], proxyProtocol })
      const answer = await sendRaw(worker.port, v1, get())
      expect(answer).not.toContain('seen=')
      expect(worker.slots[SLOT.refused]).toBe(1)
      // If the header is optional, an invalid one is a bad request: it gets a response and a record.
      const records = proxyProtocol === 'require' ? [] : ['127.0.0.1']
      await until('the records', () => worker.records.length === records.length)
      expect(worker.records).toEqual(records)
    }
  })

  test('are optional with `accept`, and necessary with `require`', async () => {
    const accepting = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'accept' })
    expect(await ask(accepting, get())).toEqual({ told: '127.0.0.1', client: '127.0.0.1' })
    const requiring = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'require' })
    expect(await sendRaw(requiring.port, get())).toBe('')
    expect(await sendRaw(requiring.port, 'PROXY TCP4 nonsense\r\n', get())).toBe('')
    expect(requiring.slots[SLOT.refused]).toBe(2)
  })

  test("of a proxy that connects on its own behalf keep the connection's own address", async () => {
    const worker = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'require' })
    const asked = ask(worker, 'PROXY UNKNOWN\r\n', get())
    expect(await asked).toEqual({ told: '127.0.0.1', client: '127.0.0.1' })
  })

  test('a stop does not wait for a missing header', async () => {
    const worker = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'require' })
    const socket = await openRaw(worker.port)
    socket.write('PROXY TC')
    const closed = readToEnd(socket)
    stops.pop()
    await worker.stop()
    expect(await closed).toBe('')
  })

  test('work with curl', needs('curl'), async () => {
    const worker = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'require' })
    const { execFile } = await import('node:child_process')
    const seen = await new Promise<string>((resolve, reject) => {
      execFile(
        'curl',
        ['-s', '--max-time', '5', '--haproxy-protocol', worker.url],
        (error, out) => {
          if (error === null) resolve(out)
          else reject(error)
        },
      )
    })
    expect(seen).toBe('seen=127.0.0.1')
  })
})

test('a keep-alive connection works after its header', async () => {
  const worker = await start({ trusted: ['127.0.0.1'], proxyProtocol: 'accept' })
  const socket = await openRaw(worker.port)
  socket.write('PROXY TCP4 203.0.113.5 192.0.2.80 4711 443\r\n')
  for (let request = 0; request < 3; request++) {
    const answered = readUntil(socket, (text) => text.includes('seen=203.0.113.5'))
    socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n')
    expect(await answered).toContain('HTTP/1.1 200')
  }
  socket.destroy()
})

describe('what a target receives', () => {
  const FORGED = [
    'X-Real-IP: 6.6.6.6',
    'X_Real_IP: 6.6.6.6',
    'x_request_id: 7',
    'Content_Length: 7',
    'Forwarded: for=6.6.6.6',
    'X-Forwarded-User: root',
    'X_Forwarded_User: root',
    'X-Forwarded-Port: 1',
    'X-My_Field: 1',
  ]

  /** The header fields that the target received. */
  async function toldTo(front: Front, ...fields: readonly string[]): Promise<object> {
    const target = await startTarget((_request, response) => response.end())
    stops.push(() => target.close())
    const { trusted, field = 'x-forwarded-for' } = front
    const worker = await startImpatientWorker(
      { trusted: trusted.length === 0 ? null : { networks: trusted, field } },
      api('all', '/', targets(target.url)),
    )
    stops.push(() => worker.stop())
    expect(await sendRaw(worker.port, get(...fields))).toContain('200 OK')
    const { headers = {} } = target.requests[0] ?? {}
    const names = Object.keys(headers).filter((name) => /real|forwarded|_|user/.test(name))
    return Object.fromEntries(names.map((name) => [name, headers[name]]))
  }

  test('comes from the gateway, whatever a client sends', async () => {
    expect(await toldTo({ trusted: [] }, ...FORGED)).toEqual({
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-host': 'x',
      'x-forwarded-port': '80',
      'x-forwarded-proto': 'http',
      'x-real-ip': '127.0.0.1',
      'x-my_field': '1',
    })
  })

  test('is what a trusted proxy reports about its client', async () => {
    const said = ['X-Forwarded-For: 203.0.113.5', 'X-Forwarded-Proto: https', 'X-Real-IP: 6.6.6.6']
    const more = ['X-Forwarded-Port: 8443', 'X-Forwarded-User: ada']
    expect(await toldTo({ trusted: ['127.0.0.1'] }, ...said, ...more)).toEqual({
      'x-forwarded-for': '203.0.113.5, 127.0.0.1',
      'x-forwarded-host': 'x',
      'x-forwarded-port': '8443',
      'x-forwarded-proto': 'https',
      'x-forwarded-user': 'ada',
      'x-real-ip': '203.0.113.5',
    })
    expect(await toldTo({ trusted: ['127.0.0.1'] }, ...said)).toMatchObject({
      'x-forwarded-port': '443',
    })
  })
})
