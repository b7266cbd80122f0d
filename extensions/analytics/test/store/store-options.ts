import type { StoreOptions } from '../../store/protocol.ts'
import type { AnalyticsOptions } from '../../options.ts'

/** The usual options of a node that keeps access records. */
export const ANALYTICS: AnalyticsOptions & { readonly store: 'on' } = {
  store: 'on',
  keepMs: 100 * 365 * 24 * 3_600_000,
  bytesMax: 2 ** 40,
  shortensAddresses: false,
  omits: [],
  countriesFile: null,
  password: null,
  ca: null,
  engine: 'MergeTree',
  writers: 'nodes',
}

/** The usual options of a store in a directory. */
export function storeOptions(dir: string, options: Partial<StoreOptions> = {}): StoreOptions {
  return { ...ANALYTICS, dir, clickhouse: null, freeBytesMin: 0, ...options }
}
