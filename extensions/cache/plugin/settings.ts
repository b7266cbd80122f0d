import { typeMatcher } from 'raftway/http'
import { toMilliseconds, type Effects } from 'raftway/plugin'
import type { CacheOptions } from './options.ts'

/** The largest body that `cache` stores, and the largest that options may allow. */
const CACHED_BODY_BYTES_DEFAULT = 10 * 1_024 * 1_024

/** The options of the plugin, with defaults applied. */
export type CacheSettings = {
  readonly [
    Name in Exclude<keyof CacheOptions, 'statuses' | 'types' | 'defaultTtl' | 'staleIfError'>
  ]-?: NonNullable<CacheOptions[Name]>
} & {
  readonly defaultTtlMs: number
  /** `staleIfError`, for responses without that directive. */
  readonly defaultStaleMs: number
  /** Null: any. */
  readonly statuses: readonly number[] | null
  readonly isStoredType: (contentType: string) => boolean
  /** Whether a plugin of the same route compresses this type. */
  readonly isCompressedHere: (contentType: string) => boolean
}

export function compileSettings(
  options: CacheOptions,
  effects: readonly Effects[] = [],
): CacheSettings {
  return {
    defaultTtlMs: effects.some((each) => each.needsExplicitFreshness)
      ? 0
      : (toMilliseconds(options.defaultTtl) ?? 0),
    statuses: options.statuses ?? null,
    isStoredType: options.types === undefined ? () => true : typeMatcher(options.types),
    isCompressedHere: (type) => effects.some(({ compresses }) => compresses?.(type)),
    methods: options.methods ?? ['GET', 'HEAD'],
    key: options.key ?? [],
    bodyBytesMax: options.bodyBytesMax ?? CACHED_BODY_BYTES_DEFAULT,
    defaultStaleMs: toMilliseconds(options.staleIfError) ?? 0,
    perCaller: options.perCaller ?? true,
  }
}
