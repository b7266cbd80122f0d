// Scenarios for a fleet. Each scene returns its figures.
import { setTimeout as pause } from 'node:timers/promises'
import { describeError } from '#shared/base/errors.ts'
import { USAGE_POLL_MS } from '#gateway/callers/quotas/usage-book.ts'
import { USAGE_REPORT_MS } from '#gateway/process/worker-counts.ts'
import { COUNTS_MS } from '#shared/base/bounds.ts'
import { type Json, type Process } from '../../processes/processes.ts'
import { cpuMsOf } from '../cluster/load.ts'
import { percentile } from '../figures.ts'
import { eventually } from '../../kit/until.ts'
import { inTurn, PATIENCE_MS, type LightFleet } from './light-fleet.ts'
import type { Nodes } from './nodes.ts'

/** `seconds`: how long the scene `changes` lasts. */
export type Stage = { readonly nodes: Nodes; readonly fleet: LightFleet; readonly seconds: number }

export type Figures = Readonly<Record<string, number | string>>

/** A multiple of the period of reports, so that every measurement has the same share of them. */
const MEASURED_MS = 5_000
const WARM_UP_MS = 1_500
/** Keys of shared limits in the fleet, and how many of them a gateway counts in 100 ms. */
const KEYS = 100
const KEYS_EACH = 3

/** By name, in the order in which they run. */
export const SCENES: Readonly<Record<string, (stage: Stage) => Promise<Figures>>> = {
  report,
  changes,
  wait,
  limits,
  quotas: (stage) => quotas(stage, { used: 0, everyMs: USAGE_POLL_MS }),
  'quotas-used': (stage) => quotas(stage, { used: 1, everyMs: USAGE_REPORT_MS }),
  failover,
  cold,
}

/** Processor time of all nodes for each gateway and change: to deliver it, and to receive and forward the report. */
async function report({ nodes, fleet }: Stage): Promise<Figures> {
  // A small fleet needs more changes, for the compiler to warm up and to rise above the noise.
  const count = fleet.gateways.length > 1_000 ? 10 : 25
  const change = () => paced(count, MEASURED_MS / count, () => nodes.change())
  await change()
  await change()
  const bothMs = await cpuMsDuring(nodes.all, change)
  fleet.shared.reportsChanges = false
  const deliverMs = await cpuMsDuring(nodes.all, change)
  const idleMs = await cpuMsDuring(nodes.all, () => pause(MEASURED_MS))
  fleet.shared.reportsChanges = true
  const each = count * fleet.gateways.length
  return {
    'CPU a report ms': (bothMs - deliverMs) / each,
    'CPU a delivery ms': (deliverMs - idleMs) / each,
    'cores of all nodes when idle': idleMs / MEASURED_MS,
  }
}

/** One change per second. */
async function changes({ nodes, fleet, seconds }: Stage): Promise<Figures> {
  const { written, failed } = await paced(seconds, 1_000, () => nodes.change())
  await fleet.followed(Math.max(...written.map(({ revision }) => revision)))
  const lastMs = written.map(({ revision, sentMs }) => fleet.appliedAtMs(revision) - sentMs)
  return {
    writes: seconds,
    'failed writes': failed,
    'sent → applied by the last p50 ms': percentile(lastMs, 0.5),
    'p99 ms': percentile(lastMs, 0.99),
  }
}

async function wait({ nodes, fleet }: Stage): Promise<Figures> {
  const { written, failed } = await paced(10, 1_000, () => nodes.change('?wait=applied'))
  const tookMs = written.map((each) => each.tookMs)
  const applied = written.map(({ body }) => Number((body['rollout'] as Json)['applied']))
  return {
    'failed writes': failed,
    'writes that not all gateways had applied': applied.filter((n) => n !== fleet.gateways.length)
      .length,
    '?wait=applied p50 ms': percentile(tookMs, 0.5),
    'longest ms': percentile(tookMs, 1),
  }
}

/** Up to 1,000 gateways of one node count requests for limits with `scope: cluster`. */
async function limits({ nodes, fleet }: Stage): Promise<Figures> {
  const [port] = fleet.shared.ports
  const counting = fleet.gateways.filter((gateway) => gateway.port === port).slice(0, 1_000)
  const texts = Array.from({ length: KEYS }, (_, first) => {
    const keys = Array.from({ length: KEYS_EACH }, (__, at) => (first + at * 7) % KEYS)
    const half = (key: number, factor: number): number => Math.imul(key + 1, factor)
    return JSON.stringify(
      keys.map((key) => [half(key, 0x9e3779b1), half(key, 0x85ebca6b), 0, 1e6, 60_000, 1e6, 2]),
    )
  })
  const end = inTurn(counting, COUNTS_MS, (each, turn) => each.sendCounts(texts[turn % KEYS] ?? ''))
  const { cores, perSecond } = await steady(nodes.all.slice(0, 1), () => fleet.shared.tally.sums)
  end()
  return {
    'counting gateways': counting.length,
    'cores of their node': cores,
    // Gateways that have just connected get sums too, for some seconds.
    'sums a second': perSecond,
  }
}

/** Every gateway requests the total of a quota, or reports its use. */
async function quotas(
  { nodes, fleet }: Stage,
  { used, everyMs }: { readonly used: number; readonly everyMs: number },
): Promise<Figures> {
  const textsOf = (amount: number) =>
    Array.from({ length: KEYS }, (_, at) => {
      return { consumer: `c${at}`, quota: 'calls', used: amount, startMs: null, periodMs: 3.6e6 }
    })
  // Nodes accept usage only for the quotas that a group has.
  const spec = { quotas: [{ name: 'calls', limit: 1e9, every: '1h' }] }
  const consumers = textsOf(0).map(({ consumer }) => ({ kind: 'Consumer', name: consumer, spec }))
  const served = { groups: ['*'], routes: [{ path: '/metered' }], upstream: 'http://127.0.0.1:9' }
  const api = { kind: 'Api', name: 'metered', spec: { ...served, plugins: { 'key-auth': {} } } }
  const operations = [...consumers, api].map((each) => ({ op: 'put', ...each }))
  await nodes.call('POST /v1/transactions', { operations })
  // Totals exist only after a first use.
  fleet.gateways[0]?.sendUsage(JSON.stringify(textsOf(1)))
  const texts = textsOf(used).map((count) => JSON.stringify([count]))
  const { node } = await nodes.leader()
  const end = inTurn(fleet.gateways, everyMs, (each, turn) => {
    each.sendUsage(texts[turn % KEYS] ?? '')
  })
  const { cores, perSecond } = await steady([node], () => fleet.shared.tally.totals)
  end()
  return {
    'cores of the leader': cores,
    'totals a second for each': perSecond / fleet.gateways.length,
  }
}

/** The leader is killed. It is started again for the next scene. */
async function failover({ nodes, fleet }: Stage): Promise<Figures> {
  const { node } = await nodes.leader()
  const killedMs = performance.now()
  await node.kill('SIGKILL')
  const { revision } = await eventually('a write', () => nodes.change(), PATIENCE_MS)
  const writtenMs = performance.now() - killedMs
  await fleet.followed(Number(revision))
  const followedMs = performance.now() - killedMs
  node.start()
  await nodes.ready()
  return { 'next write ms': writtenMs, 'all follow ms': followedMs }
}

/** All gateways start at the same time without a config, during one change per second. */
async function cold({ nodes, fleet }: Stage): Promise<Figures> {
  const { revision } = await eventually('a write', () => nodes.change(), PATIENCE_MS)
  for (const gateway of fleet.gateways) gateway.stop()
  await pause(WARM_UP_MS)
  let failed = 0
  const onFailed = (error: unknown): void => {
    if (failed++ === 0) console.error(`a write failed: ${describeError(error)}`)
  }
  const timer = setInterval(() => void nodes.change().catch(onFailed), 1_000)
  const beganMs = performance.now()
  try {
    const cpuMs = await cpuMsDuring(nodes.all, () => {
      for (const gateway of fleet.gateways) gateway.connect()
      return fleet.followed(Number(revision))
    })
    const tookMs = performance.now() - beganMs
    return { 'all have a config ms': tookMs, 'CPU of all nodes ms': cpuMs, 'failed writes': failed }
  } finally {
    clearInterval(timer)
  }
}

/** Starts a write every `everyMs`, or after the last one if that takes longer. */
export async function paced(count: number, everyMs: number, write: () => Promise<Json>) {
  const written: { revision: number; sentMs: number; tookMs: number; body: Json }[] = []
  for (let at = 0; at < count; at++) {
    const sentMs = performance.now()
    const body = await write().catch(() => null)
    const tookMs = performance.now() - sentMs
    if (body !== null) written.push({ revision: Number(body['revision']), sentMs, tookMs, body })
    await pause(Math.max(0, everyMs - tookMs))
  }
  return { written, failed: count - written.length }
}

/** Measures a steady load: the cores that it takes, and how fast a counter grows. */
async function steady(nodes: readonly Process[], counter: () => number) {
  await pause(WARM_UP_MS)
  const [before, beganMs] = [counter(), performance.now()]
  const cpuMs = await cpuMsDuring(nodes, () => pause(MEASURED_MS))
  const tookMs = performance.now() - beganMs
  return { cores: cpuMs / tookMs, perSecond: ((counter() - before) * 1_000) / tookMs }
}

/** Processor time of the nodes during some work, in milliseconds. */
export async function cpuMsDuring(nodes: readonly Process[], work: () => Promise<unknown>) {
  const pids = nodes.map(({ pid }) => pid)
  const before = cpuMsOf(pids)
  await work()
  return cpuMsOf(pids) - before
}
