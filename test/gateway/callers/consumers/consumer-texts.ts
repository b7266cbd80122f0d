import { canonical } from '#shared/text/canonical-json.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'

/** Credentials of a test Consumer, as texts. */
export type Shows = {
  readonly keys?: readonly string[]
  readonly usernames?: readonly string[]
  readonly subjects?: readonly string[]
  /** HMAC secrets, as in definitions. */
  readonly secrets?: readonly unknown[]
}

/** Returns a fake hash for a test key. */
export function hashOf(key: string): string {
  return hashApiKey(key)
}

/** Returns the text of a Consumer as nodes write it. */
export function consumerText(name: string, shows: Shows = {}, revision = 1): string {
  const { keys = [], usernames = [], subjects = [], secrets = [] } = shows
  const credentials: Record<string, unknown> = {
    keys: keys.map((key, at) => ({
      name: `key-${at}`,
      hash: hashOf(key),
      prefix: 'rwk_abcd',
      lastFour: 'wxyz',
      createdAt: '2026-12-18T15:01:30.123Z',
    })),
  }
  if (usernames.length > 0) {
    const hash = '$argon2id$v=19$m=8,t=1,p=1$YQ$YQ'
    credentials['basic'] = usernames.map((username) => ({ username, hash }))
  }
  if (secrets.length > 0) {
    credentials['hmac'] = secrets.map((secret, at) => ({ keyId: `${name}-${at}`, secret }))
  }
  if (subjects.length > 0) {
    const issuer = 'https://issuer.test'
    credentials['subjects'] = subjects.map((subject) => ({ issuer, subject }))
  }
  const spec = canonical({ plans: ['gold'], credentials })
  return JSON.stringify({ kind: 'Consumer', name, spec, revision, createdRevision: 1 })
}
