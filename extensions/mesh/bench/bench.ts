// Goal: measure what the mesh costs, and how it spreads calls and addresses. Method: the bundle with one worker for each sidecar, beside
// two HAProxies with mutual TLS. The proxies share the first core, and the load and the target the second. It builds the bundle first.
//
// BENCH_ROUNDS=7       rounds of each figure
// BENCH_ONLY=a,b       only these parts: cost, memory, latency or registry
// BENCH_SERVICES=1000  services in the part `registry`
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { Service } from '../contracts.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { BenchServer } from '#test/bench/proxy/bench-server.ts'
import { apply, type Load } from '#test/bench/proxy/loads.ts'
import { startTarget } from '#test/bench/proxy/peers.ts'
import { freePort } from '#test/free-port.ts'
import { TestAuthority } from '#test/gateway/support/test-authority.ts'
import { until } from '#test/kit/until.ts'
import { call, Fleet } from '#test/processes/processes.ts'
import { programOf } from '#test/programs.ts'
import { measureRegistry } from './registry.ts'

const ROOT = join(import.meta.dirname, '../../..')
const LAUNCHER = join(ROOT, 'dist/raftway/bin/raftway')
const { env } = process
const ROUNDS = Number(env['BENCH_ROUNDS'] ?? 7)
/** V8 returns memory some seconds after a start. */
const REST_MS = 15_000
/** Rounds of load that do not count, while V8 optimizes. */
const WARM_UP_ROUNDS = 15
const GET: Load = { connections: 64, protocol: 'http', paths: ['/100'], body: '', isFresh: false }

type Stage = { readonly node: string; readonly stack: AsyncDisposableStack; readonly wrk: string }
/** `tlsPort` is the outbound port. */
type Sidecar = BenchServer

/** Prints one line for each figure. */
export async function run(): Promise<void> {
  delete env['NODE_EXTRA_CA_CERTS']
  const [nginx, haproxy, wrk] = [programOf('nginx'), programOf('haproxy'), programOf('wrk')]
  if (nginx === null || haproxy === null || wrk === null)
    return printFigure({ bench: 'mesh', missing: 'npm run test:install -- nginx haproxy wrk' })
  execFileSync(process.execPath, [join(ROOT, 'deploy/bundle/main.ts')])
  const parts = {
    cost: (stage: Stage) => measureCost(stage, nginx, haproxy),
    memory: (stage: Stage) => measureMemory(stage, nginx),
    latency: measureLatency,
  }
  const isWanted = (part: string): boolean => (env['BENCH_ONLY'] ?? part).split(',').includes(part)
  for (const [, measure] of Object.entries(parts).filter(([part]) => isWanted(part))) {
    await using stack = new AsyncDisposableStack()
    const fleet = stack.adopt(Object.assign(new Fleet(), { launcher: LAUNCHER }), (open) =>
      open.close(),
    )
    await fleet.form(1)
    await measure({ node: (await fleet.leader()).url, stack, wrk })
  }
  if (isWanted('registry'))
    await measureRegistry(LAUNCHER, Number(env['BENCH_SERVICES'] ?? 1_000), ROUNDS)
}

async function measureCost(stage: Stage, nginx: string, haproxy: string): Promise<void> {
  const { stack, wrk } = stage
  const target = stack.adopt(await startTarget(nginx), (server) => server.close())
  await putService(stage, 'payments', { upstream: `http://127.0.0.1:${target.port}` })
  const sidecars = [
    await startSidecar(stage, 'orders'),
    await startSidecar(stage, 'payments'),
  ] as const
  await whenReady(stage, 1)
  const pairs = [
    { servers: sidecars, port: sidecars[0].tlsPort },
    await startHaproxies(stage, haproxy, target.port),
  ]
  const loads = {
    'GET 100 B': GET,
    'POST 4 KiB': { ...GET, paths: ['/post'], body: 'x'.repeat(4_096) },
  }
  for (const [name, load] of Object.entries(loads)) {
    const rounds: number[][] = []
    for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
      const values: number[] = []
      for (const { servers, port } of pairs) {
        const cpuUs = (): number => servers.reduce((sum, server) => sum + server.cpuUs(), 0)
        const beforeUs = cpuUs()
        const { requests, failures } = await apply(
          { ...load, headers: { Host: 'payments' } },
          { type: 'full' },
          { port, program: wrk, seconds: 1 },
        )
        if (failures > 0) printFigure({ bench: 'mesh', server: servers[0].name, failures })
        values.push((cpuUs() - beforeUs) / requests)
      }
      if (round >= 0) rounds.push(values)
    }
    const [ours, theirs] = medians(rounds)
    printFigure({
      bench: 'mesh',
      figure: `${name} through two proxies, processor µs`,
      ours,
      haproxy: theirs,
      ratio: ours / theirs,
      target: 1.5,
    })
  }
}

/** Both sidecars have served one request. The one in the mesh has also made one. */
async function measureMemory(stage: Stage, nginx: string): Promise<void> {
  const target = stage.stack.adopt(await startTarget(nginx), (server) => server.close())
  const upstream = `http://127.0.0.1:${target.port}`
  await putService(stage, 'payments', { upstream, callers: ['payments'] })
  await putService(stage, 'plain', { upstream, callers: undefined })
  const pairs: (readonly [Sidecar, Sidecar])[] = []
  for (let count = 1; count <= 3; count++) {
    const [meshed, plain] = [
      await startSidecar(stage, 'payments'),
      await startSidecar(stage, 'plain', []),
    ]
    await whenReady(stage, count)
    await call(`http://127.0.0.1:${meshed.tlsPort}/100`, 'HEAD', undefined, { host: 'payments' })
    await call(`http://127.0.0.1:${plain.tlsPort}/100`, 'HEAD')
    pairs.push([meshed, plain])
  }
  await pause(REST_MS)
  const [meshed, plain] = medians(pairs.map((pair) => pair.map((each) => each.privateMb())))
  printFigure({
    bench: 'mesh',
    figure: 'idle private memory, MB',
    meshed,
    plain,
    ratio: meshed / plain,
    target: 1.2,
  })
}

/** The applications respond after 5 ms, and one after 105 ms. Round-robin goes through the same sidecars, with `discover.group`. */
async function measureLatency(stage: Stage): Promise<void> {
  const port = await freePort()
  // Each sidecar finds its own application in its working directory.
  const upstream = { discover: { file: { path: '/proc/self/cwd/targets.json' } } }
  await putService(stage, 'payments', { upstream })
  await putService(stage, 'entry', {
    groups: ['orders'],
    callers: undefined,
    upstream: { discover: { group: 'payments' }, balance: 'round-robin' },
  })
  for (const delayMs of [5, 5, 5, 5, 105]) {
    const own = await freePort()
    const application = createServer((_request, response) =>
      setTimeout(() => response.end(), delayMs),
    )
    await once(application.listen(own, '127.0.0.1'), 'listening')
    stage.stack.defer(() => application.close().closeAllConnections())
    await startSidecar(stage, 'payments', undefined, JSON.stringify([`127.0.0.1:${own}`]))
  }
  const caller = await startSidecar(stage, 'orders', ['--http', `127.0.0.1:${port}`])
  await whenReady(stage, 5)
  const rounds: number[][] = []
  for (let round = -1; round < Math.min(ROUNDS, 3); round++) {
    const values = [await measureP95Ms(caller.tlsPort), await measureP95Ms(port)]
    if (round >= 0) rounds.push(values)
  }
  const [latency, roundRobin] = medians(rounds)
  printFigure({
    bench: 'mesh',
    figure: 'p95 with one of five replicas 100 ms slower, ms',
    latency,
    roundRobin,
    ratio: latency / roundRobin,
    target: 0.2,
  })
}

/** Sends 300 requests per second for three seconds, whatever the responses do. */
async function measureP95Ms(port: number): Promise<number> {
  const calls: Promise<number>[] = []
  const startMs = performance.now()
  for (let at = 0; at < 900; at++) {
    await pause(Math.max(0, startMs + at / 0.3 - performance.now()))
    const sentMs = performance.now()
    const sent = call(`http://127.0.0.1:${port}/`, 'GET', undefined, { host: 'payments' })
    calls.push(sent.then(({ status }) => (status === 200 ? performance.now() - sentMs : Infinity)))
  }
  return percentile(await Promise.all(calls), 0.95)
}

async function putService({ node }: Stage, name: string, more: object): Promise<void> {
  const spec = { groups: [name], callers: ['orders'], routes: [{ path: '/' }], ...more }
  const { status, body } = await call(`${node}/v1/apis/${name}`, 'PUT', { spec })
  if (status > 201) throw new Error(JSON.stringify(body))
}

async function whenReady({ node }: Stage, count: number): Promise<void> {
  await until(async () => {
    const services = (await call(`${node}/v1/services`)).body['items'] as Service[]
    return (
      services.find(({ name }) => name === 'payments')?.replicas.filter(({ ready }) => ready)
        .length === count
    )
  })
}

/** With empty `options`, the gateway is not in the mesh, and `tlsPort` is its traffic port. */
async function startSidecar(
  { node, stack }: Stage,
  group: string,
  options: readonly string[] = ['--http', '127.0.0.1:0'],
  targets = '',
): Promise<Sidecar> {
  const sidecar = await BenchServer.start(group, 0, '/readyz', async ({ dir, port, tlsPort }) => {
    await writeFile(join(dir, 'targets.json'), targets)
    const own = `127.0.0.1:${tlsPort}`
    const ports =
      options.length === 0
        ? ['--http', own]
        : [...options, '--mesh', '127.0.0.1:0', '--outbound', own]
    const files = targets === '' ? [] : ['--allow-files', dir]
    const command = [
      LAUNCHER,
      'gateway',
      'start',
      '--name',
      `gw${port}`,
      '--group',
      group,
      '--workers',
      '1',
    ]
    command.push('--log-level', 'error', '--data-dir', 'data', '--status', `127.0.0.1:${port}`)
    return [...command, '--control', node, '--drain', '200ms', ...ports, ...files]
  })
  return stack.adopt(sidecar, (server) => server.close())
}

/** Two HAProxies that do the same: each verifies the other, and the second checks the caller and names it to the target. */
async function startHaproxies({ stack }: Stage, program: string, targetPort: number) {
  const authority = await TestAuthority.make('bench')
  const start = async (
    name: string,
    listen: (ports: { port: number; tlsPort: number }) => string,
  ) => {
    const { certificate, key } = await authority.issue([name])
    const server = await BenchServer.start('haproxy', 0, '/ready', async ({ dir, ...ports }) => {
      const defaults =
        'defaults\n mode http\n timeout connect 5s\n timeout client 60s\n timeout server 60s\n http-reuse always\n option forwardfor'
      const ready = `frontend ready\n bind 127.0.0.1:${ports.port}\n monitor-uri /ready`
      await writeFile(join(dir, 'own.pem'), `${certificate}\n${key}`)
      await writeFile(join(dir, 'ca.pem'), authority.pem)
      await writeFile(
        join(dir, 'haproxy.cfg'),
        `global\n nbthread 1\n${defaults}\n${ready}\nlisten calls\n${listen(ports)}\n`,
      )
      return [program, '-db', '-f', 'haproxy.cfg']
    })
    return stack.adopt(server, (each) => each.close())
  }
  const tls = 'ssl crt own.pem ca-file ca.pem verify required'
  const callee = await start(
    'payments',
    ({ tlsPort }) => ` bind 127.0.0.1:${tlsPort} ${tls}
 http-request deny unless { ssl_c_s_dn(cn) orders }
 http-request set-header X-Caller-Service %[ssl_c_s_dn(cn)]
 server target 127.0.0.1:${targetPort}`,
  )
  const caller = await start(
    'orders',
    ({ tlsPort }) => ` bind 127.0.0.1:${tlsPort}
 server payments 127.0.0.1:${callee.tlsPort} ${tls} verifyhost payments`,
  )
  return { servers: [caller, callee] as const, port: caller.tlsPort }
}

function medians(rounds: readonly (readonly number[])[]): readonly [number, number] {
  const medianAt = (at: number): number =>
    percentile(
      rounds.map((values) => values[at] ?? Number.NaN),
      0.5,
    )
  return [medianAt(0), medianAt(1)]
}
