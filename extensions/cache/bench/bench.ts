// Goal: compare the cost of a cache hit with nginx, Varnish and Traffic Server, and with our own plain proxying. Method: each server
// runs alone on the first core, and load (wrk) and target (nginx) on the second. Servers take turns within each round. Processor time
// per request, from /proc, shows cost independently of other processes.
// BENCH_ROUNDS, BENCH_ROUND_MS (whole seconds) and BENCH_SERVERS (prefixes of servers, ours is always included) make the run shorter.
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { makeCacheMemory } from '../plugin/store/cache-memory.ts'
import { CacheStore } from '../plugin/store/cache-store.ts'
import { programOf } from '#test/programs.ts'
import { BenchServer } from '#test/bench/proxy/bench-server.ts'
import { printFigure, percentile } from '#test/bench/figures.ts'
import { apply, type Answered } from '#test/bench/proxy/loads.ts'
import { RivalCache } from './rival-cache.ts'

const ROOT = join(import.meta.dirname, '../../..')
const RIVALS = ['nginx-cache', 'varnish', 'trafficserver']
const SIZES = { '1 KB': '/1k', '64 KB': '/64k' }
const CONNECTIONS = 64
const WARM_UP_SECONDS = 4
const ENTRIES = 1_000_000
const MIB = 1_048_576

type Server = Pick<BenchServer, 'name' | 'port' | 'cpuUs'> & { readonly prefix: string }
type Turn = Answered & { readonly cpuUsEach: number }

/** Prints the cost of hits on each server, and the memory of an entry. */
export async function run(): Promise<void> {
  printMemory()
  const [nginx, wrk] = [programOf('nginx'), programOf('wrk')]
  if (nginx === null || wrk === null) {
    printFigure({ bench: 'cache', missing: 'wrk and nginx (apt-get install wrk nginx)' })
    return
  }
  const closing: (() => Promise<void>)[] = []
  try {
    const target = await startTarget(nginx)
    closing.push(() => target.close())
    const own = await startGateway(target.port)
    closing.push(() => own.close())
    const { name, port } = own
    const cpuUs = (): number => own.cpuUs()
    const servers: Server[] = [
      { name, port, cpuUs, prefix: '' },
      { name: 'raftway, plain proxying', port, cpuUs, prefix: '/plain' },
    ]
    for (const rival of wanted(RIVALS)) {
      const server = await RivalCache.start(rival, `http://127.0.0.1:${target.port}`)
      if (server === null) continue
      closing.push(() => server.close())
      servers.push(server)
    }
    for (const [size, path] of Object.entries(SIZES)) await measure(servers, { size, path, wrk })
  } finally {
    for (const close of closing.toReversed()) await close()
  }
}

function wanted(names: readonly string[]): readonly string[] {
  const beginnings = (process.env['BENCH_SERVERS'] ?? '').split('|')
  return names.filter((name) => beginnings.some((beginning) => name.startsWith(beginning)))
}

/** Measures in this process how much memory a million responses of 1 KB take. */
function printMemory(): void {
  const before = process.memoryUsage().rss
  const store = new CacheStore(makeCacheMemory(1_600 * MIB, [1, 2]), 0)
  const body = [Buffer.alloc(1_024, 'x')]
  const text = `[${'x'.repeat(70)}]\n${'x'.repeat(180)}`
  for (let at = 0; at < ENTRIES; at++) {
    store.put(`shop\nhttp://shop.example/products/${at}`, { text, body })
  }
  const bytes = process.memoryUsage().rss - before
  printFigure({
    bench: 'cache',
    figure: 'memory',
    entries: store.entries,
    gigabytes: bytes / 1e9,
    bytesEach: bytes / store.entries,
  })
}

async function measure(
  servers: readonly Server[],
  { size, path, wrk }: { readonly size: string; readonly path: string; readonly wrk: string },
): Promise<void> {
  const { env } = process
  const rounds = Number(env['BENCH_ROUNDS'] ?? 3)
  const seconds = Math.max(1, Math.round(Number(env['BENCH_ROUND_MS'] ?? 2_000) / 1_000))
  const once = async ({ port, prefix, cpuUs }: Server, time: number): Promise<Turn> => {
    const load = {
      connections: CONNECTIONS,
      protocol: 'http',
      paths: [prefix + path],
      body: '',
      isFresh: false,
    } as const
    const before = cpuUs()
    const answered = await apply(load, { type: 'full' }, { port, program: wrk, seconds: time })
    return { ...answered, cpuUsEach: (cpuUs() - before) / answered.requests }
  }
  const turns = servers.map((): Turn[] => [])
  for (const server of servers) await once(server, WARM_UP_SECONDS)
  for (let round = 0; round < rounds; round++) {
    for (const [at, server] of servers.entries()) turns[at]?.push(await once(server, seconds))
  }
  const [ours = []] = turns
  for (const [at, { name }] of servers.entries()) {
    const own = turns[at] ?? []
    const middle = (key: keyof Turn): number =>
      percentile(
        own.map((turn) => turn[key]),
        0.5,
      )
    const ratios = ours.map(({ cpuUsEach }, i) => (own[i]?.cpuUsEach ?? Number.NaN) / cpuUsEach)
    printFigure({
      bench: 'cache',
      figure: `hits of ${size}`,
      server: name,
      perSecond: middle('perSecond'),
      cpuUs: middle('cpuUsEach'),
      p50Us: middle('p50Us'),
      failures: own.reduce((sum, { failures }) => sum + failures, 0),
      oursByCpuRatio: percentile(ratios, 0.5),
    })
  }
}

function startTarget(program: string): Promise<BenchServer> {
  return BenchServer.start('target', 1, '/1k', async ({ dir, port }) => {
    await mkdir(join(dir, 'plain'), { recursive: true })
    for (const folder of ['', 'plain']) {
      await writeFile(join(dir, folder, '1k'), Buffer.alloc(1_024, 'x'))
      await writeFile(join(dir, folder, '64k'), Buffer.alloc(65_536, 'x'))
    }
    const config = join(dir, 'nginx.conf')
    await writeFile(
      config,
      `daemon off; master_process off; pid ${dir}/pid; error_log stderr error;
events { worker_connections 4096; }
http { access_log off; sendfile on; tcp_nodelay on; keepalive_requests 1000000;
  client_body_temp_path ${dir}/t; proxy_temp_path ${dir}/t; fastcgi_temp_path ${dir}/t; uwsgi_temp_path ${dir}/t; scgi_temp_path ${dir}/t;
  server { listen 127.0.0.1:${port} backlog=4096; root ${dir}; add_header Cache-Control "public, max-age=3600"; } }
`,
    )
    return [program, '-e', 'stderr', '-p', dir, '-c', config]
  })
}

function startGateway(targetPort: number): Promise<BenchServer> {
  return BenchServer.start('raftway', 0, '/1k', async ({ dir, port }) => {
    const routes = [{ path: '/' }, { path: '/plain/', plugins: { cache: false } }]
    const upstream = { targets: [{ url: `http://127.0.0.1:${targetPort}` }] }
    const spec = { routes, upstream, plugins: { cache: {} } }
    const api = { kind: 'Api', name: 'bench', spec, revision: 1, createdRevision: 1 }
    await mkdir(join(dir, 'definitions/api'), { recursive: true })
    await writeFile(join(dir, 'definitions/api/bench.json'), JSON.stringify(api))
    const flags = process.env['BENCH_NODE_ARGS']?.split(' ') ?? []
    const command = [process.execPath, ...flags, join(ROOT, 'bin/raftway.js'), 'gateway', 'start']
    command.push(
      '--workers',
      '1',
      '--log-level',
      'error',
      '--metrics',
      'off',
      '--data-dir',
      join(dir, 'data'),
    )
    command.push('--definitions', join(dir, 'definitions'), '--status', '127.0.0.1:0')
    return [...command, '--http', `127.0.0.1:${port}`]
  })
}
