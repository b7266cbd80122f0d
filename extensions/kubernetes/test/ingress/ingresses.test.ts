// @module-tag slow
/* oxlint-disable vitest/expect-expect */
/**
 * Goal: Ingresses behave as they do with ingress-nginx. Method: every translation is validated and compiled. A real worker serves it, with
 * one echo server in place of the pods, and a golden file records the definitions of a typical cluster.
 */
import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import {
  backend,
  ingress,
  ingressClass,
  serve,
  startPods,
  tlsSecret,
  translate,
  type Given,
} from './cluster.ts'

const pods = await startPods()

test('a typical cluster is translated as in the golden file', async () => {
  const { definitions, output } = translate(
    await tlsSecret('site', 'shop.example.com'),
    ingress(
      'site',
      ['shop.example.com / Prefix a:web', '*.example.com /static'],
      { 'proxy-body-size': '8m', affinity: 'cookie', 'limit-rps': '10' },
      { tls: [{ secretName: 'site', hosts: ['shop.example.com'] }] },
    ),
    ingress('next', ['shop.example.com / Prefix b'], {
      canary: 'true',
      'canary-weight': '10',
      'canary-by-header': 'X-Next',
    }),
    ingress('api', ['api.example.com /v1(/|$)(.*) ImplementationSpecific c'], {
      'rewrite-target': '/$2',
      'enable-cors': 'true',
      'auth-url': 'https://$host/auth',
      'auth-signin': 'https://$host/start?rd=$escaped_request_uri',
      'proxy-connect-timeout': '2',
      'proxy-read-timeout': '120',
      'proxy-send-timeout': '300',
      'upstream-vhost': 'api.internal',
      'backend-protocol': 'GRPCS',
    }),
  )
  expect(output.events).toEqual([])
  expect(output.planes).toMatchObject([{ group: 'ingress-raftway', ports: [80, 443] }])
  const golden = stringify(
    definitions,
    (key, value: unknown) => (key === 'certificate' || key === 'key' ? 'PEM' : value),
    { lineWidth: 0, aliasDuplicateObjects: false },
  )
  await expect(golden).toMatchFileSnapshot('typical.golden')
})

test('an Ingress belongs to its class, its legacy class, or the default class', () => {
  const legacy = { 'kubernetes.io/ingress.class': 'in.house' }
  const { output } = translate(
    ingressClass('in.house'),
    ingressClass('nginx', {}, 'k8s.io/ingress-nginx'),
    ingress('default', ['x /']),
    ingress('legacy', ['x /'], legacy),
    ingress('foreign', ['x /'], legacy, { ingressClassName: 'nginx' }),
  )
  expect(
    Object.fromEntries(
      output.statuses
        .values()
        .map(({ object, status }) => [object.metadata.name, status.addressesOf]),
    ),
  ).toEqual({
    default: 'ingress-raftway',
    legacy: expect.stringMatching(/^ingress-in-house-\w+$/),
  })
})

describe('routing', () => {
  test('path types, ports, and a missing Service', async () => {
    const { expectResponses, events } = await serve(
      ingress('one', [
        'x /foo/ Prefix a:web',
        'x /foo Exact b',
        'x /bar ImplementationSpecific c',
        'x /gone Prefix gone',
        'x /port Prefix a:81',
      ]),
    )
    await expectResponses({
      'x/foo': 'b /foo',
      'x/foo/1': 'a /foo/1',
      'x/food': '404',
      'x/bars': 'c /bars',
      'x/gone': '503',
      'x/port': '503',
      'y/foo': '404',
    })
    expect(events).toEqual(['one BackendNotFound', 'one BackendNotFound'])
  })

  test('a wildcard matches one label, and a host does not continue with the paths of another', async () => {
    const { expectResponses } = await serve(
      ingress('one', ['*.x.com /', 'own.x.com /own Prefix b', '- / Prefix c']),
    )
    await expectResponses({
      'a.x.com/': 'a /',
      'A.X.com.:80/': 'a /',
      'a.b.x.com/': 'c /',
      'x.com/': 'c /',
      'own.x.com/own': 'b /own',
      'own.x.com/': '404',
    })
  })

  test('a default backend serves the hosts of its Ingress, or all hosts without rules', async () => {
    const { expectResponses } = await serve(
      ingress('own', ['x /a'], {}, { defaultBackend: backend('b') }),
      ingress('all', [], {}, { defaultBackend: backend('c') }),
      ingress('plain', ['y /a', '- /any']),
    )
    await expectResponses({
      'x/a': 'a /a',
      'x/': 'b /',
      'y/': 'c /',
      'y/any': 'c /any',
      'z/': 'c /',
      'z/any': 'a /any',
    })
  })

  test('the oldest Ingress keeps a path', async () => {
    const { expectResponses, events } = await serve(
      ingress('old', ['x /a']),
      ingress('new@other', ['x /%61/ Prefix b', 'x /b Prefix b']),
    )
    await expectResponses({ 'x/a': 'a /a', 'x/b': 'b /b' })
    expect(events).toEqual(['new Conflict'])
  })

  test('expressions ignore case, and the longest path wins', async () => {
    const { expectResponses } = await serve(
      ingress('plain', ['x /', 'x /shop', 'x /api/v1/a-long-plain-path']),
      ingress('rewrite', ['x /api(/|$)(.*) ImplementationSpecific b'], {
        'rewrite-target': '/$2$3',
      }),
      ingress('regex', ['x /.*/admin ImplementationSpecific c'], { 'use-regex': 'true' }),
      ingress('whole', ['x /old'], { 'rewrite-target': '/new' }),
      ingress('away', ['x /docs/(.*)'], { 'rewrite-target': 'https://docs.example.com/v2/$1' }),
    )
    await expectResponses({
      'x/API/v1?q=1': 'b /v1?q=1',
      'x/api': 'b /',
      'x/apis': 'a /apis',
      'x/api/v1/a-long-plain-path': 'a /api/v1/a-long-plain-path',
      'x/shop/admin/1': 'c /shop/admin/1',
      'x/shop/1': 'a /shop/1',
      'x/old/1': 'a /new',
      'x/docs/a': '302 https://docs.example.com/v2/a',
    })
  })

  test('an expression that RE2 lacks closes the start of its path', async () => {
    const { expectResponses, events } = await serve(
      ingress('open', ['x /']),
      ingress('bad', ['x /admin/(?!login)'], { 'use-regex': 'true' }),
    )
    await expectResponses({ 'x/admin/users': '503', 'x/shop': 'a /shop' })
    expect(events).toEqual(['bad InvalidPath'])
  })
})

describe('annotations', () => {
  test('redirects', async () => {
    const { expectResponses, events } = await serve(
      await tlsSecret('site', 'tls', 'off'),
      ingress('tls', ['tls /'], {}, { tls: [{ secretName: 'site' }] }),
      ingress('same-host', ['tls /b', 'tls /.well-known/acme-challenge/t Exact']),
      ingress('off', ['off /'], { 'ssl-redirect': 'false' }, { tls: [{ secretName: 'site' }] }),
      ingress('pending', ['pending /'], {}, { tls: [{ secretName: 'none', hosts: ['pending'] }] }),
      ingress('force', ['force /'], { 'force-ssl-redirect': 'true' }),
      ingress('root', ['root /'], { 'app-root': '/app' }),
      ingress('moved', ['moved / Prefix gone'], {
        'permanent-redirect': 'https://new.example$request_uri',
      }),
      ingress('away', ['away /'], {
        'temporal-redirect': 'https://new.example/',
        'temporal-redirect-code': '307',
      }),
    )
    await expectResponses({
      'tls/a': '301 https://tls/a',
      'tls/b': '301 https://tls/b',
      'tls/.well-known/acme-challenge/t': 'a /.well-known/acme-challenge/t',
      'off/': 'a /',
      'pending/': '301 https://pending/',
      'force/': '301 https://force/',
      'root/': '302 /app',
      'root/app': 'a /app',
      'moved/a?b': '301 https://new.example/a?b',
      'away/a': '307 https://new.example/',
    })
    expect(events).toEqual(['pending InvalidCertificate'])
  })

  test('a host keeps the oldest certificate that covers it', async () => {
    const tls = (secretName: string) => ({ tls: [{ secretName, hosts: ['x'] }] })
    const { definitions, events } = translate(
      ...(await Promise.all([
        tlsSecret('wrong', 'y'),
        tlsSecret('one', 'x'),
        tlsSecret('two', 'x'),
      ])),
      ingress('foreign@other', [], {}, tls('one')),
      ...['wrong', 'one', 'two'].map((name) => ingress(name, [], {}, tls(name))),
    )
    expect(definitions.filter(({ kind }) => kind === 'Certificate')).toMatchObject([
      { labels: { 'kubernetes/name': 'one' } },
    ])
    expect(events).toEqual([
      'foreign InvalidCertificate',
      'wrong InvalidCertificate',
      'two Conflict',
    ])
  })

  test.each([
    [['wide@shop', 'exact@other'], ['wide'], ['exact Conflict']],
    [['exact@other', 'wide@shop'], ['exact', 'wide'], []],
    [['wide@shop', 'exact@shop'], ['wide', 'exact'], []],
  ])('a wildcard keeps its hosts from later namespaces: %j', async (ids, served, expected) => {
    const given: Given[] = []
    for (const id of ids) {
      const [name = '', namespace] = id.split('@')
      const hosts = [name === 'wide' ? '*.example.com' : 'pay.example.com']
      const secret = { ...(await tlsSecret(name, ...hosts)), metadata: { name, namespace } }
      given.push(secret as Given, ingress(id, [], {}, { tls: [{ secretName: name, hosts }] }))
    }
    const { definitions, events } = translate(...given)
    const certificates = definitions.filter(({ kind }) => kind === 'Certificate')
    expect(certificates.map(({ labels }) => labels?.['kubernetes/name'])).toEqual(served)
    expect(events).toEqual(expected)
  })

  test('address ranges, body size, rate limit, CORS and affinity', async () => {
    const { expectResponses, get, send } = await serve(
      ingress('allowed', ['allowed /'], { 'whitelist-source-range': '10.0.0.0/8, 127.0.0.1' }),
      ingress('others', ['others /'], { 'allowlist-source-range': '10.0.0.0/8' }),
      ingress('denied', ['denied /'], { 'denylist-source-range': '127.0.0.0/8' }),
      ingress('limit', ['limit /a', 'limit /b'], {
        'limit-rpm': '1',
        'limit-burst-multiplier': '2',
      }),
      ingress('web', ['web /'], {
        'proxy-body-size': '1k',
        affinity: 'cookie',
        'session-cookie-name': 'pod',
        'enable-cors': 'true',
        'cors-allow-origin': 'https://*.x.com',
      }),
    )
    await expectResponses({
      'allowed/': 'a /',
      'others/': '403',
      'denied/': '403',
      'limit/a': 'a /a',
      'limit/b': 'a /b',
      'limit/a/1': '429',
    })
    expect([
      await get('web/', {}, 'x'.repeat(1_024)),
      await get('web/', {}, 'x'.repeat(1_025)),
    ]).toEqual(['a /', '413'])
    expect((await send('web/', { origin: 'https://a.x.com' })).headers).toMatchObject({
      'access-control-allow-origin': 'https://a.x.com',
      'access-control-allow-credentials': 'true',
      'set-cookie': [expect.stringMatching(/^pod=/)],
    })
    expect((await send('web/', { origin: 'https://a.b.x.com' })).headers).not.toHaveProperty(
      'access-control-allow-origin',
    )
  })

  test('auth-url decides, and auth-signin gets the original URL', async () => {
    const { get } = await serve(
      ingress('one', ['x /'], {
        'auth-url': `${pods[2]?.url}/auth`,
        'auth-signin': 'https://$host/start',
        'auth-response-headers': 'X-User',
      }),
    )
    expect(await get('x/a?b=1')).toBe('302 https://x/start?rd=http:%2F%2Fx%2Fa%3Fb%3D1')
    expect(await get('x/a', { cookie: 'session=1', 'x-user': 'forged' })).toBe('a /a http://x/a')
  })

  test('a canary gets requests by header, then cookie, then weight, behind the checks of the main Ingress', async () => {
    const canary = { canary: 'true', 'canary-by-header': 'X-C', 'canary-by-cookie': 'c' }
    const { expectResponses, events, get } = await serve(
      ingress('thief@other', ['x / Prefix c'], { canary: 'true', 'canary-weight': '100' }),
      ingress('none', ['x / Prefix b', 'closed / Prefix b'], canary),
      ingress('all', ['y / Prefix b'], {
        ...canary,
        'canary-weight': '100',
        'canary-by-header-value': 'yes',
      }),
      ingress('broken', ['z / Prefix gone'], { canary: 'true', 'canary-weight': '100' }),
      ingress('main', ['x /', 'y /', 'z /']),
      ingress('closed', ['closed /'], { 'allowlist-source-range': '10.0.0.1' }),
    )
    await expectResponses({ 'x/': 'a /', 'y/': 'b /', 'z/': 'a /' })
    expect(
      await Promise.all([
        get('x/', { 'x-c': 'always' }),
        get('x/', { cookie: 'c=always' }),
        get('x/', { 'x-c': 'never', cookie: 'c=always' }),
        get('y/', { cookie: 'c=never' }),
        get('y/', { 'x-c': 'yes', cookie: 'c=never' }),
        get('closed/', { 'x-c': 'always' }),
      ]),
    ).toEqual(['b /', 'b /', 'a /', 'a /', 'b /', '403'])
    expect(events).toEqual(['thief Conflict', 'broken BackendNotFound'])
  })

  test('RoutePlugins come from the same namespace', async () => {
    const deny = { 'raftway.dev/plugins': 'deny' }
    const { expectResponses } = await serve(
      {
        kind: 'RoutePlugins',
        metadata: { name: 'deny', namespace: 'shop' },
        spec: { plugins: { 'ip-deny': { networks: ['127.0.0.1'] } } },
      },
      ingress('own', ['own /'], deny),
      ingress('foreign@other', ['foreign /'], deny),
      ingress('twice', ['twice /'], { ...deny, 'denylist-source-range': '10.0.0.1' }),
    )
    await expectResponses({ 'own/': '403', 'foreign/': '503', 'twice/': '503' })
  })
})

test('an unusual host or path does not invalidate the definitions of another Ingress', () => {
  const { events } = translate(
    ingress('common', [], {}, { defaultBackend: backend('a') }),
    ingress('older', ['- /all', 'a.example.com /a']),
    ingress('newer@other', [`${'a'.repeat(64)}.example.com /x`, 'a.example.com /%%36%31']),
  )
  expect(events).toEqual(['newer InvalidSetting'])
})
