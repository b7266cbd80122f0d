// Goal: revoking a password or a token ends its open streams and tunnels.
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import { argon2Sync } from 'node:crypto'
import { test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { consumer, T0, withKey } from '../gateway/support/plugin-bench.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { newSigner, token } from '../gateway/support/tokens.ts'
import {
  KEY,
  KEY_FIELD,
  EVE,
  type Case,
  expectStreamsToEnd,
} from '../gateway/request/revocation-stage.ts'

const signer = newSigner('ES256', 'k')

const pem = signer.publicKey.export({ type: 'spki', format: 'pem' })

const claims = { sub: 'eve', jti: 'token-1', exp: T0 / 1_000 + 600 }

const TOKEN_FIELD = `Authorization: Bearer ${token(signer, claims)}\r\n`

function jwt(revoked: readonly string[] = []): PluginSet['jwt'] {
  return { keys: [{ pem }], consumer: {}, revoked: [...revoked] }
}

function withPassword(password: string): DefinitionInput {
  const nonce = Buffer.alloc(16)
  const costs = { parallelism: 1, tagLength: 32, memory: 64, passes: 1 }
  const tag = argon2Sync('argon2id', { message: password, nonce, ...costs })
  const [salt, text] = [nonce, tag].map((bytes) => bytes.toString('base64').replaceAll('=', ''))
  const hash = `$argon2id$v=19$m=64,t=1,p=1$${salt}$${text}`
  return consumer('eve', { credentials: { basic: [{ username: 'eve', hash }] } })
}

const SUBJECT = { credentials: { subjects: [{ subject: 'eve' }] } }

test.each<Case>([
  {
    what: 'a password that is changed',
    plugins: { 'basic-auth': {} },
    eve: withPassword('old'),
    fields: `Authorization: Basic ${Buffer.from('eve:old').toString('base64')}\r\n`,
    takeBack: ({ gateway }) => gateway.adopt(withPassword('new')),
  },
  {
    what: 'a token that is revoked',
    plugins: { jwt: jwt() },
    eve: consumer('eve', SUBJECT),
    fields: TOKEN_FIELD,
    takeBack: ({ gateway, url }) => {
      gateway.adopt(api('a', '/', targets(url), { plugins: { jwt: jwt(['token-1']) } }))
    },
  },
  {
    what: 'a subject of tokens that is taken from its Consumer',
    plugins: { jwt: jwt() },
    eve: consumer('eve', SUBJECT),
    fields: TOKEN_FIELD,
    takeBack: ({ gateway }) => gateway.adopt(consumer('eve')),
  },
  {
    what: 'the second of two credentials that are needed',
    plugins: { 'key-auth': {}, jwt: jwt(), authentication: { require: 'all' } },
    eve: consumer('eve', { credentials: { ...withKey(KEY).credentials, ...SUBJECT.credentials } }),
    fields: KEY_FIELD + TOKEN_FIELD,
    takeBack: ({ gateway }) => gateway.adopt(EVE),
  },
])('$what ends the streams of the credential, and no others', expectStreamsToEnd)
