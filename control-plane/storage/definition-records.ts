import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { kindSpecs, type Definition } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { Consumers } from '../state-machine/consumers.ts'
import type { Disk } from './disk.ts'
import { definitionSuffix, SECTION, sectionRange } from './keys.ts'
import { recordPages } from './record-pages.ts'

/**
 * Reads all definitions of a state. `definitions` contains all but the Consumers. Rejects with STORAGE_CORRUPT if a record is
 * damaged, or if the definitions do not match the config hash. Rejects with VERSION_TOO_OLD if a kind is unknown.
 */
export async function loadDefinitions(
  disk: Disk,
  generation: number,
  mark: { readonly revision: number; readonly hash: string },
): Promise<{ readonly definitions: readonly Definition[]; readonly consumers: Consumers }> {
  const sum = new ConfigHash()
  const consumers = new Consumers()
  const definitions: Definition[] = []
  const prefix = definitionSuffix('Consumer', '').toString('latin1')
  for await (const page of recordPages(disk, sectionRange(generation, SECTION.definitions))) {
    for (const { suffix, payload } of page) {
      sum.add(payload)
      const key = suffix.toString('latin1')
      if (key.startsWith(prefix)) consumers.restore(key.slice(prefix.length), payload)
      // The checksum proves that this program wrote it.
      else definitions.push(JSON.parse(payload.toString()) as Definition)
    }
  }
  const unknown = definitions.find(({ kind }) => !Object.hasOwn(kindSpecs(), kind))
  if (unknown !== undefined) {
    const detail = `${disk.path} contains ${unknown.kind}/${unknown.name}, but this build of raftway does not know that kind: start the one that wrote it, with the same --plugins`
    throw new RaftwayError('VERSION_TOO_OLD', detail)
  }
  if (sum.toHex() === mark.hash) return { definitions, consumers }
  const detail = `the definitions in ${disk.path} do not match the config hash of revision ${mark.revision}`
  throw new RaftwayError('STORAGE_CORRUPT', detail)
}
