// Goal: imported `root`, `alias`, `index` and `try_files` serve what nginx serves. Method: the same requests to a real nginx, and to a
// gateway with the imported definitions and the `--files` that the import asks for. Every folder has an index: one without it is
// a 403 in nginx, and missing in Raftway.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkImported } from '../../command.ts'
import type { ImportOutput } from '../../source.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startNginxWith } from '#test/gateway/smuggling/fronts.ts'
import { startImpatientWorker } from '#test/gateway/support/one-worker.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { writeSite } from '#plugins/files/test/site.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'

const NAMES =
  `index.html about.html a.css a.css.gz b.png docs/index.html docs/start.htm docs/b.png app/index.html app/main.js
  private/key.txt blog/index.php blog/index.html s/index.html s/a.css ../outside.txt`.split(/\s+/)
const PATHS =
  `/ /index.html /about /a.css /a.css?v=1 /b.png /docs /docs?q=1 /docs/ /docs/b.png /docs/none /app/ /app/main.js
  /app/orders/7 /private/key.txt /blog/ /blog/index.php /none /none?q=1 /s /s/ /s/a.css /s/b.png /s/docs /s/docs/ /s/none
  /s/private/key.txt /sprivate/key.txt /s../outside.txt /robots.txt /old/a.css`.split(/\s+/)
const HEADERS = ['', 'Range: bytes=1-3\r\n', 'Accept-Encoding: gzip\r\n', 'If-None-Match: *\r\n']
const GETS = PATHS.map((path): readonly [string, string[]] => [`GET ${path}`, HEADERS])
const APP = 'location @app { proxy_pass http://TARGET; }'

/** Each has the root WWW. */
const SERVERS = [
  '',
  'gzip_static on; gzip_http_version 1.0; index start.htm index.html; location /private { deny all; }',
  'location / { try_files $uri $uri/ /index.html; } location ~* \\.(css|png)$ { expires 1h; }',
  'location / { try_files $uri /index.html =404; }',
  'location / { try_files $uri $uri.html $uri/ =404; }',
  'location / { try_files /about.html =404; }',
  'error_page 404 =200 /index.html; location /docs { error_page 500 /x; }',
  `location / { try_files $uri @app; } ${APP}`,
  `location / { try_files $uri $uri/ @app; } ${APP}`,
  `location /s/ { add_header Cache-Control "max-age=31536000"; try_files $uri @app; } ${APP}`,
  'location / { expires 1h; try_files $uri @app; } location @app { add_header Cache-Control private; proxy_pass http://TARGET; }',
  'location / { try_files $uri @app; } location @app { expires 1m; proxy_pass http://TARGET; }',
  `location / { try_files /docs$uri @app; } ${APP}`,
  'location / { try_files /s$uri /s$uri.html /s/a.css =404; }',
  `location / { error_page 404 = @app; } ${APP}`,
  'location / { try_files $uri @app; } location @app { allow 10.0.0.1; deny all; proxy_pass http://TARGET; }',
  'location / { try_files $uri @app; } location @app { rewrite ^/(.*)$ /v2/$1 break; proxy_pass http://TARGET; }',
  'location / { try_files $uri @gone; } location @gone { return 302 https://other.example/; }',
  'location / { try_files $uri /api/page$is_args$args; } location /api/ { proxy_pass http://TARGET; }',
  'location / { try_files $uri /private/key.txt; } location /private/ { allow 10.0.0.1; deny all; }',
  'location /s/ { alias WWW/; } location = /robots.txt { alias WWW/private/key.txt; }',
  'location /s { alias WWW; } location /s/private { deny all; } location /robots.txt { alias WWW/a.css; }',
  'location /s/ { alias WWW/; location ~ \\.css$ { expires 1h; } }',
  'location ~ ^/s/(.+\\.png)$ { alias WWW/docs/$1; }',
  'location /app/ { alias WWW/docs/; try_files $uri $uri/ /app/index.html; }',
  'location /old/ { rewrite ^/old/(.*)$ /s/$1 break; } location /s/ { rewrite ^/s/(.*)$ /docs/$1 last; }',
]

/** Returns the losses, and the requests whose responses differ. */
async function compare(
  server: string,
  { http = '', requests = GETS } = {},
): Promise<{ lost: string[]; differences: string[] }> {
  const target = await startTarget((request, response) => response.end(`target ${request.url}`))
  const dir = await writeSite(Object.fromEntries(NAMES.map((name) => [name, `file ${name}`])))
  const config = (listen: string): string =>
    `${http}\nserver { listen ${listen}; root WWW;\n${server}\n}`
      .replaceAll('WWW', join(dir, 'www'))
      .replaceAll('TARGET', target.authority)
  await writeFile(join(dir, 'site.conf'), config('80'))
  const { out } = await raftway([
    'import',
    'nginx',
    join(dir, 'site.conf'),
    '--partial',
    '-o',
    'json',
  ])
  const { definitions, losses, notes } = JSON.parse(out) as ImportOutput
  const files = Object.fromEntries(
    [...notes.join().matchAll(/--files (\S+)=([^;]+)/g)].map((found) => found.slice(1)),
  )
  const nginx = await startNginxWith(pathOf('nginx'), (port) => config(`127.0.0.1:${port}`))
  const gateway = await startImpatientWorker({ files }, ...checkImported(definitions))
  onTestFinished(
    async () => void (await Promise.all([nginx.close(), gateway.stop(), target.close()])),
  )
  const differences: string[] = []
  for (const [start, headers] of requests) {
    for (const header of headers) {
      const request = `${start} HTTP/1.0\r\nHost: a.example\r\n${header}\r\n`
      const ports = [Number(new URL(nginx.url).port), gateway.port]
      const [there, here] = await Promise.all(
        ports.map(async (port) => described(await sendRaw(port, request))),
      )
      if (there === here) continue
      differences.push(`${start} ${header.trim()}: ${there}, here ${here}`)
      break
    }
  }
  return { lost: losses.map(({ text }) => text), differences }
}

function described(response: string): string {
  const [head = '', body] = response.split('\r\n\r\n')
  const status = Number(head.split(' ')[1])
  if (status >= 400) return 'refused'
  const lines =
    head.match(/^(?:location|cache-control|content-range|content-encoding): .*/gim) ?? []
  const text = [status, ...lines.toSorted(), status < 300 ? body : ''].join(' ')
  return text.replace(/http:\/\/a\.example:\d+/, '')
}

test.each(SERVERS)('files are served as by nginx: %s', needs('nginx'), async (server) => {
  expect(await compare(server)).toEqual({ lost: [], differences: [] })
})

test(
  'the source of an index that another location runs is never served',
  needs('nginx'),
  async () => {
    const php = 'index index.php index.html; location ~ \\.php$ { fastcgi_pass 127.0.0.1:1; }'
    expect(await compare(php)).toEqual({
      lost: expect.arrayContaining([expect.stringContaining('the index index.php')]),
      // nginx fails, because PHP does not run.
      differences: ['GET /blog/ : refused, here 200 file blog/index.html'],
    })
  },
)

test('headers that a fallback loses are reported', needs('nginx'), async () => {
  const { lost } = await compare(
    'location / { try_files $uri /index.html; } location = /index.html { expires -1; }',
  )
  expect(lost).toEqual([expect.stringContaining('/index.html gets the headers of this location')])
})

test.each([
  '"$request_method:$http_accept" $to { default a; "~^POST:" b; }',
  '"$request_method:$http_accept" $to { default a; "~^(?:GET|HEAD):.*?application/ld\\+json" b; "~^(?!(GET|HEAD)).*:" c; }',
  '"$scheme|$request_method|$arg_v" $to { default a; "http|PUT|2" b; "https|GET|2" c; "~^http\\|(GET|POST)\\|[12]$" c; }',
  '$request_method:$uri $to { default a; ~^DELETE b; "~^GET:/x|^PUT:/$" c; }',
])('a map of several variables chooses as in nginx: %s', needs('nginx'), async (map) => {
  const headers = ['', 'Accept: text/html, application/ld+json\r\n']
  const requests = ['GET', 'POST', 'PUT', 'DELETE'].flatMap((method) =>
    ['/', '/x', '/?v=2'].map((path): readonly [string, string[]] => [`${method} ${path}`, headers]),
  )
  const server = 'location / { proxy_pass http://TARGET/$to; }'
  expect(await compare(server, { http: `map ${map}`, requests })).toEqual({
    lost: [],
    differences: [],
  })
})
