// Goal: a Certificate that would break handshakes is refused when it is written, and a doubtful one gets a warning.
// Method: commands and API calls against a real node.
// @module-tag slow
import { X509Certificate } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { withRevision } from '#shared/definitions/parse.ts'
import { clientRuleIssues } from '#shared/routing/client-rules.ts'
import { call } from '../conformance/api-client.ts'
import { TestAuthority, type Pair } from '../gateway/support/test-authority.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { tryPut } from '../kit/put.ts'
import { CommandBench } from './command-bench.ts'
import type { Ran } from './terminal.ts'

let node: CommandBench
let authority: TestAuthority
let pair: Pair

beforeAll(async () => {
  node = await CommandBench.open(SEAL_KEYS)
  authority = await TestAuthority.make('shop')
  pair = await authority.issue(['shop.example'])
})
afterAll(() => node.close())

function apply(spec: object, kind = 'Certificate'): Promise<Ran> {
  return node.run('apply -f -', { stdin: JSON.stringify({ kind, name: 'shop', spec }) })
}

/** The PEM text without its third line. */
function damaged(pem: string): string {
  return pem.split('\n').toSpliced(2, 1).join('\n')
}

async function issuesOf(spec: object): Promise<unknown> {
  const { status, body } = await call(node.url, 'PUT /v1/certificates/shop', { json: { spec } })
  expect(status).toBeGreaterThanOrEqual(400)
  return body.issues
}

test('a chain with a damaged or truncated certificate is refused', async () => {
  for (const rest of [damaged(authority.pem), authority.pem.slice(0, 200)]) {
    expect(await issuesOf({ ...pair, certificate: pair.certificate + rest })).toEqual([
      { path: 'spec.certificate', message: expect.stringContaining('certificate 2 of 2') },
    ])
  }
})

test('a key that TLS does not accept is refused', async () => {
  expect(await issuesOf(await authority.issue(['shop.example'], 1, 1_024))).toEqual([
    { path: 'spec.certificate', message: expect.stringContaining('key too small') },
  ])
})

test('a damaged certificate among the authorities of clients or targets is refused', async () => {
  const authorities = authority.pem + damaged(authority.pem)
  expect(await issuesOf({ ...pair, clients: { mode: 'require', authorities } })).toEqual([
    { path: 'spec.clients.authorities', message: expect.stringContaining('certificate 2 of 2') },
  ])
  const upstream = { targets: [{ url: 'https://shop.example' }], tls: { ca: authorities } }
  const { exit, said } = await apply(upstream, 'Upstream')
  expect([exit, said]).toEqual([8, expect.stringMatching(/tls\.ca: .*certificate 2 of 2/)])
})

test('the table shows the hosts in a Certificate, and its expiry', async () => {
  await apply({ certificate: pair.certificate, key: pair.key })
  const day = new X509Certificate(pair.certificate).validToDate.toISOString().slice(0, 10)
  expect((await node.run('get certificates')).out).toMatch(
    new RegExp(`^shop +shop.example +${day} \\((in|within) `, 'm'),
  )
  await node.empty()
})

test('Certificates for one host must have the same `clients`', async () => {
  const path = 'PUT /v1/certificates/strict'
  const strict = {
    ...pair,
    hosts: ['both.example'],
    clients: { mode: 'require', authorities: authority.pem },
  }
  expect((await call(node.url, path, { json: { spec: strict } })).status).toBe(201)
  expect(await issuesOf({ ...pair, hosts: ['BOTH.example'] })).toEqual([
    {
      path: 'spec.clients',
      message: expect.stringContaining('"strict", which also serves both.example'),
    },
  ])
  // The only Certificate of a host may change them.
  const lenient = { ...strict, clients: undefined }
  expect((await call(node.url, path, { json: { spec: lenient } })).status).toBe(200)
})

test('a new certificate that does not match the stored key is refused', async () => {
  expect((await apply(pair)).exit).toBe(0)
  const { spec } = (await call(node.url, 'GET /v1/certificates/shop')).body
  const { certificate } = await authority.issue(['shop.example'])
  expect(await issuesOf({ ...spec, certificate })).toEqual([
    { path: 'spec.key', message: expect.stringContaining('private key of the certificate') },
  ])
})

test('a certificate that clients would reject is accepted with a warning', async () => {
  // Replacing a valid one would need a confirmation.
  await call(node.url, 'DELETE /v1/certificates/shop')
  const stranger = await TestAuthority.make('shop')
  const cases = [
    [await authority.issue(['shop.example'], -0.5), 'expired'],
    [await authority.issue([]), 'covers no host'],
    [{ ...pair, hosts: ['shop.example', 'bank.example'] }, 'does not cover bank.example'],
    [{ ...pair, certificate: pair.certificate + stranger.pem }, 'not signed by'],
  ] as const
  for (const [spec, warning] of cases) {
    const { exit, said } = await apply(spec)
    expect([exit, said]).toEqual([0, expect.stringContaining(warning)])
  }
  const wildcard = await authority.issue(['*.shop.example'])
  const certificate = wildcard.certificate + authority.pem
  const hosts = ['*.shop.example', 'WWW.shop.example']
  expect((await apply({ ...wildcard, certificate, hosts })).said).not.toContain('note:')
})

test('a Certificate for one name cannot turn off the client certificates that a wildcard requires', async () => {
  const putCertificate = async (name: string, host: string, more: object = {}) =>
    tryPut(node.url, `certificates/${name}`, { ...(await authority.issue([host])), ...more })
  const clients = { mode: 'require', authorities: authority.pem }
  expect((await putCertificate('wildcard', '*.closed.example', { clients })).status).toBe(201)
  expect((await putCertificate('open', 'a.closed.example')).body.issues).toEqual([
    { path: 'spec.clients', message: expect.stringContaining('"wildcard"') },
  ])
  expect((await putCertificate('closed', 'a.closed.example', { clients })).status).toBe(201)
  expect(
    (await putCertificate('wildcard', '*.closed.example', { clients, hosts: ['b.closed.example'] }))
      .status,
  ).toBe(200)
  expect((await putCertificate('open', 'c.closed.example')).status).toBe(201)
})

test('a conflict between stored Certificates does not block the write of another one', async () => {
  const certificate = async (name: string, host: string, more: object = {}) => {
    const spec = { ...(await authority.issue([host])), ...more }
    return withRevision({ kind: 'Certificate', name, spec }, { revision: 1, createdRevision: 1 })
  }
  const clients = { mode: 'require', authorities: authority.pem }
  const stored = [
    await certificate('a', 'a.example', { clients }),
    await certificate('b', 'a.example'),
  ]
  expect(clientRuleIssues(stored)).toHaveLength(1)
  expect(clientRuleIssues([await certificate('c', 'c.example')], stored)).toEqual([])
})
