// Goal: operators can use their own plugins on nodes and gateways, and a process without a needed plugin reports it.
// Method: the token exchange plugin of examples/plugins, with a login server, and a target that returns what it
// received.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ROOT } from './command.ts'
import { call, Fleet } from './processes.ts'

const PLUGINS = ['--plugins', join(ROOT, 'examples/plugins')]

let fleet: Fleet
const servers: Server[] = []

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
  for (const server of servers.splice(0)) {
    server.closeAllConnections()
    server.close()
  }
})

async function serve(
  answer: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<string> {
  const server = createServer(answer)
  servers.push(server)
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a token is exchanged at the login server, and a gateway without the plugin reports it', async () => {
  const login = await serve((request, response) => {
    let body = ''
    request.on('data', (piece: Buffer) => (body += piece.toString()))
    request.on('end', () => {
      const form = new URLSearchParams(body)
      const isGood =
        form.get('subject_token') === 'mine' &&
        request.headers.authorization === `Basic ${btoa('gw:s3cret')}`
      response.statusCode = isGood ? 200 : 400
      response.end(JSON.stringify({ access_token: `for-${form.get('audience')}`, expires_in: 60 }))
    })
  })
  const target = await serve((request, response) =>
    response.end(JSON.stringify({ authorization: request.headers.authorization })),
  )
  const sealKey = join(fleet.dir, 'seal.key')
  await writeFile(sealKey, randomBytes(32).toString('base64'), { mode: 0o600 })
  const options = [...PLUGINS, '--seal-key', sealKey]
  await fleet.form(1, options)
  const node = fleet.nodes[0]?.url ?? ''
  const secret = await call(`${node}/v1/secrets/login`, 'PUT', { spec: { value: 's3cret' } })
  expect(secret.body).toMatchObject({ kind: 'Secret' })
  const exchange = {
    url: login,
    clientId: 'gw',
    clientSecret: { secret: 'login' },
    audience: 'shop',
  }
  const spec = {
    routes: [{ path: '/' }],
    upstream: { targets: [{ url: target }] },
    plugins: { 'token-exchange': exchange },
  }
  const bad = { ...spec, plugins: { 'token-exchange': { ...exchange, audience: undefined } } }
  expect((await call(`${node}/v1/apis/shop`, 'PUT', { spec: bad })).status).toBe(422)
  expect((await call(`${node}/v1/apis/shop`, 'PUT', { spec })).status).toBe(201)

  const gateway = await fleet.gateway(options)
  const without = await fleet.gateway(['--seal-key', sealKey])
  await Promise.all([gateway.ready(), without.ready()])
  const get = (token: string) =>
    call(gateway.traffic, 'GET', undefined, { authorization: `Bearer ${token}` })
  expect((await get('mine')).body).toEqual({ authorization: 'Bearer for-shop' })
  const refused = await get('stolen')
  expect([refused.status, refused.body]).toMatchObject([
    401,
    { error: { code: 'TOKEN_NOT_SWAPPED' } },
  ])

  expect((await call(without.traffic)).status).toBe(503)
  const { body } = await call(`${without.url}/status`)
  expect(JSON.stringify(body['quarantined'])).toContain('token-exchange')
})
