// Goal: measure the cost of authentication and rate limits. Method: as in the proxy bench, each server runs alone on
// the first core, and load (wrk) and target (nginx) on the second. Servers take turns within each round.
// Every request has the API key of one of many Consumers. Each of our servers adds a feature to the previous one. nginx
// checks nothing.
// The last servers do the same with a million Consumers: one caller all the time, a thousand in turn, and all in turn.
// The last two are compared with a plain server that gets the same requests.
// BENCH_ROUNDS, BENCH_ROUND_MS, BENCH_CONSUMERS (default 1,000) and BENCH_MANY (1,000,000; 0 disables it) change the
// size. BENCH_BEFORE=DIR instead compares each variant with the checkout in DIR. Both get their load at the same time and share the
// core, so that a change in the machine's speed affects them equally.
import { join } from 'node:path'
import { LastGoodFile } from '#gateway/config/last-good/last-good-file.ts'
import { EMPTY_HASH } from '#gateway/config/config-replica.ts'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { programOf } from '../programs.ts'
import { percentile, printFigure } from './figures.ts'
import { BenchServer, type Place } from './proxy/bench-server.ts'
import { apply, type Load } from './proxy/loads.ts'
import { PEERS, startPeer, startTarget } from './proxy/peers.ts'

const ROOT = join(import.meta.dirname, '../..')
/** Prefix of the API keys. The number of the Consumer follows. */
const KEY = 'rwk_of-the-bench-'
/** Callers who repeat their requests, among many. */
const FEW = 1_000
/** More than one round can use up. */
const ENOUGH = 1_000_000_000
const LIMIT = { limit: ENOUGH, window: '1m' }

type Variant = {
  readonly name: string
  readonly plugins: PluginSet
  readonly options: readonly string[]
}

const AUTH = { 'key-auth': {} }
const LIMITS = {
  ...AUTH,
  'rate-limit': {
    limits: [
      { name: 'consumer', ...LIMIT },
      { name: 'address', by: 'ip' as const, ...LIMIT },
    ],
  },
}
const QUOTA = {
  ...LIMITS,
  quota: { quotas: [{ name: 'calls', limit: ENOUGH, period: 'month' as const }] },
}
const QUIET = ['--metrics', 'off']

const ALL: Variant = {
  name: 'all of it, records and metrics',
  plugins: QUOTA,
  options: ['--access-log', 'access.log'],
}

const VARIANTS: readonly Variant[] = [
  { name: 'plain', plugins: {}, options: QUIET },
  { name: 'key-auth', plugins: AUTH, options: QUIET },
  { name: 'key-auth and two limits', plugins: LIMITS, options: QUIET },
  { name: 'key-auth, two limits and a quota', plugins: QUOTA, options: QUIET },
  ALL,
]

/** V8 optimizes for this long on the server's core, as in the proxy bench. A server that does more needs longer. */
const WARM_UP_SECONDS = 5

const LOAD: Load = {
  connections: 64,
  protocol: 'http',
  paths: ['/100'],
  body: '',
  isFresh: false,
  headers: { 'X-Api-Key': `${KEY}0` },
}

/** A server, and the requests that it gets. */
type Row = {
  readonly name: string
  readonly server: BenchServer
  readonly load: Load
  readonly consumers: number
  /** Index of the row to compare with. Default: the first. */
  readonly plain?: number
}

type Turn = { readonly perSecond: number; readonly cpuUs: number }

/** Prints each server's figures, and their ratios to plain and to nginx in the same rounds. */
export async function run(): Promise<void> {
  const { env } = process
  const rounds = Number(env['BENCH_ROUNDS'] ?? 5)
  const seconds = Math.max(1, Math.round(Number(env['BENCH_ROUND_MS'] ?? 2_000) / 1_000))
  const consumers = Number(env['BENCH_CONSUMERS'] ?? 1_000)
  const many = Number(env['BENCH_MANY'] ?? 1_000_000)
  const [nginx, wrk] = [programOf('nginx'), programOf('wrk')]
  if (nginx === null || wrk === null) {
    printFigure({ bench: 'access', missing: 'wrk and nginx (apt-get install wrk nginx)' })
    return
  }
  const running: BenchServer[] = []
  try {
    const target = await startTarget(nginx)
    running.push(target)
    const rows: Row[] = []
    const consumerStore = storeOf(consumers)
    const before = env['BENCH_BEFORE']
    if (before !== undefined) {
      for (const variant of VARIANTS) {
        const pair = await Promise.all(
          [ROOT, before].map((root) => startVariant(variant, target.port, consumerStore, root)),
        )
        running.push(...pair)
        await compare(
          pair.map((server) => ({ name: variant.name, server, load: LOAD, consumers })),
          { rounds, seconds, program: wrk },
        )
      }
      return
    }
    for (const variant of VARIANTS) {
      const server = await startVariant(variant, target.port, consumerStore)
      running.push(server)
      rows.push({ name: variant.name, server, load: LOAD, consumers })
    }
    if (many > 0) {
      const server = await startVariant(ALL, target.port, storeOf(many))
      running.push(server)
      rows.push({ name: `${ALL.name}, one caller`, server, load: LOAD, consumers: many })
      const callers = (count: number): Load => ({
        ...LOAD,
        numbered: { name: 'X-Api-Key', value: KEY, count },
      })
      const [first] = rows
      const plain = rows.length
      if (first !== undefined)
        rows.push({ ...first, name: 'plain, any caller', load: callers(many) })
      for (const [who, count] of [
        ['a thousand callers', FEW],
        ['any caller', many],
      ] as const) {
        const load = callers(Math.min(count, many))
        rows.push({ name: `${ALL.name}, ${who}`, server, load, consumers: many, plain })
      }
    }
    const peer = PEERS.find(({ name }) => name === 'nginx')
    if (peer !== undefined) {
      const authority = await TestAuthority.make('bench')
      const pair = await authority.issue(['bench.test'])
      const server = await startPeer(peer, {
        targetPort: target.port,
        targetProtocol: 'http1',
        routes: 1,
        ...pair,
      })
      running.push(server)
      rows.push({ name: server.name, server, load: LOAD, consumers: 0 })
    }
    await measure(rows, { rounds, seconds, program: wrk })
  } finally {
    await Promise.all(running.map((server) => server.close()))
  }
}

/** Prints the processor time of the first server relative to that of the second. */
async function compare(
  pair: readonly Row[],
  { rounds, seconds, program }: Parameters<typeof measure>[1],
): Promise<void> {
  await Promise.all(pair.map((row) => once(row, program, 2 * WARM_UP_SECONDS)))
  const ratios: number[] = []
  for (let round = 0; round < rounds; round++) {
    const [ours, other] = await Promise.all(pair.map((row) => once(row, program, seconds)))
    ratios.push((ours?.cpuUs ?? Number.NaN) / (other?.cpuUs ?? Number.NaN))
  }
  const [least, most] = [Math.min(...ratios), Math.max(...ratios)]
  printFigure({
    bench: 'access',
    server: pair[0]?.name ?? '',
    cpuRatioToBefore: percentile(ratios, 0.5),
    least,
    most,
  })
}

async function measure(
  rows: readonly Row[],
  how: { readonly rounds: number; readonly seconds: number; readonly program: string },
): Promise<void> {
  const { rounds, seconds, program } = how
  const turns = rows.map((): Turn[] => [])
  for (const row of rows) await once(row, program, WARM_UP_SECONDS)
  for (let round = 0; round < rounds; round++) {
    for (const [at, row] of rows.entries()) turns[at]?.push(await once(row, program, seconds))
  }
  const nginx = turns.at(-1) ?? []
  const middle = (list: readonly number[]): number => percentile(list, 0.5)
  rows.forEach(({ name, consumers, plain = 0 }, at) => {
    const own = turns[at] ?? []
    const against = (other: readonly Turn[]): number =>
      middle(own.map(({ perSecond }, i) => perSecond / (other[i]?.perSecond ?? Number.NaN)))
    printFigure({
      bench: 'access',
      server: name,
      consumers,
      perSecond: middle(own.map(({ perSecond }) => perSecond)),
      cpuUs: middle(own.map(({ cpuUs }) => cpuUs)),
      perSecondRatioToPlain: against(turns[plain] ?? []),
      perSecondRatioToNginx: against(nginx),
    })
  })
}

async function once({ name, server, load }: Row, program: string, seconds: number): Promise<Turn> {
  const before = server.cpuUs()
  const answered = await apply(load, { type: 'full' }, { port: server.port, program, seconds })
  if (answered.failures > 0) console.error(`${name}: ${answered.failures} requests failed`)
  const cpuUs = (server.cpuUs() - before) / answered.requests
  return { perSecond: answered.perSecond, cpuUs }
}

function startVariant(
  { name, plugins, options }: Variant,
  targetPort: number,
  consumerStore: ConsumerStore,
  root = ROOT,
): Promise<BenchServer> {
  const prepare = async ({ dir, port }: Place): Promise<readonly string[]> => {
    const data = join(dir, 'data')
    await save(data, { plugins, targetPort, consumerStore })
    const command = [
      process.execPath,
      join(root, 'bin/raftway.js'),
      'gateway',
      'start',
      '--workers',
      '1',
    ]
    command.push('--log-level', 'error', '--data-dir', data)
    command.push('--control', 'http://127.0.0.1:9', '--status', '127.0.0.1:0')
    return [...command, '--http', `127.0.0.1:${port}`, ...options]
  }
  return BenchServer.start(name, 0, '/healthy', prepare)
}

/** Writes the config that the gateway starts from: the last-good file of a missing control plane. */
async function save(
  dir: string,
  site: {
    readonly plugins: PluginSet
    readonly targetPort: number
    readonly consumerStore: ConsumerStore
  },
): Promise<void> {
  const upstream = { targets: [{ url: `http://127.0.0.1:${site.targetPort}` }] }
  const routes = [
    { path: '/' },
    // Used to check whether the server is up.
    { path: '/healthy', rewrite: { prefix: '/100' }, plugins: off(site.plugins) },
  ]
  const spec = { routes, upstream, plugins: site.plugins }
  const api = JSON.stringify({ kind: 'Api', name: 'bench', spec, revision: 1, createdRevision: 1 })
  const texts = new Map([['Api/bench', api]])
  const nothing = new Map<string, string>()
  const { consumerStore } = site
  // No control plane is running to compare the hash.
  const config = {
    revision: 1,
    hash: EMPTY_HASH,
    texts,
    consumerStore,
    inForce: nothing,
    refused: nothing,
  }
  const file = new LastGoodFile(dir, SILENT, () => config)
  file.changed(null)
  await file.flush()
}

/** Creates this many Consumers with one key each. */
function storeOf(consumers: number): ConsumerStore {
  const consumerStore = new ConsumerStore()
  consumerStore.expect(consumers)
  for (let at = 0; at < consumers; at++) {
    const keys = [{ hash: hashApiKey(`${KEY}${at}`), name: 'main' }]
    const [name, spec] = [`consumer-${at}`, { credentials: { keys } }]
    consumerStore.put(
      JSON.stringify({ kind: 'Consumer', name, spec, revision: 1, createdRevision: 1 }),
    )
  }
  return consumerStore
}

function off(plugins: PluginSet): object {
  return Object.fromEntries(Object.keys(plugins).map((name) => [name, false]))
}
