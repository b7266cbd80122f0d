// Goal: forms that real configurations use behave after an import as they did before, or the import names the loss.
// @module-tag slow
import { stringify } from 'yaml'
import { expect, test } from 'vitest'
import { importApiUmbrella } from '../api-umbrella/import.ts'
import { importKong } from '../kong/import.ts'
import { importNginx } from '../nginx/import.ts'
import { importOpenapi } from '../openapi/import.ts'
import type { ImportSource } from '../source.ts'
import { importTyk } from '../tyk/import.ts'
import { runCalls } from './support/run-calls.ts'

function run(source: ImportSource, text: string, name = 'original') {
  const options = { defaults: false, keepErrors: false }
  const files = [{ name, text }]
  return source({ files, read: () => undefined, document: () => undefined, env: {}, options })
}

function importRewrite(pattern: string, to: string, more = {}) {
  const url_rewrites = [
    { path: '/old/{id}', method: 'GET', match_pattern: pattern, rewrite_to: to },
  ]
  const version = {
    name: 'Default',
    use_extended_paths: true,
    extended_paths: { url_rewrites, ...more },
  }
  const api = {
    name: 'Shop',
    api_id: '1',
    use_keyless: true,
    proxy: { listen_path: '/', target_url: 'http://shop:80' },
    version_data: { not_versioned: true, versions: { Default: version } },
  }
  return run(importTyk, JSON.stringify(api))
}

test.each([
  ['/old/(.*)\\?(.*)', '/new/$1?$2', '/new/7?a=1&b=2', '/old/7'],
  ['/old/([^?]*)\\??(.*)$', '/new/$1?v=2&$2', '/new/7?v=2&a=1&b=2', '/new/7?v=2'],
  ['/old/(\\d+)(\\?.*)?', '/new/$1$2', '/new/7?a=1&b=2', '/new/7'],
  ['/old/(\\d+)(?:\\?(.*))?$', '/new?id=$1&$2', '/new?id=7&a=1&b=2', '/new?id=7'],
  ['/old/(\\d+)(\\?(.*))?$', '/new?id=$1&$3', '/new?id=7&a=1&b=2', '/new?id=7'],
  ['/old/(\\d+)\\?(.+)', '/new/$1', '/new/7', '/old/7'],
])(
  'the Tyk rewrite of %s to %s treats the query as Tyk does',
  async (pattern, to, withQuery, without) => {
    const { definitions, losses } = importRewrite(pattern, to)
    expect(losses).toEqual([])
    const calls = [
      { send: { url: 'http://gw.example/old/7?a=1&b=2' }, target: { url: withQuery, headers: {} } },
      { send: { url: 'http://gw.example/old/7' }, target: { url: without, headers: {} } },
    ]
    expect(await runCalls(definitions, { 'http://shop:80': 'shop' }, calls)).toEqual([])
  },
)

test.each([
  [String.raw`/old/(\d+)\?(.*)`, '/new/$1/$2'],
  [String.raw`/old/(\d+)(?:\?(.*))?`, '/new?q=id:$2'],
  [String.raw`/old/(\d+)(\?(.*))?`, '/new/$3'],
])('the Tyk rewrite of %s to %s is a loss, because it moves the query', (pattern, to) => {
  expect(importRewrite(pattern, to).losses).not.toEqual([])
})

test.each([
  [
    'X-A',
    '{{#headers.x-a}}{{headers.x-a}}{{/headers.x-a}}{{^headers.x-a}}none{{/headers.x-a}}',
    '1',
    'none',
  ],
  [
    'X-B',
    '{{#headers.x-a}}{{headers.x-a}}{{/headers.x-a}}{{^headers.x-a}}none{{/headers.x-a}}',
    '1',
    'none',
  ],
  [
    'X-B',
    'v-{{^headers.x-a}}0{{/headers.x-a}}{{#headers.x-a}}is {{{headers.x-a}}}{{/headers.x-a}}',
    'v-is 1',
    'v-0',
  ],
  ['X-B', '{{#headers.x-a}}id={{.}}{{/headers.x-a}}', 'id=1', null],
])('the API Umbrella header %s: %s keeps its values', async (key, value, present, absent) => {
  const api = {
    name: 'Shop',
    frontend_host: 'gw.example',
    backend_host: 'shop',
    backend_protocol: 'http',
    servers: [{ host: 'shop', port: 80 }],
    url_matches: [{ frontend_prefix: '/', backend_prefix: '/' }],
    settings: { disable_api_key: true, require_https: 'optional', headers: [{ key, value }] },
  }
  const { definitions, losses } = run(importApiUmbrella, JSON.stringify({ apis: [api] }))
  expect(losses).toEqual([])
  const [url, name] = ['http://gw.example/', key.toLowerCase()]
  const calls = [
    { send: { url, headers: { 'x-a': '1' } }, target: { headers: { [name]: present } } },
    { send: { url, headers: { 'x-b': 'forged' } }, target: { headers: { [name]: absent } } },
  ]
  expect(await runCalls(definitions, { 'http://shop:80': 'shop' }, calls)).toEqual([])
})

const KONG = stringify({
  _format_version: '3.0',
  services: [{ name: 'shop', url: 'http://shop:80', routes: [{ name: 'all', paths: ['/'] }] }],
})
const OPENAPI = stringify({
  openapi: '3.1.0',
  info: { title: 'Shop', version: '1' },
  servers: [{ url: 'http://shop:80' }],
  paths: { '/a': { get: {} } },
})
const SERVICE = stringify({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'kong' } })
const configMap = (data: object): string =>
  stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'gateway' }, data })

test.each([
  `${SERVICE}---\n${configMap({ 'kong.yml': KONG, 'start.sh': 'echo {' })}---\n`,
  configMap({ 'kong.yml': KONG }),
  `---\n${SERVICE}---\n${KONG}`,
])('a Kong file is found among other YAML documents (%#)', (text) => {
  expect(run(importKong, text).definitions).toEqual(run(importKong, KONG).definitions)
})

test.each([
  [importKong, SERVICE, /is not a Kong configuration/],
  [importOpenapi, OPENAPI, /several YAML documents.*a file of its own/],
  [importApiUmbrella, 'apis: []\n', /several YAML documents.*a file of its own/],
])('otherwise the importer says what to pass (%#)', (source, text, message) => {
  expect(() => run(source, `${text}---\n${SERVICE}`)).toThrow(message)
})

test.each([
  ['', ['X-Accel-Redirect']],
  [
    'location /s3/ { internal; proxy_pass http://store:80/; }',
    ['X-Accel-Redirect', 'X-Accel-Redirect'],
  ],
  ['error_page 404 /inner/404.html;', []],
  ['location /a { rewrite ^/a/(.*) /inner/$1 last; }', []],
])('an internal location that only a target can name is a loss (%#)', (more, expected) => {
  const text = `server { listen 80; location / { proxy_pass http://shop:80; } location /inner/ { internal; alias /srv/p/; }\n${more} }`
  const { losses } = run(importNginx, text)
  expect(losses.flatMap(({ text: said }) => said.match(/X-Accel-Redirect/) ?? [])).toEqual(expected)
})

const reaches = (from: string, url: string, method = 'GET') => ({
  send: { method, url: `http://gw.example${from}` },
  target: { url, headers: {} },
})
const SHOP = { 'http://shop:80': 'shop' }

test.each([
  [String.raw`/old/(\d{3})`, '123', '123'],
  [String.raw`/old/(\d{3})`, '1234', '123'],
  [String.raw`/old/((?:eu|us)-\d+)$`, 'us-7', 'us-7'],
  [String.raw`/old/(\d.*)`, '7?a=1', '7?a=1'],
])(
  'the Tyk rewrite of %s, which is narrower than its endpoint, applies to %s',
  async (pattern, from, to) => {
    const { definitions, losses } = importRewrite(pattern, '/v2/$1')
    expect(losses).toEqual([])
    expect(
      await runCalls(definitions, SHOP, [
        reaches(`/old/${from}`, `/v2/${to}`),
        reaches('/old/abc', '/old/abc'),
      ]),
    ).toEqual([])
  },
)

test('a Tyk rewrite or endpoint that no route gets is a loss', () => {
  expect(importRewrite('^/(a|old)/b', '/v2').losses).toHaveLength(1)
  const hard_timeouts = [{ path: String.raw`/x/a-?\bb`, method: 'GET', timeout: 1 }]
  expect(importRewrite('/old/(.*)', '/v2', { hard_timeouts }).losses).toHaveLength(1)
})

test('a Tyk allow list for some values of a segment does not allow all of them', async () => {
  const white_list = [{ path: String.raw`/old/[^0-9/]+$`, method: 'GET' }]
  const { definitions } = importRewrite('/old/(.*)', '/v2/$1', { white_list })
  const refused = { send: { url: 'http://gw.example/old/7' }, target: 'none' } as const
  expect(await runCalls(definitions, SHOP, [reaches('/old/a', '/v2/a'), refused])).toEqual([])
})

test('a Tyk definition may be YAML', () => {
  const tyk = {
    info: { name: 'shop', state: { active: true } },
    upstream: { url: 'http://shop:80' },
    server: { listenPath: { value: '/' } },
  }
  const text = stringify({ openapi: '3.0.3', paths: {}, 'x-tyk-api-gateway': tyk })
  expect(run(importTyk, text, 'api.yaml').definitions[0]).toMatchObject({
    kind: 'Api',
    name: 'shop',
  })
})

test('OpenAPI paths may be catch-alls, have an optional end, or differ only in names and methods', async () => {
  const paths = {
    ...Object.fromEntries(
      ['/a/*', '/b/**', '/c/{p...}', '/d/{*}', '/o/{id}?', '/jobs/{job.id}'].map((path) => [
        path,
        { get: {} },
      ]),
    ),
    '/e/{p}': { get: { parameters: [{ name: 'p', in: 'path', 'x-catch-all': true }] } },
    '/jobs/{jobId}': { post: {} },
  }
  const { definitions, losses } = run(
    importOpenapi,
    JSON.stringify({ openapi: '3.1.0', servers: [{ url: 'http://shop:80' }], paths }),
  )
  const calls = '/a/x/y /b/x/y /c/x/y /d/x/y /e/x/y /o /o/1 /jobs/1'
    .split(' ')
    .map((path) => reaches(path, path))
  expect(
    await runCalls(definitions, SHOP, [...calls, reaches('/jobs/1', '/jobs/1', 'POST')]),
  ).toEqual([])
  expect(losses).toEqual([])
})

test.each([
  ['return 204; } } server { listen 8080; location = /status { stub_status;', 'status port'],
  ['try_files $uri /index.html$is_args$args /index.html =404;', '"fallback":"/index.html"'],
  ['return 301 " /404";', '"redirect":"{{request.origin}}/404"'],
  ['try_files $uri $uri/index.html =404;', 'now gets 301'],
])('nginx: %s is imported without a loss', (text, expected) => {
  const output = run(importNginx, `server { listen 80; root /srv; location / { ${text} } }`)
  expect(output.losses).toEqual([])
  expect(JSON.stringify(output)).toContain(expected)
})

test('an open Kong route forwards a credential that another route of its service verifies', async () => {
  const routes = [
    { name: 'products', paths: ['/products'] },
    { name: 'orders', paths: ['/orders'], plugins: [{ name: 'jwt' }] },
  ]
  const consumers = [{ username: 'ann', jwt_secrets: [{ key: 'ann', secret: 'x'.repeat(32) }] }]
  const { definitions } = run(
    importKong,
    JSON.stringify({
      _format_version: '3.0',
      consumers,
      services: [{ name: 'shop', url: 'http://shop:80', routes }],
    }),
  )
  const headers = { authorization: 'Bearer abc' }
  const calls = [
    { send: { url: 'http://gw.example/products', headers }, target: { headers } },
    { send: { url: 'http://gw.example/orders', headers }, target: 'none' as const },
  ]
  expect(await runCalls(definitions, SHOP, calls)).toEqual([])
})
