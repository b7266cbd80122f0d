// @module-tag slow
/* oxlint-disable vitest/expect-expect */
// Goal: annotations are judged by name and value, and their variables and snippets work. Method: as in ingresses.test.ts.
import { describe, expect, test } from 'vitest'
import { dataObject, ingress, serve, startPods, translate, type Texts } from './cluster.ts'

const pods = await startPods()
const AUTH = `${pods[2]?.url}/auth`
const REGEX = { 'use-regex': 'true' }

/** Gives each set of annotations its own path. Expects the same outcome for all, and that a neighbor is not affected. */
async function expectAll(all: readonly Texts[], outcome: 'silent' | 'event' | 'closed') {
  const { get, events } = await serve(
    ingress('open', ['x /']),
    ...all.map((each, at) => ingress(`i${at}`, [`x /p${at}/`], each)),
  )
  const got = await Promise.all(
    all.map(async (each, at) => {
      const hasEvent = events.some((event) => event.startsWith(`i${at} `))
      const response = await get(`x/p${at}/`)
      const served = hasEvent ? 'event' : 'silent'
      return [
        each,
        response === `a /p${at}/` ? served : response === '503' && hasEvent ? 'closed' : response,
      ]
    }),
  )
  expect(got.filter(([, each]) => each !== outcome)).toEqual([])
  expect(await get('x/')).toBe('a /')
}

const parse = (...lines: readonly string[]): Texts[] =>
  lines.map((line) => Object.fromEntries([line.split(/: (.*)/s, 2)]))

describe('an Ingress', () => {
  test('is served without an Event if its annotations state defaults', () =>
    expectAll(
      parse(
        'ssl-passthrough: false',
        'proxy-ssl-verify: off',
        'enable-modsecurity: false',
        'enable-owasp-core-rules: false',
        'enable-global-auth: false',
        'satisfy: all',
        'satisfy: any',
        'configuration-snippet: ',
        'server-snippet: # nothing',
        'upstream-vhost: ',
        'proxy-request-buffering: off',
        'from-to-www-redirect: false',
        'load-balance: round_robin',
        'proxy-body-size: 99999g',
        'whitelist-source-range: 127.0.0.5/24, 2001:db8::1/32',
        'denylist-source-range: 10.1.2.3/9',
      ).concat(
        { 'auth-tls-secret': 'shop/none', 'auth-tls-verify-client': 'off' },
        { 'limit-connections': '5' },
        { 'enable-modsecurity': 'false', 'modsecurity-snippet': 'SecRuleEngine On' },
      ),
      'silent',
    ))

  test('is served with an Event if what Raftway ignores protects nothing', () =>
    expectAll(
      parse(
        'enable-websocket: true',
        'session-cookie-hash: sha1',
        'secure-backends: true',
        'proxy-body-size: 50Mi',
        'proxy-read-timeout: 60s',
        'limit-rps: ten',
        'limit-rate: 5',
        'force-ssl-redirect: yes',
        'use-regex: yes',
        'backend-protocol: h2c',
        'proxy-buffering: on',
        'custom-http-errors: 404',
        'default-backend: b',
        'ssl-ciphers: HIGH',
        'mirror-target: http://b$request_uri',
        'proxy-cookie-path: / /a',
        'auth-realm: x',
        'auth-signin: /login',
        'auth-tls-verify-client: on',
        'proxy-ssl-verify: on',
        'permanent-redirect-code: 200',
        'server-alias: ~^w+$',
        'upstream-hash-by: $pid',
        'app-root: /{{secret.x}}',
        'x-forwarded-prefix: {{secret.x}}',
        'ssl-passthrough: true',
        'configuration-snippet: gzip on;',
        'modsecurity-snippet: SecRuleEngine Off',
      ).concat({
        'enable-cors': 'true',
        'cors-allow-origin': 'https://a.test/',
        'cors-allow-headers': 'a b',
      }),
      'event',
    ))

  test('is closed if something may protect it, and cannot be translated', () =>
    expectAll(
      parse(
        'auth-type: digest',
        'auth-type: basic',
        'enable-modsecurity: true',
        'enable-owasp-core-rules: true',
        'modsecurity-snippet: SecRuleEngine On',
        'enable-global-auth: true',
        'whitelist-source-range: ',
        'whitelist-source-range: 10.0.0.0/33',
        'auth-url: ',
        'auth-url: ftp://x',
        'auth-url: http://$http_x/auth',
        'auth-url: http://x$arg_y/auth',
        'backend-protocol: FCGI',
        'custom-headers: none',
        'rewrite-target: /{{secret.x}}',
        'rewrite-target: /{$5{header.x}$5}',
        'permanent-redirect: /{{secret.x}}',
        'permanent-redirect: https://b.test/$pid',
        'upstream-vhost: $http_x',
        ...[
          'x',
          'deny all;',
          'if ($http_x) { return 403; }',
          'access_by_lua_block { }',
          'more_set_headers -s 404 "A: b";',
          'more_clear_headers "X-*";',
          'add_header A $pid;',
          'set $proxy_upstream_name b;',
          'proxy_set_header A $remote_user;',
          'add_header A "{{secret.x}}";',
          'set $a "{"; proxy_set_header A "${a}{secret.x}}";',
          'auth_request_set $a $upstream_http_a; proxy_set_header A $a;',
          `set $a aaaa; ${'set $a $a$a;'.repeat(40)}`,
        ].map((snippet) => `configuration-snippet: ${snippet}`),
      ),
      'closed',
    ))
})

describe('variables', () => {
  test('redirects and rewrites fill in groups, the path and the query', async () => {
    const to = (url: string) => ({ ...REGEX, 'permanent-redirect': url })
    const { expectResponses, events } = await serve(
      ingress('groups', ['groups /(ex)(/|$)(.*)'], to('https://b.test/$1$2$3')),
      ingress('query', ['query /ex(/.*)'], to('$scheme://b.test${1}$2$is_args$args')),
      ingress('uri', ['uri /'], { 'temporal-redirect': 'https://$namespace.test$uri#top' }),
      ingress('none', ['none /'], { 'permanent-redirect': 'https://b.test/$1' }),
      ingress('digit', ['digit /(.*)'], { 'rewrite-target': '/$10/$service_name' }),
      ingress('whole', ['whole /'], { 'rewrite-target': '/app$request_uri' }),
      ingress('bare', ['bare /(.*)'], { 'rewrite-target': '/$1?' }),
      ingress('root', ['root /'], { 'app-root': '/$namespace' }),
    )
    await expectResponses({
      'groups/ex/a?q=1': '301 https://b.test/ex/a',
      'query/ex/a%2Fb?q=1': '301 http://b.test/a%2Fb?q=1',
      'uri/a/b?q=1': '302 https://shop.test/a/b#top',
      'none/a': '301 https://b.test/',
      'digit/v': 'a /v%30/a',
      'whole/a?q=1': 'a /app/a?q=1',
      'bare/a?q=1': 'a /a',
      'root/': '302 /shop',
    })
    expect(events).toEqual([])
  })

  test('auth-signin and auth-url describe the request', async () => {
    const { get, seen, events } = await serve(
      dataObject('ConfigMap', 'more', { 'X-Tenant': '$namespace' }),
      ingress('authelia', ['authelia /'], {
        'auth-url': AUTH,
        'auth-signin': 'https://auth.test?rm=$request_method',
      }),
      ingress('scheme', ['scheme /'], {
        'auth-url': AUTH,
        'auth-signin': '$scheme://$host/start?rd=$uri',
      }),
      ingress('path', ['path /'], {
        'auth-url': `${AUTH}$request_uri`,
        'auth-method': 'POST',
        'auth-proxy-set-headers': 'more',
        'auth-snippet': 'proxy_set_header X-Method $request_method;',
      }),
      ingress('part', ['part /'], { 'auth-url': `${AUTH}/$arg_site/check` }),
      ingress('query', ['query /'], { 'auth-url': `${AUTH}?to=$request_uri&m=$request_method` }),
    )
    expect(await get('authelia/a')).toBe('302 https://auth.test?rm=GET&rd=http:%2F%2Fauthelia%2Fa')
    expect([await get('part/?site=..'), await get('part/?site=../..')]).toEqual(['400', '401'])
    expect(await get('scheme/a')).toBe('302 http://scheme/start?rd=%2Fa')
    expect(await seen('path/a?b')).toMatchObject({
      method: 'POST',
      url: '/auth/a?b',
      'x-tenant': 'shop',
      'x-method': 'GET',
    })
    expect(await seen('query/a?b&m=x')).toMatchObject({ url: '/auth?to=%2Fa%3Fb%26m%3Dx&m=GET' })
    expect(events).toEqual([])
  })

  test('upstream-vhost and x-forwarded-prefix describe each path', async () => {
    const { seen } = await serve(
      ingress('vhost', ['x /a', 'x /b Prefix b'], {
        'upstream-vhost': '$service_name.$namespace.svc.cluster.local:$service_port',
        'x-forwarded-prefix': '/a',
      }),
      ingress('group', ['x /(shop)(/|$)(.*)'], {
        'rewrite-target': '/$3',
        'x-forwarded-prefix': '/$1',
      }),
    )
    expect(await seen('x/a', { 'x-forwarded-prefix': '/forged' })).toMatchObject({
      host: 'a.shop.svc.cluster.local:80',
      'x-forwarded-prefix': '/a',
    })
    expect(await seen('x/b')).toMatchObject({ host: 'b.shop.svc.cluster.local:80' })
    expect(await seen('x/shop/1')).toMatchObject({ url: '/1', 'x-forwarded-prefix': '/shop' })
  })

  test.for([
    ['$arg_doc', { query: 'doc' }],
    ['$http_x_room', { header: 'x-room' }],
    ['$cookie_id', { cookie: 'id' }],
    ['${request_uri}-text$host', { path: true }],
    ['$binary_remote_addr', { client: true }],
    ['text', { header: 'host' }],
  ] as const)('upstream-hash-by %s', ([value, hashOn]) => {
    const { definitions } = translate(ingress('one', ['x /'], { 'upstream-hash-by': value }))
    expect(definitions.find(({ kind }) => kind === 'Upstream')?.spec).toMatchObject({
      balance: 'hash',
      hashOn,
    })
  })

  test('upstream-hash-by keeps a value on one pod', async () => {
    const { definitions, get, worker } = await serve(
      ingress('one', ['x /'], { 'upstream-hash-by': '$arg_doc' }),
    )
    for (const upstream of definitions.filter((definition) => definition.kind === 'Upstream')) {
      const { discover: _discover, ...spec } = upstream.spec
      worker.adopt({ ...upstream, spec: { ...spec, targets: pods.map(({ url }) => ({ url })) } })
    }
    const responses = await Promise.all([1, 2, 3, 4].map((page) => get(`x/${page}?doc=7`)))
    expect(new Set(responses.map((response) => response[0])).size).toBe(1)
  })
})

describe('snippets', () => {
  test('set, add and hide headers', async () => {
    const { send, seen, events } = await serve(
      dataObject('ConfigMap', 'more', { 'X-Price': '$5' }),
      ingress('one', ['x /'], {
        'custom-headers': 'shop/more',
        'configuration-snippet': `
          more_set_headers "X-Frame-Options: DENY" 'NEL: {"a":{"b":1}}';
          add_header X-Twice a; add_header x-twice $request_method;
          proxy_hide_header X-Powered-By;
          set $where "$service_name.$namespace";
          proxy_set_header L5d-Dst-Override $where:$service_port;
          proxy_set_header Origin "";
          proxy_set_header Host internal;
          proxy_set_header X-Forwarded-Proto https;
          proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
          proxy_set_header Connection $connection_upgrade;
          more_set_input_headers "X-Copy: $http_x_given";`,
      }),
    )
    const { headers } = await send('x/')
    expect(headers).toMatchObject({
      'x-frame-options': 'DENY',
      nel: '{"a":{"b":1}}',
      'x-twice': 'a, GET',
      'x-price': '$5',
    })
    expect(headers).not.toHaveProperty('x-powered-by')
    const got = await seen('x/', { origin: 'http://y', 'x-given': '1' })
    expect(got).toMatchObject({
      host: 'internal',
      'l5d-dst-override': 'a.shop:80',
      'x-forwarded-proto': 'https',
      'x-forwarded-for': '127.0.0.1',
      'x-copy': '1',
    })
    expect(got).not.toHaveProperty('origin')
    expect(events).toEqual([])
  })

  test('auth_request_set passes on only what the service has sent', async () => {
    const { seen } = await serve(
      ingress('one', ['x /', 'x /.well-known/acme-challenge/t Exact'], {
        'auth-url': AUTH,
        'configuration-snippet': `
          auth_request_set $user $upstream_http_x_user; proxy_set_header X-Name $user;
          auth_request_set $role $upstream_http_x_role; proxy_set_header X-Group $role;`,
      }),
    )
    const forged = { cookie: 'a', 'x-user': 'root', 'x-role': 'root', 'x-group': 'root' }
    expect(await seen('x/a', forged)).toMatchObject({ 'x-name': 'http://x/a' })
    for (const path of ['/a', '/.well-known/acme-challenge/t'])
      expect(JSON.stringify(await seen(`x${path}`, forged))).toMatch(/^(?!.*root).*"url"/)
  })

  test('a server-snippet denies, redirects and rewrites, for all paths of its host', async () => {
    const { expectResponses, send } = await serve(
      ingress('older', ['x /private/a-long-path Prefix b']),
      ingress('one', ['x /'], {
        'server-snippet': `
          more_set_headers "X-Site: x";
          location ~* ^/(?:private|logs)/ { deny all; }
          location = /dav { return 301 $scheme://$host/remote/dav; }
          location /metrics { return 404; }
          rewrite ^/finger /index/finger?a=1 last;
          rewrite ^/old/(.*) /new/$1 permanent;`,
      }),
      ingress('newer', ['x /b Prefix b']),
      ingress('foreign@other', ['x /c Prefix c']),
    )
    await expectResponses({
      'x/Private/a-long-path': '403',
      'x/private/a-long-path': '403',
      'x//logs/1': '400',
      'x/dav': '301 http://x/remote/dav',
      'x/metrics2': '404',
      'x/finger?b=2': 'a /index/finger?a=1&b=2',
      'x/old/a?b': '301 /new/a?b',
      'x/other': 'a /other',
    })
    expect((await send('x/b')).headers).toMatchObject({ 'x-site': 'x' })
    expect((await send('x/c')).headers).not.toHaveProperty('x-site')
  })

  test('the auth-url service does not get a header that a server-snippet clears', async () => {
    const { seen } = await serve(
      ingress('one', ['x /'], {
        'server-snippet': 'more_clear_input_headers X-Role; more_set_input_headers "X-Site: x";',
      }),
      ingress('asking', ['x /asking'], { 'auth-url': AUTH }),
    )
    const got = await seen('x/asking', { 'x-role': 'root', 'x-site': 'forged' })
    expect([got['url'], got['x-role'], got['x-site']]).toEqual(['/auth', undefined, 'x'])
  })

  test('a rewrite of a server-snippet wins over an Exact path, and a location does not', async () => {
    const { expectResponses } = await serve(
      ingress('foreign@other', ['x /older Exact c']),
      ingress('one', ['x /', 'x /old Exact', 'x /logs/public Exact'], {
        'server-snippet': 'rewrite ^/old /new permanent; location ~ ^/logs { deny all; }',
      }),
    )
    await expectResponses({
      'x/old': '301 /new',
      'x/older': 'c /older',
      'x/logs/public': 'a /logs/public',
    })
  })

  test('a server-snippet cannot multiply its locations by many hosts', () => {
    const many = (line: (at: number) => string) => Array.from({ length: 50 }, (_, at) => line(at))
    const snippet = many((at) => `location /p${at} { deny all; }`).join('\n')
    const { definitions, events } = translate(
      ingress(
        'one',
        many((at) => `h${at} /`),
        { 'server-snippet': snippet },
      ),
    )
    const routes = definitions.flatMap((each) => (each.kind === 'Api' ? each.spec.routes : []))
    expect(routes).toMatchObject([{ path: '/', plugins: { reply: { status: 503 } } }])
    expect(events).toEqual(['one InvalidAnnotation'])
  })

  test('a server-snippet that cannot be translated closes its host, but not the paths of an older namespace', async () => {
    const snippet = { 'server-snippet': 'allow 10.0.0.0/8; deny all;' }
    const { expectResponses } = await serve(
      ingress('plain', ['x /', 'y /']),
      ingress('own', ['x /own'], snippet),
      ingress('foreign@other', ['y /foreign'], snippet),
      ingress('admin', ['z /admin'], { 'allowlist-source-range': '10.0.0.1' }),
      ingress('around', ['z /'], { 'server-snippet': 'rewrite ^/back /admin;' }),
    )
    await expectResponses({
      'x/': '503',
      'x/own': '503',
      'y/': 'a /',
      'y/foreign': '503',
      'z/back': '503',
    })
  })
})

test('an alias gets the paths and checks of its namespace, and never replaces a host', async () => {
  const { expectResponses, events } = await serve(
    ingress('one', ['a.test /'], {
      'server-alias': 'b.test, taken.test',
      'from-to-www-redirect': 'true',
    }),
    ingress('admin', ['a.test /admin'], { 'allowlist-source-range': '10.0.0.1' }),
    ingress('thief@other', ['a.test /own Prefix c'], { 'server-alias': 'c.test' }),
    ingress('taken', ['taken.test / Prefix b']),
  )
  await expectResponses({
    'a.test/': 'a /',
    'b.test/': 'a /',
    'b.test/admin': '403',
    'taken.test/': 'b /',
    'c.test/': '404',
    'c.test/own': 'c /own',
    'www.a.test/a?b': '308 http://a.test/a?b',
  })
  expect(events).toEqual(['one InvalidAnnotation'])
})

test.for([
  [{}, { bytesMax: 1_048_576, larger: 'stream' }],
  [{ 'proxy-request-buffering': 'on', 'proxy-body-size': '8m' }, { bytesMax: 8_388_608 }],
  [{ 'proxy-request-buffering': 'off' }, undefined],
  [{ 'backend-protocol': 'GRPC' }, undefined],
] as const)('request bodies are collected: %j', ([annotations, buffer]) => {
  const { definitions } = translate(ingress('one', ['x /'], annotations))
  const [api] = definitions.filter((definition) => definition.kind === 'Api')
  expect(api?.spec.routes[0]?.plugins?.buffer).toEqual(buffer)
})

test.each<[string, Texts, Texts]>([
  ['a redirect', {}, { 'permanent-redirect': 'https://login.example/' }],
  ['a rewrite', {}, { 'rewrite-target': '/denied' }],
  ['a snippet that returns', { 'server-snippet': 'location /admin { return 302 /login; }' }, {}],
  ['a snippet that rewrites', { 'server-snippet': 'rewrite ^/admin /denied last;' }, {}],
])('another spelling of a path does not skip %s', async (_name, ofRoot, ofAdmin) => {
  const admin = Object.keys(ofAdmin).length === 0 ? [] : [ingress('admin', ['x /admin'], ofAdmin)]
  const { get } = await serve(ingress('open', ['x /'], ofRoot), ...admin)
  for (const path of ['//admin', '//admin/x', '/%2Fadmin'])
    expect(await get(`x${path}`)).toBe('400')
  expect(await get('x//other')).toBe('a //other')
})
