// Goal: `raftway test` works for an issuer, and for the APIs that trust it.
import { expect, test } from 'vitest'
import { expectStatus, findFailures, shop } from '#extensions/testing/test/run.ts'
import { client, CLIENT, server } from './issuer.ts'

const ISSUER = 'https://auth.example/oauth'

test('a case asks for a token, or calls with one, as a Consumer', async () => {
  const definitions = [
    server(ISSUER),
    shop({ plugins: { jwt: { issuers: [ISSUER], audiences: ['https://orders.example'] } } }),
    { kind: 'Plan', name: 'buy', spec: { access: [{ api: 'auth' }, { api: 'shop' }] } },
    { kind: 'Plan', name: 'pay', spec: { access: [{ api: 'auth' }] } },
    client({ plans: ['buy', 'pay'] }),
    { kind: 'Consumer', name: 'former', spec: { enabled: false } },
  ]
  const as = { consumer: CLIENT }
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  const token = {
    method: 'POST',
    url: `${ISSUER}/token`,
    headers,
    body: 'grant_type=client_credentials',
  }
  const requests = [
    expectStatus(200, { ...token, as }),
    expectStatus(401, token),
    expectStatus(401, { ...token, as: { consumer: 'former' } }),
    expectStatus(200, { as }, { target: { headers: { 'x-consumer-name': CLIENT } } }),
    expectStatus(403, { as: { ...as, claims: { scope: 'pay' } } }),
    expectStatus(403, { as: { consumer: 'former' } }),
  ]
  expect(await findFailures(definitions, { requests })).toBe('')
})
