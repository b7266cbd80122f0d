// Goal: an imported API never has less protection than its backend. Method: random backends, and a model of API Umbrella 1.6 that says
// what happens to each request. A gateway with the import must refuse what the model refuses. Where the import names no loss, it must
// also pass what the model passes, to the same address.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { importApiUmbrella } from '../../api-umbrella/import.ts'
import { SEED } from '#test/seed.ts'
import { runCalls, type KnownCall } from '../support/run-calls.ts'

// More of them: IMPORT_RUNS=300 vitest run extensions/importers/test/api-umbrella/protection.test.ts
const HOSTS = Number(process.env['IMPORT_RUNS'] ?? 40)

type Settings = {
  readonly disable_api_key?: boolean
  readonly required_roles?: readonly string[]
  readonly required_roles_override?: boolean
  readonly allowed_ips?: readonly string[]
  readonly require_https?: string
  readonly allowed_referers?: readonly string[]
  readonly api_key_verification_level?: string
}

const settings = fc.constantFrom<Settings>(
  {},
  { disable_api_key: true },
  { disable_api_key: true, required_roles_override: true },
  { disable_api_key: false },
  { required_roles: ['staff'] },
  { required_roles: ['nobody'] },
  { required_roles: ['staff'], required_roles_override: true },
  { allowed_ips: ['10.0.0.0/8'] },
  { allowed_ips: ['127.0.0.0/8'] },
  { require_https: 'required_return_error' },
  { allowed_referers: ['https://app.example/*'] },
  { api_key_verification_level: 'required_email' },
)
const rule = fc.record({
  http_method: fc.constantFrom('any', 'any', 'GET', 'POST'),
  regex: fc.constantFrom(
    '^/',
    '^/a',
    '^/a/b',
    '^/v/a',
    '^/v/a/',
    '^/v/a$',
    '^/v/(a|b)/',
    '^/v/a/\\d+',
    '^/v/a(\\?|$)',
    '^/v/(?!a/)',
    '/b',
    '\\.csv$',
    'x=1',
  ),
  settings,
})
const rewrite = fc
  .tuple(fc.constantFrom('any', 'POST'), fc.constantFrom('^/v/a/', '/b/'))
  .map(([method, matcher]) => ({
    matcher_type: 'regex',
    http_method: method,
    frontend_matcher: matcher,
    backend_replacement: '/new/',
  }))
const backend = fc.record({
  url_matches: fc.tuple(
    fc.record({
      frontend_prefix: fc.constantFrom('/', '/p', '/p/', '/p/', '/p/a/'),
      backend_prefix: fc.constantFrom('/', '/v/', '/v/', '/v/a/'),
      exact_match: fc.constantFrom(false, false, false, false, true),
    }),
  ),
  settings,
  sub_settings: fc.array(rule, { maxLength: 3 }),
  rewrites: fc.array(rewrite, { maxLength: 1 }),
  isWildcard: fc.boolean(),
})

type Backend = typeof backend extends fc.Arbitrary<infer T> ? T : never

const ROLES: Readonly<Record<string, readonly string[]>> = {
  'key-of-a-guest': [],
  'key-of-the-staff': ['staff'],
}
const USUAL = { require_https: 'optional', rate_limit_mode: 'unlimited' }
const PATHS = [
  '/a',
  '/p',
  '/p/',
  '/p/a',
  '/p/A?x=1',
  '/p/a/1',
  '/p/a/b',
  '/p/a%2Fb',
  '/p%2Fa',
  '/p/b/c.csv',
  '/p/c?to=/b',
]
const REQUESTS = PATHS.flatMap((url) => [
  { method: 'GET', url, key: null },
  { method: 'GET', url, key: 'key-of-a-guest' },
  { method: 'POST', url, key: 'key-of-a-guest' },
  { method: 'POST', url, key: 'key-of-the-staff' },
])

type Request = (typeof REQUESTS)[number]

/** The backend, the rule and the rewrite that API Umbrella applies to a request, with the address for the target. */
function choose(backends: readonly Backend[], { method, url }: Request) {
  const address = decodeURIComponent(url)
  const [path = ''] = address.split('?')
  const [found] = backends
    .filter(({ url_matches: [{ frontend_prefix: prefix, exact_match: isExact }] }) =>
      isExact ? path === prefix : path.startsWith(prefix),
    )
    .toSorted(
      (a, b) => b.url_matches[0].frontend_prefix.length - a.url_matches[0].frontend_prefix.length,
    )
  if (found === undefined) return null
  const [match] = found.url_matches
  const inner = match.backend_prefix + address.slice(match.frontend_prefix.length)
  const fits = ({ http_method: wanted }: { readonly http_method: string }): boolean =>
    wanted === 'any' || wanted === method
  const own = found.sub_settings.find(
    (each) => fits(each) && new RegExp(each.regex, 'i').test(inner),
  )?.settings
  return { found, own, inner, change: found.rewrites.find(fits) }
}

/** What API Umbrella sends to a target. Null: it refuses the request. */
function original(backends: readonly Backend[], request: Request): string | null {
  const chosen = choose(backends, request)
  if (chosen === null) return null
  const { found, own, inner, change } = chosen
  const { key } = request
  const all = { ...found.settings, ...own }
  const inherited =
    own?.required_roles_override === true ? [] : (found.settings.required_roles ?? [])
  const isRefused =
    (key === null && all.disable_api_key !== true) ||
    [...inherited, ...(own?.required_roles ?? [])].some(
      (role) => ROLES[key ?? '']?.includes(role) !== true,
    ) ||
    all.allowed_ips?.includes('127.0.0.0/8') === false ||
    // No request has a Referer, and only the staff has a verified address.
    all.allowed_referers !== undefined ||
    (all.api_key_verification_level === 'required_email' && key === 'key-of-a-guest') ||
    all.require_https === 'required_return_error'
  if (isRefused) return null
  return change === undefined
    ? inner
    : inner.replace(new RegExp(change.frontend_matcher, 'i'), change.backend_replacement)
}

test('no target gets a request that API Umbrella refuses', async () => {
  const hosts = fc.sample(
    fc.uniqueArray(backend, {
      minLength: 1,
      maxLength: 2,
      selector: ({ url_matches }) => url_matches[0].frontend_prefix,
    }),
    { seed: SEED, numRuns: HOSTS },
  )
  const apis = hosts.flatMap((backends, at) =>
    backends.map(({ isWildcard, ...each }) => ({
      ...each,
      name: `host-${at}`,
      frontend_host: `${isWildcard ? '*' : 'api'}.h${at}.example`,
      servers: [{ host: 'target.internal', port: 80 }],
      settings: { ...USUAL, ...each.settings },
    })),
  )
  const users = Object.entries(ROLES).map(([key, roles]) => ({
    id: key,
    api_key: key,
    roles,
    email_verified: roles.length > 0,
  }))
  const { definitions, losses } = importApiUmbrella({
    files: [{ name: 'export.json', text: JSON.stringify({ apis, users }) }],
    read: () => undefined,
    document: () => undefined,
    env: {},
    options: { defaults: false, keepErrors: false },
  })
  const changed = new Set(losses.map(({ place }) => apis[Number(place.split('.')[1])]?.name))
  const calls = hosts.flatMap((backends, at) =>
    REQUESTS.flatMap((request): KnownCall[] => {
      const { method, url, key } = request
      const send = { method, url: `http://api.h${at}.example${url}`, headers: { 'x-api-key': key } }
      const address = original(backends, request)
      if (address === null) return [{ send, target: 'none' }]
      // Raftway may refuse other spellings of a protected path, and queries that a rule would match.
      const [chosen, withSlash] = [url, `${url}/`].map((each) =>
        choose(backends, { ...request, url: each }),
      )
      const isNearRule = chosen?.found !== withSlash?.found || chosen?.own !== withSlash?.own
      const isPlain = !isNearRule && !changed.has(`host-${at}`) && !/[%?]|\/p\/?$|\/p\/a$/.test(url)
      return isPlain ? [{ send, target: { url: address, headers: {} } }] : []
    }),
  )
  const differences = await runCalls(definitions, { 'http://target.internal': 'target' }, calls)
  const shown = differences.slice(0, 5).map((difference) => ({
    ...difference,
    backends: JSON.stringify(hosts[Number(/\.h(\d+)\./.exec(difference.send)?.[1])]),
  }))
  expect(shown, `SEED=${SEED}`).toEqual([])
  expect(new Set(calls.map(({ target }) => target === 'none'))).toEqual(new Set([true, false]))
})
