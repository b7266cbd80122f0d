import type { Dashboard } from './panels.ts'

/** The calls to the selected services, summed by these labels. Every node reports all of them. */
function calls(filter: string, by: string): string {
  const series = `raftway_service_calls_per_second{group=~"$service"${filter}}`
  return `sum by (${by}) (max by (group, caller, outcome) (${series}))`
}

export const SERVICES: Dashboard = {
  title: 'Raftway: services',
  about: 'Calls between the services of the mesh, as sidecars report them to the nodes.',
  variables: [{ name: 'service', metric: 'raftway_service_ready_replicas' }],
  rows: {
    Services: [
      {
        title: 'Calls',
        about: 'By the called service.',
        unit: 'reqps',
        queries: { '{{group}}': calls('', 'group') },
      },
      {
        title: 'Share of failures',
        about: 'By the called service.',
        unit: 'percentunit',
        queries: { '{{group}}': `${calls(',outcome="failed"', 'group')} / ${calls('', 'group')}` },
      },
      {
        title: 'Duration, p95',
        about: 'Measured by the sidecars of the called service.',
        unit: 's',
        queries: {
          '{{group}}':
            'max by (group) (raftway_service_call_duration_p95_seconds{group=~"$service"})',
        },
      },
      {
        title: 'Ready replicas',
        about: 'At 0, all calls to the service fail.',
        queries: {
          '{{group}}': 'max by (group) (raftway_service_ready_replicas{group=~"$service"})',
        },
      },
      {
        title: 'Busiest callers',
        about: 'The ten pairs of services with the most calls.',
        unit: 'reqps',
        queries: { '{{caller}} → {{group}}': `topk(10, ${calls('', 'group, caller')})` },
      },
      {
        title: 'Denied calls',
        about: 'The caller is not in `callers` of the service. Normally empty.',
        unit: 'reqps',
        queries: {
          '{{caller}} → {{group}}': `${calls(',outcome="denied"', 'group, caller')} > 0`,
        },
      },
    ],
  },
}
