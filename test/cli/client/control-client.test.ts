// @module-tag slow
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { createServer as createTcpServer, type AddressInfo } from 'node:net'
import { afterAll, describe, expect, test } from 'vitest'
import { z } from 'zod'
import { CONFIG } from '#shared/api/config.ts'
import { ControlClient } from '#cli/client/control-client.ts'
import { ApiProblem } from '#cli/command/failures.ts'
import { watch } from '#cli/client/watch.ts'
import { anAuthority, aPair } from '../../control-plane/tls/certificates.ts'
import { freePort } from '../../free-port.ts'

// Tests the client against servers that behave like failing nodes. commands.test.ts has real nodes.

const closers: (() => Promise<void>)[] = []

afterAll(async () => {
  for (const close of closers.splice(0)) await close()
})

type Seen = {
  readonly method: string
  readonly url: string
  readonly headers: IncomingMessage['headers']
}

async function serve(
  answer: (seen: Seen, response: ServerResponse, count: number) => void,
): Promise<{ readonly url: string; readonly seen: Seen[] }> {
  const seen: Seen[] = []
  const server = createServer((request, response) => {
    const { method = '', url = '', headers } = request
    seen.push({ method, url, headers })
    request.resume().on('end', () => answer({ method, url, headers }, response, seen.length))
  })
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', () => resolve())
  })
  closers.push(
    () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  )
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, seen }
}

function client(...urls: readonly string[]): {
  readonly client: ControlClient
  readonly said: string[]
} {
  const said: string[] = []
  const made = new ControlClient({
    urls,
    token: null,
    log: (message) => void said.push(message),
  })
  closers.push(async () => made.close())
  return { client: made, said }
}

/** A port on which nothing listens. */
async function deadUrl(): Promise<string> {
  return `http://127.0.0.1:${await freePort()}`
}

function problem(response: ServerResponse, status: number, code: string, more: object = {}): void {
  response.writeHead(status, { 'content-type': 'application/problem+json' })
  response.end(
    JSON.stringify({ code, status, title: 'T', detail: `${code} happened`, issues: [], ...more }),
  )
}

const READ = { route: 'GET /v1/cluster', response: z.unknown() } as const
const WRITE = { ...CONFIG.transact, response: z.unknown() }
const INPUT = { body: { operations: [] } }

describe.concurrent('several nodes', () => {
  test('the client skips a node that is down, and reports it', async () => {
    const dead = await deadUrl()
    const alive = await serve((_, response) => response.end('{"ok":true}'))
    const { client: tried, said } = client(dead, alive.url)
    expect(await tried.call(READ)).toEqual({ ok: true })
    expect(said).toEqual([`${dead}: UNREACHABLE; trying ${alive.url}`])
  })

  test('a node that stays down is reported once, however often the client tries it', async () => {
    const dead = await deadUrl()
    const node = await serve((_, response) => problem(response, 503, 'NO_LEADER'))
    const { client: tried, said } = client(dead, node.url)
    await expect(tried.call(READ)).rejects.toMatchObject({ code: 'NO_LEADER' })
    expect(node.seen.length).toBeGreaterThan(1)
    expect(said).toEqual([
      `${dead}: UNREACHABLE; trying ${node.url}`,
      `${node.url}: NO_LEADER; trying ${dead}`,
    ])
  })

  test('if a port closes plain HTTP connections, the error suggests https', async () => {
    const node = await serve((_, response) => response.destroy())
    const { client: tried } = client(node.url)
    await expect(tried.call(READ)).rejects.toThrow(/specify its address with https:/)
  })

  test('if a port responds to TLS in plain HTTP, the error suggests http', async () => {
    const { url } = await serve((_, response) => response.end('{}'))
    const { client: tried } = client(url.replace('http:', 'https:'))
    await expect(tried.call(READ)).rejects.toThrow(/does not use TLS: .*http:/)
  })

  test('errors for an unreachable node and an untrusted certificate suggest a fix', async () => {
    const away = client(await deadUrl()).client
    await expect(away.call(READ)).rejects.toThrow(
      /: no node is listening there\. Start one, or specify another with --control$/,
    )
    const [authority, other] = await Promise.all([anAuthority(), anAuthority()])
    const server = createSecureServer(await aPair(authority))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
    closers.push(async () => void server.close())
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
    for (const [ca, reason] of [
      [null, /: its certificate is not trusted: use --ca FILE/],
      [other.certificate.toString(), /: its certificate was not issued by the authority in --ca$/],
    ] as const) {
      const doubting = new ControlClient({ urls: [url], token: null, ca, log: () => {} })
      closers.push(async () => doubting.close())
      await expect(doubting.call(READ)).rejects.toThrow(reason)
    }
  })

  test('the node that responded last is tried first', async () => {
    const dead = await deadUrl()
    const alive = await serve((_, response) => response.end('{}'))
    const { client: tried, said } = client(dead, alive.url)
    await tried.call(READ)
    await tried.call(READ)
    expect(said).toHaveLength(1)
    expect(tried.url).toBe(alive.url)
  })

  test('if no node is reachable, the client fails without a second round', async () => {
    const broken = await serve((_, response) => response.destroy())
    const { client: tried } = client(await deadUrl(), broken.url)
    await expect(tried.call(READ)).rejects.toMatchObject({
      code: 'UNREACHABLE',
      status: 0,
    })
    expect(broken.seen.filter(({ url }) => url === '/v1/cluster')).toHaveLength(1)
  })

  test('without a leader, the client repeats a write with the same idempotency key until there is one', async () => {
    const node = await serve((_, response, count) => {
      if (count < 3) problem(response, 503, count === 1 ? 'NO_LEADER' : 'WRITE_UNCERTAIN')
      else response.end('{"revision":7}')
    })
    const { client: tried } = client(node.url)
    expect(await tried.call(WRITE, INPUT)).toEqual({ revision: 7 })
    const keys = node.seen.map(({ headers }) => headers['idempotency-key'])
    expect(keys).toHaveLength(3)
    expect(new Set(keys).size).toBe(1)
    expect(keys[0]).toMatch(/^[0-9a-f-]{36}$/)
  })

  test('two writes have two idempotency keys, and both name the author', async () => {
    const node = await serve((_, response) => response.end('{}'))
    const { client: tried } = client(node.url)
    await tried.call(WRITE, INPUT)
    await tried.call(WRITE, INPUT)
    const [first, second] = node.seen
    expect(first?.headers['idempotency-key']).not.toBe(second?.headers['idempotency-key'])
    expect(first?.headers['raftway-author']).toMatch(/^.+@.+$/)
  })

  test('if a connection breaks during the response, the call is repeated on the next node with the same key', async () => {
    const breaking = await serve((_, response) => {
      response.writeHead(200, { 'content-length': '100' })
      response.write('{"half":', () => response.destroy())
    })
    const whole = await serve((_, response) => response.end('{"revision":8}'))
    const { client: tried } = client(breaking.url, whole.url)
    expect(await tried.call(WRITE, INPUT)).toEqual({ revision: 8 })
    expect(whole.seen[0]?.headers['idempotency-key']).toBe(
      breaking.seen[0]?.headers['idempotency-key'],
    )
  })

  test('after a gateway error from a proxy, the client tries the next node with the same key', async () => {
    const proxy = await serve((_, response) => response.writeHead(502).end('<h1>Bad Gateway</h1>'))
    const node = await serve((_, response) => response.end('{"revision":9}'))
    const { client: tried, said } = client(proxy.url, node.url)
    expect(await tried.call(WRITE, INPUT)).toEqual({ revision: 9 })
    expect(said).toEqual([`${proxy.url}: HTTP_502; trying ${node.url}`])
    expect(node.seen[0]?.headers['idempotency-key']).toBe(proxy.seen[0]?.headers['idempotency-key'])
  })

  test('the client skips a server that is not a node, whatever it responds', async () => {
    const other = await serve((_, response) => response.writeHead(404).end('404 page not found'))
    const node = await serve((_, response) => response.end('{"revision":9}'))
    const { client: tried, said } = client(other.url, node.url)
    expect(await tried.call(WRITE, INPUT)).toEqual({ revision: 9 })
    expect(said).toEqual([`${other.url}: HTTP_404; trying ${node.url}`])
    const { client: alone } = client(await deadUrl(), other.url)
    await expect(alone.call(WRITE, INPUT)).rejects.toMatchObject({ code: 'HTTP_404' })
    expect(other.seen).toHaveLength(2)
  })

  test('if a node accepts a call and stops responding, the client tries the next one with the same key', async () => {
    const frozen = await serve(() => {})
    const node = await serve((_, response) => response.end('{"revision":10}'))
    const { client: tried } = client(frozen.url, node.url)
    expect(await tried.call(WRITE, INPUT)).toEqual({ revision: 10 })
    expect(frozen.seen.map(({ url }) => url)).toEqual(['/v1/transactions', '/healthz'])
    expect(node.seen[0]?.headers['idempotency-key']).toBe(
      frozen.seen[0]?.headers['idempotency-key'],
    )
  })

  test('the client waits for a slow node that is alive', async () => {
    let held: ServerResponse | null = null
    const slow = await serve((seen, response) => {
      if (seen.url !== '/healthz') held = response
      else response.end('{}', () => held?.end('{"slow":true}'))
    })
    const other = await serve((_, response) => response.end('{}'))
    const { client: tried } = client(slow.url, other.url)
    expect(await tried.call(READ)).toEqual({ slow: true })
    expect(other.seen).toEqual([])
  })

  test('if a port accepts no connection, the client tries the next one before the call times out', async () => {
    // It never answers the TCP handshake, so no call can be sent.
    const mute = createTcpServer()
    await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', () => resolve()))
    closers.push(async () => void mute.close())
    const muteUrl = `https://127.0.0.1:${(mute.address() as AddressInfo).port}`
    const node = await serve((_, response) => response.end('{}'))
    const { client: tried, said } = client(muteUrl, node.url)
    await tried.call(READ)
    expect(said).toEqual([`${muteUrl}: UNREACHABLE; trying ${node.url}`])
  })

  test('without a leader, the error reports the missing leader rather than the node that is down', async () => {
    const node = await serve((_, response) => problem(response, 503, 'NO_LEADER'))
    const { client: tried } = client(node.url, await deadUrl())
    await expect(tried.call(WRITE, INPUT)).rejects.toMatchObject({
      code: 'NO_LEADER',
      status: 503,
    })
    expect(node.seen).toHaveLength(3)
  })
})

describe.concurrent('errors', () => {
  test('are final, and list every issue', async () => {
    const issues = [{ path: 'operations.0.spec', message: 'is required' }]
    const node = await serve((_, response) =>
      problem(response, 422, 'INVALID_DEFINITION', { issues, extra: 1 }),
    )
    const other = await serve((_, response) => response.end('{}'))
    const { client: tried } = client(node.url, other.url)
    const error = await tried.call(WRITE, INPUT).catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(ApiProblem)
    expect(error).toMatchObject({
      code: 'INVALID_DEFINITION',
      status: 422,
      message: 'INVALID_DEFINITION happened',
      issues,
      document: { extra: 1 },
    })
    expect(other.seen).toHaveLength(0)
  })

  test('an error that every node would give is reported once', async () => {
    const node = await serve((_, response) => problem(response, 502, 'PEER_UNREACHABLE'))
    const { client: tried, said } = client(node.url, node.url)
    await expect(tried.call(WRITE, INPUT)).rejects.toMatchObject({ code: 'PEER_UNREACHABLE' })
    expect([node.seen.length, said]).toEqual([1, []])
  })

  test('from a proxy get their exit code from the HTTP status', async () => {
    const node = await serve((_, response) => {
      response.writeHead(403, { 'content-type': 'text/html' })
      response.end('<h1>no</h1>')
    })
    const { client: tried } = client(node.url)
    await expect(tried.call(READ)).rejects.toMatchObject({
      code: 'HTTP_403',
      status: 403,
    })
  })

  test('a response of the wrong shape is an error', async () => {
    const node = await serve((_, response, count) =>
      response.end(count === 1 ? '{"revision":"x"}' : 'hello'),
    )
    const { client: tried } = client(node.url)
    await expect(tried.call(CONFIG.getConfig)).rejects.toMatchObject({ code: 'BAD_ANSWER' })
    await expect(tried.call(CONFIG.getConfig)).rejects.toThrow(/not JSON: hello/)
  })
})

test('queries are encoded, lists repeat, and missing values are omitted', async () => {
  const node = await serve((_, response) => response.end('{}'))
  const { client: tried } = client(node.url)
  const query = { url: 'http://a/b?c=d&e', header: ['x: 1', 'y: 2'], limit: 5, name: undefined }
  await tried.call(
    { ...CONFIG.explain, query: { url: z.unknown(), header: z.unknown() }, response: z.unknown() },
    { query },
  )
  expect(node.seen[0]?.url).toBe(
    '/v1/explain?url=http%3A%2F%2Fa%2Fb%3Fc%3Dd%26e&header=x%3A+1&header=y%3A+2&limit=5',
  )
})

test('a watch in a newer format is refused, with a suggested fix', async () => {
  const { url } = await serve((_, response) => {
    response.writeHead(200, { 'Raftway-Watch-Format': '2' })
    response.end('{"kind":"of a new shape"}\n')
  })
  const { client: made } = client(url)
  const opened = watch(made.transport, {}).next()
  await expect(opened).rejects.toMatchObject({ code: 'BAD_ANSWER' })
  await expect(opened).rejects.toThrow(
    /watch in format 2, and this program reads format 1: upgrade/,
  )
})
