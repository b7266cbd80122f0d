// Goal: the gateway's own verification accepts the tokens that the library jose accepts, and remembered signatures let no other token in.
import { createSecretKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { jwtVerify } from 'jose'
import { expect, test } from 'vitest'
import type { KeySource } from './token-sources.ts'
import { verifyToken, type TokenRules } from './verify-token.ts'
import { inputOf, newSigner, sharedToken, token } from '#test/gateway/support/tokens.ts'

const NOW = 1_800_000_000
const RULES: TokenRules = {
  algorithms: null,
  audiences: null,
  skewSeconds: 5,
  maxAgeSeconds: null,
  needsExpiry: false,
  type: null,
}
const ec = newSigner('ES256', 'a')

function sourceOf(key: KeyObject): KeySource {
  const find = () => [{ key, kid: null, algorithm: null }]
  const isShared = key.type === 'secret'
  return { issuers: null, audiences: null, isShared, find, findNewer: null, document: null }
}

function verdict(shown: string, key: KeyObject, rules = RULES, now = NOW): string {
  const verified = verifyToken(shown, [sourceOf(key)], { rules, nowMs: now * 1_000 })
  return verified instanceof Promise ? 'a promise' : verified.type
}

function verdictOfJose(shown: string, key: KeyObject, rules = RULES): Promise<string> {
  return jwtVerify(shown, key, {
    currentDate: new Date(NOW * 1_000),
    clockTolerance: rules.skewSeconds,
    requiredClaims: rules.needsExpiry ? ['exp'] : [],
    ...(rules.audiences !== null && { audience: [...rules.audiences] }),
    ...(rules.maxAgeSeconds !== null && { maxTokenAge: rules.maxAgeSeconds }),
    ...(rules.type !== null && { typ: rules.type }),
  }).then(
    () => 'good',
    (error: { readonly code?: string }) =>
      error.code === 'ERR_JWT_EXPIRED' ? 'expired' : 'invalid',
  )
}

test('headers and claims get the verdicts of jose', async () => {
  const odd = [undefined, null, '1', [], 0]
  const times = [...odd, ...[-66, -65, -6, -5, -4.5, 0, 5].map((seconds) => NOW + seconds)]
  const claims = [
    ...['iat', 'nbf', 'exp'].flatMap((name) => times.map((time) => ({ [name]: time }))),
    { nbf: NOW + 6 },
    [],
    { iat: NOW, exp: NOW - 9 },
    ...[...odd, 'a', 'A', 'ab', ['b', 'a'], [['a']], { a: 1 }].map((aud) => ({ aud })),
  ]
  const headers = [
    ...[...odd, 'at+jwt', 'Application/AT+JWT', 'text/at+jwt', ['at+jwt']].map((typ) => ({ typ })),
    ...[...odd, 'b64', ['b64'], ['x'], ['b64', 'x']].flatMap((crit) =>
      [undefined, true, false, 1].map((b64) => ({ crit, b64, x: 1 })),
    ),
  ]
  const tokens = [
    ...claims.map((each) => token(ec, each)),
    ...headers.map((each) => token(ec, {}, each)),
  ]
  const changes = [{ audiences: ['a'] }, { maxAgeSeconds: 60 }, { needsExpiry: true }]
  for (const change of [{}, ...changes, { type: 'at+jwt' }]) {
    const rules = { ...RULES, ...change }
    for (const shown of tokens)
      expect(verdict(shown, ec.publicKey, rules), `${shown} ${JSON.stringify(change)}`).toBe(
        await verdictOfJose(shown, ec.publicKey, rules),
      )
  }
})

test.each(['ES256', 'ES512', 'RS256', 'PS384', 'EdDSA', 'HS256'])(
  '%s: changed tokens get the verdicts of jose, after the original was accepted',
  async (algorithm) => {
    const secret = 'a text that both sides of it know, and nobody else'
    const signer = algorithm === 'HS256' ? null : newSigner(algorithm, 'a')
    const key = signer?.publicKey ?? createSecretKey(Buffer.from(secret))
    const valid = signer === null ? sharedToken(algorithm, secret, {}) : token(signer, {})
    const [input, signature] = [valid.replace(/\.[^.]*$/, ''), valid.replace(/^.*\./, '')]
    const changed = [
      ...['A', 'AA', 'AAAA', '=', '==', '===', '.', '+'].map((end) => valid + end),
      ...[1, 2, 4, signature.length].map((chars) => valid.slice(0, -chars)),
      `${input}.${'A'.repeat(signature.length)}`,
      ...[algorithm, 'none', 'HS1', 'HS512', 'RS384', 'toString'].map(
        (alg) => `${inputOf({ alg }, { sub: 'root' })}.${signature}`,
      ),
    ]
    expect([verdict(valid, key), verdict(valid, key)]).toEqual(['good', 'good'])
    for (const shown of [...changed, ...changed])
      expect([shown, verdict(shown, key)]).toEqual([shown, await verdictOfJose(shown, key)])
  },
)

test('a remembered signature counts only for its key, and its claims are checked each time', () => {
  const shown = token(ec, { exp: NOW + 60, aud: 'a' })
  expect([
    verdict(shown, ec.publicKey),
    verdict(shown, newSigner('ES256', 'a').publicKey),
    verdict(shown, ec.publicKey, { ...RULES, audiences: ['b'] }),
    verdict(shown, ec.publicKey, RULES, NOW + 65),
  ]).toEqual(['good', 'invalid', 'invalid', 'expired'])
})

test('an RSA key of less than 2048 bits verifies nothing', () => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 1_024 })
  expect(verdict(token({ algorithm: 'RS256', privateKey }, {}), publicKey)).toBe('invalid')
})
