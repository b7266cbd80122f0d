/**
 * Goal: clients authenticate by user name and password. Passwords are verified off the event loop, a few at a time, and results are
 * cached. Method: real argon2id with its minimum of memory, and a worker with a real socket.
 */
import { argon2Sync } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { consumer, formatRequest, testPlugin } from 'raftway/testing'
import { TeamConsumers } from '#gateway/callers/consumers/team-consumers.ts'
import plugin from '../plugin.ts'
import { parseArgon2Hash } from '#shared/definitions/consumers/argon2-hash.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { consumerSpecSchema } from '#shared/definitions/consumers/consumer.ts'
import type { Consumers } from '#gateway/callers/consumers/consumers.ts'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import { basicAuth } from '../setup.ts'
import { PASSWORDS_AT_ONCE_MAX, PASSWORDS_WAITING_MAX, Passwords } from '../passwords.ts'
import type { Lockout } from '#gateway/request/phases/plugin.ts'
import { errorReply } from '#gateway/http/reply.ts'
import { RequestContext } from '#gateway/request/context.ts'
import { OneConsumerStore } from '#test/gateway/support/one-consumer-store.ts'
import type { HttpExchange } from '#gateway/http/exchange.ts'

function hashed(password: string, { memory = 64, passes = 1 } = {}): string {
  const nonce = Buffer.from('0123456789abcdef')
  const tag = argon2Sync('argon2id', {
    message: password,
    nonce,
    parallelism: 1,
    tagLength: 32,
    memory,
    passes,
  })
  const base64 = (bytes: Buffer): string => bytes.toString('base64').replaceAll('=', '')
  return `$argon2id$v=19$m=${memory},t=${passes},p=1$${base64(nonce)}$${base64(tag)}`
}

function user(name: string, username: string, password: string): DefinitionInput {
  return consumer(name, { credentials: { basic: [{ username, hash: hashed(password) }] } })
}

function basic(username: string, password: string): string {
  return `Authorization: Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`
}

test("a valid password passes, and the target gets the Consumer's name", async () => {
  await using gateway = await testPlugin(
    plugin,
    {},
    { definitions: [user('ada', 'Ada L.', 'pass:wörd')] },
  )
  const answer = await gateway.get(basic('Ada L.', 'pass:wörd'), 'X-Consumer-Name: root')
  expect(answer.status).toBe(200)
  expect(formatRequest(gateway.target.requests[0])).toBe(`GET / HTTP/1.1
Host: shop.example
X-Forwarded-For: 127.0.0.1
X-Real-IP: 127.0.0.1
X-Forwarded-Proto: http
X-Forwarded-Host: shop.example
X-Forwarded-Port: *
X-Request-Id: *
Via: 1.1 raftway
X-Consumer-Name: ada
X-Consumer-Credential: Ada L.

`)
})

test.each([
  ['another password', basic('ada', 'Pass'), 'CREDENTIALS_INVALID'],
  ['no password', basic('ada', ''), 'CREDENTIALS_INVALID'],
  ['another user', basic('bob', 'pass'), 'CREDENTIALS_INVALID'],
  ['a user in another case', basic('Ada', 'pass'), 'CREDENTIALS_INVALID'],
  [
    'no colon',
    `Authorization: Basic ${Buffer.from('ada').toString('base64')}`,
    'CREDENTIALS_INVALID',
  ],
  ['no base64', 'Authorization: Basic %%%', 'CREDENTIALS_INVALID'],
  ['no user', 'Authorization: Basic', 'CREDENTIALS_INVALID'],
  ['another scheme', 'Authorization: Bearer x', 'CREDENTIALS_MISSING'],
  ['nothing', 'X-None: 1', 'CREDENTIALS_MISSING'],
])('%s is rejected with the challenge of the route', async (_what, field, code) => {
  await using gateway = await testPlugin(
    plugin,
    { realm: 'shop' },
    { definitions: [user('ada', 'ada', 'pass')] },
  )
  const answer = await gateway.get(field)
  expect([answer.status, answer.code]).toEqual([401, code])
  expect(answer.head).toContain('WWW-Authenticate: Basic realm="shop", charset="UTF-8"')
  expect(gateway.target.requests).toEqual([])
})

test('the scheme is case-insensitive, and `keep` forwards the header', async () => {
  await using gateway = await testPlugin(
    plugin,
    { keep: true },
    { definitions: [user('ada', 'ada', 'pass')] },
  )
  const field = basic('ada', 'pass').replace('Basic ', 'bAsIc  ')
  expect((await gateway.get(field)).status).toBe(200)
  expect(gateway.target.requests[0]?.raw).toContain(field)
})

test('a valid password is cached until its Consumer changes', async () => {
  await using gateway = await testPlugin(plugin, {}, { definitions: [user('ada', 'ada', 'pass')] })
  const statuses = async (...passwords: string[]): Promise<number[]> => {
    const answers = await Promise.all(passwords.map((each) => gateway.get(basic('ada', each))))
    return answers.map(({ status }) => status)
  }
  expect(await statuses('pass', 'pass', 'wrong', 'pass')).toEqual([200, 200, 401, 200])
  gateway.apply(user('ada', 'ada', 'other'))
  expect(await statuses('pass', 'other')).toEqual([401, 200])
  gateway.apply(user('ada', 'eve', 'other'))
  expect(await statuses('other')).toEqual([401])
  gateway.delete('Consumer', 'ada')
  expect((await gateway.get(basic('eve', 'other'))).status).toBe(401)
})

describe('a comparison', () => {
  const HELD = errorReply('TOO_MANY_ATTEMPTS')

  /** Calls the plugin directly: a promise shows that a password was verified. */
  function asking(consumers: Consumers) {
    const { authenticate } = basicAuth(
      {},
      { consumers: new TeamConsumers(consumers, 'default'), secrets: new Secrets([]) },
    )
    return (password: string, lockout: Lockout = () => null) => {
      const exchange = { header: () => basic('ada', password).slice('Authorization: '.length) }
      return authenticate(new RequestContext(exchange as unknown as HttpExchange, 0), lockout)
    }
  }

  function adopt(consumerStore: OneConsumerStore, ...definitions: DefinitionInput[]): void {
    const texts = definitions.map((each) => withRevision(each, { revision: 1, createdRevision: 1 }))
    consumerStore.adopt(
      texts.map((each) => JSON.stringify(each)),
      [],
    )
  }

  test('runs once, whatever happens to other Consumers', async () => {
    const consumerStore = new OneConsumerStore()
    adopt(consumerStore, user('ada', 'ada', 'pass'))
    const ask = asking(consumerStore.consumers)
    const first = ask('pass')
    expect(first).toBeInstanceOf(Promise)
    expect(await first).toMatchObject({ credential: 'ada' })
    expect(ask('pass')).toMatchObject({ credential: 'ada' })
    adopt(consumerStore, user('bob', 'bob', 'pass'))
    expect(ask('pass')).toMatchObject({ credential: 'ada' })
    adopt(consumerStore, user('ada', 'ada', 'other'))
    const changed = ask('pass')
    expect(changed).toBeInstanceOf(Promise)
    expect(await changed).toMatchObject({ code: 'CREDENTIALS_INVALID' })
  })

  test('does not run for a blocked address, but cached passwords still pass', async () => {
    const consumerStore = new OneConsumerStore()
    adopt(consumerStore, user('ada', 'ada', 'pass'))
    const ask = asking(consumerStore.consumers)
    expect(ask('pass', () => HELD)).toBe(HELD)
    await ask('pass')
    expect(ask('pass', () => HELD)).toMatchObject({ credential: 'ada' })
    expect(ask('wrong', () => HELD)).toBe(HELD)
  })
})

test('an address may guess passwords a limited number of times, then even the right one is blocked', async () => {
  await using gateway = await testPlugin(
    plugin,
    {},
    {
      plugins: { authentication: { attempts: { limit: 2, window: '1m' } } },
      definitions: [user('ada', 'ada', 'pass')],
    },
  )
  const codes: (string | null)[] = []
  for (const each of ['1', '2', '3', 'pass'])
    codes.push((await gateway.get(basic('ada', each))).code)
  const held = 'TOO_MANY_ATTEMPTS'
  expect(codes).toEqual(['CREDENTIALS_INVALID', 'CREDENTIALS_INVALID', held, held])
  gateway.nowMs += 60_000
  expect((await gateway.get(basic('ada', 'pass'))).status).toBe(200)
})

describe('passwords', () => {
  const read = (text: string) => {
    const hash = parseArgon2Hash(text)
    if (hash === null) throw new Error('no hash')
    return hash
  }

  test('requests beyond the queue are refused immediately, and all others get a response', async () => {
    const passwords = new Passwords()
    const hash = read(hashed('pass'))
    const asked = Array.from({ length: PASSWORDS_AT_ONCE_MAX + PASSWORDS_WAITING_MAX }, (_, at) =>
      passwords.compare(hash, at === 5 ? 'pass' : 'wrong'),
    )
    expect(passwords.compare(hash, 'pass')).toBeNull()
    const results = await Promise.all(asked.map(async (each) => each))
    expect(results.filter((isGood) => isGood === true)).toHaveLength(1)
    expect(results.filter((isGood) => isGood === false)).toHaveLength(asked.length - 1)
    expect(await passwords.compare(hash, 'pass')).toBe(true)
  })

  test('takes as long for an unknown user as for a known one', async () => {
    const passwords = new Passwords()
    const heavy = read(hashed('pass', { memory: 32_768, passes: 3 }))
    await passwords.compare(heavy, 'wrong')
    const timed = async (run: () => Promise<boolean> | null): Promise<number> => {
      const began = performance.now()
      await run()
      return performance.now() - began
    }
    const light = read(hashed('pass'))
    const unknown = await timed(() => passwords.compareWithNone('wrong'))
    const cheap = await timed(() => passwords.compare(light, 'wrong'))
    // 32 MiB three times against 64 KiB once: orders of magnitude apart on any machine.
    expect(unknown).toBeGreaterThan(cheap)
    expect(await passwords.compareWithNone('pass')).toBe(false)
  })
})

test.each([
  ['m=64,t=1,p=1', true],
  ['m=262144,t=16,p=16', true],
  ['m=262145,t=1,p=1', false],
  ['m=64,t=17,p=1', false],
  ['m=64,t=0,p=1', false],
  ['m=64,t=1,p=0', false],
  ['m=64,t=1,p=17', false],
  ['m=15,t=1,p=2', false],
])('a hash with cost %s is valid: %s', (costs, isGood) => {
  const hash = `$argon2id$v=19$${costs}$MDEyMzQ1Njc4OWFiY2RlZg$${'A'.repeat(43)}`
  const spec = { credentials: { basic: [{ username: 'ada', hash }] } }
  expect(consumerSpecSchema.safeParse(spec).success).toBe(isGood)
})
