// Goal: protection of nginx carries over, or is reported at its line and closes the path. Method: import small configurations with
// the command, and send requests to a gateway with the result. real-nginx.test.ts covers the combinations.
// @module-tag slow
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { checkImported } from '../../command.ts'
import type { ImportOutput } from '../../source.ts'
import { importedYaml } from '../../yaml.ts'
import { readToEnd } from '#test/gateway/support/raw-client.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { benchOf } from '#test/gateway/support/plugin-bench.ts'
import { raftway } from '#test/cli/terminal.ts'
import { runRequests } from '../support/run-requests.ts'
import type { SampleHeaders } from '../support/sample.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let folder: string

beforeEach(() => {
  folder = temporaryFolder()
})

const PASS = 'proxy_pass http://app;'

/** Line 1 has `http`, and line 3 `server`. Other paths are open. */
async function imported(server: string, http = ''): Promise<ImportOutput> {
  const file = join(folder, 'a.conf')
  await writeFile(
    file,
    `${http}\nserver { server_name a.example;\n${server}\nlocation / { ${PASS} } }`,
  )
  const { exit, out, said } = await raftway(['import', 'nginx', file, '--partial', '-o', 'json'])
  expect({ exit, said }).toMatchObject({ exit: 0 })
  return JSON.parse(out) as ImportOutput
}

type Case = {
  readonly server: string
  readonly http?: string
  /** The lines of all losses. */
  readonly lost?: readonly number[]
  /** Default `http://a.example/x/1/2`. */
  readonly url?: string
  readonly from?: string
  readonly sent?: SampleHeaders
  readonly status: number
  /** What the target gets. */
  readonly path?: string
  readonly received?: SampleHeaders
  /** What the client gets. The target sets a cookie. */
  readonly headers?: SampleHeaders
}

async function expectImport({
  server,
  http,
  lost = [],
  url,
  from,
  sent,
  status,
  path,
  received,
  headers,
}: Case): Promise<ImportOutput> {
  const output = await imported(server, http)
  expect([...new Set(output.losses.map(({ place }) => place))]).toEqual(
    lost.map((line) => `a.conf:${line}`),
  )
  const request = {
    send: {
      method: 'GET',
      url: url ?? 'http://a.example/x/1/2',
      headers: sent ?? {},
      body: '',
      from,
    },
    reply: { status: 200, headers: { 'set-cookie': 'id=1; Path=/; samesite=none' }, body: 'ok' },
    ...(path !== undefined && { target: { url: path, headers: received ?? {} } }),
    response: { status, headers: headers ?? {} },
  }
  const file = { targets: { 'http://app': 'app' }, documents: {}, requests: [request] }
  expect(await runRequests(importedYaml(output.definitions), file)).toEqual([])
  return output
}

const inLocation = (text: string): string => `location /x/ { ${text} ${PASS} }`
const closed = (text: string): Case => ({ server: inLocation(text), lost: [3], status: 503 })

const CASES: Readonly<Record<string, Case>> = {
  'a missing file closes its location, whatever its name': closed('include login.conf;'),
  'a missing folder closes its location': closed('include auth.d/*.conf;'),
  'a folder that exists only outside the configuration closes its location': closed(
    `include ${import.meta.dirname}/*.conf;`,
  ),
  'a refusal by a query parameter is reported, because other spellings differ': {
    server: inLocation('if ($arg_debug) { return 403; }'),
    url: 'http://a.example/x/1?debug=1',
    lost: [3],
    status: 403,
  },
  'a missing folder of http closes all servers': {
    http: 'include conf.d/*.conf;',
    server: '',
    lost: [1],
    status: 503,
  },
  'a missing file closes a location that rewrites': closed('include a.inc; rewrite ^ /open last;'),
  'a map with a missing file closes the paths that use it': {
    http: 'map $http_user_agent $bot { include bots.map; }',
    server: inLocation('if ($bot) { return 403; }'),
    lost: [1],
    status: 503,
  },
  'a security header that cannot be computed closes the path': closed(
    `add_header Content-Security-Policy "script-src 'nonce-$ssl_session_id'";`,
  ),
  'a filter that may remove data closes the path': closed('more_clear_headers X-Token;'),
  'try_files before proxy_pass closes the path': closed('try_files $uri =404;'),
  'an authority for targets that cannot be read closes the path': {
    server:
      'location /x/ { proxy_pass https://app; proxy_ssl_verify on; proxy_ssl_trusted_certificate ca.pem; }',
    lost: [3],
    status: 503,
  },
  'a header that Raftway rejects is a loss at its location': closed(
    `add_header X-A ${'a'.repeat(20_000)};`,
  ),
  'a target that Raftway rejects is a loss at its line': {
    server: 'location /x/ { proxy_pass http://app:99999; }',
    lost: [3],
    status: 503,
  },
  'files without a root that try_files no longer finds are a change': {
    server: `location /x/ { try_files $uri @app; } location @app { ${PASS} }`,
    lost: [3],
    status: 200,
  },
  'flags in proxy_cookie_path carry over': {
    server: inLocation('proxy_cookie_path / "/; secure; HttpOnly; SameSite=strict";'),
    status: 200,
    headers: { 'set-cookie': 'id=1; Path=/; Secure; HttpOnly; SameSite=Strict' },
  },
  'a narrower cookie path is a change': {
    server: inLocation('proxy_cookie_path / /x/;'),
    lost: [3],
    status: 200,
  },
  'expires from a map carries over': {
    http: 'map $uri $age { default 1h; ~^/x/ epoch; }',
    server: 'expires $age;',
    status: 200,
    headers: { 'cache-control': 'no-cache' },
  },
  'valid_referers carries over': {
    server: inLocation('valid_referers none *.a.example; if ($invalid_referer) { return 403; }'),
    sent: { referer: 'https://www.a.example.org/' },
    status: 403,
  },
  'an X-Forwarded-For that nginx overwrites cannot be forged': {
    server: inLocation('proxy_set_header X-Forwarded-For $remote_addr;'),
    sent: { 'x-forwarded-for': '10.0.0.1' },
    status: 200,
    path: '/x/1/2',
    received: { 'x-forwarded-for': '127.0.0.1' },
  },
  'a filter for the response of a return is reported': {
    server: `location /x/ { more_set_headers 'X-Frame-Options: DENY'; return 200 page; }`,
    lost: [3],
    status: 200,
  },
  'a missing file in a server closes its fixed responses': {
    server: 'include a.inc; location /x/ { return 200 page; }',
    lost: [3],
    status: 503,
  },
  'a condition on the path does not change the prefix that proxy_pass replaces': {
    http: 'map $uri $frames { default DENY; ~^/x/1/ SAMEORIGIN; }',
    server: 'location /x/ { add_header X-Frame-Options $frames; proxy_pass http://app/v2/; }',
    status: 200,
    path: '/v2/1/2',
    headers: { 'x-frame-options': 'SAMEORIGIN' },
  },
  'a nested location inherits internal': {
    server: `location /x/ { internal; ${inLocation('').replace('/x/', '/x/1')} }`,
    status: 404,
  },
  'a server on a private address only allows private clients': {
    http: `server { listen 80; server_name b.example; location / { ${PASS} } }`,
    server: 'listen 10.0.0.5:80;',
    from: '198.51.100.7',
    status: 403,
  },
  'a rewrite reorders the named groups of its location': {
    server: `location ~ ^/x/(?<a>\\d)/(?<b>\\d) { rewrite ^ /$b/$a break; ${PASS} }`,
    status: 200,
    path: '/2/1',
  },
  'a rewrite reorders groups that set has saved': {
    server: `location ~ ^/x/(\\d)/(\\d) { set $a $1; set $b $2; rewrite ^ /$b/$a break; ${PASS} }`,
    status: 200,
    path: '/2/1',
  },
  'two locations reorder groups one after the other': {
    server: `location /x/ { rewrite ^/x/(\\d)/(\\d) /y/$2/$1 last; } location /y/ { rewrite ^/(y)/(.*) /$2/$1 break; ${PASS} }`,
    status: 200,
    path: '/2/1/y',
  },
  'a rewrite redirects to a name built from $host': {
    server: 'rewrite ^/x/(.*) https://m.$host:8443/#/$1 redirect;',
    status: 302,
    headers: { location: 'https://m.a.example:8443/#/1/2' },
  },
  'a server whose name is taken is a note': {
    http: `server { server_name a.example; location / { ${PASS} } }`,
    server: 'deny all;',
    status: 200,
  },
}

test.each(Object.entries(CASES))('%s', async (_, each) => {
  expect((await expectImport(each)).definitions).not.toEqual([])
})

test('a folder without a matching file is not a loss', async () => {
  await mkdir(join(folder, 'auth.d'))
  const { notes } = await expectImport({
    server: inLocation('include auth.d/*.conf;'),
    status: 200,
  })
  expect(notes).toEqual([
    'a.conf:3: no file matches auth.d/*.conf',
    expect.stringMatching(/^Request bodies/),
  ])
})

test('the cache stores the statuses of proxy_cache_valid', async () => {
  const valid = 'proxy_cache_valid 200 404 10m; proxy_cache_valid 301 1h; proxy_cache_valid any 1s;'
  const { definitions } = await imported(`proxy_cache pages; ${valid}`)
  const cache = { defaultTtl: '10m', statuses: [200, 404, 301] }
  expect(definitions).toMatchObject([{ spec: { plugins: { cache } } }])
})

test('a check of $ssl_client_verify becomes the plugin mtls', async () => {
  const authority = await TestAuthority.make('clients')
  const { certificate, key } = await authority.issue(['other.example'])
  for (const [name, text] of Object.entries({ ca: authority.pem, certificate, key }))
    await writeFile(join(folder, name), text)
  const tls =
    'listen 443 ssl; ssl_certificate certificate; ssl_certificate_key key; ssl_protocols TLSv1.3;'
  const clients = 'ssl_verify_client optional; ssl_client_certificate ca;'
  const { definitions } = await expectImport({
    server: `${tls} ${clients} ${inLocation('if ($ssl_client_verify != SUCCESS) { return 403; } return 204;')}`,
    url: 'https://a.example/x/',
    status: 401,
  })
  expect(definitions[0]?.spec).toMatchObject({
    hosts: ['a.example'],
    minVersion: '1.3',
    clients: { mode: 'ask' },
  })
  const { worker } = await benchOf(
    { hosts: ['unused.example'] },
    { https: {} },
    checkImported(definitions),
  )
  const port = worker.httpsPort ?? 0
  const socket = connect({
    port,
    host: '127.0.0.1',
    servername: 'a.example',
    rejectUnauthorized: false,
    cert: certificate,
    key,
  })
  onTestFinished(() => void socket.destroy())
  socket.write('GET /x/ HTTP/1.1\r\nHost: a.example\r\nConnection: close\r\n\r\n')
  expect(await readToEnd(socket)).toMatch(/^HTTP\/1.1 204 /)
})

test.each([
  ['', true],
  ['client_max_body_size 0;', true],
  ['proxy_request_buffering off;', false],
])('bodies are collected as in nginx, and a note names the exceptions: %s', async (text, isOn) => {
  const { definitions, notes } = await imported(text)
  expect(JSON.stringify(definitions).includes('"buffer":')).toBe(isOn)
  expect(JSON.stringify(notes).includes('incomplete upload')).toBe(isOn)
})

test('Unix sockets become targets', async () => {
  const { definitions, losses, notes } = await imported(
    `location /a/ { proxy_pass http://unix:/run/a.sock:/v1/; }
     location /b/ { proxy_pass http://pool; }
     location /c/ { grpc_pass unix:/run/c.sock; }`,
    'upstream pool { server unix:/run/b.sock fail_timeout=0; }',
  )
  const text = JSON.stringify(definitions)
  expect(losses).toEqual([])
  expect(text.match(/unix:[^"]*/g)?.toSorted()).toEqual(
    ['a', 'b', 'c'].map((name) => `unix:/run/${name}.sock`),
  )
  expect(text).toContain('"prefix":"/v1/"')
  expect(JSON.stringify(notes)).toContain('--allow-sockets /run')
})
