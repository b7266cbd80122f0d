const MIB = 1_024 * 1_024
/** A body must have this share of `bodyBytesMax` to get all of its work. */
const FULL_SHARE = 1 / 32

/**
 * Returns the factor for a plugin's limits on the work for one body: 1 for each MiB of `bodyBytesMax`, and at least 1. A small body
 * gets less, so that raising the option does not make small requests more expensive.
 */
export function workScale(bytes: number, bodyBytesMax = MIB): number {
  return Math.max(1, Math.min(bodyBytesMax, bytes / FULL_SHARE) / MIB)
}
