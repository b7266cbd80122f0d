// Sends calls to a target that responds in one way, beside a target that works.
import type { ServerResponse } from 'node:http'
import { expect, onTestFinished } from 'vitest'
import { prometheusText } from '#gateway/base/metrics/prometheus.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { until } from '../../kit/until.ts'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { startTarget } from '../support/target.ts'

export const CALLS = 20

/** The default of `health.passive.failuresInRow`. */
const FAILURES_IN_ROW = 5

export type Headers = Readonly<Record<string, string>>

/** `blamed`: the target is ejected, and the breaker opens. */
export type Expected = readonly [outcome: string, grpcStatus: number | null, 'blamed' | 'spared']

export type Rig = {
  readonly protocol: 'http1' | 'http2'
  /** Starts the target of the case, or one that works. Returns its URL. */
  readonly start: (which: 'case' | 'working') => Promise<string>
  readonly call: (worker: OneWorker) => Promise<unknown>
  readonly plugins?: PluginSet
}

export function httpRig(
  respond: (response: ServerResponse) => unknown,
  headers: Headers = {},
  plugins: PluginSet = {},
): Rig {
  return {
    protocol: 'http1',
    plugins,
    async start(which) {
      const target = await startTarget((request, response) => {
        request.resume().on('end', () => (which === 'case' ? respond(response) : response.end()))
      })
      onTestFinished(() => target.close())
      return target.url
    },
    call: ({ url }) =>
      fetch(url, {
        method: 'POST',
        headers: { 'content-type': 'application/json', ...headers },
        body: '{"query":"{ a }"}',
      })
        .then((response) => response.arrayBuffer())
        .catch(() => null),
  }
}

export async function gatewayTo(
  rig: Rig,
  urls: readonly string[],
  options: object,
): Promise<OneWorker> {
  const upstream = { ...targets(...urls), protocol: rig.protocol, ...options }
  const worker = await startOneWorker(api('a', '/', upstream, { plugins: rig.plugins ?? {} }))
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return worker
}

export async function recordsAfter(calls: number, rig: Rig, worker: OneWorker) {
  for (let sent = 0; sent < calls; sent++) await rig.call(worker)
  await until('all calls are recorded', () => worker.allRecords().length === calls)
  return worker.allRecords()
}

function metricsOf({ metricsMemory }: OneWorker): string {
  const counts = { revision: 1, swaps: 0, workers: 1, workerRestarts: 0, routes: 1 }
  const rest = {
    version: '',
    group: '',
    quarantined: 0,
    alarms: 0,
    isConnected: true,
    recordsLost: 0,
  }
  return prometheusText(metricsMemory, { ...counts, ...rest })
}

const CLASSES: Headers = { ok: '2xx', refused: '4xx', failed: '5xx', cancelled: 'aborted' }

/** Expects that records, metrics, health checks and the breaker agree on the outcome. */
export async function expectOutcome(
  rig: Rig,
  [outcome, grpcStatus, blame]: Expected,
): Promise<void> {
  const [url, other] = [await rig.start('case'), await rig.start('working')]
  const worker = await gatewayTo(rig, [url, other], { health: { passive: {} } })
  const records = (await recordsAfter(CALLS, rig, worker)).filter(({ target }) => target === url)
  expect(records).toHaveLength(blame === 'blamed' ? FAILURES_IN_ROW : CALLS / 2)
  for (const record of records) {
    expect(record).toMatchObject({ outcome, grpcStatus })
    expect(record.reason === null).toBe(outcome === 'ok')
  }
  // A short deadline may also pass at the target that works.
  const count = worker.allRecords().filter((record) => record.outcome === outcome).length
  const metrics = metricsOf(worker)
  expect(metrics).toContain(`_gateway_requests_total{class="${CLASSES[outcome]}"} ${count}\n`)
  const series = `route="a /",grpc_status="${grpcStatus}"} ${count}\n`
  expect(metrics).toContain(grpcStatus ? series : '')

  const alone = await gatewayTo(rig, [url], { breaker: { requestsMin: 3 } })
  const last = (await recordsAfter(4, rig, alone)).at(-1)
  expect(last?.code === 'UPSTREAM_OPEN').toBe(blame === 'blamed')
}
