// A caller may send a definition full of errors. Checking it must cost the size of the text, not errors times known
// names.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import { normalizedMs, processorMs } from '../../processor-time.ts'

/** Just within BODY_MEMBERS_MAX. A larger object is refused before the search begins. */
const COUNT = 32_000

/** An object with many unknown members, each similar to a known one. */
function unknownNames(): Record<string, unknown> {
  return Object.fromEntries(Array.from({ length: COUNT }, (_, at) => [`upstream${at}`, 1]))
}

function api(more: object): unknown {
  return { kind: 'Api', name: 'a', spec: { routes: [{ path: '/' }], upstream: 'u', ...more } }
}

test.each<[string, () => unknown]>([
  ['beside the four members', () => ({ ...(api({}) as object), ...unknownNames() })],
  ['in the spec', () => api(unknownNames())],
  ['in a route', () => api({ routes: [{ path: '/', ...unknownNames() }] })],
  ['in an inline upstream', () => api({ upstream: unknownNames() })],
  ['in the options of a plugin', () => api({ plugins: { 'test-key': unknownNames() } })],
  ['in what a route switches off', () => api({ routes: [{ path: '/', plugins: unknownNames() }] })],
  ['among the labels', () => ({ ...(api({}) as object), labels: unknownNames() })],
  [
    'in lists of lists',
    () =>
      api({
        routes: Array.from({ length: 1_000 }, () => ({ path: '/', methods: Array(16).fill('x') })),
      }),
  ],
])('the search for errors %s stops when there are enough', async (_, make) => {
  const input = make()
  let issues = 0
  const ms = await processorMs(() => {
    const parsed = parseDefinition(input)
    issues = parsed.ok ? 0 : parsed.issues.length
  })
  expect(issues).toBe(ISSUES_MAX)
  // Without the limit it takes seconds.
  expect(normalizedMs(ms)).toBeLessThan(500)
})
