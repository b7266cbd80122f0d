// No schemas here, so that gateways can load this file.
import { VERSION } from './version.ts'

/**
 * The feature level that introduced each feature. A level includes all below it. A write that needs a feature waits until every member
 * has its level.
 *
 * A new command, kind or plugin gets a feature here, at the level of the release that introduces it. The meaning of a released level
 * never changes: `test/compatibility/` holds the formats and some files of each level.
 */
export const FEATURES = {
  /** Everything in 0.1.0. */
  base: 1,
} as const

export type Feature = keyof typeof FEATURES

/** The release of a node, as it announces it to others. */
export type Release = {
  readonly version: string
  /** The highest feature level that the node supports. */
  readonly featureLevel: number
  /** The kinds of the operator's extensions, sorted. Omitted: none. */
  readonly kinds?: readonly string[] | undefined
  /** The operator's plugins. Omitted: none. */
  readonly plugins?: readonly string[] | undefined
}

/** The release of this program. */
export const OWN_RELEASE: Release = {
  version: VERSION,
  featureLevel: Math.max(...Object.values(FEATURES)),
}

/** The level that every release supports. */
export const LEAST_LEVEL = FEATURES.base

/** The highest feature level that a node is known to support. */
export function knownFeatureLevel({ release }: { readonly release?: Release | undefined }): number {
  return release?.featureLevel ?? LEAST_LEVEL
}

/** Whether two announcements are equal. */
export function isSameRelease(a: Release | undefined, b: Release | undefined): boolean {
  return (
    a?.version === b?.version &&
    a?.featureLevel === b?.featureLevel &&
    a?.kinds?.join() === b?.kinds?.join() &&
    a?.plugins?.join() === b?.plugins?.join()
  )
}
