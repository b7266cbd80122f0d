// Goal: measure the time from pushing one new route until it serves a request, beside other gateways. Method: each gateway has 5,000
// routes, and gets one more in the fastest way that it offers. A client asks for the new path every 2 ms. The gateways take turns.
// Raftway's time includes the commit on three nodes. BENCH_ROUNDS and BENCH_ROUTES change the size.
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { request } from 'undici'
import { freePort } from '../free-port.ts'
import { call, Fleet } from '../processes/processes.ts'
import { programOf } from '../programs.ts'
import { percentile, printFigure } from './figures.ts'
import { BenchServer } from './proxy/bench-server.ts'
import { nginx } from './proxy/peers.ts'

const POLL_MS = 2
/** Lets a gateway finish its work, such as ending old workers, before the next one is measured. */
const SETTLE_MS = 1_000
const SERVED_MS_MAX = 60_000

type Site = { readonly target: string; readonly paths: readonly string[] }

type Contender = {
  readonly name: string
  readonly port: number
  /** Prepares the change to these paths, of which the last is new. The returned function pushes it, and only that is timed. */
  prepare(paths: readonly string[]): Promise<() => Promise<unknown>>
  close(): Promise<void>
}

const PEERS = { nginx: startNginx, caddy: startCaddy, traefik: startTraefik, envoy: startEnvoy }

/** Prints the median and the longest time of each gateway. */
export async function run(): Promise<void> {
  const rounds = Number(process.env['BENCH_ROUNDS'] ?? 21)
  const routes = Number(process.env['BENCH_ROUTES'] ?? 5_000)
  const paths = Array.from({ length: routes }, (_, at) => `/r${at}/`)
  const fleet = new Fleet()
  const times = new Map<Contender, number[]>()
  try {
    const site = { target: new URL(await fleet.target('target')).host, paths }
    times.set(await startRaftway(fleet, site), [])
    for (const [name, start] of Object.entries(PEERS)) {
      const program = programOf(name)
      if (program === null) console.error(`${name} is missing: npm run test:install -- ${name}`)
      else times.set(await start(program, site), [])
    }
    for (let round = 0; round < rounds; round++) {
      paths.push(`/new${round}/`)
      for (const [contender, list] of times) list.push(await timeChange(contender, paths))
    }
    const [ours = []] = times.values()
    for (const [{ name }, list] of times) {
      const [medianMs, longestMs] = [percentile(list, 0.5), percentile(list, 1)]
      const relative = medianMs / percentile(ours, 0.5)
      printFigure({ bench: 'swap', gateway: name, routes, medianMs, longestMs, relative })
    }
  } finally {
    for (const contender of times.keys()) await contender.close()
    await fleet.close()
  }
}

async function timeChange(contender: Contender, paths: readonly string[]): Promise<number> {
  const url = `http://127.0.0.1:${contender.port}${paths.at(-1)}`
  const push = await contender.prepare(paths)
  await pause(SETTLE_MS)
  if (await isServed(url)) throw new Error(`${contender.name} serves ${url} too early`)
  const beganMs = performance.now()
  const pushed = push()
  while (!(await isServed(url))) {
    if (performance.now() - beganMs > SERVED_MS_MAX) throw new Error(`${url} is not served`)
    await pause(POLL_MS)
  }
  const ms = performance.now() - beganMs
  await pushed
  return ms
}

/** Uses a new connection, because an open one stays with the old config in some gateways. */
async function isServed(url: string): Promise<boolean> {
  const body = await request(url, { reset: true }).then(
    (response) => response.body.text(),
    () => '',
  )
  return body.includes('"target":"target"')
}

/** A PUT of one API to a follower. */
async function startRaftway(fleet: Fleet, { paths, target }: Site): Promise<Contender> {
  const apiOf = (path: string) => ({
    kind: 'Api',
    name: path.slice(1, -1),
    spec: { routes: [{ path }], upstream: 'target' },
  })
  const targets = [{ url: `http://${target}` }]
  const definitions = [{ kind: 'Upstream', name: 'target', spec: { targets } }, ...paths.map(apiOf)]
  await fleet.form(3)
  const leader = await fleet.leader()
  const { url } = fleet.nodes.find((node) => node !== leader) ?? leader
  const { status, body } = await call(`${leader.url}/v1/config`, 'PUT', { definitions })
  if (status !== 200) throw new Error(JSON.stringify(body))
  const gateway = await fleet.gateway()
  await gateway.ready()
  const prepare = async (all: readonly string[]) => {
    const { name, spec } = apiOf(all.at(-1) ?? '')
    return () => call(`${url}/v1/apis/${name}`, 'PUT', { spec })
  }
  return { name: 'raftway', port: Number(new URL(gateway.traffic).port), prepare, async close() {} }
}

/** A new file and SIGHUP. */
async function startNginx(program: string, { paths, target }: Site): Promise<Contender> {
  let [dir, port] = ['', 0]
  const write = (all: readonly string[]) => {
    const locations = all.map((path) => `location ${path} { proxy_pass http://target; }`)
    const server = `server { listen 127.0.0.1:${port}; location / { return 404; } ${locations.join('\n')} }`
    return nginx(program, dir, `upstream target { server ${target}; } ${server}`, '')
  }
  const server = await BenchServer.start('nginx', '0,1', '/r0/', (place) => {
    ;({ dir, port } = place)
    return write(paths)
  })
  return contenderOf(server, async (all) => {
    await write(all)
    const pid = Number(await readFile(join(dir, 'pid'), 'utf8'))
    return async () => process.kill(pid, 'SIGHUP')
  })
}

/** A POST of one route to the admin API. */
async function startCaddy(program: string, { paths, target }: Site): Promise<Contender> {
  const admin = `127.0.0.1:${await freePort()}`
  const routeOf = (path = '') => ({
    match: [{ path: [`${path}*`] }],
    handle: [{ handler: 'reverse_proxy', upstreams: [{ dial: target }] }],
  })
  const server = await BenchServer.start('caddy', '0,1', '/r0/', async ({ dir, port }) => {
    const main = { listen: [`127.0.0.1:${port}`], routes: paths.map(routeOf) }
    const config = {
      admin: { listen: admin, config: { persist: false } },
      logging: { logs: { default: { level: 'ERROR' } } },
      apps: { http: { servers: { main } } },
    }
    await writeFile(join(dir, 'caddy.json'), JSON.stringify(config))
    return [program, 'run', '--config', 'caddy.json']
  })
  const url = `http://${admin}/config/apps/http/servers/main/routes`
  return contenderOf(server, async (all) => () => call(url, 'POST', routeOf(all.at(-1))))
}

/** The REST provider, without the default throttle of 2 s. It takes only whole configs. */
async function startTraefik(program: string, { paths, target }: Site): Promise<Contender> {
  const admin = `127.0.0.1:${await freePort()}`
  const server = await BenchServer.start('traefik', '0,1', '/ping', ({ port }) => [
    program,
    `--entrypoints.web.address=127.0.0.1:${port}`,
    `--entrypoints.traefik.address=${admin}`,
    '--ping.entrypoint=web',
    '--providers.rest.insecure=true',
    '--providers.providersThrottleDuration=0s',
    '--global.checknewversion=false',
    '--log.level=ERROR',
  ])
  const prepare = async (all: readonly string[]) => {
    const routers = all.map((path) => [
      path.slice(1, -1),
      { rule: `PathPrefix(\`${path}\`)`, service: 'target', entryPoints: ['web'] },
    ])
    const services = { target: { loadBalancer: { servers: [{ url: `http://${target}` }] } } }
    const body = JSON.stringify({ http: { routers: Object.fromEntries(routers), services } })
    return async () =>
      (await request(`http://${admin}/api/providers/rest`, { method: 'PUT', body })).body.dump()
  }
  const contender = contenderOf(server, prepare)
  await timeChange(contender, paths)
  return contender
}

/** Route discovery from a file, which is replaced by a rename. */
async function startEnvoy(program: string, { paths, target }: Site): Promise<Contender> {
  let file = ''
  const prepare = async (all: readonly string[]) => {
    const routes = all.map((prefix) => ({ match: { prefix }, route: { cluster: 'target' } }))
    const table = { name: 'main', virtual_hosts: [{ name: 'any', domains: ['*'], routes }] }
    const resources = [{ ...envoyType('config.route.v3.RouteConfiguration'), ...table }]
    await writeFile(`${file}.new`, JSON.stringify({ resources }))
    return () => rename(`${file}.new`, file)
  }
  const server = await BenchServer.start('envoy', '0,1', '/r0/', async ({ dir, port }) => {
    file = join(dir, 'routes.json')
    await prepare(paths).then((push) => push())
    const config = JSON.stringify(envoyBootstrap(`127.0.0.1:${port}`, target, file))
    const options = '--concurrency 1 --disable-hot-restart --log-level error'.split(' ')
    return [program, ...options, '--config-yaml', config]
  })
  return contenderOf(server, prepare)
}

function envoyBootstrap(listen: string, target: string, path: string): object {
  const addressOf = (text: string) => {
    const [address, port] = text.split(':')
    return { address: { socket_address: { address, port_value: Number(port) } } }
  }
  const router = envoyType('extensions.filters.http.router.v3.Router')
  const manager = {
    ...envoyType('extensions.filters.network.http_connection_manager.v3.HttpConnectionManager'),
    stat_prefix: 'main',
    rds: { route_config_name: 'main', config_source: { path_config_source: { path } } },
    http_filters: [{ name: 'router', typed_config: router }],
  }
  const filters = [{ name: 'http', typed_config: manager }]
  const endpoints = [{ lb_endpoints: [{ endpoint: addressOf(target) }] }]
  return {
    node: { id: 'bench', cluster: 'bench' },
    static_resources: {
      listeners: [{ ...addressOf(listen), filter_chains: [{ filters }] }],
      clusters: [{ name: 'target', load_assignment: { cluster_name: 'target', endpoints } }],
    },
  }
}

function envoyType(name: string): object {
  return { '@type': `type.googleapis.com/envoy.${name}` }
}

function contenderOf(server: BenchServer, prepare: Contender['prepare']): Contender {
  return { name: server.name, port: server.port, prepare, close: () => server.close() }
}
