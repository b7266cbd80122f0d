// Goal: the objects of one namespace cannot break those of another, and a faulty rule never fails open.
import { expect, test } from 'vitest'
import { withoutUnusedSecrets } from '../translate/output.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { apiSpecSchema } from '#shared/definitions/api.ts'
import { REGEX_SIZE_PER_API_MAX } from '#shared/base/bounds.ts'
import { sizeOfRegexesIn } from '#shared/routing/compile/regex-size.ts'
import { isStricter, otherRoutes } from '#shared/routing/match/other-readings.ts'
import { matchRoute, effectivePlugins } from '#shared/routing/table.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { request } from '#test/shared/routing/samples.ts'
import { BASE, manifestsOf, tableOf, translated, type Manifest } from './support.ts'

const LONG_HOST = `${'a'.repeat(64)}.example.com`
const GUARD = {
  type: 'ExtensionRef',
  extensionRef: { group: 'raftway.dev', kind: 'RoutePlugins', name: 'guard' },
}

function route(name: string, matches: readonly object[], rule = {}, spec = {}): Manifest {
  const rules = [{ matches, backendRefs: [{ name: 'web', port: 80 }], ...rule }]
  return {
    kind: 'HTTPRoute',
    metadata: { name, namespace: 'shop' },
    spec: { parentRefs: [{ name: 'edge' }], rules, ...spec },
  }
}

function guard(plugins: object): Manifest {
  return { kind: 'RoutePlugins', metadata: { name: 'guard', namespace: 'shop' }, spec: { plugins } }
}

/** The route that gets a request, with the status if it has a fixed one. */
function outcome(manifests: readonly Manifest[], path: string, headers = {}): string {
  const table = tableOf(translated([...BASE, ...manifests]))
  const found = matchRoute(table, request(path, { headers, host: 'a.example.com' }))
  const status = found && effectivePlugins(table.defaults, found)?.reply?.status
  return `${/\.(\w+)-/.exec(found?.api ?? '')?.[1]} ${status ?? ''}`.trim()
}

const regex = (value: string) => ({ type: 'RegularExpression', value })

test.each([
  [{ path: { value: '/a' } }, { path: { value: '/%61' } }],
  [{ headers: [{ name: 'x', ...regex('.*') }] }, { headers: [{ name: 'x', value: '1' }] }],
])('the older route wins if it matches all requests of a newer one: %j', (older, newer) => {
  expect(outcome([route('older', [older]), route('newer', [newer])], '/a', { x: '1' })).toBe(
    'older',
  )
})

test('a rule for HEAD is reachable beside an older one for GET', () => {
  const all = [route('get', [{ method: 'GET' }]), route('head', [{ method: 'HEAD' }])]
  const table = tableOf(translated([...BASE, ...all]))
  expect(matchRoute(table, request('/', { method: 'HEAD' }))?.api).toContain('shop.head')
  expect(
    matchRoute(
      tableOf(translated([...BASE, ...all.slice(0, 1)])),
      request('/', { method: 'HEAD' }),
    ),
  ).toBeNull()
})

test.each([
  [1, 16, '1'],
  [20, 4, 'a{900}b{900}'],
])(
  '%i matches with %i headers do not make the API of another route invalid',
  (count, length, value) => {
    const matches = Array.from({ length: count }, (_, at) => ({
      headers: Array.from({ length }, (_each, own) => ({ name: `h${at}-${own}`, ...regex(value) })),
    }))
    const victim = route('victim', [{ method: 'GET', headers: [{ name: 'x', value: '1' }] }])
    const { definitions } = translated([...BASE, victim, route('other', matches)])
    for (const { spec } of definitions.values().filter(({ kind }) => kind === 'Api')) {
      expect(apiSpecSchema().safeParse(spec).error).toBeUndefined()
      expect(sizeOfRegexesIn(spec)).toBeLessThanOrEqual(REGEX_SIZE_PER_API_MAX)
    }
  },
)

test.each([
  { path: regex('/admin/(?!public).*') },
  { path: regex('/admin/a{999}b{999}c{999}|/admin/x') },
  { path: { value: '/admin' }, headers: [{ name: 'x', ...regex('(?!0).') }] },
  { path: { value: '/admin' }, headers: [{ name: 'x', ...regex(`1|${'a'.repeat(600)}`) }] },
])('a rule with plugins fails closed if its match is invalid (%#)', (match) => {
  const all = [
    guard({ 'key-auth': {} }),
    route('open', [{}]),
    route('admin', [match], { filters: [GUARD] }),
  ]
  expect([outcome(all, '/admin/x', { x: '1' }), outcome(all, '/x')]).toEqual(['admin 500', 'open'])
})

test('another spelling of its path does not evade a rule whose RoutePlugins is missing', () => {
  const admin = route('admin', [{ path: { value: '/admin' } }], { filters: [GUARD] })
  const table = tableOf(translated([...BASE, route('open', [{}]), admin]))
  const asked = request('//admin')
  const chosen = matchRoute(table, asked)
  expect(
    chosen && otherRoutes(table, asked, chosen).some((each) => isStricter(each, chosen, table)),
  ).toBe(true)
})

test('a hostname that DNS does not allow affects no other hostname', () => {
  const parents = manifestsOf(`
kind: Gateway
metadata: {name: edge, namespace: shop}
spec:
  gatewayClassName: raftway
  allowedListeners: {namespaces: {from: All}}
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
kind: ListenerSet
metadata: {name: own, namespace: other}
spec:
  parentRef: {name: edge, namespace: shop}
  listeners: [{name: long, port: 80, protocol: HTTP, hostname: ${LONG_HOST}}]`)
  const both = route('both', [{}], {}, { hostnames: ['a.example.com', LONG_HOST] })
  expect(outcome([...parents, both], '/')).toBe('both')
})

test.each([
  { script: { source: `function request() { return fetch('http:/' + '/other.web-0/') }` } },
  { 'oauth-server': { issuer: 'https://a.example.com', audiences: ['a'] } },
  { 'upstream-auth': { aws: { service: 's3', region: 'eu-central-1' } } },
])('a RoutePlugins cannot use what belongs to the gateway: %j', (plugins) => {
  expect(outcome([guard(plugins), route('own', [{}], { filters: [GUARD] })], '/')).toBe('own 500')
})

/** An HTTPS listener with its Secret. Without a hostname, its certificate is for `*.example.com`. */
async function secureListener(name: string, namespace: string, hostname: string | undefined) {
  const authority = await TestAuthority.make(name)
  const { certificate, key } = await authority.issue([hostname ?? '*.example.com'])
  const data = { 'tls.crt': btoa(certificate), 'tls.key': btoa(key) }
  return {
    secret: { kind: 'Secret', metadata: { name, namespace }, data },
    spec: { name, port: 443, protocol: 'HTTPS', hostname, tls: { certificateRefs: [{ name }] } },
  }
}

test.each([
  ['Gateway', '*.example.com', 'other', 'pay.example.com', false],
  ['Gateway', '*.example.com', 'other', '*.eu.example.com', false],
  ['Gateway', undefined, 'other', 'pay.example.com', false],
  ['Gateway', undefined, 'other', '*.com', false],
  ['ListenerSet', '*.example.com', 'other', 'pay.example.com', false],
  ['ListenerSet', '*.example.com', 'shop', 'pay.example.com', true],
  ['ListenerSet', 'pay.example.com', 'other', '*.example.com', true],
  ['Gateway', '*.example.com', 'other', 'example.com', true],
  ['Gateway', undefined, 'other', 'pay.example.org', true],
])(
  'after a %s of shop for %s, the certificate of %s for %s is served: %s',
  async (kind, first, namespace, second, isServed) => {
    const older = await secureListener('older', 'shop', first)
    const newer = await secureListener('newer', namespace, second)
    const parentRef = { name: 'edge', namespace: 'shop' }
    const set = ({ secret, spec }: typeof older): Manifest => ({
      kind: 'ListenerSet',
      metadata: secret.metadata,
      spec: { parentRef, listeners: [spec] },
    })
    const spec = {
      gatewayClassName: 'raftway',
      allowedListeners: { namespaces: { from: 'All' } },
      listeners: [kind === 'Gateway' ? older.spec : { name: 'http', port: 80, protocol: 'HTTP' }],
    }
    const { definitions, statuses } = translated([
      ...BASE,
      { kind: 'Gateway', metadata: parentRef, spec },
      ...(kind === 'Gateway' ? [] : [set(older)]),
      set(newer),
      older.secret,
      newer.secret,
    ])
    const certificates = [...definitions.values()].filter((each) => each.kind === 'Certificate')
    expect(certificates).toHaveLength(isServed ? 2 : 1)
    const [listener] = statuses.get(`ListenerSet ${namespace}/newer`)?.status.listeners ?? []
    expect(listener?.conditions[0]?.reason).toBe(isServed ? 'Accepted' : 'HostnameConflict')
  },
)

test('a Secret is referenced only in the groups of the Gateways whose routes use it', () => {
  const gateway = BASE.find(({ kind }) => kind === 'Gateway') as Manifest
  const manifests = [
    ...BASE,
    { ...gateway, metadata: { ...gateway.metadata, name: 'other' } },
    { kind: 'Secret', metadata: { name: 'token', namespace: 'shop' }, data: { value: btoa('v') } },
    guard({ headers: { request: { set: { a: '{{secret.token}}' } } } }),
    route('guarded', [{}], { filters: [GUARD] }),
  ]
  const secretsOf = (all: readonly Manifest[]) =>
    [...withoutUnusedSecrets(translated(all).definitions).values()].filter(
      ({ kind }) => kind === 'Secret',
    )
  const name = secretsOf(manifests)[0]?.name ?? ''
  const set = [{ name: 'a', value: `{{secret.${name}}}` }]
  const filters = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { set } }]
  const mentioning = route('mentioning', [{}], { filters }, { parentRefs: [{ name: 'other' }] })
  const users = [...translated([...manifests, mentioning]).definitions.values()].filter((each) =>
    referencedKeys(each as DefinitionInput).includes(`Secret/${name}`),
  )
  expect(users.map(({ group }) => group)).toEqual(['shop.edge'])
  expect(secretsOf(manifests.slice(0, -1))).toEqual([])
})

test('a RoutePlugins cannot use the Upstreams, Secrets or buckets of another namespace', () => {
  const limited = {
    'rate-limit': { limits: [{ name: 'a', limit: 1, window: '1s', bucket: 'all' }] },
  }
  const plugins = { ...limited, headers: { request: { set: { a: '{{secret.token}}' } } } }
  const secret = {
    kind: 'Secret',
    metadata: { name: 'token', namespace: 'shop' },
    data: { value: btoa('v') },
  }
  const victim = [
    secret,
    guard(plugins),
    route('own', [{ path: { value: '/own' } }], { filters: [GUARD] }),
  ]
  const { definitions } = translated([...BASE, ...victim])
  const text = JSON.stringify([...definitions.values()])
  const nameOf = (kind: string) =>
    definitions.values().find((each) => each.kind === kind)?.name ?? ''
  const bucket = /"bucket":"([^"]+)"/.exec(text)?.[1] ?? ''
  expect([nameOf('Upstream'), nameOf('Secret'), bucket]).not.toContain('')
  for (const stolen of [
    { headers: { request: { set: { a: `{{secret.${nameOf('Secret')}}}` } } } },
    { 'basic-auth': { htpasswd: { secret: nameOf('Secret') } } },
    { 'rate-limit': { limits: [{ name: 'a', limit: 1, window: '1s', bucket }] } },
    { model: { providers: { a: { upstream: nameOf('Upstream') } } } },
    { script: { source: 'function request() {}', upstreams: [nameOf('Upstream')] } },
  ]) {
    const thief = [guard(stolen), route('thief', [{}], { filters: [GUARD] })].map(inOther)
    const own = [...translated([...BASE, ...victim, ...thief]).definitions.values()].filter(
      ({ owner }) => owner.endsWith('/thief'),
    )
    expect(own).toHaveLength(1)
    for (const name of [nameOf('Upstream'), nameOf('Secret'), bucket])
      expect(JSON.stringify(own)).not.toMatch(new RegExp(`(?<!other\\.)${name}`))
  }
})

/** Moves an object to the namespace `other`. A route stays attached to the Gateway of `shop`. */
function inOther({ metadata, spec, ...rest }: Manifest): Manifest {
  const parentRefs = rest.kind === 'HTTPRoute' ? [{ name: 'edge', namespace: 'shop' }] : undefined
  return {
    ...rest,
    metadata: { ...metadata, namespace: 'other' },
    spec: { ...(spec as object), parentRefs },
  }
}

test.each([
  ['wide', 'a.example.com', '', 'wide'],
  ['wide', '*.example.com', '', 'wide'],
  ['wide', 'a.example.com', 'third, other', 'guest'],
  ['guest', 'a.example.com', '', 'guest'],
])(
  'a wildcard route keeps its hosts from later namespaces: %s is older, %s, shared with "%s"',
  (older, host, sharedWith, winner) => {
    const plain = route('wide', [{}], {}, { hostnames: ['*.example.com'] })
    const annotations = { 'raftway.dev/share-hosts-with': sharedWith }
    const wide = { ...plain, metadata: { ...plain.metadata, annotations } }
    const guest = inOther(route('guest', [{ path: { value: '/pay' } }], {}, { hostnames: [host] }))
    const all = older === 'wide' ? [wide, guest] : [guest, wide]
    expect(outcome(all, '/pay').split(' ')[0]).toBe(winner)
    const status = JSON.stringify(
      translated([...BASE, ...all]).statuses.get('HTTPRoute other/guest')?.status,
    )
    expect(status.includes('HTTPRoute shop/wide has reserved it')).toBe(winner === 'wide')
  },
)

test.each([
  ['Gateway', 80, 'HostnameConflict'],
  ['ListenerSet', 8080, 'HostnameConflict'],
  ['Gateway', 8080, 'Accepted'],
])(
  'below the HTTP wildcard of a %s, a listener of another namespace on port %i gets %s',
  (kind, port, reason) => {
    const parentRef = { name: 'edge', namespace: 'shop' }
    const wide = { name: 'wide', port: 80, protocol: 'HTTP', hostname: '*.example.com' }
    const set = (namespace: string, listener: object): Manifest => ({
      kind: 'ListenerSet',
      metadata: { name: 'set', namespace },
      spec: { parentRef, listeners: [listener] },
    })
    const spec = {
      gatewayClassName: 'raftway',
      allowedListeners: { namespaces: { from: 'All' } },
      listeners: [kind === 'Gateway' ? wide : { name: 'http', port: 81, protocol: 'HTTP' }],
    }
    const { statuses } = translated([
      ...BASE,
      { kind: 'Gateway', metadata: parentRef, spec },
      ...(kind === 'Gateway' ? [] : [set('shop', wide)]),
      set('other', { ...wide, port, hostname: 'pay.example.com' }),
    ])
    expect(
      statuses.get('ListenerSet other/set')?.status.listeners?.[0]?.conditions[0]?.reason,
    ).toBe(reason)
  },
)
