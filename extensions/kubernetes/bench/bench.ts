// Goal: compare how soon a new HTTPRoute is served, with Traefik, while 3,000 routes exist. Method: one real API server with a Gateway for
// each. Only one implementation runs at a time, and it is measured after it has written all statuses. The time runs from the request
// that creates a route to the first 200. BENCH_ROUTES and BENCH_ROUNDS set the counts.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { resourcePath, RESOURCES } from '../objects.ts'
import type { KubeObject } from '#extensions/discovery/kubernetes/informer.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { freePort } from '#test/free-port.ts'
import { LAUNCHER, ROOT } from '#test/processes/command.ts'
import { Fleet, Load } from '#test/processes/processes.ts'
import { programOf } from '#test/programs.ts'
import { ApiServer, gatewayText, routeText } from '../test/api-server.ts'

const ROUTES = Number(process.env['BENCH_ROUTES'] ?? 3_000)
const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 5)
const WAIT_MS_MAX = 20 * 60_000
const parents = '[{name: raftway}, {name: traefik}]'
const TRAEFIK = 'traefik.io/gateway-controller'

type Bench = { readonly api: ApiServer; readonly kubeconfig: string; readonly port: number }

/** Prints the median time of each implementation, and the ratios. */
export async function run(): Promise<void> {
  const traefik = programOf('traefik')
  if (traefik === null)
    return printFigure({ bench: 'kubernetes', missing: 'npm run test:install -- traefik' })
  await using stack = new AsyncDisposableStack()
  const server = spawn(
    process.execPath,
    [join(ROOT, 'test/servers/main.ts'), 'kubernetes', '--with-stdin'],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  )
  stack.defer(() => stop(server))
  const info = JSON.parse(String(await once(createInterface(server.stdout), 'line')))
  const api = await ApiServer.open(info)
  stack.defer(() => api.client.close())
  stack.defer(await api.addService('web'))
  const bench = { api, kubeconfig: String(info.kubeconfig), port: await freePort() }
  await api.apply(
    [
      gatewayText('raftway', 'raftway.dev/gateway', bench.port),
      gatewayText('traefik', TRAEFIK, bench.port),
      routeText('first', { parents }),
    ].join('\n---\n'),
  )
  const ours = await measureRaftway(bench)
  for (const [settings, flags] of [
    ['default settings', []],
    ['throttle off', ['--providers.providersThrottleDuration=0s']],
  ] as const) {
    const args = [
      `--entrypoints.web.address=127.0.0.1:${bench.port}`,
      '--providers.kubernetesgateway',
      '--global.checknewversion=false',
      ...flags,
    ]
    const child = spawn(traefik, args, { env: { KUBECONFIG: bench.kubeconfig }, stdio: 'ignore' })
    await using stack = new AsyncDisposableStack()
    stack.defer(() => stop(child))
    const theirs = await measure(bench, `traefik, ${settings}`, TRAEFIK)
    printFigure({
      bench: 'kubernetes',
      figure: `our time divided by that of traefik, ${settings}`,
      ratio: Number((ours / theirs).toFixed(3)),
    })
  }
}

/** Also creates the routes, while clients call the first one. */
async function measureRaftway(bench: Bench): Promise<number> {
  const { api, kubeconfig, port } = bench
  await using stack = new AsyncDisposableStack()
  const fleet = new Fleet()
  stack.defer(() => fleet.close())
  await fleet.form(3)
  await fleet.gateway([
    '--group',
    'default.raftway',
    '--listener-ports',
    String(port),
    '--stream-host',
    '127.0.0.1',
    '--kubeconfig',
    kubeconfig,
    '--access-log',
    'off',
  ])
  const control = fleet.nodes.map(({ url }) => url).join()
  const controller = spawn(
    process.execPath,
    [
      LAUNCHER,
      'controller',
      '--control',
      control,
      '--kubeconfig',
      kubeconfig,
      '--log-level',
      'warn',
    ],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  )
  stack.defer(() => stop(controller))
  await served(port, 'first')
  const load = new Load([`http://127.0.0.1:${port}/first`], 1)
  const names = Array.from({ length: ROUTES - 1 }, (_, at) => `route-${at}`).values()
  await Promise.all(
    Array.from({ length: 8 }, async () => {
      for (const name of names) await api.apply(routeText(name, { parents }))
    }),
  )
  await served(port, `route-${ROUTES - 2}`)
  await load.stop()
  printFigure({
    bench: 'kubernetes',
    figure: `requests while ${ROUTES} routes are added`,
    responses: load.answers,
    failed: load.failures.length,
  })
  return await measure(bench, 'raftway', 'raftway.dev/gateway')
}

async function measure(
  { api, port }: Bench,
  server: string,
  controllerName: string,
): Promise<number> {
  await wait(2_000, () => hasAllStatuses(api, controllerName))
  await served(port, 'first')
  const times: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    // Traefik passes the first change after a quiet time at once. Ten seconds let both finish the work of the last round.
    await pause(10_000)
    const name = `new-${round}-${server.replaceAll(/\W+/g, '-')}`
    const startedMs = performance.now()
    await api.apply(routeText(name, { parents }))
    await served(port, name)
    times.push(performance.now() - startedMs)
  }
  const medianMs = percentile(times, 0.5)
  printFigure({
    bench: 'kubernetes',
    figure: `a new HTTPRoute beside ${ROUTES}`,
    server,
    medianMs: Math.round(medianMs),
    maxMs: Math.round(Math.max(...times)),
  })
  return medianMs
}

type Route = KubeObject & {
  readonly status?: { readonly parents: readonly { readonly controllerName: string }[] }
}

/** Traefik writes five statuses per second, and serves nothing before the last. They are all equal, so copying one saves ten minutes. */
async function hasAllStatuses({ client }: ApiServer, controllerName: string): Promise<boolean> {
  const { items } = await client.call<{ readonly items: readonly Route[] }>(
    'GET',
    resourcePath(RESOURCES.HTTPRoute),
  )
  const entriesOf = ({ status }: Route) =>
    status?.parents.filter((each) => each.controllerName === controllerName) ?? []
  const missing = items.filter((route) => entriesOf(route).length === 0)
  const entries = items.map(entriesOf).find((each) => each.length > 0)
  if (controllerName !== TRAEFIK || entries === undefined) return missing.length === 0
  for (const route of missing) {
    const body = { ...route, status: { parents: [...entries, ...(route.status?.parents ?? [])] } }
    // After a conflict, the next call tries again.
    await client
      .call('PUT', `${resourcePath(RESOURCES.HTTPRoute, route.metadata)}/status`, { body })
      .catch(() => {})
  }
  return missing.length === 0
}

function served(port: number, name: string): Promise<void> {
  const isServed = async (response: Response): Promise<boolean> => (await response.text()) === 'web'
  return wait(5, () => fetch(`http://127.0.0.1:${port}/${name}`).then(isServed, () => false))
}

async function wait(everyMs: number, isDone: () => Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS_MAX
  while (!(await isDone())) {
    if (performance.now() > deadlineMs) throw new Error('the benchmark waited in vain')
    await pause(everyMs)
  }
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.kill('SIGTERM')) await once(child, 'exit')
}
