/** Goal: guessing credentials is limited per address, and blocks no one else. */
import { afterEach, expect, test } from 'vitest'
import {
  consumer,
  stopAll,
  testGateway,
  testPlugin,
  withKey,
  type TestGateway,
} from 'raftway/testing'
import authentication from '../plugin.ts'

afterEach(stopAll)

const GOOD = 'X-Api-Key: k'

async function guarded(attempts?: false | { limit: number; window: string }): Promise<TestGateway> {
  return testPlugin(
    authentication,
    { require: 'none', ...(attempts === undefined ? {} : { attempts }) },
    {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', withKey('k')), consumer('bob', withKey('other'))],
    },
  )
}

async function guess(gateway: TestGateway, n: number): Promise<(string | null)[]> {
  const codes: (string | null)[] = []
  for (let i = 0; i < n; i++) codes.push((await gateway.get(`X-Api-Key: wrong-${i}`)).code)
  return codes
}

test('an address is blocked after its number of failed attempts', async () => {
  const gateway = await guarded({ limit: 3, window: '1m' })
  const invalid = 'API_KEY_INVALID'
  expect(await guess(gateway, 4)).toEqual([invalid, invalid, invalid, 'TOO_MANY_ATTEMPTS'])
  const { head, status } = await gateway.get('X-Api-Key: wrong')
  expect(status).toBe(429)
  expect(head).toContain('\r\nRetry-After: 20\r\n')
  gateway.nowMs += 20_000
  expect(await guess(gateway, 2)).toEqual([invalid, 'TOO_MANY_ATTEMPTS'])
})

test('a blocked address cannot learn whether a guess is right', async () => {
  const gateway = await guarded({ limit: 3, window: '1m' })
  await guess(gateway, 3)
  expect((await gateway.get(GOOD)).code).toBe('TOO_MANY_ATTEMPTS')
  gateway.nowMs += 20_000
  expect((await gateway.get(GOOD)).status).toBe(200)
})

test('a credential that was valid from there before still passes, others do not', async () => {
  const gateway = await guarded({ limit: 3, window: '1m' })
  expect((await gateway.get(GOOD)).status).toBe(200)
  await guess(gateway, 5)
  expect((await gateway.get(GOOD)).status).toBe(200)
  expect((await gateway.get('X-Api-Key: other')).code).toBe('TOO_MANY_ATTEMPTS')
})

test('a request without credentials is not an attempt', async () => {
  const gateway = await guarded({ limit: 1, window: '1m' })
  await guess(gateway, 2)
  for (let i = 0; i < 3; i++) expect((await gateway.get()).status).toBe(200)
})

test('the default is 20 per minute, and false means no limit', async () => {
  expect(
    (await guess(await guarded(), 21)).filter((code) => code === 'TOO_MANY_ATTEMPTS'),
  ).toHaveLength(1)
  const gateway = await guarded(false)
  expect(await guess(gateway, 25)).not.toContain('TOO_MANY_ATTEMPTS')
  expect((await gateway.get(GOOD)).status).toBe(200)
})

const LONG = 'rwk_0123456789abcdefghij'

test('a long random key is never blocked by others, nor counted when it is wrong', async () => {
  const attempts = { limit: 3, window: '1m' }
  const plugins = { 'key-auth': {}, authentication: { attempts } }
  await using gateway = await testGateway({
    plugins,
    definitions: [consumer('ada', withKey(LONG))],
  })
  for (let n = 0; n < 30; n++) {
    expect((await gateway.get(`X-Api-Key: ${LONG}${n}`)).code).toBe('API_KEY_INVALID')
  }
  await guess(gateway, 5)
  expect((await gateway.get('X-Api-Key: short')).code).toBe('TOO_MANY_ATTEMPTS')
  expect((await gateway.get(`X-Api-Key: ${LONG}`)).status).toBe(200)
})

test('if a blocked address looks like a proxy, the log says how to trust it', async () => {
  const gateway = await guarded({ limit: 1, window: '10m' })
  await guess(gateway, 3)
  expect(gateway.warnings).toEqual([])
  const { head } = await gateway.get('X-Api-Key: wrong', 'X-Forwarded-For: 192.0.2.1')
  expect(gateway.warnings).toMatchObject([
    { address: '127.0.0.1', cure: '--trusted-proxies 127.0.0.1' },
  ])
  // Longer than a program should sleep.
  expect(head).toMatch(/Retry-After: [0-9]{3}\r\nX-Should-Retry: false/)
})
