import { KeyHash } from '#gateway/callers/limits/key-hash.ts'
import type { PluginServices } from '#gateway/request/phases/plugin.ts'

/**
 * Returns true for the first claim of an id within `keptMs`, and false if that cannot be decided. Gateways share claims like the counts
 * of a limit with `scope: cluster`: exactly with an external store, and otherwise after a delay.
 */
export async function claimOnce(
  { api, id, keptMs }: { readonly api: string; readonly id: string; readonly keptMs: number },
  { counters, limitStore, sharedCounts, steadyMs }: PluginServices,
): Promise<boolean> {
  const rule = { algorithm: 'token-bucket', limit: 1, burst: 1, windowMs: keptMs } as const
  const key = `raftway:once:${api}:${id}`
  if (limitStore !== null)
    return (await limitStore.decide([{ key, rule, cost: 1, isClosed: true }]))?.refusing === -1
  const hash = new KeyHash()
  // The shared seed changes when a node first sends it, so the gateway also counts under its own.
  counters.clear()
  for (const [at, seed] of [counters.seed, sharedCounts.seed].entries()) {
    hash.start(...seed)
    hash.text(`${at} ${key}`)
    hash.clientChosen()
    counters.charge(rule, 1, hash, false)
  }
  if (counters.decide(steadyMs()) !== -1) return false
  sharedCounts.add(hash.a, hash.b, { rule, bucket: api }, 1)
  return true
}
