// Goal: an imported configuration sends requests where nginx sends them. Where a part is lost, it still refuses what nginx refuses.
// Method: random servers, and the same requests to a real nginx and to a gateway with what was imported.
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { checkImported } from '../../../../cli/commands/import.ts'
import { importNginx } from '../../../../cli/import/nginx/import.ts'
import { sendRaw } from '../../../gateway/support/raw-client.ts'
import { startOneWorker } from '../../../gateway/support/one-worker.ts'
import { startTarget, type TestTarget } from '../../../gateway/support/target.ts'
import { startNginxWith } from '../../../gateway/smuggling/fronts.ts'
import { pathOf } from '../../../programs.ts'
import { needs } from '../../../skips/needs.ts'

// More of them: NGINX_SERVERS=300 NGINX_SEED=12 vitest run test/cli/import/nginx/real-nginx.test.ts
const SERVERS = Number(process.env['NGINX_SERVERS'] ?? 30)
const SEED = Number(process.env['NGINX_SEED'] ?? 7)

let target: TestTarget

beforeAll(async () => {
  target = await startTarget((request, response) =>
    response.end(`target ${request.method} ${request.url}`),
  )
})

afterAll(() => target.close())

const place = fc.constantFrom(
  '/',
  '/a',
  '/a/',
  '/a/b',
  '/ab/',
  '/b',
  '= /a',
  '= /a/b',
  '^~ /a/',
  '^~ /b',
  '~ /\\.',
  '~* \\.B$',
  '~ ^/a/\\d+',
  '~ ^/(a|b)/x',
  '~ /\\.(?!w)',
)
const check = fc.constantFrom(
  '',
  '',
  '',
  'deny all;',
  'allow 10.0.0.0/8; deny all;',
  'deny 127.0.0.0/8;',
  'allow 127.0.0.1; deny 127.0.0.0/8;',
  'limit_except GET { deny all; }',
  'if ($request_method = POST) { return 405; }',
  'if ($request_method !~ ^(GET|HEAD)$) { return 405; }',
  'if ($http_x = 1) { return 403; }',
  'if ($http_x) { set $v 1; } if ($arg_q ~* ^A) { set $v "${v}2"; } if ($v = 12) { return 409; }',
  'client_max_body_size 2;',
)
const pass = fc.constantFrom(
  'proxy_pass http://TARGET;',
  'proxy_pass http://TARGET;',
  'rewrite ^/a/(.*)$ /r/$1 break; proxy_pass http://TARGET;',
  'rewrite /a(.*) /r$1?v=1 break; rewrite ^/b /c? break; proxy_pass http://TARGET;',
  'rewrite ^/a/x(.*)$ /b$1 permanent; proxy_pass http://TARGET;',
  'rewrite ^/a(/.*)$ $1 break; proxy_pass http://TARGET;',
  'rewrite ^ /r$uri break; proxy_pass http://TARGET;',
  'rewrite ^/(.*)$ https://other.example/$1 redirect;',
  'try_files /none @app;',
  'internal; proxy_pass http://TARGET;',
  'return 200 "fixed\\n";',
  'return 403;',
  'return 302 /b/new;',
)
const withPath = fc.constantFrom(
  'proxy_pass http://TARGET/;',
  'proxy_pass http://TARGET/v2;',
  'proxy_pass http://TARGET/v2/;',
)
/** These refuse requests in ways that do not carry over. */
const lostCheck = fc.constantFrom(
  'auth_basic staff; auth_basic_user_file /none;',
  'satisfy any; deny all; auth_basic staff; auth_basic_user_file /none;',
  'limit_except GET { auth_basic staff; auth_basic_user_file /none; }',
  'auth_request /login;',
  'valid_referers a.example; if ($invalid_referer) { return 403; }',
  'if ($remote_addr != 10.0.0.1) { return 403; }',
  'if ($request_uri ~ x) { return 403; }',
  'if ($uri ~ (.)/\\1) { return 403; }',
)
const before = fc.constantFrom(
  '',
  '',
  '',
  '',
  'if ($http_x = 2) { return 403; }',
  'rewrite ^/old/(.*)$ /a/$1 last;',
  'deny 10.0.0.0/8;',
)
const LAST = 'location @app { proxy_pass http://TARGET; } location = /login { return 401; }'

function serverWith(checks: fc.Arbitrary<string>): fc.Arbitrary<string> {
  const location = fc
    .tuple(place, checks, pass, withPath, fc.nat(3))
    .map(([at, first, plain, path, choice]) => {
      const isExpression = at.startsWith('~')
      const nested = isExpression && choice === 0 ? 'location ~ x { deny all; }' : ''
      const last = choice === 0 && !isExpression ? path : plain
      return { at, text: `location ${at} { ${first} ${last} ${nested} }` }
    })
  const locations = fc.uniqueArray(location, {
    minLength: 1,
    maxLength: 5,
    selector: ({ at }) => at.replace('^~ ', ''),
  })
  return fc
    .tuple(before, locations)
    .map(([first, all]) => [first, ...all.map(({ text }) => text), LAST].join('\n    '))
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
const REQUESTS = PATHS.flatMap((path) => [
  { method: 'GET', path, fields: '' },
  { method: 'GET', path, fields: 'X: 1\r\n' },
  { method: 'POST', path, fields: 'X: 2\r\nContent-Length: 3\r\n' },
  { method: 'OPTIONS', path, fields: '' },
])

type Answer = {
  readonly status: string
  readonly reached: string | null
  readonly location: string | null
  readonly isOdd: boolean
}

async function ask(
  port: number,
  host: string,
  { method, path, fields }: (typeof REQUESTS)[number],
): Promise<Answer> {
  const body = fields.includes('Length') ? 'abc' : ''
  const head = `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n${fields}Connection: close\r\n\r\n${body}`
  const text = await sendRaw(port, Buffer.from(head))
  return {
    status: text.split(' ', 2)[1] ?? '',
    reached: /target (.*?)\r?$/m.exec(text)?.[1] ?? null,
    location: /^location: https?:\/\/[^/]+(.*)\r$/im.exec(text)?.[1] ?? null,
    isOdd: text.includes('AMBIGUOUS_PATH'),
  }
}

/** Where nothing is served, nginx has 403, 404 or 405. */
function described({ status, reached, location }: Answer): string {
  if (reached === null && Number(status) >= 400) return 'refused'
  return [status, reached, location].filter((part) => part !== null).join(' ')
}

type Comparison = {
  /** The line of each loss, with its text. */
  readonly lost: readonly string[]
  /** The first difference of each server. */
  readonly differences: readonly string[]
}

async function compare(
  server: fc.Arbitrary<string>,
  isDifferent: (there: Answer, here: Answer) => boolean,
): Promise<Comparison> {
  const servers = fc
    .sample(server, { seed: SEED, numRuns: SERVERS })
    .map((text) => text.replaceAll('TARGET', target.authority))
  const config = (listen: string): string =>
    servers
      .map((text, at) => `server { listen ${listen}; server_name s${at}.example;\n    ${text}\n}`)
      .join('\n')
  const output = importNginx({
    files: [{ name: 'nginx.conf', text: config('80') }],
    read: () => undefined,
    document: () => undefined,
    env: {},
    options: { defaults: false, keepErrors: false },
  })
  const gateway = await startOneWorker(...checkImported(output.definitions))
  onTestFinished(() => gateway.stop())
  const nginx = await startNginxWith(pathOf('nginx'), (port) => config(`127.0.0.1:${port}`))
  onTestFinished(() => nginx.close())
  const differences: string[] = []
  for (const [at, text] of servers.entries()) {
    for (const request of REQUESTS) {
      const there = await ask(Number(new URL(nginx.url).port), `s${at}.example`, request)
      const here = await ask(gateway.port, `s${at}.example`, request)
      if (!isDifferent(there, here)) continue
      const { method, path, fields } = request
      differences.push(
        `${method} ${path} ${fields.trim()}: ${described(there)}, here ${described(here)}\n${text}`,
      )
      break
    }
  }
  const lines = config('80').split('\n')
  const lost = output.losses.map(
    ({ place: at, text }) => `${lines[Number(at.split(':')[1]) - 1]}: ${text}`,
  )
  return { lost, differences }
}

test('requests go where nginx sends them', needs('nginx'), async () => {
  // Raftway refuses what some targets would read as a protected path.
  const comparison = await compare(
    serverWith(check),
    (there, here) => !here.isOdd && described(there) !== described(here),
  )
  expect(comparison).toEqual({ lost: [], differences: [] })
})

test(
  'where a check is lost, no target gets a request that nginx refuses',
  needs('nginx'),
  async () => {
    const { lost, differences } = await compare(
      serverWith(fc.oneof(check, lostCheck)),
      (there, here) => there.reached === null && here.reached !== null,
    )
    expect(differences).toEqual([])
    expect(lost).not.toEqual([])
  },
)
