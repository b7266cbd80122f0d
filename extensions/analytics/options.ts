import { accessSync, constants } from 'node:fs'
import { describeFileError } from '../../shared/errors.ts'
import { Invalid, type OptionTable, type SettingsOf } from '../../shared/process/options.ts'
import { suggest } from '../../shared/text/suggest.ts'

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
  isOn: {
    flag: 'analytics',
    type: 'switch',
    default: 'off',
    description:
      'whether this node keeps the access records of gateways, for `raftway stats` and the console',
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
    description: 'maximum disk space for access records; the oldest are deleted first',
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
} as const satisfies OptionTable

/** The values of these options. */
export type AnalyticsOptions = SettingsOf<typeof ANALYTICS_OPTIONS>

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
