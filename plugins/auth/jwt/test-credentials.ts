import { generateKeyPairSync, sign } from 'node:crypto'
import type { TestCredentials } from 'raftway/testing'
import { createTokenSigner, findOwnIssuers, listTokenPlans } from '../tokens/own-tokens.ts'
import { addTestKey, addTestSubject, createTestClaims } from '../tokens/test-tokens.ts'
import type { JwtOptions } from './options.ts'

type KeySpec = NonNullable<JwtOptions['keys']>[number]

const ALGORITHM = 'Ed25519'
const KEY_ID = 'raftway-test'
const { privateKey, publicKey } = generateKeyPairSync('ed25519')
const jwk = { ...publicKey.export({ format: 'jwk' }), kid: KEY_ID }

/** Signs a token with a key of this process. Each key of the options gets a copy with that key, for the same issuer and audiences. */
export const testCredentials: TestCredentials<JwtOptions> = {
  trust(options) {
    const keys = listKeys(options)
    const copies = keys.map(({ issuer, audiences, claims, consumer }) => ({
      jwk,
      issuer,
      audiences,
      claims,
      consumer,
    }))
    const algorithms = options.algorithms && {
      algorithms: [...options.algorithms, ALGORITHM] as JwtOptions['algorithms'],
    }
    return { ...options, ...algorithms, keys: [...copies, ...keys] }
  },
  authenticate(request, options) {
    const { consumer, claims: given } = request.caller
    const keys = listKeys(options).filter(({ issuer }) => (given?.['iss'] ?? issuer) === issuer)
    const key =
      keys.find((each) => each.consumer === consumer?.name) ??
      keys.find((each) => each.consumer === undefined)
    const iss = key?.issuer ?? options.issuers?.[0]
    const [aud] = key?.audiences ?? options.audiences ?? []
    const signOwn = iss === undefined ? null : createTokenSigner(iss, request.services)
    if (signOwn !== null) {
      const apiKey = addTestKey(request)
      if (apiKey === null) return false
      const api = findOwnIssuers(request.services)?.find(iss ?? '')?.api
      const plans = listTokenPlans(apiKey, api, request.services)
      const scopes = plans.map(({ scope }) => scope)
      const grant = { audiences: aud === undefined ? [] : [aud], lifetimeSeconds: 60, scopes }
      request.addToken(signOwn({ ...grant, key: apiKey, claims: given }), options)
      return true
    }
    const claims = { ...key?.claims, ...createTestClaims(request, { ...options, iss, aud }) }
    const input = [{ alg: ALGORITHM, kid: KEY_ID, typ: options.type }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    const signature = sign(null, Buffer.from(input), privateKey).toString('base64url')
    addTestSubject(request)
    request.addToken(`${input}.${signature}`, options)
    return true
  },
}

function listKeys({ keys, issuers = [] }: JwtOptions): readonly KeySpec[] {
  return keys ?? issuers.map((issuer) => ({ issuer }))
}
