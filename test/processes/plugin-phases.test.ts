// Goal: a plugin can inspect and change requests and responses in every phase, including bodies. Method: a custom
// plugin in a gateway process, between a client and a target that records what it receives.
// @module-tag slow
import { once } from 'node:events'
import {
  createServer,
  request,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http'
import { writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../kit/until.ts'
import { ROOT } from './command.ts'
import { Fleet } from './processes.ts'

let fleet: Fleet
let target: Server
let gateway: Awaited<ReturnType<Fleet['gateway']>>
/** The last request that reached the target. */
let reached: { readonly headers: IncomingMessage['headers']; readonly body: string } | null = null

const PATHS = {
  '/streamed/': { request: 'streamed', response: 'streamed' },
  '/whole/': { request: 'whole', response: 'whole' },
  '/refused/': { request: 'refused', response: 'streamed' },
  '/unsaid/': { request: 'streamed', response: 'refused' },
  ...Object.fromEntries(
    [
      'request',
      'requestHead',
      'requestBody',
      'respond',
      'response',
      'responseBody',
      'done',
      'timer',
      'promise',
      'null',
    ].map((phase) => [`/${phase}/`, { request: 'streamed', response: 'streamed', throws: phase }]),
  ),
}

beforeAll(async () => {
  target = createServer((incoming, response) => {
    void answer(incoming, response)
  }).listen(0, '127.0.0.1')
  await once(target, 'listening')
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`
  fleet = new Fleet()
  const routes = Object.entries(PATHS).map(([path, options]) => ({
    path,
    plugins: { 'every-phase': options },
  }))
  const file = join(fleet.dir, 'definitions.json')
  const spec = { routes: [...routes, { path: '/plain/' }], upstream: { targets: [{ url }] } }
  await writeFile(file, JSON.stringify({ kind: 'Api', name: 'a', spec }))
  gateway = await fleet.gateway([
    '--definitions',
    file,
    '--plugins',
    join(ROOT, 'test/processes/custom-plugins/phases'),
  ])
  await gateway.ready()
})

afterAll(async () => {
  await fleet.close()
  target.closeAllConnections()
  target.close()
})

async function answer(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
  reached = { headers: incoming.headers, body: await text(incoming) }
  response.setHeader('Server', 'target')
  response.end(incoming.url?.endsWith('/large') === true ? 'x'.repeat(200_000) : 'hello')
}

async function post(
  path: string,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ status: number; headers: IncomingMessage['headers']; body: string }> {
  reached = null
  const sent = request(`${gateway.traffic}${path}`, { method: 'POST', headers })
  sent.end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return { status: response.statusCode ?? 0, headers: response.headers, body: await text(response) }
}

/** Waits for a log line. Workers send theirs to the logging process a moment later. */
async function says(pattern: RegExp): Promise<void> {
  await eventually(`the log has ${pattern}`, () =>
    Promise.resolve(pattern.test(gateway.output) || null),
  )
}

test('streamed bodies can be changed, and lose their Content-Length', async () => {
  const response = await post('/streamed/a', 'please', { 'x-said': 'so' })
  expect(reached).toMatchObject({
    headers: { 'transfer-encoding': 'chunked', 'x-told': 'so' },
    body: 'PLEASE!',
  })
  expect(reached?.headers).not.toHaveProperty('x-said')
  expect(response).toMatchObject({
    status: 200,
    headers: { 'x-status': '200', 'transfer-encoding': 'chunked' },
    body: 'HELLO!',
  })
  expect(response.headers).not.toHaveProperty('server')
})

test('bodies that a plugin needs whole are buffered, and get a new Content-Length', async () => {
  const response = await post('/whole/a', 'please', { expect: '100-continue' })
  expect(reached).toMatchObject({ headers: { 'content-length': '7' }, body: 'PLEASE.' })
  expect(response).toMatchObject({ headers: { 'content-length': '6' }, body: 'HELLO.' })
})

test('a request body beyond the limit of a plugin is refused before the target is called', async () => {
  const response = await post('/whole/a', 'x'.repeat(200_000))
  expect(response.status).toBe(413)
  expect(reached).toBeNull()
})

test('a response body beyond the limit of a plugin gives 502', async () => {
  expect((await post('/whole/large', 'a')).status).toBe(502)
})

test('a plugin can refuse with its own error in each phase', async () => {
  const early = await post('/streamed/a', 'a', { 'x-rude': 'yes' })
  const body = '{"error":{"code":"TOO_RUDE","message":"say please"}}\n'
  expect(early).toMatchObject({ status: 422, headers: { 'x-status': '422' }, body })
  expect(await post('/refused/a', 'a')).toMatchObject({ status: 422, body })
  expect(await post('/whole/a', 'a', { 'x-rude': 'last' })).toMatchObject({ status: 422, body })
  expect(reached).toBeNull()
  expect(await post('/unsaid/a', 'a')).toMatchObject({ status: 422, body })
  expect(reached).not.toBeNull()
})

test.each([
  ['request', 500],
  ['requestHead', 500],
  ['requestBody', 500],
  ['respond', 500],
  ['timer', 500],
  ['promise', 500],
  ['response', 500],
  ['responseBody', 500],
  ['done', 200],
])('a plugin that throws in %s ends only one request, and is logged', async (phase, outcome) => {
  const status = await post(`/${phase}/a`, 'a').then(
    (response) => response.status,
    () => 'cut',
  )
  expect(status).toBe(outcome)
  await says(new RegExp(`"plugin":"every-phase","phase":"\\w+","reason":"by a plugin in ${phase}"`))
  expect(await post('/plain/a', 'a')).toMatchObject({ status: 200, body: 'hello' })
})

test('a phase that returns something unexpected fails its request', async () => {
  expect((await post('/null/a', 'a')).status).toBe(500)
  await says(/the phase must not return null/)
})

test('a plugin is called at the end of each request', async () => {
  expect((await post('/streamed/a', 'a')).status).toBe(200)
  await says(/"status":200.*a request is done/)
})
