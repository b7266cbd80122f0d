import { access, constants } from 'node:fs/promises'
import { z } from 'zod'
import { describeFileError } from '../../shared/errors.ts'
import { suggest } from '../../shared/text/suggest.ts'
import type { ArgumentsOf, OptionSpecs } from '../../cli/command.ts'
import { UsageError } from '../../cli/failures.ts'
import { readByteSize, readDuration } from '../../cli/start/option-values.ts'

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
] as const

/** How a node keeps access records. */
const analyticsSchema = z.strictObject({
  keepMs: z.int().refine((ms) => ms >= 3_600_000, 'must be at least 1h'),
  bytesMax: z.int().refine((bytes) => bytes >= 16 * 1024 * 1024, 'must be at least 16MiB'),
  shortensAddresses: z.boolean(),
  omits: z.array(z.enum(OMITTABLE_FIELDS)),
  /** A database in MaxMind's format. */
  countriesFile: z.string().min(1).nullable(),
})

export type AnalyticsOptions = z.output<typeof analyticsSchema>

const ANALYTICS_OPTIONS = {
  analytics: {
    type: 'string',
    choices: ['on', 'off'],
    default: 'off',
    describe:
      'whether this node keeps the access records of gateways, for `raftway stats` and the console',
  },
  'analytics-keep': {
    type: 'string',
    default: '30d',
    describe: 'how long access records are kept',
  },
  'analytics-size': {
    type: 'string',
    default: '10GiB',
    describe: 'most disk space for access records; the oldest are deleted first',
  },
  'analytics-addresses': {
    type: 'string',
    choices: ['full', 'short'],
    default: 'full',
    describe: 'short: only the networks of clients are stored, /24 of IPv4 and /48 of IPv6',
  },
  'analytics-omit': {
    type: 'string',
    default: '',
    describe: 'fields that are not stored, separated by commas, such as userAgent,referer',
  },
  'analytics-countries': {
    type: 'string',
    describe:
      'database in MaxMind format (.mmdb) with the countries of addresses; read again when it changes',
  },
} as const satisfies OptionSpecs

/** The options that analytics adds to `raftway server start`. Null: the node keeps no access records. */
export const NODE_OPTIONS = {
  flags: ANALYTICS_OPTIONS,
  read: readAnalyticsArguments,
  schema: analyticsSchema.nullable().default(null),
  flagNames: { 'analytics.keepMs': 'analytics-keep', 'analytics.bytesMax': 'analytics-size' },
}

/** Converts the arguments to options of a node. Null: it keeps no records. Throws UsageError. */
async function readAnalyticsArguments(
  args: ArgumentsOf<typeof ANALYTICS_OPTIONS>,
): Promise<AnalyticsOptions | null> {
  if (args.analytics === 'off') return null
  const countriesFile = args['analytics-countries'] ?? null
  if (countriesFile !== null) await assertReadable(countriesFile)
  return {
    keepMs: readDuration('--analytics-keep', args['analytics-keep']),
    bytesMax: readByteSize('--analytics-size', args['analytics-size']),
    shortensAddresses: args['analytics-addresses'] === 'short',
    omits: args['analytics-omit'].split(',').flatMap((name) => readField(name.trim())),
    countriesFile,
  }
}

/** Without it, the store would fail again and again while the node runs. */
async function assertReadable(file: string): Promise<void> {
  try {
    await access(file, constants.R_OK)
  } catch (error) {
    throw new UsageError(`--analytics-countries: cannot read ${file}: ${describeFileError(error)}`)
  }
}

function readField(name: string): AnalyticsOptions['omits'] {
  if (name === '') return []
  const field = OMITTABLE_FIELDS.find((known) => known === name)
  if (field !== undefined) return [field]
  const meant = suggest(name, OMITTABLE_FIELDS)
  const hint = meant === null ? `choose from ${OMITTABLE_FIELDS.join(', ')}` : `use ${meant}`
  throw new UsageError(`--analytics-omit cannot leave out "${name}": ${hint}`)
}
