import { ConfigHash } from '../../../shared/config-hash.ts'
import type { Definition } from '../../../shared/definitions/kinds.ts'
import { StoredDefinition } from '../../../shared/definitions/stored.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { Consumers } from '../../state-machine/consumers.ts'
import type { ConsumerImage, ImageContents } from '../consumer-image.ts'
import type { Disk } from '../disk.ts'
import { historyPart } from '../history/history-values.ts'
import { definitionRanges, definitionSuffix, historyPlaceOf, historyRange } from '../keys.ts'
import { recordPages } from '../record-pages.ts'

/** Changes that a start applies to an image. With more, loading all Consumers is faster. */
const IMAGE_CHANGES_MAX = 200_000

/** The state to read. */
type Source = {
  readonly disk: Disk
  readonly generation: number
  readonly mark: {
    readonly revision: number
    readonly hash: string
    readonly compactedRevision: number
  }
}

type Loaded = {
  /** All definitions except Consumers. */
  readonly definitions: readonly Definition[]
  readonly consumers: Consumers
}

/**
 * Reads all definitions of a state. Uses an image of the Consumers if it is recent enough. Rejects with STORAGE_CORRUPT
 * if a record is damaged, or if the definitions do not match the config hash.
 */
export async function loadDefinitions(
  source: Source,
  image: ConsumerImage | null,
): Promise<Loaded> {
  const contents = (await image?.read()) ?? null
  const fromImage = contents === null ? null : await loadWithImage(source, contents)
  return fromImage ?? loadAll(source)
}

async function loadAll({ disk, generation, mark }: Source): Promise<Loaded> {
  const sum = new ConfigHash()
  const consumers = new Consumers()
  const definitions = await readOthers(disk, generation, sum)
  const nameAt = definitionSuffix('Consumer', '').length
  for await (const page of recordPages(disk, definitionRanges(generation, 'Consumer').ofKind)) {
    for (const { suffix, payload } of page) {
      sum.add(payload)
      consumers.restore(suffix.toString('latin1', nameAt), payload)
    }
  }
  if (sum.toHex() === mark.hash) return { definitions, consumers }
  const detail = `the definitions in ${disk.path} do not sum up to the config hash of revision ${mark.revision}`
  throw new RaftwayError('STORAGE_CORRUPT', detail)
}

/**
 * Brings the image up to date by applying the history since then. Returns null, and ignores the image, if the history
 * is incomplete or too long, or if the hash does not match.
 */
async function loadWithImage(
  { disk, generation, mark }: Source,
  { revision, hash: sum, consumers }: ImageContents,
): Promise<Loaded | null> {
  if (revision > mark.revision || revision < mark.compactedRevision) return null
  let changes = 0
  for await (const page of recordPages(
    disk,
    historyRange(generation, revision + 1, mark.revision + 1),
  )) {
    for (const { suffix, payload } of page) {
      const part = historyPart(historyPlaceOf(suffix).at, payload.toString())
      changes += part.changes.length
      if (changes > IMAGE_CHANGES_MAX) return null
      for (const change of part.changes) {
        if (change.kind !== 'Consumer') continue
        const before = change.before && StoredDefinition.of(change.before)
        const after = change.after && StoredDefinition.of(change.after)
        if (before !== null) sum.removeDigest(before.digest)
        if (after !== null) sum.addDigest(after.digest)
        consumers.apply(consumers.prepare({ ...change, before, after }))
      }
    }
  }
  const definitions = await readOthers(disk, generation, sum)
  return sum.toHex() === mark.hash ? { definitions, consumers } : null
}

/** Reads all definitions except Consumers, and adds them to the hash. */
async function readOthers(
  disk: Disk,
  generation: number,
  sum: ConfigHash,
): Promise<readonly Definition[]> {
  const definitions: Definition[] = []
  const { before, after } = definitionRanges(generation, 'Consumer')
  for (const range of [before, after]) {
    for await (const page of recordPages(disk, range)) {
      for (const { payload } of page) {
        sum.add(payload)
        // The checksum proves that this program wrote it.
        definitions.push(JSON.parse(payload.toString()) as Definition)
      }
    }
  }
  return definitions
}
