import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'cache',
  group: 'Performance',
  summary: 'Caches responses and serves them, as their headers allow (RFC 9111).',
  refuses: false,
  stage: 'content',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    service: () => import('./service.ts'),
  },
  errors: {
    NOT_CACHED: {
      status: 504,
      message:
        'The response is not cached, and the request allows only a cached one. Remove "Cache-Control: only-if-cached"',
    },
  },
  fields: {
    cache: {
      type: 'text',
      cardinality: 'low',
      title: 'Cache',
      description:
        'what the plugin `cache` did: `hit`, `stale`, `validated`, `joined`, `miss` or `pass`; null: the route has none',
    },
    notStored: {
      type: 'text',
      description: 'why the response was not stored, such as `set-cookie`; else null',
    },
  },
  metrics: {
    requests: {
      type: 'counter',
      name: 'cache_requests_total',
      help: 'Requests to routes with `cache`, by cache result.',
      // `validated`: the target confirmed a stored response. `joined`: the response to a concurrent, identical request. `miss`: the
      // target's response, which is stored. `pass`: one that is not stored.
      labels: { outcome: ['hit', 'stale', 'validated', 'joined', 'miss', 'pass'] },
    },
    notStored: {
      type: 'counter',
      name: 'cache_not_stored_total',
      help: 'Responses that were not stored, by reason.',
      labels: {
        reason: [
          'method',
          'request-body',
          'request-no-store',
          'partial',
          'condition',
          'status',
          'no-store',
          'private',
          'vary',
          'set-cookie',
          'authorization',
          'cookie',
          'no-freshness',
          'not-understood',
          'too-large',
          'no-end',
          'no-disk',
          'event-stream',
          'type',
          'signed',
        ],
      },
    },
  },
  flags: {
    'cache-memory-mib': {
      type: 'integer',
      default: 128,
      min: 1,
      max: 32_768,
      description: 'memory for responses that the plugin "cache" stores, for all workers together',
    },
    'cache-disk-mib': {
      type: 'integer',
      default: 1_024,
      max: 16_777_216,
      description: 'space in the data directory for stored responses above 64 KiB; 0: none is kept',
    },
  },
})
