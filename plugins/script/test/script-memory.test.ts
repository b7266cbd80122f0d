// Goal: scripts that keep changing do not fill a gateway's memory. Method: compile many in one sandbox, and keep them all.
// @module-tag isolated
// @module-tag slow
import { expect, test } from 'vitest'
import { SCRIPT_IMAGES_MAX } from '../sandbox/bounds.ts'
import { Sandbox } from '../sandbox/sandbox.ts'

test('a small script allocates far less than a copy of the engine', async () => {
  const sandbox = await Sandbox.open()
  const before = process.memoryUsage().arrayBuffers
  const scripts = Array.from({ length: SCRIPT_IMAGES_MAX }, (_, at) =>
    sandbox.compile(`function requestHead(request) { request.headers.set('X-Version', '${at}') }`),
  )
  const bytes = process.memoryUsage().arrayBuffers - before
  expect(new Set(scripts.map(({ type }) => type))).toEqual(new Set(['compiled']))
  expect(bytes / scripts.length).toBeLessThan(128 * 1_024)
})
