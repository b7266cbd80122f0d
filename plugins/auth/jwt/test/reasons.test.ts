// Goal: the record of a refused token says which check failed.
import { describe, expect, test } from 'vitest'
import { pluginBench, T0 } from '#test/gateway/support/plugin-bench.ts'
import { deadUrl } from '#test/gateway/support/target.ts'
import { newSigner, token } from '#test/gateway/support/tokens.ts'
import { SECRET, reasonOf } from '#test/gateway/request/read-reason.ts'

describe('tokens', () => {
  const [signer, impostor, stranger] = [
    newSigner('ES256', 'a'),
    newSigner('ES256', 'a'),
    newSigner('ES256', 'b'),
  ]
  const now = T0 / 1_000
  const claims = { iss: 'https://id.example', aud: 'shop', exp: now + 600, sub: SECRET }
  const rules = { issuers: [claims.iss], audiences: ['shop'] }
  const bearer = (text: string): string => `Authorization: Bearer ${text}`

  test('a refused JWT says which check failed', async () => {
    const bench = await pluginBench({ jwt: { ...rules, keys: [{ jwk: { ...signer.jwk } }] } })
    const tokens = [
      token(signer, { ...claims, aud: 'bank' }),
      token(signer, { ...claims, iss: 'https://other.example' }),
      token(stranger, claims),
      token(impostor, claims),
      token(signer, { ...claims, exp: now - 3_600 }),
      token(signer, { ...claims, nbf: now + 3_600 }),
      token(signer, { ...claims, iat: now + 3_600 }),
      token(signer, { ...claims, exp: undefined }),
      SECRET,
    ]
    const reasons = []
    for (const each of tokens) reasons.push(await reasonOf(bench, bearer(each)))
    expect(reasons).toEqual([
      'the audience of the token is "bank", not "shop"',
      'the issuer of the token is "https://other.example", not "https://id.example"',
      'the issuer has no key with the id "b" for the algorithm "ES256"',
      'the signature does not match any key of the issuer',
      'the token expired at 2025-12-31T23:00:00.000Z',
      'the token is not valid before 2026-01-01T01:00:00.000Z',
      'the token was issued in the future, at 2026-01-01T01:00:00.000Z: check the clocks',
      'the token has no claim exp',
      'the token is not a signed JWT, or is too long',
    ])
  })

  test('an issuer that cannot be reached is in the record and in the log', async () => {
    const url = `${await deadUrl()}/keys`
    const bench = await pluginBench({ jwt: { ...rules, keys: [{ jwks: `${url}?a=${SECRET}` }] } })
    expect(await reasonOf(bench, bearer(token(signer, claims)))).toContain(
      `the keys cannot be fetched from ${url}: the connection was refused`,
    )
    expect(bench.worker.warnings).toMatchObject([{ reason: expect.stringContaining('refused') }])
  })
})
