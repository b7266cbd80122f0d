import { accessSync, constants } from 'node:fs'
import { describeFileError, RaftwayError } from '#shared/base/errors.ts'
import { brokenRules, Invalid, type OptionTable, type SettingsOf } from '#shared/process/options.ts'
import { suggest } from '#shared/text/suggest.ts'
import {
  ACCESS_OPTIONS,
  buildAccess,
  parseAddress,
  parseEngine,
  URL_FORM,
  type ClickhouseSettings,
} from './clickhouse/settings.ts'

/** Fields of access records that a node may leave out. Counts need the others. */
const OMITTABLE_FIELDS = [
  'requestId',
  'traceId',
  'client',
  'country',
  'consumer',
  'credential',
  'host',
  'path',
  'query',
  'target',
  'referer',
  'userAgent',
]

/** The options that analytics adds to `raftway server start`. */
export const ANALYTICS_OPTIONS = {
  store: {
    flag: 'analytics',
    type: 'text',
    default: 'off',
    parse: (text: string) =>
      text === 'on' || text === 'off' ? text : parseAddress(text, `on, off or ${URL_FORM}`),
    description: `where access records are kept, for \`raftway traffic stats\` and the console: on (this node's disk), off, or ${URL_FORM} (clickhouses:// for TLS); with a password, prefer RAFTWAY_ANALYTICS, which does not show in process lists`,
  },
  keepMs: {
    flag: 'analytics-keep',
    type: 'duration',
    default: '30d',
    min: '1h',
    description: 'how long access records are kept',
  },
  bytesMax: {
    flag: 'analytics-size',
    type: 'size',
    default: '10GiB',
    min: '16MiB',
    description: 'maximum disk space for access records on this node; the oldest are deleted first',
  },
  shortensAddresses: {
    flag: 'analytics-addresses',
    type: 'switch',
    choices: ['short', 'full'],
    default: 'full',
    description: 'short: only the networks of clients are stored, /24 of IPv4 and /48 of IPv6',
  },
  omits: {
    flag: 'analytics-omit',
    type: 'list',
    parse: parseField,
    description: 'fields that are not stored, separated by commas, such as userAgent,referer',
  },
  countriesFile: {
    flag: 'analytics-countries',
    type: 'text',
    parse: parseReadableFile,
    description:
      'database in MaxMind format (.mmdb) with the countries of addresses; read again when it changes',
  },
  ...ACCESS_OPTIONS,
  engine: {
    flag: 'analytics-engine',
    type: 'text',
    default: 'MergeTree',
    parse: parseEngine,
    description: 'engine of new ClickHouse tables; ReplicatedMergeTree in a Replicated database',
  },
  writers: {
    flag: 'analytics-writers',
    type: 'choice',
    choices: ['nodes', 'gateways'],
    default: 'nodes',
    description:
      'who inserts records into ClickHouse; gateways need a Sink for the table raftway_incoming',
  },
} as const satisfies OptionTable

/** The values of these options. */
export type AnalyticsOptions = SettingsOf<typeof ANALYTICS_OPTIONS>

/** Returns how the node uses ClickHouse, or null. Throws INVALID_REQUEST, with issues, if the options contradict each other. */
export function parseClickhouseSettings(options: AnalyticsOptions): ClickhouseSettings | null {
  const { store, engine, writers, ca, countriesFile } = options
  const address = typeof store === 'string' ? null : store
  const issues = brokenRules([
    [
      'analytics.writers',
      writers === 'nodes' || address !== null,
      'gateways needs --analytics clickhouse://…',
    ],
    [
      'analytics.ca',
      ca === null || address?.url.startsWith('http:') !== true,
      'needs --analytics clickhouses://…',
    ],
    [
      'analytics.countriesFile',
      writers === 'nodes' || countriesFile === null,
      'only nodes add countries: omit it, or use --analytics-writers nodes',
    ],
  ])
  if (issues.length > 0)
    throw new RaftwayError('INVALID_REQUEST', 'The options of analytics are not valid.', { issues })
  return address === null ? null : { ...buildAccess(address, options), engine, writers }
}

/** Without this check, the store would fail again and again while the node runs. */
function parseReadableFile(file: string): string | Invalid {
  try {
    accessSync(file, constants.R_OK)
    return file
  } catch (error) {
    return new Invalid(`cannot read ${file}: ${describeFileError(error)}`)
  }
}

function parseField(name: string): string | Invalid {
  if (OMITTABLE_FIELDS.includes(name)) return name
  const meant = suggest(name, OMITTABLE_FIELDS)
  const hint = meant === null ? `choose from ${OMITTABLE_FIELDS.join(', ')}` : `use ${meant}`
  return new Invalid(`cannot omit "${name}": ${hint}`)
}

declare module '#control-plane/options.ts' {
  interface NodeOptionTables {
    analytics: typeof ANALYTICS_OPTIONS
  }
}
