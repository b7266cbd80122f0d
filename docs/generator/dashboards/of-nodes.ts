import { latencies, quantile, rate, rateByGroup, type Dashboard } from './panels.ts'

const NODE = 'job=~"$job",instance=~"$node"'

export const FLEET: Dashboard = {
  title: 'Raftway: fleet',
  about: 'Health of the whole fleet: the leader, the gateways and the requests.',
  variables: [],
  rows: {
    Now: [
      {
        title: 'Nodes that know a leader',
        about: 'Without a leader, nothing can be written. Gateways keep serving.',
        isNumber: true,
        alarm: { below: 1 },
        queries: { '': 'sum(raftway_raft_has_leader)' },
      },
      {
        title: 'Silent members',
        about: 'Members that no other node can reach.',
        isNumber: true,
        alarm: { from: 1 },
        queries: { '': 'sum(1 - max by (job, member) (raftway_member_healthy))' },
      },
      {
        title: 'Gateways',
        about: 'Gateways that are connected to a node.',
        isNumber: true,
        alarm: { below: 1 },
        queries: { '': 'max(raftway_gateways_connected)' },
      },
      {
        title: 'Gateways behind',
        about: 'Connected gateways that lack the newest revision. Short peaks are normal.',
        isNumber: true,
        alarm: { from: 1 },
        queries: { '': 'max(raftway_gateways_behind)' },
      },
      {
        title: 'Revision',
        about: 'The number of the last change.',
        isNumber: true,
        queries: { '': 'max(raftway_revision)' },
      },
      {
        title: 'Last backup',
        about: 'Time since the last successful backup. Empty without --backup-to.',
        unit: 's',
        isNumber: true,
        queries: { '': 'time() - max(raftway_backup_last_success_timestamp_seconds)' },
      },
    ],
    Traffic: [
      {
        title: 'Requests',
        about: 'By the class of the response.',
        unit: 'reqps',
        queries: { '{{class}}': rate('raftway_gateway_requests_total', '', 'class') },
      },
      {
        title: 'Share of failures',
        about: 'Of all responses.',
        unit: 'percentunit',
        queries: {
          '5xx': `${rate('raftway_gateway_requests_total', 'class="5xx"', '')} / ${rate('raftway_gateway_requests_total', '', '')}`,
        },
      },
      {
        title: 'Duration of requests',
        about: 'From receiving the request headers to the end of the response.',
        unit: 's',
        queries: latencies('raftway_gateway_request_duration_seconds', ''),
      },
    ],
    Groups: [
      {
        title: 'Requests by group',
        about: 'The ten groups of gateways with the most requests.',
        unit: 'reqps',
        queries: { '{{group}}': `topk(10, ${rateByGroup('raftway_gateway_requests_total', '')})` },
      },
      {
        title: 'Share of failures by group',
        about: 'Only groups with failures.',
        unit: 'percentunit',
        queries: {
          '{{group}}': `${rateByGroup('raftway_gateway_requests_total', 'class="5xx"')} / ${rateByGroup('raftway_gateway_requests_total', '')} > 0`,
        },
      },
      {
        title: 'Certificates that expire next',
        about: 'The time that is left, for the five certificates with the least.',
        unit: 's',
        queries: {
          '{{kind}}/{{name}} {{use}}':
            'bottomk(5, min by (kind, name, use) (raftway_certificate_expiry_timestamp_seconds) - time())',
        },
      },
    ],
    Changes: [
      {
        title: 'Rollouts',
        about: 'The share of gateways that each running rollout has reached.',
        unit: 'percentunit',
        width: 12,
        queries: {
          'rollout {{name}}': 'max by (name) (raftway_rollout_progress_ratio{state="running"})',
        },
      },
      {
        title: 'Latest rollouts by state',
        about: 'Nodes keep the last 20. `raftway rollout status` says why one has halted.',
        width: 12,
        queries: {
          '{{state}}':
            'max by (state) (count by (instance, state) (raftway_rollout_progress_ratio))',
        },
      },
      {
        title: 'Revisions served',
        about: 'All lines should overlap.',
        queries: {
          '{{instance}}': 'raftway_gateway_config_revision',
          'node {{instance}}': 'raftway_revision',
        },
      },
      {
        title: 'Elections',
        about: 'Each one stops writes for a moment.',
        queries: { term: 'max(raftway_raft_term)' },
      },
      {
        title: 'Versions',
        about: 'More than one line during an upgrade.',
        queries: {
          'nodes {{version}}': 'count by (version) (raftway_build_info)',
          'gateways {{version}}': 'count by (version) (raftway_gateway_info)',
        },
      },
    ],
  },
}

export const NODES: Dashboard = {
  title: 'Raftway: nodes',
  about: 'The control plane: consensus, disks, API and backups.',
  variables: [
    { name: 'job', metric: 'raftway_build_info' },
    { name: 'node', metric: 'raftway_build_info' },
  ],
  rows: {
    Consensus: [
      {
        title: 'Leader',
        about: 'One line at 1, the others at 0.',
        queries: { '{{instance}}': `raftway_raft_is_leader{${NODE}}` },
      },
      {
        title: 'Entries to apply',
        about: 'Committed entries that a node has not applied yet. Near 0.',
        queries: {
          '{{instance}}': `raftway_raft_commit_index{${NODE}} - raftway_raft_applied_index{${NODE}}`,
        },
      },
      {
        title: 'Silence of members',
        about: 'Time since any node last heard from a member. Normally below a second.',
        unit: 's',
        queries: {
          '{{member}}': `min by (member) (raftway_member_silent_seconds{${NODE}})`,
        },
      },
    ],
    Disk: [
      {
        title: 'Time of a write to the log, p99',
        about: 'Every write of a client waits for this. Above 100 ms, the disk is too slow.',
        unit: 's',
        queries: {
          '{{instance}}': quantile(0.99, 'raftway_disk_sync_seconds', NODE, 'instance'),
        },
      },
      {
        title: 'Free space',
        about: 'Below its reserve, a node refuses writes.',
        unit: 'bytes',
        queries: {
          '{{instance}}': `raftway_disk_free_bytes{${NODE}}`,
          'reserve {{instance}}': `raftway_disk_reserve_bytes{${NODE}}`,
        },
      },
      {
        title: 'Age of the last backup',
        about: 'By node and destination. Empty without --backup-to.',
        unit: 's',
        queries: {
          '{{instance}} {{to}}': `time() - raftway_backup_last_success_timestamp_seconds{${NODE}}`,
        },
      },
    ],
    API: [
      {
        title: 'Calls',
        about: 'By status.',
        unit: 'reqps',
        queries: { '{{status}}': rate('raftway_api_request_seconds_count', NODE, 'status') },
      },
      {
        title: 'Duration of writes, p95',
        about: 'By endpoint. With `wait=applied`, it includes the wait for the gateways.',
        unit: 's',
        queries: {
          '{{call}}': quantile(
            0.95,
            'raftway_api_request_seconds',
            `${NODE},call=~"PUT.*|POST.*|DELETE.*"`,
            'call',
          ),
        },
      },
      {
        title: 'Watchers',
        about: 'Gateways and other watchers of the config, and the data queued for them.',
        queries: {
          '{{instance}}': `raftway_watchers{${NODE}}`,
          'cut off': rate('raftway_watchers_cut_off_total', NODE, ''),
        },
      },
    ],
    Process: [
      {
        title: 'Processor',
        about: 'Cores that each node uses.',
        queries: {
          '{{instance}}': `rate(process_cpu_seconds_total{${NODE}}[$__rate_interval])`,
        },
      },
      {
        title: 'Memory',
        about: 'For the whole process.',
        unit: 'bytes',
        queries: { '{{instance}}': `process_resident_memory_bytes{${NODE}}` },
      },
      {
        title: 'Delay of the event loop, p99',
        about: 'Above 100 ms, heartbeats are late.',
        unit: 's',
        queries: { '{{instance}}': `nodejs_eventloop_lag_p99_seconds{${NODE}}` },
      },
    ],
  },
}
