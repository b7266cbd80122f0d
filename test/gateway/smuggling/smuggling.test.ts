// Goal: no message makes a server behind the gateway see a second request. Method: every message goes through a
// gateway, with and without nginx or haproxy behind it, to a server that records its requests. After each message,
// another client sends a request over the same connections, and must get its own response.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readToEnd } from '../support/raw-client.ts'
import { CORPUS } from './corpus.ts'
import { startHaproxy, startNginx, type Front } from './fronts.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** A very lenient server that returns the requests it saw. */
async function startCanary(): Promise<{ readonly port: number; readonly seen: string[] }> {
  const seen: string[] = []
  const server = createServer({ insecureHTTPParser: true }, (request, response) => {
    seen.push(request.url ?? '')
    request.resume()
    request.on('end', () => response.end(request.url))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
  closing.push(async () => {
    server.closeAllConnections()
    await new Promise((resolve) => void server.close(resolve))
  })
  return { port: (server.address() as AddressInfo).port, seen }
}

async function gatewayTo(url: string): Promise<OneWorker> {
  const gateway = await startImpatientWorker(
    { idleMs: 200, headMs: 200 },
    api('a', '/', targets(url)),
  )
  closing.push(() => gateway.stop())
  return gateway
}

/** Sends every message, and returns the problems. */
async function attack(gateway: OneWorker, seen: string[]): Promise<string[]> {
  const broken: string[] = []
  for (const [i, { name, text }] of CORPUS.entries()) {
    seen.length = 0
    const socket = await openRaw(gateway.port)
    socket.end(text, 'latin1')
    await readToEnd(socket)
    const after = await fetch(`${gateway.url}/after/${i}`)
    const body = await after.text()
    if (body !== `/after/${i}`) broken.push(`${name}: the next client got ${after.status} ${body}`)
    const strays = seen.filter(
      (path) => path !== '/first' && path !== `/after/${i}` && path !== '*',
    )
    if (strays.length > 0) broken.push(`${name}: ${strays.join(', ')} came`)
    if (seen.filter((path) => path === '/first').length > 1) broken.push(`${name}: came twice`)
  }
  return broken
}

test('the corpus has at least 150 messages with unique names', () => {
  expect(CORPUS.length).toBeGreaterThanOrEqual(150)
  expect(new Set(CORPUS.map(({ name }) => name)).size).toBe(CORPUS.length)
  expect(CORPUS.filter(({ text }) => text.includes('/smuggled'))).toHaveLength(CORPUS.length)
})

test('without a gateway, some of them smuggle requests to a lenient server', async () => {
  const { port, seen } = await startCanary()
  for (const { text } of CORPUS) {
    const socket = await openRaw(port)
    socket.end(text, 'latin1')
    await readToEnd(socket)
  }
  expect(seen.filter((path) => path === '/smuggled').length).toBeGreaterThan(5)
})

test('with a gateway, unambiguous messages still pass', async () => {
  const { port, seen } = await startCanary()
  const gateway = await gatewayTo(`http://127.0.0.1:${port}`)
  for (const { text } of CORPUS.filter(({ name }) =>
    /^CL.0: "(GET|DELETE|OPTIONS|POST|PUT)"/.test(name),
  )) {
    const socket = await openRaw(gateway.port)
    socket.end(text, 'latin1')
    await readToEnd(socket)
  }
  expect(seen).toEqual(Array.from({ length: 5 }, () => '/first'))
})

test('nothing is smuggled past a single gateway', async () => {
  const { port, seen } = await startCanary()
  const gateway = await gatewayTo(`http://127.0.0.1:${port}`)
  expect(await attack(gateway, seen)).toEqual([])
})

describe.each([
  ['nginx', startNginx],
  ['haproxy', startHaproxy],
] as const)('behind a gateway, %s', (name, start) => {
  test('is not smuggled to', needs(name), async () => {
    const { port, seen } = await startCanary()
    const front: Front = await start(pathOf(name), port)
    closing.push(() => front.close())
    const gateway = await gatewayTo(front.url)
    expect(await attack(gateway, seen)).toEqual([])
  })
})
