// @module-tag slow
import '../../kit/test-plugins.ts'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { kindNames, parseKind, kindSpecs } from '#shared/definitions/kinds.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { DEFINITION_BYTES_MAX, HOSTS_PER_API_MAX, ROUTES_PER_API_MAX } from '#shared/base/bounds.ts'

const TARGETS = [{ url: 'http://127.0.0.1:9001' }]

function api(spec: unknown, more: object = {}): unknown {
  return { kind: 'Api', name: 'a', spec, ...more }
}

function route(more: object): unknown {
  return api({ routes: [{ path: '/', ...more }], upstream: 'u' })
}

function upstream(spec: object): unknown {
  return { kind: 'Upstream', name: 'u', spec: { targets: TARGETS, ...spec } }
}

/** Formats every issue as `path: message`. Empty if the input is valid. */
function issuesOf(input: unknown, at?: string): string[] {
  const result = parseDefinition(input, at)
  return result.ok ? [] : result.issues.map(({ path, message }) => `${path}: ${message}`)
}

test('a definition that uses every field is accepted unchanged', () => {
  const full = {
    kind: 'Api',
    name: 'pet.store-1',
    labels: { team: 'pets', 'a/b.c': '' },
    spec: {
      hosts: ['a.example.com', '.example.com', '*.example.com', 'localhost', '127.0.0.1'],
      routes: [
        {
          path: '/pets/',
          match: 'prefix',
          methods: ['GET', 'M-SEARCH'],
          headers: { 'X-A': '1', 'X-B': { prefix: 'a' }, 'X-C': { regex: '^a' } },
          query: { q: { present: false }, r: '' },
          priority: -5,
          rewrite: { prefix: '/v2/' },
          upstream: { targets: [{ url: 'https://[::1]:9', weight: 0 }] },
          plugins: { 'test-key': { header: 'X-Key', query: 'key' }, 'test-login': false },
        },
      ],
      upstream: 'cart',
      plugins: {},
    },
  }
  const result = parseDefinition(full)
  expect(result.ok && result.value).toEqual(full)
})

test('the result is canonical, and canonical input is not copied', () => {
  const input = {
    spec: { targets: TARGETS },
    name: 'u',
    kind: 'Upstream',
    labels: { b: '', a: '' },
  }
  const result = parseDefinition(input)
  if (!result.ok) throw new Error('is good')
  expect(JSON.stringify(result.value)).toBe(
    '{"kind":"Upstream","name":"u","labels":{"a":"","b":""},"spec":{"targets":[{"url":"http://127.0.0.1:9001"}]}}',
  )
  expect(result.value.spec).toBe(input.spec)
})

test('revisions of an export are ignored and reassigned', () => {
  const result = parseDefinition(
    api({ routes: [{ path: '/' }] }, { revision: 9, createdRevision: 8 }),
  )
  if (!result.ok) throw new Error('is good')
  expect(Object.keys(result.value)).toEqual(['kind', 'name', 'spec'])
  const definition = withRevision(result.value, { revision: 3, createdRevision: 2 })
  expect(JSON.stringify(definition)).toBe(
    '{"kind":"Api","name":"a","spec":{"routes":[{"path":"/"}]},"revision":3,"createdRevision":2}',
  )
})

test.each<[string, unknown, string[]]>([
  ['null', null, [': must be an object with kind, name and spec']],
  ['a list', [], [': must be an object with kind, name and spec']],
  ['a text', 'x', [': must be an object with kind, name and spec']],
  ['nothing at all', {}, [': must be an object with kind, name and spec']],
  [
    'an unknown kind',
    { kind: 'api', name: 'a', spec: {} },
    [`kind: must be one of ${kindNames().join(', ')}; did you mean "Api"?`],
  ],
  [
    'a misspelt member',
    { kind: 'Upstream', name: 'u', sepc: {}, spec: { targets: TARGETS } },
    ['sepc: unknown field, did you mean "spec"?'],
  ],
  [
    'a misspelt field deep inside',
    route({ pth: 1 }),
    ['spec.routes.0.pth: unknown field, did you mean "path"?'],
  ],
  [
    'a misspelt field in an inline upstream',
    api({ routes: [{ path: '/' }], upstream: { targets: TARGETS, blance: 'x' } }),
    ['spec.upstream.blance: unknown field, did you mean "balance"?'],
  ],
  ['no routes', api({}), ['spec.routes: is required']],
  [
    'a rewrite without slash',
    route({ rewrite: { prefix: 'x' } }),
    ['spec.routes.0.rewrite.prefix: must begin with "/"'],
  ],
  [
    'an empty rewrite',
    route({ rewrite: {} }),
    ['spec.routes.0.rewrite: must specify at least one change'],
  ],
  [
    'a rewrite by prefix and as a whole',
    route({ rewrite: { prefix: '/', to: '/' } }),
    ['spec.routes.0.rewrite.to: cannot be combined with `prefix`: both replace the path'],
  ],
  [
    'a rewrite to another host',
    route({ rewrite: { to: 'http://other.example/x' } }),
    ['spec.routes.0.rewrite.to: must begin with "/": the host comes from `upstream`'],
  ],
  [
    'a rewrite of an expression into nothing',
    route({ rewrite: { regex: '^/a' } }),
    ['spec.routes.0.rewrite.to: is required with `regex`: it replaces the match'],
  ],
  [
    'a method without a body in its response',
    route({ rewrite: { method: 'HEAD' } }),
    ['spec.routes.0.rewrite.method: must not be CONNECT, HEAD, TRACE'],
  ],
  [
    'a method in lower case',
    route({ methods: ['get'] }),
    ['spec.routes.0.methods.0: must be a method in upper case, such as GET'],
  ],
  [
    'a host with a port',
    api({ hosts: ['a.example:80'], routes: [{ path: '/' }] }),
    [
      'spec.hosts.0: must be a host name, ".x" for x and everything below, or "*.x" for only below; no port',
    ],
  ],
])('%s is refused at the wrong field', (_, input, issues) => {
  expect(issuesOf(input)).toEqual(issues)
})

const TARGET =
  'must be http:// or https://, a host and an optional port, or tcp://, a host and a port, and nothing else'

test.each([
  ['ftp://x', TARGET],
  ['http://', TARGET],
  [
    'http://x/path',
    'must end after host and port: put a path into `rewrite: {prefix: /…}` of a route',
  ],
  ['http://x?q', TARGET],
  ['http://x#f', TARGET],
  ['http://u:p@x', TARGET],
  ['x:80', 'must begin with http:// or https://'],
  ['http://x:99999', 'has no port from 1 to 65535'],
  ['http://x, http://y', 'must be one URL: list several in `targets`'],
  ['http://${HOST}:80', TARGET],
])('a target cannot be %s', (url, message) => {
  expect(issuesOf(upstream({ targets: [{ url }] }))).toEqual([`spec.targets.0.url: ${message}`])
})

test('a target is any URL with only host and port', () => {
  const pieces = ['a', 'z9', '0', '10', '255', '256', '01', '-', 'xn--', '.', '.', '.', ':80', ':0']
  const hosts = fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 9 })
  fc.assert(
    fc.property(hosts, fc.constantFrom('', '/'), (host, end) => {
      const url = `http://${host.join('')}${end}`
      const parsed = parseDefinition(upstream({ targets: [{ url }] }))
      expect(parsed.ok).toBe(URL.canParse(url))
    }),
    { numRuns: 2_000 },
  )
})

test.each(['', 'A', '-a', 'a-', 'a_b', 'a/b', 'x'.repeat(64), 'ä'])(
  'a name cannot be "%s"',
  (name) => {
    expect(issuesOf({ kind: 'Upstream', name, spec: { targets: TARGETS } })).toHaveLength(1)
  },
)

test('all issues are reported at once, with paths below the given one', () => {
  const input = {
    kind: 'Api',
    name: 'A',
    labels: { 'bad key': 1 },
    spec: { hosts: [], routes: [{ path: '', priority: 0.5 }], x: 1 },
  }
  const paths = issuesOf(input, 'operations.3').map((line) => line.split(': ')[0])
  expect(paths).toEqual(
    expect.arrayContaining([
      'operations.3.name',
      'operations.3.spec.hosts',
      'operations.3.spec.routes.0.path',
      'operations.3.spec.routes.0.priority',
      'operations.3.spec.x',
    ]),
  )
  expect(paths.some((path) => path?.startsWith('operations.3.labels'))).toBe(true)
})

test('values at a limit pass, and values one beyond it fail', () => {
  const routes = (count: number) => Array.from({ length: count }, (_, at) => ({ path: `/${at}` }))
  const hosts = (count: number) => Array.from({ length: count }, (_, at) => `h${at}`)
  expect(
    issuesOf(api({ routes: routes(ROUTES_PER_API_MAX), hosts: hosts(HOSTS_PER_API_MAX) })),
  ).toEqual([])
  expect(issuesOf(api({ routes: routes(ROUTES_PER_API_MAX + 1) }))).toHaveLength(1)
  expect(issuesOf(api({ routes: routes(1), hosts: hosts(HOSTS_PER_API_MAX + 1) }))).toHaveLength(1)
  const long = 'y'.repeat(DEFINITION_BYTES_MAX / ROUTES_PER_API_MAX / 2)
  const large = Array.from({ length: ROUTES_PER_API_MAX }, (_, at) => ({
    path: `/${at}${long}`,
    rewrite: { prefix: `/${long}` },
  }))
  expect(issuesOf(api({ routes: large }))).toEqual([
    `: larger than ${DEFINITION_BYTES_MAX} bytes (DEFINITION_BYTES_MAX)`,
  ])
})

test('a kind is found by its name in any case, and by its plural', () => {
  for (const kind of kindNames()) {
    expect(parseKind(kind)).toBe(kind)
    expect(parseKind(kind.toUpperCase())).toBe(kind)
    expect(parseKind(kindSpecs()[kind].plural)).toBe(kind)
  }
  expect(parseKind('apiss')).toBeNull()
})

test.for([
  [
    { health: { active: { pth: '/' } } },
    'spec.health.active.pth: unknown field, did you mean "path"?',
  ],
  [
    { health: { active: { type: 'tcp', path: '/x' } } },
    'spec.health.active.path: applies only to checks of type http',
  ],
  [
    { health: { active: { type: 'tcp', host: 'x' } } },
    'spec.health.active.host: applies only to checks of type http and grpc',
  ],
  [
    { health: { active: { service: 'x' } } },
    'spec.health.active.service: applies only to checks of type grpc',
  ],
  [
    { health: { active: { type: 'grpc', statuses: [200] } } },
    'spec.health.active.statuses: applies only to checks of type http',
  ],
  [{ retries: { statuses: [503] } }, 'spec.retries.attempts: is required'],
  [{ retries: { attempts: 1, statuses: [399] } }, 'spec.retries.statuses.0: must be at least 400'],
  [{ breaker: { probe: 1 } }, 'spec.breaker.probe: unknown field, did you mean "probes"?'],
  [{ targets: undefined }, 'spec.targets: is required, unless there is `discover`'],
  [{ hashOn: { header: 'x' } }, 'spec.hashOn: applies only to `balance: hash`'],
  [{ balance: 'hash', hashOn: {} }, 'spec.hashOn: must specify exactly one'],
  [
    { balance: 'hash', hashOn: { path: true, cookie: 'a' } },
    'spec.hashOn: must specify exactly one',
  ],
  [{ sticky: {} }, 'spec.sticky: must have either `cookie` or `header`'],
  [{ sticky: { cookie: { name: 'a;b' } } }, 'spec.sticky.cookie.name: must be a cookie name'],
] as const)('%j is refused with its path', ([spec, issue]) => {
  expect(issuesOf(upstream(spec))).toEqual([issue])
})

test.for([
  [{ split: { branches: [] } }, 'spec.routes.0.split.branches: must have at least 1 entry'],
  [
    { split: { branches: [{ upstream: 'a', weight: 0 }] } },
    'spec.routes.0.split.branches: one of them must have a weight above 0, for requests that no `when` matches',
  ],
  [
    { split: { branches: [{ upstream: 'a', when: {} }, { upstream: 'b' }] } },
    'spec.routes.0.split.branches.0.when: must specify 1 to 16 headers and cookies (PREDICATES_PER_ROUTE_MAX)',
  ],
  [
    { upstream: 'a', split: { branches: [{ upstream: 'b' }] } },
    'spec.routes.0.split: cannot be combined with `upstream`: give one branch all of the weight instead',
  ],
  [
    { split: { branches: [{ upstrem: 'b' }] } },
    'spec.routes.0.split.branches.0.upstrem: unknown field, did you mean "upstream"?',
  ],
  [{ mirror: { upstream: 'a', percent: 0 } }, 'spec.routes.0.mirror.percent: must be more than 0'],
] as const)('a route with %j is refused with its path', ([more, issue]) => {
  expect(issuesOf(route(more))).toContain(issue)
})
