// The rule does not know that failing rows print their input.
/* oxlint-disable vitest/valid-expect */
import { expect, test } from 'vitest'
import { checkServerOptions, needsTokens } from '#control-plane/options.ts'
import { SILENT } from '#shared/base/logger.ts'

type Given = {
  readonly api?: string
  readonly peer?: string
  readonly auth?: 'on' | 'off'
  readonly insecure?: boolean
  readonly join?: readonly string[]
  readonly expect?: number | null
}

function check({
  api = '127.0.0.1',
  peer = '127.0.0.1',
  auth,
  insecure = false,
  join = [],
  expect: founders = null,
}: Given): {
  readonly tokens: boolean | null
  readonly issues: readonly string[]
} {
  const checked = checkServerOptions({
    name: 'n1',
    dataDir: '/nowhere',
    api: { host: api, port: 7400 },
    peer: { host: peer, port: 7401 },
    join: [...join],
    expect: founders,
    advertiseApi: null,
    advertisePeer: null,
    ...(auth === undefined ? {} : { auth }),
    insecure,
    logger: SILENT,
  })
  if (!checked.ok) {
    const issues = checked.issues.map(({ path, message }) => `${path}: ${message}`)
    return { tokens: null, issues }
  }
  return { tokens: needsTokens(checked.options), issues: [] }
}

test('founding a cluster needs more than half of the join list, otherwise two clusters could form', () => {
  const join = ['a:1', 'b:1', 'c:1', 'd:1']
  expect(check({ join, expect: 2 }).issues.join()).toMatch(/^expect: must be more than half/)
  expect(check({ join: ['a:1', 'b:1'], expect: 1 }).issues).toHaveLength(1)
  expect(check({ join, expect: 3 }).issues).toEqual([])
  expect(check({ join: ['a:1'], expect: 1 }).issues).toEqual([])
  expect(check({ join: [...join, ...join], expect: 3 }).issues).toEqual([])
  expect(check({ join, expect: null }).issues).toEqual([])
})

test('requests need tokens, unless only this machine can reach the node or the operator disables them', () => {
  for (const [given, tokens] of [
    [{}, false],
    [{ api: 'localhost', peer: '::1' }, false],
    [{ api: '127.5.0.1' }, false],
    [{ auth: 'on' }, true],
    [{ auth: 'off' }, false],
    [{ api: '10.0.0.1' }, true],
    [{ peer: '10.0.0.1' }, true],
    [{ api: '10.0.0.1', insecure: true }, true],
    [{ api: '10.0.0.1', insecure: true, auth: 'off' }, false],
    [{ api: '127.0.0.1.example.com' }, true],
  ] as const) {
    const result = check(given)
    expect(result, JSON.stringify(given)).toEqual({ tokens, issues: [] })
  }
})

test('an open API on non-loopback addresses is refused without --insecure', () => {
  for (const given of [
    { api: '10.0.0.1', auth: 'off' },
    { peer: '10.0.0.1', auth: 'off' },
  ] as const) {
    const { issues } = check(given)
    expect(issues.join()).toMatch(/^auth: off makes anyone who can reach the node an admin/)
  }
})
