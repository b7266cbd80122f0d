// Goal: access records name the client, and a gateway without the keys of an issuer neither issues nor fetches.
import { api, consumer, testGateway, targets, withKey } from 'raftway/testing'
import { expect, test } from 'vitest'
import { createTestKeys } from '../key-sets.ts'

test('records name the Consumer, and nothing replaces missing keys', async () => {
  await using gateway = await testGateway({
    definitions: [consumer('ada', { ...withKey('secret'), plans: ['partner'] })],
  })
  const issuer = gateway.target.url
  gateway.configure({ jwt: { issuers: [issuer] } })
  const plugins = { 'oauth-server': { issuer, audiences: ['shop'] } }
  const auth = api('auth', '/oauth/', targets(issuer), { plugins })
  gateway.apply({ kind: 'Plan', name: 'partner', spec: { access: [{ api: 'auth' }] } })
  gateway.apply(auth, ...createTestKeys([auth]))
  const form = { grant_type: 'client_credentials', client_id: 'ada', client_secret: 'secret' }
  const request = () =>
    gateway.fetch('/oauth/token', { method: 'POST', body: new URLSearchParams(form) })
  const { access_token: token } = (await (await request()).json()) as { access_token: string }
  for (const kind of ['TokenIssuer', 'SigningKeySet'] as const) gateway.delete(kind, 'auth')
  await gateway.get(`Authorization: Bearer ${token}`)
  expect(await (await request()).json()).toMatchObject({ error: 'temporarily_unavailable' })
  await expect
    .poll(() => gateway.records())
    .toMatchObject([
      { status: 200, consumer: 'ada', credential: 'main' },
      { status: 401, reason: expect.stringContaining('its revocation cannot be checked') },
      { status: 503, code: 'OAUTH_KEYS_UNAVAILABLE' },
    ])
  expect(gateway.target.requests).toEqual([])
})
