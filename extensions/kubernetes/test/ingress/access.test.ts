// @module-tag slow
/* oxlint-disable vitest/expect-expect */
// Goal: logins and TLS settings protect exactly their own Ingress. Method: as in ingresses.test.ts.
import { hash } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { startSecureTarget } from '#test/gateway/support/secure-target.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import {
  authority,
  dataObject,
  ingress,
  ingressClass,
  serve,
  startPods,
  tlsSecret,
  translate,
  type Texts,
} from './cluster.ts'

const pods = await startPods()
const CHALLENGE = '/.well-known/acme-challenge/tok'
const sha = (password: string): string => `{SHA}${hash('sha1', password, 'base64')}`
const login = (pair: string): Texts => ({ authorization: `Basic ${btoa(pair)}` })
const basic = (secret: string): Texts => ({ 'auth-type': 'basic', 'auth-secret': secret })
const USERS = dataObject('Secret', 'users', { auth: `ann:${sha('one')}\n` })

describe('basic login', () => {
  test('accepts the users of its own Secret, and no others', async () => {
    const { get, send, seen, events } = await serve(
      USERS,
      dataObject('Secret', 'map', { bob: `${sha('two')}\n`, old: 'rqXexS6ZhobKA' }),
      dataObject('Secret', 'users@other', { auth: `ann:${sha('other')}` }),
      ingress('file', ['x /file'], {
        ...basic('users'),
        'auth-realm': 'Staff only',
        'configuration-snippet': 'proxy_set_header X-Login $remote_user;',
      }),
      ingress('map', ['x /map'], { ...basic('shop/map'), 'auth-secret-type': 'auth-map' }),
      ingress('same@other', ['x /same'], basic('users')),
      ingress('thief@other', ['x /thief'], basic('shop/users')),
      ingress('empty', ['x /empty'], basic('map')),
    )
    expect((await send('x/file')).headers['www-authenticate']).toContain('realm="Staff only"')
    const tryAll = (path: string) =>
      Promise.all(['ann:one', 'bob:two', 'ann:other'].map((pair) => get(`x${path}`, login(pair))))
    expect(await tryAll('/file')).toEqual(['a /file', '401', '401'])
    expect(await tryAll('/map')).toEqual(['401', 'a /map', '401'])
    expect(await tryAll('/same')).toEqual(['401', '401', 'a /same'])
    expect([...(await tryAll('/thief')), await get('x/empty')]).toEqual(Array(4).fill('503'))
    const got = await seen('x/file', { ...login('ann:one'), 'x-login': 'root' })
    expect([got['x-login'], got['authorization']]).toEqual(['ann', undefined])
    expect(events.toSorted()).toEqual([
      'empty InvalidSecret',
      'map InvalidSecret',
      'thief InvalidAnnotation',
    ])
  })

  test('never passes on what a client sends in a header for $remote_user', async () => {
    const { seen, events } = await serve(
      USERS,
      ingress('one', ['x /', `x ${CHALLENGE} Exact`], {
        ...basic('users'),
        'configuration-snippet': `
          proxy_set_header X-Login $remote_user;
          proxy_set_header x-login $remote_user;
          proxy_set_header X-Name $remote_user;`,
      }),
    )
    const forged = { 'x-login': 'root', 'x-name': 'root' }
    const got = await seen('x/', { ...login('ann:one'), ...forged })
    expect([got['x-login'], got['x-name'], events]).toEqual([
      'ann',
      undefined,
      ['one UnsupportedAnnotation'],
    ])
    expect(JSON.stringify(await seen(`x${CHALLENGE}`, forged))).toMatch(/^(?!.*root).*"url"/)
  })

  test('protects an expression if another Ingress enables expressions on the host', async () => {
    const paths = (host: string) => [`${host} /api/v[0-9]+/admin ImplementationSpecific`]
    const { expectResponses } = await serve(
      USERS,
      ingress('open', ['x /api', 'y /api', 'x /* ImplementationSpecific']),
      ingress('admin', [...paths('x'), ...paths('y'), 'x /api/a+b', 'x /'], basic('users')),
      ingress('neighbor', ['x /shop/(.*) ImplementationSpecific'], { 'rewrite-target': '/$1' }),
    )
    await expectResponses({
      'x/api/v1/admin': '401',
      'x/api/a+b': '401',
      'x/other': '401',
      'x/api/v1/items': 'a /api/v1/items',
      'y/api/v1/admin': 'a /api/v1/admin',
    })
  })

  test('its hashes reach only the gateways of its class, and no RoutePlugins', () => {
    const { definitions } = translate(USERS, ingress('one', ['x /'], basic('users')))
    const secret = definitions.find(({ kind }) => kind === 'Secret')
    expect(secret?.spec).toMatchObject({ hosts: [] })
    const users = definitions.filter((each) =>
      referencedKeys(each).includes(`Secret/${secret?.name}`),
    )
    expect(users).toMatchObject([{ spec: { groups: ['ingress-raftway'] } }])
    const plugins = { headers: { request: { set: { A: `{{secret.${secret?.name}}}` } } } }
    const { events } = translate(
      USERS,
      ingress('one', ['x /'], basic('users')),
      { kind: 'RoutePlugins', metadata: { name: 'read', namespace: 'other' }, spec: { plugins } },
      ingress('thief@other', ['y /'], { 'raftway.dev/plugins': 'read' }),
    )
    expect(events).toEqual(['thief InvalidPlugins'])
  })

  test('is not an alternative to the login of a RoutePlugins', async () => {
    const { get } = await serve(
      USERS,
      {
        kind: 'RoutePlugins',
        metadata: { name: 'keys', namespace: 'shop' },
        spec: { plugins: { 'key-auth': {} } },
      },
      ingress('one', ['x /'], { ...basic('users'), 'raftway.dev/plugins': 'keys' }),
    )
    expect(await get('x/', login('ann:one'))).toBe('401')
  })
})

test('the path of an ACME challenge needs no login', async () => {
  const paths = (host: string) => [`${host} /`, `${host} ${CHALLENGE} ImplementationSpecific b`]
  const { expectResponses } = await serve(
    USERS,
    ingress('url', paths('url'), { 'auth-url': `${pods[2]?.url}/auth` }),
    ingress('basic', paths('basic'), basic('users')),
  )
  await expectResponses({
    [`url${CHALLENGE}`]: `b ${CHALLENGE}`,
    [`basic${CHALLENGE}`]: `b ${CHALLENGE}`,
    'url/.well-known/acme-challenge/other': '401',
    'basic/': '401',
  })
})

describe('client certificates', async () => {
  const [issuer, stranger] = await Promise.all([
    TestAuthority.make('clients'),
    TestAuthority.make('stranger'),
  ])
  const [ann, bob, eve] = await Promise.all([
    issuer.issue(['ann']),
    issuer.issue(['bob']),
    stranger.issue(['ann']),
  ])
  const given = [
    await tlsSecret('site', 'x', 'y', 'z'),
    dataObject('Secret', 'ca', { 'ca.crt': issuer.pem }),
  ]
  const tls = { tls: [{ secretName: 'site' }] }
  const required = { 'auth-tls-secret': 'shop/ca' }

  test('are required on all paths of the host, and described to the backend', async () => {
    const { get, seen, events } = await serve(
      ...given,
      ingress('plain', ['x /plain', `x ${CHALLENGE} Exact`, 'z /'], {}, tls),
      ingress('one', ['x /'], { ...required, 'auth-tls-pass-certificate-to-upstream': 'true' }),
      ingress('named', ['y /'], { ...required, 'auth-tls-match-cn': 'CN=(ann|joe)' }, tls),
    )
    const tryAll = (url: string) =>
      Promise.all([ann, bob, eve, undefined].map((client) => get(url, {}, undefined, client)))
    expect(await tryAll('https://x/')).toEqual(['a /', 'a /', '401', '401'])
    expect(await tryAll('https://x/plain')).toEqual(['a /plain', 'a /plain', '401', '401'])
    expect(await tryAll('https://y/')).toEqual(['a /', '401', '401', '401'])
    expect([await get('https://z/'), await get(`x${CHALLENGE}`)]).toEqual(['a /', `a ${CHALLENGE}`])
    expect(
      await seen('https://x/', { 'ssl-client-subject-dn': 'CN=root' }, undefined, ann),
    ).toMatchObject({
      'ssl-client-verify': 'SUCCESS',
      'ssl-client-subject-dn': 'CN=ann',
      'ssl-client-issuer-dn': 'CN=clients',
      'ssl-client-cert': encodeURIComponent(ann.certificate),
    })
    expect(events).toEqual([])
  })

  test('may be optional, and a client cannot claim one', async () => {
    const optional = { ...required, 'auth-tls-verify-client': 'optional' }
    const { get, seen } = await serve(
      ...given,
      USERS,
      ingress('one', ['x /'], optional, tls),
      ingress('asked', ['x /asked'], { 'auth-url': `${pods[2]?.url}/auth` }),
      ingress('basic', ['x /basic'], basic('users')),
    )
    const forged = {
      'ssl-client-verify': 'forged',
      'ssl-client-subject-dn': 'forged',
      ssl_client_cert: 'forged',
    }
    expect(await seen('https://x/', forged)).toMatchObject({ 'ssl-client-verify': 'NONE' })
    for (const path of ['/', '/asked'])
      expect(JSON.stringify(await seen(`https://x${path}`, forged))).toMatch(/^(?!.*forged).*"url"/)
    expect(await seen('https://x/asked', {}, undefined, ann)).toMatchObject({
      url: '/auth',
      'ssl-client-subject-dn': 'CN=ann',
    })
    expect(await get('https://x/basic', {}, undefined, ann)).toBe('401')
  })

  test('are needed in addition to a password', async () => {
    const { get, seen } = await serve(
      ...given,
      USERS,
      ingress('one', ['x /'], { ...required, ...basic('users') }, tls),
    )
    expect([
      await get('https://x/', login('ann:one')),
      await get('https://x/', {}, undefined, bob),
    ]).toEqual(['401', '401'])
    expect(await seen('https://x/', login('ann:one'), undefined, bob)).toMatchObject({
      'ssl-client-subject-dn': 'CN=bob',
    })
  })

  test('cannot be avoided through the alias of another namespace', async () => {
    const { expectResponses, events } = await serve(
      ...given,
      ingress('one', ['x /'], { ...required, 'raftway.dev/share-hosts-with': 'other' }, tls),
      ingress('guest@other', ['x /guest'], { 'server-alias': 'alias' }),
    )
    await expectResponses({ 'https://x/guest': '401', 'alias/guest': '404' })
    expect(events).toEqual(['guest InvalidAnnotation'])
  })

  test('close their host if they cannot be checked, and cannot lock the host of another namespace', async () => {
    const { expectResponses } = await serve(
      ...given,
      dataObject('Secret', 'revoking', { 'ca.crt': issuer.pem, 'ca.crl': 'list' }),
      dataObject('Secret', 'ca@other', { 'ca.crt': stranger.pem }),
      ingress('plain', ['x /', 'y /', 'z /'], { 'raftway.dev/share-hosts-with': '*' }, tls),
      ingress('revoking', ['x /a'], { 'auth-tls-secret': 'revoking' }),
      ingress('borrowing', ['y /a'], { 'auth-tls-secret': 'other/ca' }),
      ingress('foreign@other', ['z /a'], { 'auth-tls-secret': 'other/ca' }),
    )
    await expectResponses({
      'https://x/': '503',
      'https://y/': '503',
      'https://z/': 'a /',
      'https://z/a': '503',
    })
  })
})

test('a host without a Secret gets the default certificate of its class, or an Event', async () => {
  const one = ingress('one', ['a.test /'], {}, { tls: [{ hosts: ['a.test'] }] })
  expect(translate(one).events).toEqual(['one InvalidCertificate'])
  const { get, events } = await serve(
    ingressClass('raftway', {
      'ingressclass.kubernetes.io/is-default-class': 'true',
      'raftway.dev/default-certificate': 'shop/wide',
    }),
    await tlsSecret('wide', 'a.test'),
    one,
  )
  expect([await get('https://a.test/'), events]).toEqual(['a /', []])
})

test('an alias uses the certificate of its host', async () => {
  const { get } = await serve(
    await tlsSecret('site', 'a.test', 'b.test'),
    ingress('one', ['a.test /'], { 'server-alias': 'b.test' }, { tls: [{ secretName: 'site' }] }),
  )
  expect(await get('https://b.test/')).toBe('a /')
})

test('proxy-ssl-secret verifies the pod, and identifies the gateway', async () => {
  const [own, client] = await Promise.all([
    authority.issue(['a.shop.svc']),
    authority.issue(['gateway']),
  ])
  const pod = await startSecureTarget({
    cert: own.certificate,
    key: own.key,
    ca: authority.pem,
    requestCert: true,
  })
  onTestFinished(() => pod.close())
  const verified = {
    'backend-protocol': 'HTTPS',
    'proxy-ssl-secret': 'shop/pods',
    'proxy-ssl-verify': 'on',
  }
  const { definitions, expectResponses, worker } = await serve(
    dataObject('Secret', 'pods', {
      'ca.crt': authority.pem,
      'tls.crt': client.certificate,
      'tls.key': client.key,
    }),
    ingress('one', ['x /'], verified),
    ingress('misnamed', ['y /'], { ...verified, 'proxy-ssl-name': 'other' }),
    ingress('thief@other', ['z /'], verified),
  )
  for (const upstream of definitions.filter((each) => each.kind === 'Upstream')) {
    const { discover: _discover, ...spec } = upstream.spec
    worker.adopt({ ...upstream, spec: { ...spec, targets: [{ url: pod.url }] } })
  }
  await expectResponses({ 'x/': 'hello', 'y/': '502', 'z/': '503' })
})

test('ssl-passthrough takes its host from port 443, unless that bypasses a check or another namespace', () => {
  const passthrough = { 'ssl-passthrough': 'true' }
  const { definitions, events } = translate(
    ingress('one', ['pod.test /'], passthrough),
    ingress('checked', ['checked.test /'], {
      ...passthrough,
      'allowlist-source-range': '10.0.0.1',
    }),
    ingress('wide', ['*.wide.test /'], passthrough),
    ingress('older', ['taken.test /a']),
    ingress('thief@other', ['taken.test /'], passthrough),
  )
  expect(definitions.filter(({ kind }) => kind === 'Stream')).toMatchObject([
    { spec: { port: 443, sni: ['pod.test'] } },
  ])
  expect(events).toEqual(['checked Conflict', 'wide Conflict', 'thief Conflict'])
})
