import type { Issue } from '../../../shared/errors.ts'
import { CACHE_DISK_MIB_DEFAULT, CACHE_MEMORY_MIB_DEFAULT } from '../../../shared/limits.ts'

const CACHE_MEMORY_MIB_MAX = 32_768
const CACHE_DISK_MIB_MAX = 16_777_216
const MIB = 1_048_576

/** The options of the HTTP cache, from the command line or a test. */
export type CacheOptions = {
  /** Memory for stored responses. Default 128. */
  readonly memoryMib?: number
  /** Room on disk for bodies above 64 KiB. Default 1024. 0: they are not stored. */
  readonly diskMib?: number
}

/** The validated options. */
export type CacheSettings = { readonly memoryBytes: number; readonly diskBytes: number }

/** Validates the options and adds defaults. Problems are added to `issues`. */
export function readCacheOptions(options: CacheOptions, issues: Issue[]): CacheSettings {
  const { memoryMib = CACHE_MEMORY_MIB_DEFAULT, diskMib = CACHE_DISK_MIB_DEFAULT } = options
  if (!Number.isInteger(memoryMib) || memoryMib < 1 || memoryMib > CACHE_MEMORY_MIB_MAX) {
    const message = `must be 1 to ${CACHE_MEMORY_MIB_MAX} (CACHE_MEMORY_MIB_MAX): ${memoryMib}`
    issues.push({ path: 'cache.memoryMib', message })
  }
  if (!Number.isInteger(diskMib) || diskMib < 0 || diskMib > CACHE_DISK_MIB_MAX) {
    const message = `must be 0 to ${CACHE_DISK_MIB_MAX} (CACHE_DISK_MIB_MAX): ${diskMib}`
    issues.push({ path: 'cache.diskMib', message })
  }
  return { memoryBytes: memoryMib * MIB, diskBytes: diskMib * MIB }
}
