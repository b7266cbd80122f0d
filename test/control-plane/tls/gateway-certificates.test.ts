// Goal: a gateway certificate is valid as long as its token, and only for its own name.
import { generateKeyPairSync } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { request as httpsRequest } from 'node:https'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { GATEWAY_CALLS } from '../api/rights-table.ts'
import { until } from '../../kit/until.ts'
import { aToken, call, tlsCluster, type Answer } from './client.ts'
import type { TestNode } from '../../nodes/node.ts'

const nodes = tlsCluster()
let node: TestNode
let admin = ''
let ca = ''

beforeAll(async () => {
  const announceToken = (text: string): void => {
    admin = text
  }
  node = await nodes.start('n1', { auth: 'on', announceToken })
  await node.server.formed
  ca = await readFile(join(node.dataDir, 'tls/authority.crt'), 'utf8')
  // The token is announced shortly before it becomes valid.
  await until('the first token is good', async () => {
    return admin !== '' && (await asAdmin('GET /v1/tokens')).status === 200
  })
})
afterAll(() => nodes.close())

type Pair = { readonly key: string; readonly cert: string }
type Made = { readonly name: string; readonly text: string; readonly spec: Record<string, unknown> }

function as(caller: { readonly pair?: Pair; readonly token?: string }) {
  return (line: string, body?: unknown): Promise<Answer> => {
    const [method = '', path = ''] = line.split(' ')
    return call(node.server.apiUrl + path, { ca, method, body, ...caller })
  }
}

function asAdmin(line: string, body?: unknown): Promise<Answer> {
  return as({ token: admin })(line, body)
}

async function gatewayToken(spec: Readonly<Record<string, unknown>> = {}): Promise<Made> {
  const made = aToken('j', { role: 'gateway', ...spec }, node.server.fingerprint ?? '')
  const answer = await asAdmin(`PUT /v1/tokens/${made.name}`, { spec: made.spec })
  expect(answer).toMatchObject({ status: 201 })
  return made
}

/** Requests a certificate for a new key, with a token or an older certificate. */
async function enrol(
  name: string,
  by: { readonly pair?: Pair; readonly token?: string },
): Promise<Answer & { readonly pair: Pair }> {
  const keys = generateKeyPairSync('ed25519')
  const asked = { role: 'gateway' as const, name, nodeId: null, hosts: [] }
  const answer = await as(by)('POST /v1/enrolments', signEnrolment(asked, keys))
  const key = keys.privateKey.export({ type: 'pkcs8', format: 'pem' })
  return { ...answer, pair: { key, cert: String(answer.body['certificate']) } }
}

/** A gateway's watch. `ended` resolves when the node ends it. */
async function openWatch(name: string, pair: Pair): Promise<{ readonly ended: Promise<void> }> {
  const ended = Promise.withResolvers<void>()
  const url = `${node.server.apiUrl}/v1/watch?gateway=${name}`
  const status = await new Promise<number>((resolve, reject) => {
    const request = httpsRequest(url, { ca, agent: false, ...pair }, (response) => {
      response.on('error', () => {})
      response.once('close', ended.resolve)
      response.resume()
      resolve(response.statusCode ?? 0)
    })
    request.on('error', reject)
    request.end()
  })
  expect(status).toBe(200)
  return { ended: ended.promise }
}

const follows = async (name: string, pair: Pair): Promise<number> =>
  (await as({ pair })(`HEAD /v1/watch?gateway=${name}`)).status

describe('a certificate ends with its token', () => {
  const ends = {
    revoked: ({ name }: Made) => asAdmin(`PUT /v1/revocations/${name}`, { spec: { token: name } }),
    deleted: ({ name }: Made) => asAdmin(`DELETE /v1/tokens/${name}`),
    replaced: ({ name }: Made) =>
      asAdmin(`PUT /v1/tokens/${name}`, { spec: aToken('j', { role: 'gateway' }, '').spec }),
    'made for others': ({ name, spec }: Made) =>
      asAdmin(`PUT /v1/tokens/${name}`, { spec: { ...spec, names: ['other-*'] } }),
  }
  test.each(Object.entries(ends))(
    '%s: its watch ends, with or without renewal',
    async (what, end) => {
      const token = await gatewayToken()
      const name = `gw-${token.name}`
      const first = await enrol(name, { token: token.text })
      expect(first.status).toBe(201)
      const renewed = await enrol(name, { pair: first.pair })
      expect(renewed.status).toBe(201)
      const watches = await Promise.all([first, renewed].map(({ pair }) => openWatch(name, pair)))
      expect((await end(token)).status).toBeLessThan(300)
      await Promise.all(watches.map(({ ended }) => ended))
      for (const { pair } of [first, renewed]) {
        const refused = await enrol(name, { pair })
        expect(refused.status).toBe(401)
        expect(refused.body['detail']).toContain(
          what === 'made for others'
            ? 'now restricted to other names'
            : `token ${token.name} was ${what}`,
        )
      }
    },
  )

  test('but not when the token has only expired', async () => {
    const expiresAt = new Date(Date.now() + 1_000).toISOString()
    const token = await gatewayToken({ expiresAt })
    const { pair } = await enrol('gw-expiring', { token: token.text })
    await until('nobody else comes in', async () => {
      return (await enrol('gw-expiring', { token: token.text })).status === 401
    })
    expect(await follows('gw-expiring', pair)).toBe(200)
    expect((await enrol('gw-expiring', { pair })).status).toBe(201)
  })
})

test.each(GATEWAY_CALLS)('%s: a certificate is valid only for its own name', async (line) => {
  const { name, text } = await gatewayToken({ names: ['gw-own', 'gw-other'] })
  const { pair } = await enrol('gw-own', { token: text })
  // Frees the name for the next test.
  onTestFinished(async () => void (await asAdmin(`DELETE /v1/tokens/${name}`)))
  // An accepted watch would never end.
  const asked = line.replace('GET', 'HEAD')
  const own = await as({ pair })(asked.replace('{name}', 'gw-own'))
  expect([401, 403]).not.toContain(own.status)
  const other = await as({ pair })(asked.replace('{name}', 'gw-other'))
  expect(other.status).toBe(403)
  if (asked !== line) return
  expect(other.body).toMatchObject({ code: 'FORBIDDEN' })
  expect(other.body['detail']).toContain('is for the gateway gw-own, which may not act as gw-other')
})

test('only the certificate of a gateway can transfer its name to another token', async () => {
  const [first, second, third] = [await gatewayToken(), await gatewayToken(), await gatewayToken()]
  const old = await enrol('gw-moving', { token: first.text })
  const neighbour = await enrol('gw-neighbour', { token: third.text })
  expect((await enrol('gw-moving', { token: second.text })).status).toBe(403)
  expect((await enrol('gw-moving', { token: second.text, pair: neighbour.pair })).status).toBe(403)
  const moved = await enrol('gw-moving', { token: second.text, pair: old.pair })
  expect([await follows('gw-moving', moved.pair), await follows('gw-moving', old.pair)]).toEqual([
    200, 403,
  ])
  expect((await enrol('gw-moving', { token: first.text, pair: old.pair })).status).toBe(403)
})
