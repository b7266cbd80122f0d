import type { PluginServices, PluginSite } from '../phases/plugin.ts'
import type { LimitNamespace } from './compiled-limit.ts'
import { STORE_SEED } from '../../callers/limits/store-key.ts'

/** Returns where limits count, including those that all gateways share. */
export function limitNamespace(
  bucket: string,
  { counters, limitStore, sharedCounts, team }: PluginServices & Pick<PluginSite, 'team'>,
): LimitNamespace {
  const sharedSeed = limitStore === null ? sharedCounts.seed : STORE_SEED
  return { team, bucket, worker: counters.worker, seed: counters.seed, sharedSeed }
}
