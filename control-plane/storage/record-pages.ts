import { RaftwayError } from '#shared/base/errors.ts'
import type { Disk } from './disk.ts'
import { keySuffix, type KeyRange } from './keys.ts'
import { isWhole, SEAL_BYTES } from './seal.ts'

/** A record of the state: its key within the generation, and its verified content. */
export type StoredRecord = { readonly suffix: Buffer; readonly payload: Buffer }

/**
 * Records of a state in the order of their keys. Returned in pages, because one promise per record would cost more than
 * the record. Throws STORAGE_CORRUPT at the first damaged one.
 */
export async function* recordPages(
  disk: Disk,
  range: KeyRange,
): AsyncGenerator<readonly StoredRecord[]> {
  for await (const page of ahead(disk.pages(range))) {
    yield page.map(([key, value]) => {
      const suffix = keySuffix(key)
      if (isWhole(suffix, value)) return { suffix, payload: value.subarray(SEAL_BYTES) }
      const what = `${suffix.toString('latin1')} in ${disk.path}`
      throw new RaftwayError('STORAGE_CORRUPT', `${what} is damaged: its checksum does not match`)
    })
  }
}

/** Reads the next page while the caller works on the current one. */
async function* ahead<Page>(pages: AsyncGenerator<Page, void>): AsyncGenerator<Page> {
  try {
    for (let next = readNext(pages); ;) {
      const { done, value } = await next
      if (done === true) return
      next = readNext(pages)
      yield value
    }
  } finally {
    await pages.return()
  }
}

function readNext<Page>(pages: AsyncGenerator<Page, void>): Promise<IteratorResult<Page, void>> {
  const next = pages.next()
  // The consumer gets the error when it reads this page. If it stops earlier, the error is ignored.
  next.catch(() => {})
  return next
}
