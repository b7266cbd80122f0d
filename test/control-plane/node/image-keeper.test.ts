import { beforeEach, expect, test } from 'vitest'
import { ImageKeeper } from '../../../control-plane/node/image-keeper.ts'
import type { Operation } from '../../../control-plane/ports.ts'
import { openStoreIn } from '../../../control-plane/storage/open-store.ts'
import { SYSTEM_CLOCK } from '../../../control-plane/system-clock.ts'
import { CONSUMERS_IN_IMAGE_MIN } from '../../../control-plane/limits.ts'
import { SILENT } from '../../../shared/logger.ts'
import { TestRoom } from '../rooms.ts'
import { put, write } from '../state-machine/samples.ts'
import { Applying, bootstrapped, temporaryDirectory } from '../storage/samples.ts'

let dir: string
let applying: Applying

beforeEach(async () => {
  dir = await temporaryDirectory()
  applying = new Applying(await bootstrapped(dir))
})

function consumers(count: number): Operation[] {
  return Array.from({ length: count }, (_, at) =>
    put({ kind: 'Consumer', name: `c${at}`, spec: { plans: ['gold'] } }),
  )
}

/**
 * Stops a node that has just started. Returns the revision of the image that its next start uses, or 0 without an
 * image.
 */
async function revisionAfterStop(): Promise<number | undefined> {
  const { store } = applying
  const options = { store, space: new TestRoom(), clock: SYSTEM_CLOCK, logger: SILENT }
  await new ImageKeeper({ ...options, applier: applying }).stop()
  await store.close()
  const next = await openStoreIn(dir, SILENT)
  await next.close()
  return next.image?.revision
}

test('a node that stops before its first image is due writes one', async () => {
  await applying.apply(write(consumers(CONSUMERS_IN_IMAGE_MIN)))
  expect(await revisionAfterStop()).toBe(1)
})

test('with few Consumers no image is written', async () => {
  await applying.apply(write(consumers(10)))
  expect(await revisionAfterStop()).toBe(0)
})

test('a database that does not reach the revision does not delay the stop', async () => {
  applying.state.apply(write(consumers(CONSUMERS_IN_IMAGE_MIN)), 2)
  expect(await revisionAfterStop()).toBe(0)
})
