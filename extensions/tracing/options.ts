import { Invalid, parseHttpUrl, type OptionTable } from '#shared/process/options.ts'

const section = 'Metrics and traces'

/** The options of `raftway gateway start` for traces. */
export const TRACING_OPTIONS = {
  url: {
    flag: 'otlp',
    type: 'text',
    section,
    parse: parseCollectorUrl,
    description: 'URL of an OpenTelemetry collector for traces, such as http://127.0.0.1:4318',
  },
  encoding: {
    flag: 'otlp-encoding',
    type: 'choice',
    choices: ['protobuf', 'json'],
    section,
    default: 'protobuf',
    description: 'encoding of the spans that the collector gets',
  },
  sample: {
    flag: 'otlp-sample',
    type: 'share',
    section,
    default: 1,
    description: 'share of the traces that start at this gateway and are recorded, 0 to 1',
  },
} as const satisfies OptionTable

declare module '#gateway/process/options.ts' {
  interface GatewayOptionTables {
    tracing: typeof TRACING_OPTIONS
  }
}

/** Spans go to `/v1/traces` unless the URL has a path. The message omits the URL, which may contain a password. */
function parseCollectorUrl(text: string): string | Invalid {
  const url = parseHttpUrl(text)
  if (url?.username !== '')
    return new Invalid('must be an http:// or https:// URL, such as http://127.0.0.1:4318')
  if (url.pathname === '/') url.pathname = '/v1/traces'
  return url.href
}
