// Goal: an imported `auth_request` admits the same requests as nginx, and targets get the same user. What cannot be converted closes
// its path. Method: the recipe of oauth2-proxy and variants, in a real nginx and in a gateway.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkImported } from '../../command.ts'
import type { ImportOutput } from '../../source.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startNginxWith } from '#test/gateway/smuggling/fronts.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const RECIPE = `
location /oauth2/ {
  proxy_pass http://SERVICE;
  proxy_set_header Host $host;
  proxy_set_header X-Auth-Request-Redirect $request_uri;
}
location = /oauth2/auth {
  proxy_pass http://SERVICE;
  proxy_set_header Host $host;
  proxy_set_header X-Real-IP $remote_addr;
  proxy_set_header X-Forwarded-Uri $request_uri;
  proxy_set_header Content-Length "";
  proxy_pass_request_body off;
}
location / {
  auth_request /oauth2/auth;
  error_page 401 =403 /oauth2/sign_in;
  auth_request_set $user $upstream_http_x_auth_request_user;
  auth_request_set $email $upstream_http_x_auth_request_email;
  proxy_set_header X-User $user;
  proxy_set_header X-Email $email;
  auth_request_set $auth_cookie $upstream_http_set_cookie;
  add_header Set-Cookie $auth_cookie;
  auth_request_set $auth_cookie_name_upstream_1 $upstream_cookie_auth_cookie_name_1;
  if ($auth_cookie ~* "(; .*)") {
    set $auth_cookie_name_0 $auth_cookie;
    set $auth_cookie_name_1 "auth_cookie_name_1=$auth_cookie_name_upstream_1$1";
  }
  if ($auth_cookie_name_upstream_1) {
    add_header Set-Cookie $auth_cookie_name_0;
    add_header Set-Cookie $auth_cookie_name_1;
  }
  proxy_pass http://TARGET;
  location /open/ { auth_request off; proxy_pass http://TARGET; }
}
location /admin/ { auth_request /check/admin; proxy_pass http://TARGET; }
location /check/ {
  internal;
  proxy_pass http://SERVICE/v1/;
  proxy_set_header X-Original-URI $request_uri;
  proxy_set_header X-Role admin;
}`

async function imported(server: string, http = ''): Promise<ImportOutput> {
  const folder = temporaryFolder()
  const file = join(folder, 'a.conf')
  await writeFile(file, `${http} server { ${server} }`)
  const { out } = await raftway(['import', 'nginx', file, '--partial', '-o', 'json'])
  return JSON.parse(out) as ImportOutput
}

test('the recipe of oauth2-proxy behaves as in nginx', needs('nginx'), async () => {
  const service = await startTarget(({ headers, url }, response) => {
    const user = /user=(\w+)/.exec(headers.cookie ?? '')?.[1]
    const asked = `${url} ${String(headers['x-role'])} ${String(headers['x-original-uri'])}`
    if (url?.startsWith('/v1/'))
      response.writeHead(user === 'ann' && asked === '/v1/admin admin /admin/a?b' ? 204 : 403)
    else if (user === undefined) response.writeHead(401)
    else response.writeHead(202, { 'X-Auth-Request-User': user, 'Set-Cookie': 's=1' })
    response.end()
  })
  const target = await startTarget(({ headers }, response) =>
    response.end(JSON.stringify([headers['x-user'], headers['x-email']])),
  )
  const text = RECIPE.replaceAll('SERVICE', service.authority).replaceAll(
    'TARGET',
    target.authority,
  )
  const { definitions, losses } = await imported(text)
  expect(losses).toEqual([])
  const nginx = await startNginxWith(
    pathOf('nginx'),
    (port) => `server { listen 127.0.0.1:${port}; ${text} }`,
  )
  const gateway = await startOneWorker(...checkImported(definitions))
  onTestFinished(async () => {
    await Promise.all([
      gateway.stop({ drainMs: 0 }),
      nginx.close(),
      service.close(),
      target.close(),
    ])
  })
  const outcomes = async (url: string): Promise<string[]> => {
    const all = []
    for (const path of ['/a', '/open/a', '/admin/a?b', '/admin/c', '/check/admin']) {
      for (const cookie of ['', 'user=ann', 'user=bob']) {
        const headers = { cookie, 'x-email': 'eve', 'x-auth-request-email': 'eve', 'x-role': 'eve' }
        const response = await fetch(url + path, { headers, redirect: 'manual' })
        const seen = `${await response.text()} ${response.headers.get('set-cookie')}`
        all.push(`${path} ${cookie} ${response.ok ? seen : 'refused'}`)
      }
    }
    return all
  }
  const expected = await outcomes(nginx.url)
  expect(expected).toContain('/a user=ann ["ann",null] s=1')
  expect(expected).toContain('/admin/a?b user=ann [null,"eve"] null')
  expect(await outcomes(gateway.url)).toEqual(expected)
  const refusal = await fetch(`${gateway.url}/a?b`, { redirect: 'manual' })
  expect(refusal.headers.get('location')).toBe('/oauth2/sign_in?rd=%2Fa%3Fb')
})

const ASK = 'location / { auth_request /auth; proxy_pass http://app; }'
const service = (more = ''): string =>
  `location = /auth { internal; proxy_pass http://gate; ${more} }`

test.each([
  [
    'error_page 401 = @in; location @in { return 302 https://id.example/?rd=$scheme://$host$request_uri; }',
    '"loginUrl":"https://id.example/?rd={{request.scheme}}://{{header.host}}{{request.uri}}"',
  ],
  ['error_page 401 =302 https://id.example/;', '"loginUrl":"https://id.example/"'],
  ['', '"url":"http://10.0.0.1:4180/auth"'],
])('"%s" is converted without a loss', async (more, expected) => {
  const http = 'upstream gate { server 10.0.0.1:4180; }'
  const { definitions, losses } = await imported(`${more} ${ASK} ${service()}`, http)
  expect(losses).toEqual([])
  expect(JSON.stringify(definitions)).toContain(expected)
})

test.each([
  ['no location', 'location /x { auth_request /auth; proxy_pass http://app; }'],
  ['a condition', ASK + service('if ($http_x) { return 403; }')],
  ['a script', ASK + service('rewrite_by_lua_file a.lua;')],
  ['another method', ASK + service('proxy_method POST;')],
  ['an unknown variable', ASK + service('proxy_set_header X-Name $ssl_client_s_dn;')],
  [
    'a variable in its URL',
    `${ASK} location = /auth { internal; proxy_pass http://gate/$http_x; }`,
  ],
  [
    'a second one behind it',
    `location / { auth_request /auth; try_files /none @app; } ${service()}
     location @app { auth_request /more; proxy_pass http://app; } location = /more { internal; proxy_pass http://gate; }`,
  ],
])(
  'an auth_request with %s is a loss, and no request reaches the target',
  async (_name, server) => {
    const { definitions, losses } = await imported(server)
    expect(losses).not.toEqual([])
    expect(JSON.stringify(definitions)).not.toContain('http://app')
  },
)

test.each([
  'satisfy any; allow 10.0.0.0/8; deny all;',
  'auth_request_set $to $upstream_http_location; error_page 401 =302 $to;',
  'auth_request_set $code $upstream_status; proxy_set_header X-Code $code;',
])('"%s" is reported, and the service still decides', async (more) => {
  const { definitions, losses } = await imported(`${more} ${ASK} ${service()}`)
  expect(losses).toHaveLength(1)
  expect(JSON.stringify(definitions)).toContain('"forward-auth":{"url":"http://gate/auth"')
})

const CHECK = 'auth_request /auth; auth_request_set $user $upstream_http_x_user;'

test.each([
  `${CHECK} location / { try_files $uri @app; }`,
  `location / { ${CHECK} try_files $uri @app; }`,
])('files and the application behind them share one check: %s', async (files) => {
  const { definitions, losses } = await imported(`root /srv/www; ${service()} ${files}
    location @app { proxy_set_header X-User $user; proxy_pass http://app; }`)
  expect(losses).toEqual([])
  expect(JSON.stringify(definitions).match(/"forward-auth":\{[^}]*\}/g)).toEqual([
    expect.stringContaining('"copyHeaders":["X-User"]'),
  ])
})

test.each(['auth_request /auth;', 'deny all;'])(
  'the index of a subfolder with "%s" is not served for its folder',
  async (check) => {
    const { definitions, losses } = await imported(
      `root /srv/www; ${service()} location / { } location = /staff/index.html { ${check} }`,
    )
    expect(losses.map(({ text }) => text)).toEqual([expect.stringContaining('/staff/index.html')])
    expect(JSON.stringify(definitions)).toContain('"index":[]')
  },
)
