import { RaftwayError } from '#shared/base/errors.ts'
import { LEAST_LEVEL, OWN_RELEASE, type Release } from '#shared/base/features.ts'
import type { Disk } from '../disk.ts'
import { getMeta, putMeta } from '../meta.ts'

const WRITTEN_BY = 'written-by'

/** The format of all keys and values. A format that this release would misread gets the next number. */
const STORE_FORMAT = 1

type Writer = { readonly version: string; readonly format: number }

/** The version that last opened this store for writing; null if none has. Rejects with STORAGE_CORRUPT. */
export async function readWriter(disk: Disk): Promise<Writer | null> {
  return (await getMeta(disk, WRITTEN_BY)) as Writer | null // The checksum proves that this program wrote it.
}

/** Throws VERSION_TOO_OLD if the store has the format of a later version. Call it before anything else is read. */
export async function assertReadable(disk: Disk, release: Release): Promise<void> {
  const writer = await readWriter(disk)
  if (writer === null || writer.format === STORE_FORMAT) return
  const detail =
    `${disk.path} was written by raftway ${writer.version} in format ${writer.format}, this is raftway ` +
    `${release.version}, which reads format ${STORE_FORMAT}: start the newer one, it continues from this data`
  throw new RaftwayError('VERSION_TOO_OLD', detail)
}

/** Throws VERSION_TOO_OLD if a state uses features that this program does not support. */
export function assertKnown(
  { featureLevel = LEAST_LEVEL }: { readonly featureLevel?: number | undefined },
  what: string,
  writer: Writer | null = null,
  release: Release = OWN_RELEASE,
): void {
  if (featureLevel <= release.featureLevel) return
  const by = writer === null ? '' : ` and was written by raftway ${writer.version}`
  const detail =
    `${what} uses feature level ${featureLevel}${by}, this is raftway ${release.version}, which supports level ` +
    `${release.featureLevel}: start a newer one, it continues from this data`
  throw new RaftwayError('VERSION_TOO_OLD', detail)
}

/** Records that this version writes to the store from now on. */
export async function noteWriter(disk: Disk, { version }: Release): Promise<void> {
  const known = await readWriter(disk)
  if (known?.version === version) return
  const writer: Writer = { version, format: STORE_FORMAT }
  await disk.write({ sync: true, batch: () => [putMeta(WRITTEN_BY, writer)] })
}
