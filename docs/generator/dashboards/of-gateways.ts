import { errorShare, latencies, quantile, rate, type Dashboard } from './panels.ts'

const GATEWAY = 'job=~"$job",instance=~"$gateway"'
const API = `${GATEWAY},api=~"$api"`

const GATEWAY_VARIABLES = [
  { name: 'job', metric: 'raftway_gateway_info' },
  { name: 'group', metric: 'raftway_gateway_info{job=~"$job"}' },
  { name: 'gateway', metric: 'raftway_gateway_info{job=~"$job",group=~"$group"}' },
]

export const GATEWAYS: Dashboard = {
  title: 'Raftway: gateways',
  about: 'Each gateway: load, errors, connections and rejected requests.',
  variables: GATEWAY_VARIABLES,
  rows: {
    Requests: [
      {
        title: 'Requests',
        about: 'By gateway.',
        unit: 'reqps',
        queries: {
          '{{instance}}': rate('raftway_gateway_requests_total', GATEWAY, 'instance'),
        },
      },
      {
        title: 'Share of failures',
        about: 'By gateway. One that differs from the others has a problem of its own.',
        unit: 'percentunit',
        queries: {
          '{{instance}}': errorShare('raftway_gateway_requests_total', GATEWAY, 'instance'),
        },
      },
      {
        title: 'Duration, p95',
        about: 'From receiving the request headers to the end of the response.',
        unit: 's',
        queries: {
          '{{instance}}': quantile(
            0.95,
            'raftway_gateway_request_duration_seconds',
            GATEWAY,
            'instance',
          ),
        },
      },
      {
        title: 'First byte of targets',
        about: 'Compare it with the duration: the rest is the gateway, the body and the client.',
        unit: 's',
        queries: latencies('raftway_gateway_upstream_first_byte_seconds', GATEWAY),
      },
      {
        title: 'Failed attempts',
        about: 'Calls to targets that failed, by code, and attempts after the first.',
        unit: 'ops',
        queries: {
          '{{code}}': rate('raftway_gateway_upstream_errors_total', GATEWAY, 'code'),
          retries: rate('raftway_gateway_retries_total', GATEWAY, ''),
        },
      },
      {
        title: 'Cache',
        about: 'Requests to routes with `cache`, by cache result.',
        unit: 'reqps',
        queries: {
          '{{outcome}}': rate('raftway_gateway_cache_requests_total', GATEWAY, 'outcome'),
        },
      },
    ],
    'Load and limits': [
      {
        title: 'Connections',
        about: 'Open client connections, and requests in flight.',
        queries: {
          '{{instance}}': `raftway_gateway_client_connections{${GATEWAY}}`,
          'requests {{instance}}': `raftway_gateway_active_requests{${GATEWAY}}`,
        },
      },
      {
        title: 'Refused',
        about: 'Limits reject callers. The others indicate overload or broken clients.',
        unit: 'ops',
        queries: {
          'over a limit': rate('raftway_gateway_over_limit_total', GATEWAY, ''),
          overloaded: rate('raftway_gateway_shed_total', GATEWAY, ''),
          'too many connections': rate('raftway_gateway_clients_refused_total', GATEWAY, ''),
          malformed: rate('raftway_gateway_refused_total', GATEWAY, ''),
          'TLS failures': rate('raftway_gateway_tls_failures_total', GATEWAY, ''),
        },
      },
      {
        title: 'Processor',
        about: 'Cores that each gateway uses.',
        queries: {
          '{{instance}}': `rate(process_cpu_seconds_total{${GATEWAY}}[$__rate_interval])`,
        },
      },
      {
        title: 'Memory',
        about: 'For the whole process, including all workers.',
        unit: 'bytes',
        queries: { '{{instance}}': `process_resident_memory_bytes{${GATEWAY}}` },
      },
      {
        title: 'Bytes',
        about: 'Bodies from and to clients.',
        unit: 'Bps',
        queries: {
          in: rate('raftway_gateway_request_bytes_total', GATEWAY, ''),
          out: rate('raftway_gateway_response_bytes_total', GATEWAY, ''),
        },
      },
      {
        title: 'Access records',
        about:
          'Records on disk that are waiting for their destination. Near 0 while all destinations work.',
        queries: { '{{instance}} {{to}}': `raftway_gateway_waiting_records{${GATEWAY}}` },
      },
      {
        title: 'Lost and restarted',
        about: 'All of these should stay at 0.',
        queries: {
          'records dropped': `sum(increase(raftway_gateway_records_dropped_total{${GATEWAY}}[$__rate_interval]))`,
          'records not delivered': `sum(increase(raftway_gateway_undelivered_records_total{${GATEWAY}}[$__rate_interval]))`,
          'spans dropped': `sum(increase(raftway_gateway_spans_dropped_total{${GATEWAY}}[$__rate_interval]))`,
          'workers restarted': `sum(increase(raftway_gateway_worker_restarts_total{${GATEWAY}}[$__rate_interval]))`,
          'definitions in quarantine': `max(raftway_gateway_quarantined{${GATEWAY}})`,
        },
      },
    ],
  },
}

export const APIS: Dashboard = {
  title: 'Raftway: APIs',
  about: 'Traffic, errors and latency of each API, and the targets behind them.',
  variables: [
    ...GATEWAY_VARIABLES,
    { name: 'api', metric: `raftway_gateway_route_requests_total{${GATEWAY}}` },
  ],
  rows: {
    APIs: [
      {
        title: 'Requests',
        about: 'By API.',
        unit: 'reqps',
        queries: { '{{api}}': rate('raftway_gateway_route_requests_total', API, 'api') },
      },
      {
        title: 'Share of failures',
        about: 'By API.',
        unit: 'percentunit',
        queries: { '{{api}}': errorShare('raftway_gateway_route_requests_total', API, 'api') },
      },
      {
        title: 'Duration, p95',
        about: 'By API.',
        unit: 's',
        queries: {
          '{{api}}': quantile(0.95, 'raftway_gateway_route_request_duration_seconds', API, 'api'),
        },
      },
      {
        title: 'Responses',
        about:
          'For all selected APIs, by status class. 4xx are client errors and rejected requests.',
        unit: 'reqps',
        queries: { '{{class}}': rate('raftway_gateway_route_requests_total', API, 'class') },
      },
      {
        title: 'Busiest routes',
        about: 'The ten routes with the most requests.',
        unit: 'reqps',
        queries: {
          '{{route}}': `topk(10, ${rate('raftway_gateway_route_requests_total', API, 'route')})`,
        },
      },
      {
        title: 'Bytes to clients',
        about: 'Bodies, by API.',
        unit: 'Bps',
        queries: { '{{api}}': rate('raftway_gateway_route_response_bytes_total', API, 'api') },
      },
    ],
    Models: [
      {
        title: 'Tokens per second',
        about: 'By API. Empty without the plugin `model`.',
        queries: {
          '{{api}} input': rate('raftway_gateway_model_input_tokens_total', API, 'api'),
          '{{api}} output': rate('raftway_gateway_model_output_tokens_total', API, 'api'),
        },
      },
      {
        title: 'Cost per hour',
        about: 'By API, in the currency of `prices`.',
        queries: { '{{api}}': `3600 * ${rate('raftway_gateway_model_cost_total', API, 'api')}` },
      },
      {
        title: 'Failovers and missing prices',
        about: 'Calls that moved to the next provider, and calls whose cost is too low.',
        unit: 'ops',
        queries: {
          failovers: rate('raftway_gateway_model_failovers_total', GATEWAY, ''),
          'without a price': rate('raftway_gateway_model_unpriced_calls_total', GATEWAY, ''),
        },
      },
    ],
    Targets: [
      {
        title: 'Answers, p95',
        about: 'From sending the request to a target to its response headers, by upstream.',
        unit: 's',
        queries: {
          '{{upstream}}': quantile(
            0.95,
            'raftway_gateway_upstream_answer_seconds',
            GATEWAY,
            'upstream',
          ),
        },
      },
      {
        title: 'Failures',
        about: 'Calls without a response, by upstream and code.',
        unit: 'ops',
        queries: {
          '{{upstream}} {{code}}': rate(
            'raftway_gateway_upstream_failures_total',
            GATEWAY,
            'upstream, code',
          ),
        },
      },
      {
        title: 'Targets out of rotation',
        about: 'Unavailable in every worker of every gateway. Normally empty.',
        queries: {
          '{{upstream}} {{target}}': `max by (upstream, target) (raftway_gateway_target_workers_up{${GATEWAY}}) == 0`,
        },
      },
    ],
  },
}
