// Goal: `raftway consumer import` reads the users of API Umbrella. Method: run the command against a real node.
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { CommandBench } from '#test/cli/command-bench.ts'

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open()
})
afterAll(() => node.close())
beforeEach(() => node.empty())

const importing = (text: string, more: string) =>
  node.run(`consumer import -f - ${more}`, { stdin: text })

async function specOf(name: string): Promise<unknown> {
  return JSON.parse((await node.run(`consumer get ${name} -o json`)).out).spec
}

test('imports users of API Umbrella, with their limits and whether their address is verified', async () => {
  const user = {
    id: '0B9E1D3A-6c1f-4f0e-9b1a-0d5a2f3c4e5f',
    email: 'ada@example.com',
    first_name: 'Ada',
    use_description: 'Sums',
    registration_source: 'signup',
    email_verified: true,
    throttle_by_ip: null,
    enabled: true,
    roles: ['write_access'],
    created_at: '2019-05-06T07:08:09Z',
    api_key: 'umbrella-key-of-ada-0123456789',
    api_key_preview: 'umbr...6789',
    settings: {
      allowed_ips: ['10.0.0.0/8'],
      allowed_referers: null,
      rate_limit_mode: 'custom',
      rate_limits: [
        { duration: 1_000, limit_by: 'ip', limit: 50, distributed: false },
        { duration: 3_600_000, limit_by: 'apiKey', limit: 9, response_headers: true },
      ],
    },
  }
  const free = { id: 'free', enabled: false, settings: { rate_limit_mode: 'unlimited' } }
  // API Umbrella applies limits even without a mode.
  const rate_limits = [{ duration: 1_000, limit_by: 'ip', limit: 5 }]
  const silent = { id: 'silent', settings: { rate_limit_mode: null, rate_limits } }
  const text = [{ user }, free, silent].map((each) => `${JSON.stringify(each)}\n`).join('')
  const { exit } = await importing(text, '--format api-umbrella --keys plain')
  expect(exit).toBe(0)
  expect(await specOf(user.id.toLowerCase())).toEqual({
    allow: { ips: ['10.0.0.0/8'] },
    credentials: {
      keys: [
        {
          name: 'import',
          createdAt: '2019-05-06T07:08:09Z',
          hash: hashApiKey(user.api_key),
          lastFour: '6789',
        },
      ],
    },
    description: 'Sums',
    emailVerified: true,
    limits: [
      { name: 'ip-1s', by: 'ip', limit: 50, window: '1s' },
      { name: 'key-3600s', limit: 9, scope: 'cluster', shown: true, window: '1h' },
    ],
    metadata: { email: 'ada@example.com', firstName: 'Ada', registrationSource: 'signup' },
    replaceLimits: true,
    roles: ['write_access'],
  })
  expect(await specOf('free')).toEqual({ enabled: false, plans: ['unlimited'] })
  expect(await specOf('silent')).toEqual({
    limits: [{ name: 'ip-1s', by: 'ip', limit: 5, window: '1s' }],
    replaceLimits: true,
  })
  // A mode without limits keeps those of the APIs.
  const empty = { id: 'empty', settings: { rate_limit_mode: 'custom', rate_limits: [] } }
  await importing(`${JSON.stringify(empty)}\n`, '--format api-umbrella')
  expect(await specOf('empty')).toEqual({})
  const wrong = await importing('{"user":{"id":7}}\n', '--format api-umbrella')
  expect(wrong.exit).toBe(8)
  expect(wrong.said).toContain('<stdin>:1: id: ')
})

test('lists ignored fields of API Umbrella users', async () => {
  const key = 'umbrella-key-0123456789'
  const own = { rate_limits: [{ duration: 1_000, limit_by: 'apiKey', limit: 5 }] }
  const users = [
    { id: 'own-limits', api_key: `${key}-1`, throttle_by_ip: true, settings: own },
    ...Array.from({ length: 7 }, (_, at) => ({ id: `keyless-${at}`, api_key: null })),
    { id: 'by-ip', api_key: `${key}-2`, throttle_by_ip: true },
    { id: 'chatty', api_key: `${key}-3`, use_description: 'x'.repeat(2_000) },
  ]
  const text = users.map((each) => `${JSON.stringify(each)}\n`).join('')
  const flags = '--format api-umbrella --keys plain --dry-run'
  const { exit, said } = await importing(text, flags)
  expect(exit).toBe(0)
  expect(said.split('\n').slice(0, 3)).toEqual([
    '<stdin>: 7 users (lines 2, 3, 4, 5, 6 and 2 more): api_key: the user has no key, so none is imported: create one with "raftway key create NAME"',
    '<stdin>: 1 user (line 9): throttle_by_ip: left out: limits of APIs count all addresses of the user together',
    expect.stringContaining('<stdin>: 1 user (line 10): use_description: truncated to '),
  ])
  const { out } = await importing(text, `${flags} -o json`)
  const { leftOut } = JSON.parse(out) as { readonly leftOut: readonly object[] }
  expect(leftOut).toHaveLength(9)
  expect(leftOut[7]).toMatchObject({ line: 9, path: 'throttle_by_ip' })
})
