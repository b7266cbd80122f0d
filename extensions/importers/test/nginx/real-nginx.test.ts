// Goal: an imported configuration sends requests where nginx sends them. Where a part is lost, it still refuses what nginx refuses.
// Method: random servers, and the same requests to a real nginx and to a gateway with what was imported.
// @module-tag processes
import { mkdir, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { checkImported } from '../../command.ts'
import type { ImportOutput, Loss } from '../../source.ts'
import { readToEnd } from '#test/gateway/support/raw-client.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { startNginxWith } from '#test/gateway/smuggling/fronts.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

// More of them: NGINX_SERVERS=300 NGINX_SEED=12 vitest run extensions/importers/test/nginx/real-nginx.test.ts
const SERVERS = Number(process.env['NGINX_SERVERS'] ?? 10)
const REQUESTS = 60
const SEED = Number(process.env['NGINX_SEED'] ?? 7)

let target: TestTarget

beforeAll(async () => {
  target = await startTarget((request, response) =>
    response
      .setHeader('X-T', '1')
      .setHeader('Set-Cookie', 'id=1; Path=/')
      .end(`target ${request.method} ${request.url}`),
  )
})

afterAll(() => target.close())

const PLACES = [
  '/',
  '/a',
  '/a/',
  '/a/b',
  '/a/b/',
  '/ab/',
  '/b',
  '= /a',
  '= /a/b',
  '^~ /a/',
  '^~ /a/b',
  '^~ /b',
  '~ /\\.',
  '~* \\.B$',
  '~ ^/a/\\d+',
  '~ ^/(a|b)/x',
  '~ /\\.(?!w)',
  '~ x',
]
/** Files next to the configuration. DIR stands for their folder. */
const FILES = {
  'deny.inc': 'deny 127.0.0.2;',
  'login.inc': 'if ($http_x != 1) { return 401; }',
  'rules/a.inc': 'add_header X-A file always; limit_except GET { deny all; }',
  users: 'ada:{PLAIN}secret\n',
  // The importer does not get these.
  'gone/login.conf': 'deny all;',
  'gone/ssl.conf': 'if ($http_x) { return 403; }',
  'gone/proxy.conf': 'location ~ b { deny all; }',
  'gone/agents.map': '1 1;',
}
const MAPS = `
map $request_uri $policy { default a; ~^/a/ b; ~^/(ab|b)/ c; }
map $uri $section { default 0; ~^/a/b 1; /b 1; }
map $http_x $level { default 0; 1 1; }`
const LOGIN = 'auth_basic staff; auth_basic_user_file DIR/users;'

const check = fc.constantFrom(
  '',
  '',
  '',
  'deny all;',
  'allow all;',
  'allow 10.0.0.0/8; deny all;',
  'deny 127.0.0.0/8;',
  'allow 127.0.0.1; deny 127.0.0.0/8;',
  'satisfy any; allow 127.0.0.2; deny all;',
  'auth_basic off;',
  'internal;',
  'limit_except GET { deny all; }',
  'limit_except POST { allow 127.0.0.2; deny all; }',
  'if ($request_method = POST) { return 405; }',
  'if ($request_method !~ ^(GET|HEAD)$) { return 405; }',
  'if ($http_x = 1) { return 403; }',
  'if ($http_x = "") { return 401; }',
  'if ($level) { return 403; }',
  'if ($http_x) { set $v 1; } if ($arg_q ~* ^A) { set $v "${v}2"; } if ($v = 12) { return 409; }',
  'client_max_body_size 2;',
  'include DIR/deny.inc;',
  'include DIR/login.inc;',
  'include DIR/rules/*.inc;',
  'include DIR/rules/*.none;',
)
const header = fc.constantFrom(
  '',
  '',
  '',
  'add_header X-A inner;',
  'add_header X-B inner always;',
  'proxy_hide_header X-T;',
  'proxy_cookie_path / "/; Secure; HttpOnly";',
  'proxy_cookie_flags ~ secure samesite=strict;',
)
const pass = fc.constantFrom(
  'proxy_pass http://TARGET;',
  'proxy_pass http://TARGET;',
  'proxy_pass http://TARGET;',
  'rewrite ^/a/(.*)$ /r/$1 break; proxy_pass http://TARGET;',
  'rewrite /a(.*) /r$1?v=1 break; rewrite ^/b /c? break; proxy_pass http://TARGET;',
  'rewrite ^/a/x(.*)$ /b$1 permanent; proxy_pass http://TARGET;',
  'rewrite ^/a(/.*)$ $1 break; proxy_pass http://TARGET;',
  'rewrite ^/(\\w+)/(\\w+)$ /$2/$1 break; proxy_pass http://TARGET;',
  'rewrite ^ /r$uri break; proxy_pass http://TARGET;',
  'rewrite ^/(.*)$ https://other.example/$1 redirect;',
  'rewrite ^/(.*)$ https://www.$host/#/$1 redirect;',
  'try_files /none @app;',
  'return 200 "fixed\\n";',
  'return 403;',
  'return 302 /b/new;',
  'return 302 $scheme://www.$host:9443$uri$is_args$args;',
  'return 302 https://other.example$uri;',
)
const withPath = fc.constantFrom(
  'proxy_pass http://TARGET/;',
  'proxy_pass http://TARGET/v2;',
  'proxy_pass http://TARGET/v2/;',
)
/** These may be reported as losses, at least in some combinations. */
const hardCheck = fc.constantFrom(
  LOGIN,
  `satisfy any; deny all; ${LOGIN}`,
  `satisfy any; allow 127.0.0.2; deny all; ${LOGIN}`,
  `limit_except GET { ${LOGIN} }`,
  'auth_request /login;',
  'return 302 https://other.example$request_uri;',
  'valid_referers none blocked server_names *.a.example ~^b\\.; if ($invalid_referer) { return 403; }',
  'valid_referers a.example; if ($invalid_referer) { return 403; }',
  'if ($remote_addr != 10.0.0.1) { return 403; }',
  'if ($request_uri ~ x) { return 403; }',
  'if ($request_uri ~ ^/a/b) { return 403; }',
  'if ($uri ~ (.)/\\1) { return 403; }',
  'if ($section) { return 403; }',
  'if ($agent) { return 403; }',
  'if ($arg_q = 1) { return 403; }',
  'add_header Content-Security-Policy $policy;',
  'add_header Content-Security-Policy $request_length;',
  'rewrite ^/a/(.*)$ /b/$1 last;',
  'rewrite ^/b/(.*)$ /a/$1?q=1 last;',
  'rewrite ^/(\\w+)/(\\w+)$ /$2/$1 last;',
  'rewrite ^/ab /a/b?q=1;',
  'try_files $uri =404;',
  'error_page 403 = @app; deny 127.0.0.2;',
  'include DIR/gone/login.conf;',
  'include DIR/gone/proxy.conf;',
  'include DIR/gone/s*.conf;',
)
const before = fc.constantFrom(
  '',
  '',
  '',
  'if ($http_x = 2) { return 403; }',
  'rewrite ^/old/(.*)$ /a/$1 last;',
  'deny 127.0.0.2;',
  'add_header X-A outer; add_header X-B outer always;',
  'if ($http_x) { set $w "${w}1"; } if ($w = 1) { return 403; }',
)
const hardBefore = fc.constantFrom(
  LOGIN,
  'add_header Content-Security-Policy $policy always;',
  'rewrite ^/(\\w+)/(\\w+)$ /$2/$1;',
  'include DIR/gone/ssl.conf;',
)
const LAST = 'location @app { proxy_pass http://TARGET; } location = /login { return 401; }'

/** Returns random locations that nginx allows within the location `outer`. */
function locationsWithin(
  outer: string,
  checks: fc.Arbitrary<string>,
  depth: number,
): fc.Arbitrary<string> {
  const isAllowed = (at: string): boolean =>
    at.startsWith('~') || (!outer.startsWith('~') && pathIn(at).startsWith(pathIn(outer)))
  const location = fc.constantFrom(...PLACES.filter(isAllowed)).chain((at) => {
    const isLeaf = depth === 0 || at.startsWith('=')
    const nested = isLeaf
      ? fc.constant('')
      : fc.oneof({ weight: 2, arbitrary: fc.constant('') }, locationsWithin(at, checks, depth - 1))
    const handler = at.startsWith('~') ? pass : fc.oneof({ weight: 3, arbitrary: pass }, withPath)
    return fc.tuple(checks, header, handler, nested).map(([first, ...rest]) => {
      // A location has one try_files at most.
      const parts =
        first.includes('try_files') && rest[1].includes('try_files') ? rest : [first, ...rest]
      const lines = parts.filter((part) => part !== '').join('\n')
      return { at, text: `location ${at} {\n${lines.replaceAll(/^/gm, '  ')}\n}` }
    })
  })
  return fc
    .uniqueArray(location, {
      minLength: 1,
      maxLength: depth + 2,
      selector: ({ at }) => at.replace('^~ ', ''),
    })
    .map((all) => all.map(({ text }) => text).join('\n'))
}

function pathIn(at: string): string {
  return at.replace(/^\S+ /, '')
}

function serverWith(
  first: fc.Arbitrary<string>,
  checks: fc.Arbitrary<string>,
): fc.Arbitrary<string> {
  return fc
    .tuple(first, locationsWithin('/', checks, 2))
    .map((parts) => [...parts, LAST].join('\n'))
}

const PATHS = [
  '/',
  '/a',
  '/a/',
  '/a/b',
  '/a/b/c?q=ab',
  '/ab',
  '/ab/c',
  '/a/1',
  '/a/x',
  '/a/xy?q=1',
  '/b',
  '/b/x',
  '/b/x.b',
  '/a/y.B',
  '/.git',
  '/a/.x',
  '/a/.w',
  '/old/b?z',
  '/c?q=A',
]
const request = fc.record({
  path: fc.constantFrom(...PATHS),
  method: fc.constantFrom('GET', 'GET', 'POST', 'OPTIONS'),
  fields: fc.constantFrom(
    '',
    '',
    'X: 1\r\n',
    'X: 2\r\n',
    'X: 0\r\n',
    'X:\r\n',
    ...[
      'http://a.example/',
      'https://x.a.example:1',
      'http://a.example.org',
      'http://B.example/',
      'hidden',
    ].map((page) => `Referer: ${page}\r\n`),
  ),
  from: fc.constantFrom('127.0.0.1', '127.0.0.2'),
  hasPassword: fc.boolean(),
})

type Request = typeof request extends fc.Arbitrary<infer T> ? T : never

type Response = {
  readonly status: number
  /** What the target received. Null: nothing. */
  readonly reached: string | null
  readonly location: string
  /** The headers that protect users. */
  readonly headers: string
  readonly isAmbiguous: boolean
}

async function send(
  port: number,
  host: string,
  { from, method, path, fields, hasPassword }: Request,
): Promise<Response> {
  const password = hasPassword ? `Authorization: Basic ${btoa('ada:secret')}\r\n` : ''
  const end = method === 'POST' ? 'Content-Length: 3\r\n\r\nabc' : '\r\n'
  const socket = connect({ port, host: '127.0.0.1', localAddress: from })
  socket.on('error', () => {})
  socket.write(
    `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n${fields}${password}Connection: close\r\n${end}`,
  )
  const text = await readToEnd(socket)
  const headers =
    text.toLowerCase().match(/^(?:x-[abt]|content-security-policy|set-cookie): .*(?=\r)/gm) ?? []
  return {
    status: Number(text.split(' ', 2)[1]),
    reached: /target (.*?)\r?$/m.exec(text)?.[1] ?? null,
    // nginx adds the port that it listens on.
    location: /^location: (.*)\r$/im.exec(text)?.[1]?.replace(`:${port}`, '') ?? '',
    // nginx may repeat the flags of a cookie.
    headers: [...new Set(headers.flatMap((line) => line.split('; ')))].toSorted().join(', '),
    isAmbiguous: text.includes('AMBIGUOUS_PATH'),
  }
}

/** Where nothing is served, nginx responds with 403, 404 or 405. */
function described({ status, reached, location, headers }: Response): string {
  if (reached === null && status >= 400) return 'refused'
  return [status, reached, location, reached === null ? '' : headers].join(' ')
}

/** Raftway may refuse more: where it has reported a loss, and paths that a target could read as protected ones. */
function isDifferent(there: Response, here: Response, losses: readonly Loss[]): boolean {
  if (here.isAmbiguous || (losses.length > 0 && described(here) === 'refused')) return false
  return described(there) !== described(here)
}

/** Imports a server with `raftway import`, and returns what it writes with --partial. */
async function imported(
  folder: string,
  text: string,
): Promise<Pick<ImportOutput, 'definitions' | 'losses'>> {
  const file = join(folder, 'nginx.conf')
  await writeFile(file, text.replaceAll('DIR', folder))
  const command = ['import', 'nginx', file, '-o', 'json']
  const strict = await raftway(command)
  const output = JSON.parse(strict.out) as ImportOutput
  if (output.losses.length === 0) return output
  expect([strict.exit, output.definitions]).toEqual([8, []])
  expect(output.losses.filter(({ place }) => !/\.(?:conf|inc):\d+$/.test(place))).toEqual([])
  return JSON.parse((await raftway([...command, '--partial'])).out) as ImportOutput
}

async function folderWith(isWanted: (name: string) => boolean): Promise<string> {
  const folder = temporaryFolder()
  for (const [name, text] of Object.entries(FILES).filter(([each]) => isWanted(each))) {
    await mkdir(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), text)
  }
  return folder
}

/** Returns the losses of all servers, and the first difference of each. */
async function compare(
  server: fc.Arbitrary<string>,
): Promise<{ readonly lost: readonly string[]; readonly differences: readonly string[] }> {
  const servers = fc
    .sample(server, { seed: SEED, numRuns: SERVERS })
    .map((text) => text.replaceAll('TARGET', target.authority))
  const block = (at: number, listen: string): string =>
    `server { listen ${listen}; server_name s${at}.example;\n${servers[at]}\n}\n`
  const maps = `${MAPS} map $http_x $agent { include DIR/gone/agents.map; }\n`
  const whole = await folderWith(() => true)
  const copy = await folderWith((name) => !name.startsWith('gone/'))
  const nginx = await startNginxWith(pathOf('nginx'), (port) =>
    [maps, ...servers.map((_, at) => block(at, `127.0.0.1:${port}`))]
      .join('')
      .replaceAll('DIR', whole),
  )
  onTestFinished(() => nginx.close())
  const lost: string[] = []
  const differences: string[] = []
  for (const [at, text] of servers.entries()) {
    const config = `${text.includes('$agent') ? maps : MAPS}\n${block(at, '80')}`
    const { definitions, losses } = await imported(copy, config)
    const lines = config.split('\n')
    for (const loss of losses)
      lost.push(`${lines[Number(loss.place.split(':')[1]) - 1]}: ${loss.text}`)
    const gateway = await startOneWorker(...checkImported(definitions))
    try {
      for (const each of fc.sample(request, { seed: SEED + at, numRuns: REQUESTS })) {
        const [there, here] = await Promise.all([
          send(Number(new URL(nginx.url).port), `s${at}.example`, each),
          send(gateway.port, `s${at}.example`, each),
        ])
        if (!isDifferent(there, here, losses)) continue
        differences.push(
          `${JSON.stringify(each)}: ${described(there)}, here ${described(here)}\n${text}`,
        )
        break
      }
    } finally {
      await gateway.stop({ drainMs: 1 })
    }
  }
  return { lost, differences }
}

const TIMEOUT = { timeout: Math.max(60_000, SERVERS * 3_000) }

test('requests go where nginx sends them', { ...needs('nginx'), ...TIMEOUT }, async () => {
  expect(await compare(serverWith(before, check))).toEqual({ lost: [], differences: [] })
})

test(
  'every difference is a refusal, and is reported as a loss',
  { ...needs('nginx'), ...TIMEOUT },
  async () => {
    const { lost, differences } = await compare(
      serverWith(
        fc.oneof({ weight: 3, arbitrary: before }, hardBefore),
        fc.oneof({ weight: 2, arbitrary: check }, hardCheck),
      ),
    )
    expect(differences).toEqual([])
    expect(lost).not.toEqual([])
  },
)
