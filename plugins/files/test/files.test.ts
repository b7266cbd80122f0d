import { execFileSync } from 'node:child_process'
import { mkdir, rename, rm, symlink, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { consumer, targets, withKey } from 'raftway/testing'
import { readGatewayOptions } from '#gateway/process/options.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { startSite } from './site.ts'

const PAGES = { 'index.html': 'home', 'docs/index.html': 'docs', 'app.js': '0123456789' }

test('a file is served with its type, and HEAD gets the same headers', async () => {
  const site = await startSite({ ...PAGES, 'ä b+c%.PNG': 'picture', html: 'x', 'empty.txt': '' })
  for (const [path, type, text] of [
    ['/app.js?v=1', 'text/javascript; charset=utf-8', '0123456789'],
    ['/', 'text/html; charset=utf-8', 'home'],
    ['/docs/', 'text/html; charset=utf-8', 'docs'],
    ['/%C3%A4%20b+c%25.PNG', 'image/png', 'picture'],
    ['/html', 'application/octet-stream', 'x'],
    ['/empty.txt', 'text/plain; charset=utf-8', ''],
  ] as const) {
    const headers = { 'content-type': type, 'content-length': String(text.length) }
    expect(await site.get(path), `GET ${path}`).toMatchObject({ status: 200, headers, text })
    expect(await site.get(path, {}, 'HEAD')).toMatchObject({ status: 200, headers, text: '' })
  }
  for (const path of ['/none', '/app.js/', '/app.js/x', `/${'a'.repeat(5_000)}`])
    expect((await site.get(path)).status).toBe(404)
  const post = await site.get('/app.js', {}, 'POST')
  expect(post).toMatchObject({ status: 405, headers: { allow: 'GET, HEAD' } })
})

test('a folder without a slash redirects to the path that the client sees', async () => {
  const routes = [
    { path: '/' },
    { path: '/v1', rewrite: { prefix: '/' } },
    { path: '/about', match: 'exact' as const, rewrite: { to: '/docs/' } },
  ]
  const site = await startSite({ ...PAGES, 'bare/a.txt': '' }, { routes })
  for (const [path, location] of [
    ['/docs?a=1', '/docs/?a=1'],
    ['//docs', '/docs/'],
    ['/docs//', '/docs/'],
    ['/v1/docs', '/v1/docs/'],
    ['/v1', '/v1/'],
  ] as const)
    expect(await site.get(path), `GET ${path}`).toMatchObject({
      status: 301,
      headers: { location },
    })
  expect((await site.get('/about')).text).toBe('docs')
  for (const path of ['/bare', '/bare/']) expect((await site.get(path)).status).toBe(404)
})

test('the fallback is served for missing paths, but not for hidden ones', async () => {
  const files = { root: 'site', index: ['start.html', 'index.html'], fallback: 'index.html' }
  const site = await startSite({ ...PAGES, 'docs/start.html': 'start' }, { plugins: { files } })
  for (const path of ['/orders/7', '/app.js/x', '/users/a%2Fb', '/'])
    expect(await site.get(path)).toMatchObject({ status: 200, text: 'home' })
  expect((await site.get('/docs/')).text).toBe('start')
  expect((await site.get('/.env')).status).toBe(404)
})

test('conditions and ranges follow RFC 9110, for small and large files', async () => {
  const site = await startSite({ small: '0123456789', large: '0123456789'.repeat(10_000) })
  const [before, modified] = ['Wed, 31 Dec 2025 00:00:00 GMT', 'Thu, 01 Jan 2026 00:00:00 GMT']
  for (const name of ['small', 'large']) {
    await utimes(join(site.dir, 'www', name), new Date(modified), new Date(modified))
    const { headers, text } = await site.get(`/${name}`)
    const { etag = '' } = headers
    expect(headers).toMatchObject({ 'last-modified': modified, 'accept-ranges': 'bytes' })
    const range = 'bytes=2-4'
    const cases: readonly (readonly [Record<string, string>, number, string])[] = [
      [{ 'if-none-match': `"x", W/${etag}` }, 304, ''],
      [{ 'if-none-match': '*', range }, 304, ''],
      [{ 'if-none-match': '"x"', 'if-modified-since': modified }, 200, text],
      [{ 'if-modified-since': modified }, 304, ''],
      [{ 'if-modified-since': before }, 200, text],
      [{ 'if-match': etag, 'if-unmodified-since': before }, 200, text],
      [{ 'if-match': `W/${etag}` }, 412, ''],
      [{ 'if-unmodified-since': before }, 412, ''],
      [{ range }, 206, '234'],
      [{ range: 'bytes=-2' }, 206, '89'],
      [{ range: 'bytes=1-' }, 206, text.slice(1)],
      [{ range: 'bytes=0-1,4-5' }, 200, text],
      [{ range: 'bytes=100000-' }, 416, ''],
      [{ range, 'if-range': etag }, 206, '234'],
      [{ range, 'if-range': modified }, 206, '234'],
      [{ range, 'if-range': '"x"' }, 200, text],
    ]
    for (const [sent, status, body] of cases) {
      const response = await site.get(`/${name}`, sent)
      const seen = [response.status, response.text === body, response.headers.etag]
      expect(seen, `${name} ${JSON.stringify(sent)}`).toEqual([status, true, etag])
    }
    const part = await site.get(`/${name}`, { range })
    expect(part.headers['content-range']).toBe(`bytes 2-4/${text.length}`)
  }
})

test('other content has other validators, whatever its size and time', async () => {
  const site = await startSite({})
  const deploy = async (byte: string, seconds: number, size = 100_000) => {
    const path = join(site.dir, 'www', 'a')
    await mkdir(join(path, '..'), { recursive: true })
    await writeFile(`${path}.new`, Buffer.alloc(size, byte))
    await utimes(`${path}.new`, seconds, seconds)
    await rename(`${path}.new`, path)
    site.expire()
    return (await site.get('/a', {}, 'HEAD')).headers
  }
  const statusWith = async (name: string, value = '') =>
    (await site.get('/a', { [name]: value }, 'HEAD')).status
  for (const size of [100_000, 17 * 1_024 * 1_024]) {
    const { etag } = await deploy('a', 1, size)
    await deploy('b', 1, size)
    expect(await statusWith('if-none-match', etag)).toBe(200)
  }
  expect((await deploy('a', 1)).etag).toBe((await deploy('a', 1_700_000_000)).etag)
  const newer = await deploy('b', 1_700_000_100)
  await deploy('a', 1_700_000_000)
  expect(await statusWith('if-modified-since', newer['last-modified'])).toBe(200)
  expect(await deploy('a', 1)).not.toHaveProperty('last-modified')
  expect(await statusWith('if-modified-since', new Date(1_000).toUTCString())).toBe(200)
})

test('a precompressed variant has its own ETag, and every variant has Vary', async () => {
  const files = { 'a.css': 'plain', 'a.css.br': 'br', 'a.css.zst': 'zstd', 'a.css.gz': 'gzip' }
  const off = {
    path: '/off',
    rewrite: { prefix: '/' },
    plugins: { files: { root: 'site', precompressed: false } },
  }
  const site = await startSite({ ...files, 'b.css.gz': '' }, { routes: [{ path: '/' }, off] })
  const tags = new Set()
  for (const [accepted, text] of [
    ['gzip, deflate, br, zstd', 'br'],
    ['gzip, zstd', 'zstd'],
    ['br;q=0.5, gzip', 'gzip'],
    ['*, br;q=0', 'zstd'],
    ['gzip;q=0', 'plain'],
    ['identity, gzip;q=0.5', 'plain'],
  ] as const) {
    const { headers, ...response } = await site.get('/a.css', { 'accept-encoding': accepted })
    expect([response.text, headers['content-encoding'] ?? 'plain']).toEqual([text, text])
    expect(headers).toMatchObject({
      vary: 'Accept-Encoding',
      'content-type': 'text/css; charset=utf-8',
    })
    tags.add(headers.etag)
  }
  expect(tags.size).toBe(4)
  expect((await site.get('/off/a.css', { 'accept-encoding': 'br' })).text).toBe('plain')
  expect((await site.get('/b.css', { 'accept-encoding': 'gzip' })).status).toBe(404)
})

test('no link and no spelling reaches a file outside the root, a hidden file or a FIFO', async () => {
  const site = await startSite({
    ...PAGES,
    ...Object.fromEntries(
      [
        '../out.txt',
        '../www-old/index.html',
        '.env',
        '.git/config',
        'docs/.well-known/a',
        '.well-known/.a',
      ].map((path) => [path, 'SECRET']),
    ),
    '.well-known/security.txt': 'contact',
  })
  const links = {
    out: '../out.txt',
    up: '..',
    old: '../www-old',
    env: '.env',
    zero: '/dev/zero',
    loop: 'loop',
    'app.js.gz': '../out.txt',
    'inside.js': 'app.js',
  }
  for (const [name, to] of Object.entries(links)) await symlink(to, join(site.dir, 'www', name))
  execFileSync('mkfifo', [join(site.dir, 'www/fifo')])
  const paths = `/../out.txt /%2e%2e/out.txt /..%2fout.txt /docs%2f..%2f..%2fout.txt /..%5cout.txt /..\\out.txt /%252e%252e/out.txt
    /%c0%ae%c0%ae/out.txt /..;/out.txt /app.js%00 /%zz /${site.dir}/out.txt /out /up/out.txt /up /old /old/ /env /zero /loop /fifo /.env
    /%2eenv //.env /.git/config /docs/.well-known/a /.well-known/.a /.well-known/../.env /.well-known%2f..%2f.env`
  for (const path of paths.split(/\s+/))
    expect([400, 404], `GET ${path}`).toContain((await site.get(path)).status)
  expect((await site.get('/app.js', { 'accept-encoding': 'gzip' })).text).toBe('0123456789')
  expect((await site.get('/inside.js')).text).toBe('0123456789')
  expect((await site.get('/.well-known/security.txt')).text).toBe('contact')
})

test('no spelling of a protected folder passes through the open route', async () => {
  const routes = [{ path: '/' }, { path: '/@staff', plugins: { 'key-auth': {} } }]
  const site = await startSite({ '@staff/a': 'SECRET' }, { routes })
  for (const path of [
    '/@staff/a',
    '/%40staff/a',
    '//@staff/a',
    '/@staff%2Fa',
    '/./@staff/a',
    '/@%73taff/a',
  ])
    expect([400, 401], `GET ${path}`).toContain((await site.get(path)).status)
})

test('a swapped root and a swapped ConfigMap are served after a second', async () => {
  const site = await startSite({
    '../v1/a': 'one',
    '../v2/..2026_01/a': 'two',
    '../v2/..2026_02/a': 'new',
  })
  const link = async (to: string, name: string): Promise<void> => {
    await symlink(to, join(site.dir, 'next'))
    await rename(join(site.dir, 'next'), join(site.dir, name))
  }
  expect(await site.get('/a')).toMatchObject({
    status: 503,
    text: expect.stringContaining('FILES_UNAVAILABLE'),
  })
  await link('v1', 'www')
  const first = await site.get('/a')
  await link('..2026_01', 'v2/..data')
  await link('..data/a', 'v2/a')
  await link('v2', 'www')
  expect([first.text, (await site.get('/a')).text]).toEqual(['one', 'one'])
  site.expire()
  expect((await site.get('/a', { 'if-none-match': first.headers.etag ?? '' })).text).toBe('two')
  await link('..2026_02', 'v2/..data')
  site.expire()
  expect((await site.get('/a')).text).toBe('new')
  expect((await site.get('/..data/a')).status).toBe(404)
})

test('a large file that is replaced, deleted or turned into a link is noticed at once', async () => {
  const site = await startSite({ a: Buffer.alloc(70_000), '../out': Buffer.alloc(70_000) })
  const file = join(site.dir, 'www/a')
  await site.get('/a')
  await writeFile(file, 'short')
  expect((await site.get('/a')).text).toBe('short')
  await rm(file)
  await symlink('../out', file)
  expect((await site.get('/a')).status).toBe(404)
  await rm(file)
  await mkdir(file)
  site.expire()
  expect((await site.get('/a')).status).toBe(404)
})

test('a root that the gateway lacks fails only its own route, with the remedy', async () => {
  const routes = [{ path: '/' }, { path: '/shop', plugins: { files: { root: 'constructor' } } }]
  const site = await startSite(PAGES, { routes })
  expect(await site.get('/shop')).toMatchObject({
    status: 503,
    text: expect.stringContaining('--files NAME=DIR'),
  })
  expect(JSON.stringify(site.worker.records())).toContain('--files constructor=DIR')
  expect((await site.get('/')).status).toBe(200)
})

test('only with fallthrough do other requests reach the upstream, through the cache', async () => {
  const reached: string[] = []
  const target = await startTarget(({ method, url }, response) => {
    reached.push(`${method} ${url}`)
    response.setHeader('Cache-Control', 'max-age=60').end('app')
  })
  onTestFinished(() => target.close())
  const site = await startSite(PAGES, {
    upstream: targets(target.url),
    routes: [{ path: '/' }, { path: '/docs', plugins: { files: { root: 'site' } } }],
    plugins: { files: { root: 'site', index: [], fallthrough: true }, cache: {} },
  })
  for (const path of ['/', '/orders', '/orders']) expect((await site.get(path)).text).toBe('app')
  expect((await site.get('/app.js', {}, 'DELETE')).text).toBe('app')
  expect((await site.get('/app.js')).text).toBe('0123456789')
  expect((await site.get('/docs/none')).status).toBe(404)
  expect(reached).toEqual(['GET /', 'GET /orders', 'DELETE /app.js'])
})

test('authentication, limits, CORS, headers and compression apply to files', async () => {
  const texts = {
    'a.txt': 'a'.repeat(2_000),
    'b.txt': 'b'.repeat(30_000),
    'c.txt': 'c'.repeat(300_000),
  }
  const plugins = {
    'key-auth': {},
    'rate-limit': { limits: [{ name: 'hourly', limit: 6, window: '1h' }] },
    cors: { origins: ['https://a.example'] },
    headers: { response: { set: { 'Cache-Control': 'no-cache' } } },
    compress: {},
    cache: {},
  }
  const site = await startSite(texts, { plugins }, consumer('ada', withKey('key-of-ada')))
  const sent = { 'x-api-key': 'key-of-ada', origin: 'https://a.example', 'accept-encoding': 'gzip' }
  for (const [name, text] of Object.entries(texts)) {
    const { bytes, headers } = await site.get(`/${name}`, sent)
    expect(String(gunzipSync(bytes))).toBe(text)
    expect(headers).toMatchObject({
      'cache-control': 'no-cache',
      'access-control-allow-origin': sent.origin,
    })
    const again = await site.get(`/${name}`, { ...sent, 'if-none-match': headers.etag ?? '' })
    expect(again).toMatchObject({ status: 304, headers: { etag: headers.etag } })
    expect((await site.get(`/${name}`)).status).toBe(401)
  }
  expect((await site.get('/a.txt', sent)).status).toBe(429)
  expect(site.worker.records()).toHaveLength(10)
})

test('a plugin that changes the body gets the whole plain file, also through an internal API', async () => {
  const files = { 'a.json': '{"a":1}', 'a.json.gz': gzipSync('{"a":1}') }
  const plugins = { transform: { response: { template: '{"b": {{.a}}}' } } }
  const front = {
    routes: [{ path: '/' }],
    upstream: { api: 'site' },
    plugins: { cache: { defaultTtl: '1m' } },
  }
  const site = await startSite(
    files,
    { internal: true, plugins },
    { kind: 'Api', name: 'front', spec: front },
  )
  const sent = { 'accept-encoding': 'gzip' }
  expect(await site.get('/a.json', { ...sent, range: 'bytes=0-1' })).toMatchObject({
    text: expect.stringMatching(/^\{"/),
  })
  expect(await site.get('/a.json', sent)).toMatchObject({ status: 200, text: '{"b": 1}' })
  expect((await site.get('/a.json', sent)).headers['cache-status']).toBe('raftway; hit')
})

test('a malformed --files is an error in the options', () => {
  const options = { definitionSource: '.', pluginOptions: { files: { 'a/b': '/srv' } } }
  expect(() => readGatewayOptions(options)).toThrow('must be like site=/srv/www, not "a/b=/srv"')
})

test('repeated slashes do not bypass the checks of an internal API', async () => {
  const plugins = { 'key-auth': {}, files: { root: 'site' } }
  const site = await startSite(
    { 'a/staff/b': 'SECRET', 'a/other': 'public' },
    {
      routes: [
        { path: '/' },
        { path: '/a/staff', upstream: { api: 'staff' }, plugins: { files: false } },
      ],
    },
    { kind: 'Api', name: 'staff', spec: { internal: true, routes: [{ path: '/' }], plugins } },
  )
  expect((await site.get('/a/staff/b')).status).toBe(401)
  for (const path of ['//a/staff/b?c', '/a///staff/b?c'])
    expect((await site.get(path)).status, `GET ${path}`).toBe(400)
  expect(await site.get('//a/other?c')).toMatchObject({
    status: 301,
    headers: { location: '/a/other?c' },
  })
})
