// @module-tag slow
/**
 * Goal: rate limits and their headers work, with the timing and headers of API Umbrella. Method: a worker with a real
 * socket, a target that keeps the received bytes, and a test clock.
 */
import { afterEach, describe, expect, test } from 'vitest'
import {
  api,
  consumer,
  formatRequest,
  plan,
  START_MS,
  stopAll,
  targets,
  testGateway,
  testPlugin,
  withKey,
  type TestGateway,
} from 'raftway/testing'
import rateLimit from '../plugin.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { RateLimitOptions } from '../options.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { startRawTarget, startTarget } from '#test/gateway/support/target.ts'
import { newSigner, token } from '#test/gateway/support/tokens.ts'
import { until } from '#test/kit/until.ts'

afterEach(stopAll)

const KEY = 'X-Api-Key: k'
const TEN_AN_HOUR = { name: 'hour', limit: 10, window: '1h' }

type Limit = NonNullable<RateLimitOptions['limits']>[number]

/** Clients with and without a key, and these limits. */
async function limited(
  limits: readonly Limit[],
  headers: RateLimitOptions['headers'] = 'both',
  ada = withKey('k'),
): Promise<TestGateway> {
  return testPlugin(
    rateLimit,
    { limits: [...limits], headers },
    {
      plugins: { 'key-auth': {}, authentication: { require: 'none' } },
      definitions: [consumer('ada', ada), consumer('bob', withKey('other'))],
    },
  )
}

async function times(
  n: number,
  ask: () => Promise<{ readonly status: number }>,
): Promise<number[]> {
  const statuses: number[] = []
  for (let i = 0; i < n; i++) statuses.push((await ask()).status)
  return statuses
}

function fieldOf(head: string, name: string): string | null {
  return new RegExp(`^${name}: (.*)$`, 'im').exec(head)?.[1]?.trim() ?? null
}

/** Sends requests and returns the n-th response. */
async function nth(gateway: TestGateway, n: number): ReturnType<TestGateway['get']> {
  await times(n - 1, () => gateway.get(KEY))
  return gateway.get(KEY)
}

describe('ten an hour, as API Umbrella counts them', () => {
  const at = (time: string): number => Date.parse(`2013-01-01T${time}Z`)

  test.each([
    [{ '01:27:00': 429 }],
    [{ '01:59:59': 429 }],
    [{ '02:00:00': 429 }],
    [{ '02:00:01': 200 }],
    [{ '02:05:59': 200, '02:06:00': 429 }],
    [{ '02:27:00': 200 }],
  ])('ten at 01:27, then %j', async (after) => {
    const gateway = await limited([TEN_AN_HOUR])
    gateway.nowMs = at('01:27:00')
    expect(await times(10, () => gateway.get(KEY))).toEqual(Array.from({ length: 10 }, () => 200))
    for (const [time, status] of Object.entries(after)) {
      gateway.nowMs = at(time)
      const answer = await gateway.get(KEY)
      const code = status === 429 ? 'OVER_RATE_LIMIT' : null
      expect([time, answer.status, answer.code]).toEqual([time, status, code])
    }
  })

  test('a reported wait is long enough, and no longer than necessary', async () => {
    const gateway = await limited([TEN_AN_HOUR])
    gateway.nowMs = at('01:27:00')
    const { head } = await nth(gateway, 11)
    const seconds = Number(fieldOf(head, 'Retry-After'))
    expect(seconds).toBe(33 * 60 + 1)
    gateway.nowMs = at('01:27:00') + seconds * 1_000 - 1_000
    expect((await gateway.get(KEY)).status).toBe(429)
    gateway.nowMs += 1_000
    expect((await gateway.get(KEY)).status).toBe(200)
  })
})

describe('several limits', () => {
  const LIMITS = [{ name: 'seconds', limit: 3, window: '10s' }, TEN_AN_HOUR]

  test('are counted down, never below 0, and refused requests do not count', async () => {
    const gateway = await limited(LIMITS, 'x-ratelimit')
    const remaining: (string | number | null)[][] = []
    for (let i = 0; i < 5; i++) {
      const { status, head } = await gateway.get(KEY)
      remaining.push([status, fieldOf(head, 'X-RateLimit-Remaining')])
      expect(fieldOf(head, 'X-RateLimit-Limit')).toBe('3')
    }
    expect(remaining).toEqual([
      [200, '2'],
      [200, '1'],
      [200, '0'],
      [429, '0'],
      [429, '0'],
    ])
    // Seven refusals, and ten seconds later requests pass again.
    expect(await times(5, () => gateway.get(KEY))).toEqual([429, 429, 429, 429, 429])
    gateway.nowMs += 20_000
    expect((await gateway.get(KEY)).status).toBe(200)
  })

  test('are all reported, each with its remaining count and reset time', async () => {
    const gateway = await limited(LIMITS, 'both')
    const { head } = await gateway.get(KEY)
    expect(fieldOf(head, 'RateLimit-Policy')).toBe('"seconds";q=3;w=10, "hour";q=10;w=3600')
    expect(fieldOf(head, 'RateLimit')).toBe('"seconds";r=2;t=10, "hour";r=9;t=3600')
    expect(fieldOf(head, 'X-RateLimit-Reset')).toBe('10')
    gateway.nowMs += 4_000
    expect(fieldOf((await gateway.get(KEY)).head, 'RateLimit')).toBe(
      '"seconds";r=1;t=6, "hour";r=8;t=3596',
    )
  })

  test('X-RateLimit describes the limit marked as shown', async () => {
    const gateway = await limited([LIMITS[0] ?? TEN_AN_HOUR, { ...TEN_AN_HOUR, shown: true }])
    const { head } = await gateway.get(KEY)
    expect(fieldOf(head, 'X-RateLimit-Limit')).toBe('10')
    expect(fieldOf(head, 'X-RateLimit-Remaining')).toBe('9')
    expect(fieldOf((await nth(gateway, 3)).head, 'X-RateLimit-Remaining')).toBe('0')
  })

  test('X-RateLimit of the gateway replaces that of the target', async () => {
    const lines = 'X-RateLimit-Limit: 99\r\nx-ratelimit-remaining: 98\r\nX-RateLimit-Used: 1\r\n'
    const headers = { 'X-RateLimit-Limit': 99, 'x-ratelimit-remaining': 98, 'X-RateLimit-Used': 1 }
    const gateway = await limited(LIMITS, 'x-ratelimit')
    gateway.target.response = { headers }
    const { head } = await gateway.get(KEY)
    expect(head.match(/^x-ratelimit-.*$/gim)).toEqual([
      'X-RateLimit-Used: 1',
      'X-RateLimit-Limit: 3',
      'X-RateLimit-Remaining: 2',
      'X-RateLimit-Reset: 10',
    ])
    const silent = await limited(LIMITS, 'none')
    silent.target.response = { headers }
    expect((await silent.get(KEY)).head).toContain(lines)
  })

  test.each([
    ['none', false, false],
    ['ratelimit', true, false],
    ['x-ratelimit', false, true],
  ] as const)('headers %s', async (headers, hasNew, hasOld) => {
    const { head } = await (await limited(LIMITS, headers)).get(KEY)
    expect([head.includes('RateLimit-Policy'), head.includes('X-RateLimit-Limit')]).toEqual([
      hasNew,
      hasOld,
    ])
  })
})

describe('which requests share a counter', () => {
  const one = { name: 'a', limit: 1, window: '1h' }

  test.each<[readonly Limit[], readonly number[]]>([
    // ip_fallback in API Umbrella: keys count separately, clients without one by address.
    [[one], [200, 429, 200, 429, 200]],
    // ip_only: a limit by key does not apply to clients without one.
    [[{ ...one, absent: 'skip' }], [200, 429, 200, 200, 200]],
    // A limit by address applies to everyone from there,
    [[{ ...one, by: 'ip' }], [200, 429, 429, 429, 429]],
    // or, with api_key_only, not to clients with a key.
    [[{ ...one, by: 'ip', authenticated: 'skip' }], [200, 200, 200, 429, 200]],
    [[{ ...one, by: 'api' }], [200, 429, 429, 429, 429]],
    [[{ ...one, by: ['key', 'route'] }], [200, 429, 200, 429, 200]],
  ])('%j: two from ada, two anonymous, one from bob: %j', async (limits, statuses) => {
    const gateway = await limited(limits)
    const got = [
      ...(await times(2, () => gateway.get(KEY))),
      ...(await times(2, () => gateway.get())),
      ...(await times(1, () => gateway.get('X-Api-Key: other'))),
    ]
    expect(got).toEqual(statuses)
  })

  test('a header with any case of its name, or the address if it is missing', async () => {
    const gateway = await limited([{ ...one, by: { header: 'X-Tenant' } }])
    const got = ['x-tenant: a', 'X-Tenant: a', 'X-Tenant: b', 'X-None: 1', 'X-None: 1']
    const statuses: number[] = []
    for (const field of got) statuses.push((await gateway.get(field)).status)
    expect(statuses).toEqual([200, 429, 200, 200, 429])
  })

  test('a claim of their token, even a nested one', async () => {
    const signer = newSigner('ES256', 'k')
    await using gateway = await testPlugin(
      rateLimit,
      { limits: [{ ...one, by: { claim: 'realm.tenant' }, absent: 'skip' }] },
      { plugins: { jwt: { keys: [{ jwk: { ...signer.jwk } }] } } },
    )
    const asked = async (claims: object): Promise<number> => {
      const shown = token(signer, { sub: 'x', exp: START_MS / 1_000 + 600, ...claims })
      return (await gateway.get(`Authorization: Bearer ${shown}`)).status
    }
    expect(await asked({ realm: { tenant: 'a' } })).toBe(200)
    expect(await asked({ realm: { tenant: 'b' } })).toBe(200)
    expect(await asked({ realm: { tenant: 'a' }, sub: 'y' })).toBe(429)
    expect(await asked({ 'realm.tenant': 'b' })).toBe(429)
    // A client without the claim is not counted, as with null.
    for (const realm of [{}, { tenant: null }, { tenant: null }]) {
      expect(await asked({ realm })).toBe(200)
    }
  })

  test('a header value that looks like an address does not share its counter', async () => {
    const gateway = await limited([{ ...one, by: { header: 'X-Tenant' } }])
    expect((await gateway.get('X-Tenant: 127.0.0.1')).status).toBe(200)
    expect((await gateway.get()).status).toBe(200)
  })
})

describe('who is exempt', () => {
  const none = { name: 'a', limit: 0, window: '1h' }

  test.each([
    [{ consumers: ['ada'] }, 200],
    [{ consumers: ['bob'] }, 429],
    [{ networks: ['127.0.0.0/8'] }, 200],
    [{ networks: ['10.0.0.0/8'] }, 429],
    [{ roles: ['staff'] }, 200],
    [{ roles: ['guest'] }, 429],
  ])('%j: %i', async (exempt, status) => {
    const gateway = await limited([{ ...none, exempt }], 'both', {
      ...withKey('k'),
      roles: ['staff'],
    })
    expect((await gateway.get(KEY)).status).toBe(status)
  })

  test('includes Consumers with one of the labels', async () => {
    const limits = [{ ...none, exempt: { labels: { tier: 'internal', team: 'x' } } }]
    await using gateway = await testPlugin(
      rateLimit,
      { limits },
      {
        plugins: { 'key-auth': {} },
        definitions: [
          { ...consumer('ada', withKey('k')), labels: { tier: 'internal' } },
          { ...consumer('bob', withKey('other')), labels: { tier: 'public' } },
        ],
      },
    )
    expect((await gateway.get(KEY)).status).toBe(200)
    expect((await gateway.get('X-Api-Key: other')).status).toBe(429)
  })
})

describe('limits of callers', () => {
  const limits = [{ name: 'a', limit: 1, window: '1h' }]
  const gold = plan('gold', { limits: [{ name: 'a', limit: 3, window: '1h' }] })

  async function gateway(spec: ConsumerSpec): Promise<TestGateway> {
    return testPlugin(
      rateLimit,
      { limits },
      {
        plugins: { 'key-auth': {} },
        definitions: [
          consumer('ada', { ...withKey('k'), ...spec }),
          gold,
          plan('more', { limits: [{ name: 'b', limit: 2, window: '1h' }] }),
          plan('free', { priority: 1, limits: [{ name: 'a', unlimited: true }] }),
        ],
      },
    )
  }

  test.each<[string, ConsumerSpec, number]>([
    ['none: the route’s', {}, 1],
    ['of a Plan in place of the route’s', { plans: ['gold'] }, 3],
    [
      'its own in place of its Plan’s',
      { plans: ['gold'], limits: [{ name: 'a', limit: 2, window: '1h' }] },
      2,
    ],
    ['a further one of a Plan applies, too', { plans: ['gold', 'more'] }, 2],
    ['of the Plan with priority', { plans: ['gold', 'free'] }, 5],
  ])('%s', async (_, spec, admitted) => {
    const asked = await gateway(spec)
    const got = await times(5, () => asked.get(KEY))
    expect(got.filter((status) => status === 200)).toHaveLength(admitted)
  })

  test('an unlimited one sends no headers', async () => {
    const { head, status } = await (await gateway({ plans: ['free'] })).get(KEY)
    expect(status).toBe(200)
    expect(head).not.toMatch(/ratelimit/i)
  })

  test('those without a route apply on all routes with authentication, together', async () => {
    await using ask = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', { ...withKey('k'), plans: ['more'] }),
        plan('more', { limits: [{ name: 'b', limit: 2, window: '1h' }] }),
      ],
    })
    ask.apply(api('cart', '/cart/', targets('http://127.0.0.1:1'), { plugins: { 'key-auth': {} } }))
    expect((await ask.get(KEY)).status).toBe(200)
    expect((await ask.send(`GET /cart/ HTTP/1.1\r\n${KEY}\r\n`)).status).toBe(502)
    expect((await ask.get(KEY)).status).toBe(429)
  })
})

describe('a limit of a caller for some requests only', () => {
  const routes = [{ path: '/' }, { path: '/reports/' }]

  /** The statuses of several requests for each of these request lines. */
  async function asked(only: Limit['only'], ...lines: readonly string[]): Promise<number[]> {
    const limits = [{ name: 'a', limit: 3, window: '1h' }]
    const gateway = await testPlugin(
      rateLimit,
      { limits },
      {
        plugins: { 'key-auth': {} },
        api: { routes },
        definitions: [
          consumer('ada', { ...withKey('k'), plans: ['gold'] }),
          plan('gold', { limits: [{ name: 'a', limit: 1, window: '1h', only }] }),
        ],
      },
    )
    const found: number[] = []
    for (const line of lines)
      found.push((await gateway.send(`${line} HTTP/1.1\r\n${KEY}\r\n`)).status)
    return found
  }

  const twice = (line: string): readonly string[] => [line, line]
  const other = ['GET /', 'GET /', 'GET /', 'GET /']

  test.each<[string, Limit['only'], readonly string[], readonly number[]]>([
    ['to an Api', [{ api: 'shop' }], twice('GET /reports/'), [200, 429]],
    ['to a route', [{ api: 'shop', routes: ['/reports/'] }], twice('GET /reports/'), [200, 429]],
    ['with a method', [{ api: 'shop', methods: ['PUT'] }], twice('PUT /'), [200, 429]],
    [
      'to another Api',
      [{ api: 'cart' }, { api: 'shop', methods: ['PUT'] }],
      other,
      [200, 200, 200, 429],
    ],
  ])('%s is limited by it', async (_, only, lines, statuses) => {
    expect(await asked(only, ...lines)).toEqual(statuses)
  })

  test('leaves all other requests to the route’s limit of the same name, and each counts separately', async () => {
    const only = [{ api: 'shop', routes: ['/reports/'] }]
    const lines = [...other, ...twice('GET /reports/')]
    expect(await asked(only, ...lines)).toEqual([200, 200, 200, 429, 200, 429])
  })
})

describe('where limits count', () => {
  const limit = { name: 'a', limit: 2, window: '1h', by: 'ip' as const }

  /** Two routes of one API, and another API, with limits of the same name. */
  async function statuses(own: Partial<Limit>): Promise<Record<string, number>> {
    const gateway = await testPlugin(rateLimit, { limits: [{ ...limit, ...own }] })
    const upstream = targets('http://127.0.0.1:1')
    const search = { 'rate-limit': { limits: [{ ...limit, ...own }] } }
    gateway.apply(api('other', '/other/', upstream, { plugins: search }), {
      kind: 'Api',
      name: 'two',
      spec: {
        routes: [{ path: '/one/' }, { path: '/search/', plugins: search }, { path: '/three/' }],
        upstream,
        plugins: { 'rate-limit': { limits: [limit] } },
      },
    })
    await gateway.send('GET /one/ HTTP/1.1\r\n')
    await gateway.send('GET /search/ HTTP/1.1\r\n')
    await gateway.send('GET /three/ HTTP/1.1\r\n')
    const got: Record<string, number> = {}
    for (const path of ['/one/', '/search/', '/other/']) {
      got[path] = (await gateway.send(`GET ${path} HTTP/1.1\r\n`)).status
    }
    return got
  }

  test("per API for its own limits, and per route for a route's limits", async () => {
    expect(await statuses({})).toEqual({ '/one/': 429, '/search/': 502, '/other/': 502 })
  })

  test('in a bucket that several limits name', async () => {
    // One request of /search/ before, one more, and then the other API.
    expect(await statuses({ bucket: 'shared' })).toEqual({
      '/one/': 429,
      '/search/': 502,
      '/other/': 429,
    })
  })
})

describe('what a request costs', () => {
  const limit = { name: 'a', limit: 10, window: '1h' }

  test.each([
    [{ ...limit, cost: 4 }, 'X-None: 1', '6'],
    [{ ...limit, cost: { header: 'X-Cost', max: 5 } }, 'X-Cost: 3', '7'],
    [{ ...limit, cost: { header: 'X-Cost', max: 5 } }, 'X-Cost: 500', '5'],
    [{ ...limit, cost: { header: 'X-Cost', max: 5 } }, 'X-Cost: 0', '9'],
    [{ ...limit, cost: { header: 'X-Cost', max: 5 } }, 'X-Cost: -3', '9'],
    [{ ...limit, cost: { header: 'X-Cost', max: 5, default: 2 } }, 'X-None: 1', '8'],
  ])('%j with %s leaves %s', async (given, field, left) => {
    const { head } = await (await limited([given])).get(KEY, field)
    expect(fieldOf(head, 'X-RateLimit-Remaining')).toBe(left)
  })

  test('a cost above the limit never passes', async () => {
    const gateway = await limited([{ ...limit, cost: 11 }])
    const { status, head } = await gateway.get(KEY)
    expect([status, fieldOf(head, 'Retry-After')]).toEqual([429, '3600'])
  })
})

test('a token bucket admits its burst, then what is refilled', async () => {
  const bucket = {
    name: 'a',
    limit: 1,
    window: '1s',
    algorithm: 'token-bucket',
    burst: 3,
  } as const
  const gateway = await limited([bucket])
  expect(await times(4, () => gateway.get(KEY))).toEqual([200, 200, 200, 429])
  gateway.nowMs += 1_000
  const { head } = await gateway.get(KEY)
  expect(fieldOf(head, 'RateLimit-Policy')).toBe('"a";q=3;w=1')
  expect(fieldOf(head, 'RateLimit')).toBe('"a";r=0;t=1')
  expect((await gateway.get(KEY)).status).toBe(429)
})

test('a fixed window resets at its end', async () => {
  const gateway = await limited([
    { name: 'a', limit: 1, window: '1s', algorithm: 'fixed-window', scope: 'worker' },
  ])
  gateway.nowMs += 999
  expect(await times(2, () => gateway.get(KEY))).toEqual([200, 429])
  gateway.nowMs += 1
  expect(await times(2, () => gateway.get(KEY))).toEqual([200, 429])
})

test('a concurrent request counts until its response ends or its client disconnects', async () => {
  const answers: (() => void)[] = []
  const target = await startRawTarget((socket) => {
    answers.push(() => void socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'))
  })
  const limits = [{ name: 'a', limit: 1, algorithm: 'concurrency' } as const]
  const worker = await testGateway({
    definitions: [api('shop', '/', targets(target.url), { plugins: { 'rate-limit': { limits } } })],
    clock: Date.now,
  })
  const request = 'GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'
  try {
    const first = sendRaw(worker.port, request)
    await until('the first to be under way', () => answers.length === 1)
    const refused = await sendRaw(worker.port, request)
    expect(refused).toMatch(/^HTTP\/1.1 429 /)
    expect(refused).toContain('RateLimit-Policy: "a";q=1;qu="concurrent-requests"\r\n')
    expect(refused).toContain('Retry-After: 1\r\n')
    answers[0]?.()
    expect(await first).toMatch(/^HTTP\/1.1 200 /)
    const leaving = new AbortController()
    const left = fetch(worker.url, { signal: leaving.signal }).catch(() => null)
    await until('the second to be under way', () => answers.length === 2)
    leaving.abort()
    await left
    const third = await until('the second to be over', async () => {
      const answer = sendRaw(worker.port, request)
      const refusal = answer.then((text) => text.startsWith('HTTP/1.1 429 '))
      const isIn = until('it to be under way', () => answers.length === 3).then(() => false)
      return (await Promise.race([refusal, isIn])) ? null : { answer }
    })
    answers[2]?.()
    expect(await third.answer).toMatch(/^HTTP\/1.1 200 /)
  } finally {
    await worker.stop()
    await target.close()
  }
})

test('the target sees none of this', async () => {
  await using gateway = await testPlugin(rateLimit, { limits: [TEN_AN_HOUR], headers: 'both' })
  await gateway.get('X-Other: 1')
  expect(formatRequest(gateway.target.requests[0])).toBe(
    'GET / HTTP/1.1\nHost: shop.example\nX-Other: 1\nX-Forwarded-For: 127.0.0.1\nX-Real-IP: 127.0.0.1\nX-Forwarded-Proto: http\n' +
      'X-Forwarded-Host: shop.example\nX-Forwarded-Port: *\nX-Request-Id: *\nVia: 1.1 raftway\n\n',
  )
})

test('counters survive a change of their limit', async () => {
  const gateway = await limited([{ ...TEN_AN_HOUR, limit: 2 }])
  expect(await times(3, () => gateway.get(KEY))).toEqual([200, 200, 429])
  const limits = [{ ...TEN_AN_HOUR, limit: 3 }]
  gateway.apply(
    api('shop', '/', targets('http://127.0.0.1:1'), {
      plugins: { 'key-auth': {}, 'rate-limit': { limits } },
    }),
  )
  expect(await times(2, () => gateway.get(KEY))).toEqual([502, 429])
})

test('responses of the gateway itself have limit headers too', async () => {
  await using gateway = await testPlugin(rateLimit, { limits: [TEN_AN_HOUR] })
  const plugins = { 'rate-limit': { limits: [TEN_AN_HOUR] } }
  gateway.apply(api('gone', '/gone/', targets('http://127.0.0.1:1'), { plugins }))
  const { status, head } = await gateway.send('GET /gone/ HTTP/1.1\r\n')
  expect([status, fieldOf(head, 'RateLimit')]).toEqual([502, '"hour";r=9;t=3600'])
})

test.each([
  ['a Consumer', { replaceLimits: true, limits: [{ name: 'own', limit: 2, window: '1h' }] }],
  ['its Plan', { plans: ['two'] }],
])(
  'limits of %s may replace all those of the API, whatever they are called',
  async (_whose, spec) => {
    const one = { name: 'hour', limit: 1, window: '1h' }
    await using gateway = await testPlugin(
      rateLimit,
      { limits: [one] },
      {
        plugins: { 'key-auth': {} },
        definitions: [
          plan('two', {
            replaceLimits: true,
            limits: [{ name: 'mine', limit: 2, window: '1h' }],
          }),
          plan('free', { replaceLimits: true }),
          consumer('ada', { ...withKey('k'), ...spec }),
          consumer('eve', { ...withKey('e'), plans: ['free'] }),
        ],
      },
    )
    expect(await times(3, () => gateway.get(KEY))).toEqual([200, 200, 429])
    expect(await times(3, () => gateway.get('X-Api-Key: e'))).toEqual([200, 200, 200])
  },
)

test('X-RateLimit-Reset is omitted where clients would take it for Retry-After', async () => {
  const target = await startTarget(({ url = '' }, response) => {
    response
      .writeHead(Number(url.slice(1, 4)), url.endsWith('wait') ? { 'Retry-After': 1 } : {})
      .end()
  })
  const plugins = { 'rate-limit': { limits: [TEN_AN_HOUR], headers: 'both' as const } }
  const { url } = await testGateway({
    definitions: [api('a', '/', targets(target.url), { plugins })],
  })
  const seen = []
  for (const path of ['413', '429', '503', '503-wait', '200'])
    seen.push((await fetch(`${url}/${path}`)).headers.has('x-ratelimit-reset'))
  await target.close()
  expect(seen).toEqual([false, false, false, true, true])
})
