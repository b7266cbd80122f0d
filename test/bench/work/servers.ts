// The servers of the bench `work`. Each has all APIs, in front of the same nginx.
import { generateKeyPairSync, sign } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { TestAuthority } from '../../gateway/support/test-authority.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { pathOf } from '../../programs.ts'
import { BenchServer } from '../proxy/bench-server.ts'
import { nginx } from '../proxy/peers.ts'
import { apisOf, FILES } from './scenes.ts'

/** Where Debian's libnginx-mod-http-lua installs its modules. */
export const LUA_MODULES = ['ndk_http_module', 'ngx_http_lua_module'].map(
  (name) => `/usr/lib/nginx/modules/${name}.so`,
)
const USERS = 100_000
const READY = '/plain/100'

/** What all servers of a run share. `dir` has the files `cert.pem`, `key.pem`, `public.pem` and `tokens`. */
export type Site = {
  readonly dir: string
  readonly target: BenchServer
  readonly workers: number
  readonly publicKey: string
  /** The first line of `tokens`. */
  readonly authorization: string
  readonly pair: { readonly certificate: string; readonly key: string }
}

/** Creates the keys and tokens, and starts the target on the second core. */
export async function startSite(workers: number): Promise<Site> {
  const dir = temporaryFolder()
  const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const publicKey = keys.publicKey.export({ type: 'spki', format: 'pem' })
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const tokens = Array.from({ length: USERS }, (_, at) => {
    const text = `${encode({ alg: 'ES256', typ: 'JWT' })}.${encode({ sub: `user-${at}`, exp: 4_000_000_000 })}`
    const signature = sign('sha256', Buffer.from(text), {
      key: keys.privateKey,
      dsaEncoding: 'ieee-p1363',
    })
    return `Bearer ${text}.${signature.toString('base64url')}`
  })
  const pair = await (await TestAuthority.make('bench')).issue(['bench.test'])
  const files = {
    ...FILES,
    'cert.pem': pair.certificate,
    'key.pem': pair.key,
    'public.pem': publicKey,
    tokens: tokens.join('\n'),
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text)
  const target = await BenchServer.start('target', 1, READY, (place) =>
    nginx(
      pathOf('nginx'),
      place.dir,
      `server { listen 127.0.0.1:${place.port} backlog=4096; client_max_body_size 0; default_type application/json;
        location ~ /100$ { return 200 "${'x'.repeat(100)}"; }
        location ~ /post$ { return 200 "$http_x_tenant $content_length"; }
        location ~ (/\\w+\\.json)$ { alias ${dir}$1; } }`,
    ),
  )
  return { dir, target, workers, publicKey, pair, authorization: tokens[0] ?? '' }
}

/** Starts a gateway from the launcher of a bundle. */
export function startGateway(name: string, launcher: string, site: Site): Promise<BenchServer> {
  return BenchServer.start(name, coresOf(site), READY, async ({ dir, port, tlsPort }) => {
    const upstream = `http://127.0.0.1:${site.target.port}`
    const definitions = [
      { kind: 'Certificate', name: 'bench', spec: { ...site.pair, default: true } },
      ...Object.entries(apisOf(site.publicKey)).map(([api, [plugins]]) => ({
        kind: 'Api',
        name: api,
        spec: { routes: [{ path: `/${api}/` }], upstream, plugins },
      })),
    ]
    await mkdir(join(dir, 'definitions'))
    for (const each of definitions)
      await writeFile(join(dir, 'definitions', `${each.name}.json`), JSON.stringify(each))
    const options = `--workers ${site.workers} --log-level error --data-dir data --definitions definitions --status 127.0.0.1:0`
    return [
      launcher,
      'gateway',
      'start',
      ...options.split(' '),
      '--http',
      `127.0.0.1:${port}`,
      '--https',
      `127.0.0.1:${tlsPort}`,
    ]
  })
}

/** Starts nginx with Lua. With several workers, its processor time cannot be read. */
export function startNginx(site: Site): Promise<BenchServer> {
  const locations = Object.entries(apisOf('')).map(
    ([api, [, directives]]) => `location /${api}/ { ${directives} proxy_pass http://target; }`,
  )
  const processes = site.workers === 1 ? 'master_process off;' : `worker_processes ${site.workers};`
  return BenchServer.start('nginx', coresOf(site), READY, ({ dir, port, tlsPort }) =>
    nginx(
      pathOf('nginx'),
      dir,
      `upstream target { server 127.0.0.1:${site.target.port}; keepalive 256; keepalive_requests 1000000; }
      server { listen 127.0.0.1:${port} backlog=4096 reuseport; listen 127.0.0.1:${tlsPort} ssl http2;
        ssl_certificate ${site.dir}/cert.pem; ssl_certificate_key ${site.dir}/key.pem; ssl_protocols TLSv1.3;
        client_body_buffer_size 256k; proxy_buffers 64 4k; proxy_http_version 1.1; proxy_set_header Connection "";
        proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; proxy_set_header X-Forwarded-Proto $scheme;
        proxy_set_header X-Forwarded-Host $http_host; proxy_set_header X-Request-Id $request_id;
        ${locations.join('\n')} }`,
      `${LUA_MODULES.map((file) => `load_module ${file};`).join(' ')} ${processes}`,
    ),
  )
}

/** Starts HAProxy, which verifies tokens and counts the requests of each user. */
export function startHaproxy(site: Site): Promise<BenchServer> {
  return BenchServer.start('haproxy', 0, READY, async ({ dir, port }) => {
    const config = `global
  nbthread 1
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  http-reuse always
  option forwardfor
listen gateway
  bind 127.0.0.1:${port}
  stick-table type string size 200k expire 60s store http_req_rate(60s)
  acl guarded path_beg /jwt/
  http-request set-var(txn.token) http_auth_bearer if guarded
  http-request deny if guarded !{ var(txn.token),jwt_verify(ES256,"${site.dir}/public.pem") -m int 1 }
  http-request set-var(txn.now) date() if guarded
  http-request deny if guarded { var(txn.token),jwt_payload_query('$.exp','int'),sub(txn.now) -m int lt 0 }
  http-request track-sc0 var(txn.token),jwt_payload_query('$.sub') if guarded
  http-request deny deny_status 429 if guarded { sc_http_req_rate(0) gt 1000000 }
  server target 127.0.0.1:${site.target.port}
`
    await writeFile(join(dir, 'haproxy.cfg'), config)
    return [pathOf('haproxy'), '-db', '-f', join(dir, 'haproxy.cfg')]
  })
}

function coresOf({ workers }: Site): 0 | '0,1' {
  return workers === 1 ? 0 : '0,1'
}
