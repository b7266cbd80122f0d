import { expect, test } from 'vitest'
import {
  decideProgress,
  nextStep,
  replaceCanaries,
  type RolloutDefinition,
} from '#control-plane/fleet/rollouts/progress.ts'
import type { GatewayStatus } from '#control-plane/ports.ts'
import { rolloutSpecSchema, type RolloutSpec } from '#shared/definitions/rollout.ts'
import { sumTraffic } from '#shared/protocols/rollout-protocol.ts'

/** A rollout at its first step, with these canaries. */
function rollout(names: readonly string[], more: Partial<RolloutSpec> = {}): RolloutDefinition {
  const about = {
    state: 'running',
    reason: null,
    changes: [],
    author: '',
    message: null,
    startedAtMs: 0,
  }
  const scope = { groups: ['*'], gateways: 0, apis: null, isNew: false, needs: {} }
  const options = { steps: [50], step: 1, bakeMs: 1_000, ifUnknown: 'proceed' }
  const canaries = names.map((name) => ({ name, instance: name }))
  const spec = rolloutSpecSchema.parse({ ...about, ...scope, ...options, canaries, ...more })
  return { kind: 'Rollout', name: '1', revision: 1, createdRevision: 1, spec }
}

/** The first letter of its name is its group. */
function gateway(name: string, more: object = {}): GatewayStatus {
  const report = {
    revision: 0,
    hash: '',
    version: '',
    quarantined: [],
    status: 'serving',
    instance: name,
    ...more,
  }
  return { name, group: name.charAt(0), node: '', connected: true, lastReportMs: 0, report }
}

function stopped(name: string): GatewayStatus {
  return { ...gateway(name), connected: false, gone: 'stopped' }
}

function measured(name: string, isStable: boolean): GatewayStatus {
  const past = sumTraffic([])
  return gateway(name, {
    rollout: { id: '1', step: 1, fault: null, isStable, past, now: { ...past, ms: 1_000 } },
  })
}

test.each([
  [10, 'b'],
  [34, 'ab'],
  [50, 'aab'],
  [100, 'aaabbc'],
])('%i percent of the groups aaa, bb and c are %s, if b requires steps', (percent, groups) => {
  const fleet = ['a1', 'a2', 'a3', 'b1', 'b2', 'c1'].map((name) => gateway(name))
  const spec = nextStep(rollout([], { step: 0, steps: [percent], requiredIn: ['b'] }), fleet)
  expect(
    spec?.canaries
      .map(({ name }) => name.charAt(0))
      .toSorted()
      .join(''),
  ).toBe(groups)
})

test.each([
  [1, 1, 'replace'],
  [2, 5, 'replace'],
  [2, 4, 'halt'],
])('if %i of %i canaries stop, the decision is %s', (stops, length, type) => {
  const names = Array.from({ length }, (_, at) => `a${at}`)
  const fleet = names.map((name, at) => (at < stops ? stopped(name) : gateway(name)))
  expect(decideProgress(rollout(names), fleet).type).toBe(type)
})

test('a canary that reloads is replaced, and one that restarts halts the rollout', () => {
  const reloaded = [gateway('a', { instance: 'next', isReloaded: true })]
  expect(decideProgress(rollout(['a']), reloaded).type).toBe('replace')
  expect(replaceCanaries(rollout(['a']), reloaded).canaries).toEqual([
    { name: 'a', instance: 'next' },
  ])
  expect(decideProgress(rollout(['a']), [gateway('a', { instance: 'next' })]).type).toBe('halt')
})

test('a step waits until its canaries have measured the change, and the others have reported', () => {
  const decide = (...fleet: GatewayStatus[]) => decideProgress(rollout(['a1']), fleet).type
  expect(decide(measured('a1', true), measured('a2', true))).toBe('wait')
  expect(decide(measured('a1', false), gateway('a2'))).toBe('wait')
  expect(decide(measured('a1', false), measured('a2', true))).toBe('advance')
})

test('a required rollout passes in a group without gateways, but not if they are disconnected or its canary has stopped', () => {
  const required = rollout([], { step: 0, ifUnknown: 'wait', requiredIn: ['*'] })
  expect(decideProgress(required, [stopped('a')]).type).toBe('advance')
  expect(decideProgress(required, [{ ...gateway('a'), connected: false }]).type).toBe('wait')
  expect(decideProgress(rollout([], { stopped: ['a'] }), [stopped('a')]).type).toBe('absent')
})
