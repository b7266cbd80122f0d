import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { QuotaUsage } from '#control-plane/ports.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import { UnusedCounts } from '#control-plane/state-machine/unused-counts.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { put, write } from './samples.ts'

const HOUR_MS = 3_600_000
const START_MS = 100 * HOUR_MS
const END_MS = START_MS + HOUR_MS

const calls = { name: 'calls', limit: 9, period: 'hour' } as const
const hash = 'a'.repeat(64)

const DEFINITIONS: readonly DefinitionInput[] = [
  {
    kind: 'Consumer',
    name: 'ada',
    spec: {
      quotas: [
        { ...calls, by: 'key' },
        { ...calls, name: 'own' },
      ],
      credentials: { keys: [{ name: 'main', hash }], certificates: [{ fingerprint: hash }] },
    },
  },
  { kind: 'Plan', name: 'gold', spec: { quotas: [{ ...calls, name: 'gold' }] } },
  {
    kind: 'Api',
    name: 'shop',
    spec: {
      upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
      routes: [{ path: '/a' }, { path: '/b', plugins: { 'test-quota': { quotas: [calls] } } }],
    },
  },
]

const HOURLY: QuotaUsage = { startMs: START_MS, endMs: END_MS, used: 1, previous: null }

function unusedAt(
  nowMs: number,
  names: readonly string[],
  { holder = 'ada', usage = HOURLY }: { holder?: string; usage?: QuotaUsage } = {},
): readonly string[] {
  const state = new ReplicatedState()
  state.apply(write(DEFINITIONS.map((definition) => put(definition))), 1)
  const quotas = Object.fromEntries(names.map((name) => [name, usage]))
  return new UnusedCounts(state, nowMs).of({ consumer: holder, quotas }).map(({ quota }) => quota)
}

test('a count is dropped when its key, quota or Consumer is gone and its period has ended', () => {
  const used = ['calls/main', `calls/${hash.slice(0, 16)}`, 'calls/', 'own', 'gold', 'calls@shop']
  const gone = ['calls/revoked', 'calls', 'own/main', 'renamed', 'gold/main', 'calls@gone']
  expect(unusedAt(END_MS - 1, [...used, ...gone])).toEqual([])
  expect(unusedAt(END_MS, [...used, ...gone])).toEqual(gone)
  expect(unusedAt(END_MS - 1, ['own'], { holder: 'bob' })).toEqual([])
  expect(unusedAt(END_MS, ['own'], { holder: 'bob' })).toEqual(['own'])
})

test('a shared count is dropped after a whole period without use', () => {
  const name = 'calls:org=acme'
  expect(unusedAt(END_MS + HOUR_MS - 1, [name], { holder: name })).toEqual([])
  expect(unusedAt(END_MS + HOUR_MS, [name], { holder: name })).toEqual([name])
})

test('non-expiring counts are reported once no caller can use them', () => {
  const endless = { ...HOURLY, startMs: 0, endMs: Number.MAX_SAFE_INTEGER }
  expect(unusedAt(END_MS, ['own', 'calls/revoked'], { usage: endless })).toEqual(['calls/revoked'])
  const name = 'calls:org=acme'
  expect(unusedAt(2 * END_MS, [name], { usage: endless, holder: name })).toEqual([])
})
