import { Gauge, type Registry } from 'prom-client'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { MESH, Service } from '../contracts.ts'

/** All services, and their traffic in the last minute. */
export type MeshState = {
  readonly services: readonly Service[]
  readonly traffic: ResponseOf<typeof MESH.getServiceTraffic>
}

type Series = readonly [labels: Readonly<Record<string, string>>, value: number]

/** Registers the metrics of services. Every node has the figures of all sidecars, so Prometheus need not scrape those. */
export function addServiceMetrics(registers: Registry[], read: () => MeshState | null): void {
  const add = (
    name: string,
    help: string,
    labels: string[],
    list: (state: MeshState) => Series[],
  ) =>
    new Gauge({
      name: `raftway_service_${name}`,
      help,
      labelNames: ['group', ...labels],
      registers,
      collect() {
        this.reset()
        const state = read()
        for (const series of state === null ? [] : list(state)) this.set(...series)
      },
    })
  add('ready_replicas', 'Sidecars of a service that get calls.', [], ({ services }) =>
    services.map(({ name, replicas }) => [
      { group: name },
      replicas.filter(({ ready }) => ready).length,
    ]),
  )
  add(
    'calls_per_second',
    'Calls to a service in the last minute, by the calling service and the outcome: answered, failed or denied.',
    ['caller', 'outcome'],
    ({ traffic }) =>
      traffic.calls.flatMap(({ from, to, callsPerSecond, ...counts }) => {
        const { failedPerSecond: failed, deniedPerSecond: denied } = counts
        const answered = Math.max(0, callsPerSecond - failed - denied)
        return Object.entries({ answered, failed, denied }).map(([outcome, rate]): Series => [
          { group: to, caller: from, outcome },
          rate,
        ])
      }),
  )
  add(
    'call_duration_p95_seconds',
    'The 95th percentile of the duration of calls to a service in the last minute.',
    [],
    ({ traffic }) =>
      traffic.services.flatMap(({ name, p95Ms }): Series[] =>
        p95Ms === null ? [] : [[{ group: name }, p95Ms / 1_000]],
      ),
  )
}
