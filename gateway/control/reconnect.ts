import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { reconnectSpreadMs } from '#shared/protocols/watch-format.ts'

const WATCH_RECONNECT_MS_MIN = 50
const WATCH_RECONNECT_MS_MAX = 2_000
/** Longest retry delay while every node refuses this gateway's credentials. Only an operator can fix that. */
const WATCH_REFUSED_MS_MAX = 30_000

/**
 * Returns the delay before the next node is tried, after `failures` in a row. The gateways of a node lose it together, so each first
 * waits a random time, longer in a larger fleet. It then tries the other nodes immediately. Each further round waits longer. `chance`
 * is a random number from 0 to 1.
 */
export function reconnectMs(failed: {
  readonly failures: number
  readonly nodes: number
  /** The last node refused this gateway. Thousands of gateways may have been cut off together, so wait longer. */
  readonly isRefused: boolean
  /** Number of gateways in the cluster. 0 if unknown. */
  readonly fleetSize: number
  readonly chance: number
}): number {
  const { failures, nodes, isRefused, fleetSize, chance } = failed
  const spreadMs = reconnectSpreadMs(fleetSize) * chance
  if (failures < nodes) return failures === 1 ? spreadMs : 0
  const round = Math.ceil(failures / nodes) - 1
  const longestMs = isRefused ? WATCH_REFUSED_MS_MAX : WATCH_RECONNECT_MS_MAX
  return withJitter(backoffMs(round, WATCH_RECONNECT_MS_MIN, longestMs), chance) + spreadMs
}
