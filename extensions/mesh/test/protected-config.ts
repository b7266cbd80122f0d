// A config that uses every kind of protection, and the requests that test it.
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { TestAuthority, type Pair } from '#test/gateway/support/test-authority.ts'

export type Written = {
  readonly kind: string
  readonly name: string
  readonly team?: string
  readonly labels?: object
  readonly spec: object
}

/** A request to the `default` gateway, unless `via` is the group of another one or `from` that of a calling service. */
export type Probe = {
  readonly url: string
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
  readonly localAddress?: string
  readonly client?: Pair
  readonly via?: string
  readonly from?: string
}

/** `forger` is the URL of our own issuer. Its server would publish `jwk` if anyone asked. */
type Places = { readonly target: string; readonly forger: string; readonly httpsPort: number }

const PAST = '2020-01-01T00:00:00Z'
const OUTSIDE = 'https://login.example'
const { privateKey, publicKey } = await generateKeyPair('ES256')
export const jwk = await exportJWK(publicKey)
const authority = await TestAuthority.make('ours')
const [shop, vault, robot, stranger] = await Promise.all(
  ['shop.test', 'vault.test', 'robot', 'stranger'].map((name) => authority.issue([name])),
)

const keyOf = (name: string): string => `the-key-of-${name}-0123456789-0123456789`

/** By name: the spec of a Consumer, that of its key, and its labels. */
const CONSUMERS: Readonly<Record<string, readonly [object, object?, object?]>> = {
  partner: [{ plans: ['partner'] }],
  reader: [{ plans: ['reader'] }],
  staff: [{ roles: ['staff'], emailVerified: true }, {}, { unit: 'sales' }],
  boss: [{ roles: ['staff', 'admin', 'audit'] }, {}, { unit: 'board' }],
  admin: [{ roles: ['admin'] }],
  deputy: [{ roles: ['staff', 'admin'] }],
  auditor: [{ roles: ['staff', 'audit'] }],
  barred: [{}, {}, { unit: 'sales', barred: 'yes' }],
  guest: [{ roles: ['staff'] }],
  expired: [{ expiresAt: PAST }],
  disabled: [{ enabled: false }],
  remote: [{ allow: { ips: ['10.0.0.0/8'] } }],
  browser: [{ allow: { referers: ['https://shop.test/*'] } }],
  'one-api': [{}, { apis: ['orders'] }],
  'old-key': [{}, { expiresAt: PAST }],
  'off-key': [{}, { enabled: false }],
}

/** Returns the definitions. */
export function buildConfig({ target, forger, httpsPort }: Places): readonly Written[] {
  const api = (name: string, spec: object): Written => ({
    kind: 'Api',
    name,
    spec: { routes: [{ path: `/${name}` }], upstream: 'target', ...spec },
  })
  const open = (plugins: object = {}) => ({ plugins: { 'key-auth': false, ...plugins } })
  const at = (path: string, plugins: object) => ({ path, plugins })
  const networks = (...all: string[]) => ({ 'ip-allow': { networks: all } })
  const token = { issuers: [OUTSIDE], keys: [{ jwk }] }
  const checked = {
    audiences: ['shop'],
    claims: { tier: 'gold' },
    scopes: { required: ['read'] },
    revoked: ['lost'],
  }
  const [signed, secret] = [
    { 'x-key': '{{secret.key}}' },
    { value: 'k'.repeat(32), hosts: [target] },
  ]
  const clients = { mode: 'require', authorities: authority.pem }
  const partner = [{ api: 'login' }, { api: 'own' }, { api: 'orders', routes: ['/orders'] }]
  return [
    {
      kind: 'Defaults',
      name: 'default',
      spec: { plugins: { 'key-auth': {}, 'ip-deny': { networks: ['127.0.0.9', '127.0.0.10'] } } },
    },
    { kind: 'Upstream', name: 'target', spec: { targets: [{ url: target }] } },
    { kind: 'Secret', name: 'key', spec: secret },
    { kind: 'Certificate', name: 'shop', spec: { ...shop, default: true } },
    { kind: 'Certificate', name: 'vault', spec: { ...vault, clients } },
    api('site', {
      hosts: ['shop.test'],
      ...open(),
      routes: [
        { path: '/' },
        { path: '/debug', plugins: { reply: { status: 403 } } },
        { path: '/old', plugins: { reply: { redirect: '/' } } },
      ],
    }),
    api('orders', {
      plugins: { headers: { request: { set: signed } } },
      routes: [{ path: '/orders' }, { path: '/orders/all' }],
    }),
    api('office', {
      hosts: ['office.test', 'shop.test'],
      plugins: { roles: { all: ['staff'] } },
      routes: [{ path: '/office' }, at('/office/books', { roles: { all: ['admin', 'audit'] } })],
    }),
    api('stock', {}),
    api('sales', {
      plugins: {
        acl: { allow: [{ label: 'unit', values: ['sales'] }], deny: [{ label: 'barred' }] },
      },
    }),
    api('verified', { plugins: { 'key-auth': { emailVerified: true, keep: true } } }),
    api('lan', {
      ...open(networks('127.0.0.2', '127.0.0.3')),
      routes: [{ path: '/lan' }, at('/lan/core', networks('127.0.0.3'))],
    }),
    api('news', {
      ...open(),
      routes: [
        { path: '/news', methods: ['GET'], match: 'exact', headers: { accept: 'text/plain' } },
      ],
    }),
    api('tokens', open({ jwt: { ...token, ...checked } })),
    api('both', { plugins: { jwt: token, authentication: { require: 'all', agreeOn: false } } }),
    api('login', { plugins: { 'oauth-server': { issuer: forger, audiences: ['shop'] } } }),
    api('own', open({ jwt: { issuers: [forger] } })),
    api('vault', { hosts: ['vault.test'], ...open() }),
    api('one-port', { ports: [httpsPort], ...open() }),
    api(
      'robots',
      open({ mtls: { authorities: authority.pem, subjects: { regex: '^CN=robot$' } } }),
    ),
    api('secure', { https: 'redirect', ...open() }),
    api('inner', { internal: true, ...open(), routes: [{ path: '/inner' }] }),
    api('guard', { internal: true, plugins: networks('10.0.0.0/8'), routes: [{ path: '/' }] }),
    api('front', { ...open(), routes: [{ path: '/front', upstream: { api: 'guard' } }] }),
    api('backstage', { groups: ['ledger'], ...open() }),
    api('ledger', {
      groups: ['ledger'],
      callers: ['web', 'batch'],
      ...open(),
      routes: [{ path: '/' }, { path: '/close', callers: ['batch'] }],
    }),
    { kind: 'Plan', name: 'partner', spec: { access: partner, scope: 'orders:all' } },
    { kind: 'Plan', name: 'reader', spec: { access: [{ api: 'orders', methods: ['GET'] }] } },
    { kind: 'Team', name: 'guests', spec: { groups: ['lobby'], accept: ['default'] } },
    ...Object.entries(CONSUMERS).map(([name, [spec, key, labels]]) => {
      const credentials = { keys: [{ name: 'main', hash: hashApiKey(keyOf(name)), ...key }] }
      const team = name === 'guest' ? 'guests' : 'default'
      return {
        kind: 'Consumer',
        name,
        team,
        ...(labels && { labels }),
        spec: { ...spec, credentials },
      }
    }),
  ]
}

/** Returns the requests, by a description of each. */
export async function buildProbes({ forger }: Places): Promise<ReadonlyMap<string, Probe>> {
  const probes = new Map<string, Probe>()
  const add = (who: string, urls: readonly string[], probe: Omit<Probe, 'url'> = {}): void => {
    for (const url of urls)
      probes.set(`${who}: ${url}`, {
        ...probe,
        url: url.startsWith('/') ? `http://any.test${url}` : url,
      })
  }
  const office = ['http://shop.test/office', 'http://office.test/office/books']
  const keyed = [
    '/orders',
    '/stock',
    '/lan',
    '/login',
    '/orders/all',
    '/sales',
    '/verified',
    '/tokens',
    '/both',
    ...office,
  ]
  const lan = ['/lan', '/lan/core']
  const hidden = ['/debug', '/old', '//old'].map((path) => `http://shop.test${path}`)
  const others = ['/', '/news', '/own', '/robots', '/secure', '/inner', '/front', '/backstage']
  add('anyone', [
    ...keyed,
    ...lan,
    ...hidden,
    ...others,
    '/vault',
    '/one-port',
    'http://vault.test/vault',
    'https://vault.test/vault',
  ])
  add('anyone, on the port of a service', ['/', '/close'], { via: 'ledger' })
  add('the service web', ['http://ledger/close'], { from: 'web' })
  add('a reader of news', ['/news/drafts'], { headers: { accept: 'text/plain' } })
  add('a writer of news', ['/news'], { method: 'POST', headers: { accept: 'text/plain' } })
  add('another certificate', ['https://vault.test/robots'], {
    ...(stranger && { client: stranger }),
  })
  add('a robot', ['https://vault.test/orders'], { ...(robot && { client: robot }) })
  for (const localAddress of ['127.0.0.2', '127.0.0.9', '127.0.0.10'])
    add(localAddress, [...lan, 'http://shop.test/'], { localAddress })
  for (const name of Object.keys(CONSUMERS)) {
    const headers = { 'x-api-key': keyOf(name) }
    add(name, [...keyed, '/own', '/robots'], { headers })
    add(`${name} posts`, ['/orders'], { headers, method: 'POST' })
    const body = `grant_type=client_credentials&client_id=${name}&client_secret=${keyOf(name)}`
    const form = { 'content-type': 'application/x-www-form-urlencoded' }
    add(name, ['/login/token'], { headers: form, method: 'POST', body })
  }
  const valid = { iss: OUTSIDE, aud: 'shop', tier: 'gold', scope: 'read', sub: 'ada' }
  const faults = [
    {},
    { iss: 'https://other.example' },
    { iss: forger },
    { aud: 'other' },
    { tier: 'free' },
    { scope: 'none' },
    { jti: 'lost' },
  ]
  for (const fault of faults) {
    const signer = new SignJWT({ ...valid, ...fault }).setProtectedHeader({ alg: 'ES256' })
    const headers = {
      authorization: `Bearer ${await signer.setExpirationTime('1h').sign(privateKey)}`,
    }
    add(`a token with ${JSON.stringify(fault)}`, ['/tokens', '/both', '/own'], { headers })
    add(`a key, and ${JSON.stringify(fault)}`, ['/both'], {
      headers: { ...headers, 'x-api-key': keyOf('staff') },
    })
  }
  return probes
}
