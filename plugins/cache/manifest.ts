import type { PluginManifest } from '../../shared/plugins/manifest.ts'

/** The errors, record fields and metrics of the plugin `cache`. */
export const manifest = {
  errors: {
    NOT_CACHED: {
      status: 504,
      message:
        'There is no stored response, and the request wants no other one. Leave out "Cache-Control: only-if-cached"',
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
      help: 'Requests to routes with `cache`, by what it did.',
      // `validated`: the target confirmed a stored response. `joined`: the response to a concurrent, equal request.
      // `miss`: the target's response, which is stored. `pass`: one that is not stored.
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
} as const satisfies PluginManifest
