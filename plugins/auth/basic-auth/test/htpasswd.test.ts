// Goal: `basic-auth` accepts the users of an htpasswd file. Method: hashes of Apache's htpasswd 2.4 and of OpenSSL, and a real worker.
// @module-tag slow
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import basicAuth from '../plugin.ts'
import { matchesHash } from '../crypt.ts'
import { parseHtpasswd } from '#sdk/callers/htpasswd.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'

const PASSWORD = 'pass:wörd'
const SALTED = Buffer.concat([hash('sha1', `${PASSWORD}salt`, 'buffer'), Buffer.from('salt')])
const HASHES = {
  bcrypt: '$2y$04$tdaMfDb9IpcGKD9cMCStXuQ82h124vJE/hln8zCj.0kvFWG3UHIj2',
  apr1: '$apr1$.FgqgXSe$JJmrZ0knCQ2L.dbqe8Kqi.',
  sha1: '{SHA}NMfTLf4kql4x98PMVl16orqGin0=',
  sha256: '$5$rounds=1000$CpaPqcu0fPYFg49F$c0D/G5NE9Wfnvspxyw4/.rEjyLa1.ztWxag0z.6/ti7',
  sha512:
    '$6$p0fwMHmnXOKthMxu$dczsIRUyLNKPN1lv3ngE7SQim6NAhN6bFcgLvxNeXid6ebSlEG/Nr5kRlaYcD7HhJaZ3zxi7Jsm1vzA5RgyTu1',
  salted: `{SSHA}${SALTED.toString('base64')}`,
}

const secret = (value: string): DefinitionInput => ({
  kind: 'Secret',
  name: 'users',
  spec: { value },
})
const basic = (pair: string): string =>
  `Authorization: Basic ${Buffer.from(pair).toString('base64')}`

test('each format accepts its password and no other, until the Secret changes', async () => {
  const lines = Object.entries(HASHES).map(([user, stored]) => `${user}:${stored}:comment\r\n`)
  const file = `${lines.join('')}plain:{PLAIN}open\n#off:{PLAIN}open\nbare:open\nempty:\n`
  await using gateway = await testPlugin(
    basicAuth,
    { htpasswd: { secret: 'users' } },
    { definitions: [secret(file)] },
  )
  const statuses = (pairs: readonly string[]) =>
    Promise.all(pairs.map(async (pair) => (await gateway.get(basic(pair))).status))
  const users = Object.keys(HASHES)
  const valid = [...users.map((user) => `${user}:${PASSWORD}`), 'plain:open']
  const invalid = [
    ...users.map((user) => `${user}:pass`),
    `nobody:${PASSWORD}`,
    '#off:open',
    'bare:open',
    'empty:',
  ]
  expect(await statuses(valid)).toEqual(valid.map(() => 200))
  expect(await statuses(invalid)).toEqual(invalid.map(() => 401))
  expect(gateway.target.requests.map(({ raw }) => raw).join('')).toContain(
    'X-Consumer-Credential: apr1',
  )
  gateway.apply(secret('plain:{PLAIN}other'))
  expect(await statuses(['plain:open', `apr1:${PASSWORD}`, 'plain:other'])).toEqual([401, 401, 200])
})

test('a hash that would take too long is not supported', () => {
  const file = `a:${HASHES.bcrypt.replace('$04$', () => '$15$')}\nb:${HASHES.sha256.replace('=1000', '=1000000')}`
  expect(parseHtpasswd(file)).toEqual({ hashes: new Map(), unsupported: ['a', 'b'] })
})

test('crypt agrees with OpenSSL at the lengths of its digests', needs('openssl'), () => {
  const passwords = [1, 15, 16, 17, 32, 64, 65, 200].map((length) =>
    'abcdefg'.repeat(30).slice(0, length),
  )
  for (const format of ['-1', '-apr1', '-5', '-6']) {
    const salt = ['-5', '-6'].includes(format) ? ['-salt', 'rounds=1000$a-b'] : []
    const output = execFileSync(pathOf('openssl'), ['passwd', format, ...salt, ...passwords], {
      encoding: 'utf8',
    })
    const hashes = output.trim().split('\n')
    expect(passwords.filter((password, at) => !matchesHash(hashes[at] ?? '', password))).toEqual([])
    expect(parseHtpasswd(`a:${hashes[0]}`).unsupported).toEqual([])
  }
})
