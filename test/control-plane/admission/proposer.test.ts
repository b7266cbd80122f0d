import { hash } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { Proposer } from '#control-plane/admission/proposer.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import type { Operation, WriteCommand, WriteRequest } from '#control-plane/ports.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { isRaftwayError, type RaftwayError } from '#shared/base/errors.ts'
import { OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import { api, del, put, request, upstream, write } from '../state-machine/samples.ts'
import { computeFingerprint } from '#control-plane/admission/fingerprint.ts'

let state: ReplicatedState
let proposer: Proposer
let index: number
let keys = 0

beforeEach(() => {
  state = new ReplicatedState()
  proposer = new Proposer(state)
  index = 0
})

function context(more: { key?: string; fingerprint?: string; at?: readonly Definition[] } = {}) {
  const { key = `k${++keys}`, fingerprint = 'f', at = null } = more
  return { atMs: 5, key, fingerprint, configAtRollback: at }
}

function ops(...operations: readonly Operation[]): WriteRequest {
  return request({ type: 'operations', operations })
}

/** Plans and proposes a request. */
function propose(asked: WriteRequest, more: Parameters<typeof context>[0] = {}): WriteCommand {
  const { command } = proposer.prepare(asked, context(more))
  if (command === null) throw new Error('nothing to propose')
  proposer.markProposed(command)
  return command
}

/** Commits a command: applies it to the state, then reports it to the proposer. */
function settle(command: WriteCommand) {
  const { result } = state.apply(command, ++index)
  proposer.settled(command)
  return result
}

function refused(asked: WriteRequest, more: Parameters<typeof context>[0] = {}): RaftwayError {
  try {
    proposer.prepare(asked, context(more))
  } catch (error) {
    if (isRaftwayError(error)) return error
    throw error
  }
  throw new Error('was not refused')
}

test('a plan contains the request and predicts the applied result', () => {
  const asked = { ...ops(put(api('a'))), author: 'bob', message: 'why', ifConfigRevision: 0 }
  const { command, predicted, unchanged } = proposer.prepare(asked, context({ key: 'k' }))
  expect(command).toMatchObject({
    key: 'k',
    fingerprint: 'f',
    atMs: 5,
    author: 'bob',
    message: 'why',
  })
  expect(unchanged).toBe(false)
  proposer.markProposed(command as WriteCommand)
  expect(settle(command as WriteCommand)).toMatchObject({ ok: true, ...predicted })
})

test('a plan that is not proposed has no effect', () => {
  proposer.prepare(ops(put(api('a'))), context())
  expect(proposer.revision).toBe(0)
  expect(refused(ops(del('Api', 'a'))).code).toBe('DEFINITION_NOT_FOUND')
})

test('plans see pending writes: their revisions, definitions and routes', () => {
  const first = propose(ops(put(upstream('u'))))
  const second = propose(ops(put(api('a', 'u'), 0)))
  expect(state.revision).toBe(0)
  expect(proposer.revision).toBe(2)
  expect(refused(ops(put(api('a'), 0)))).toMatchObject({
    code: 'REVISION_CONFLICT',
    extra: { currentRevision: 2 },
    issues: [{ path: 'operations.0' }],
  })
  const third = propose(ops(put(api('a', 'u', { v: '2' }), 2)))
  expect(refused(ops(del('Upstream', 'u'))).code).toBe('INVALID_DEFINITION')
  expect([first, second, third].map(settle)).toMatchObject([
    { revision: 1 },
    { revision: 2 },
    { revision: 3 },
  ])
  expect(proposer.inFlightCount).toBe(0)
})

test('a newer pending write stays in effect when an older one is applied', () => {
  const first = propose(ops(put(api('a'))))
  const second = propose(ops(del('Api', 'a')))
  settle(first)
  expect(state.get('Api', 'a')).toBeDefined()
  expect(refused(ops(del('Api', 'a'))).code).toBe('DEFINITION_NOT_FOUND')
  settle(second)
  expect(state.get('Api', 'a')).toBeUndefined()
})

test('every issue names its operation', () => {
  const error = refused(ops(put(api('good')), put(api('a', 'nope')), put(api('b', 'nope-either'))))
  expect(error.code).toBe('INVALID_DEFINITION')
  expect(error.issues.map(({ path }) => path)).toEqual([
    'operations.1.spec.upstream',
    'operations.2.spec.upstream',
  ])
  expect(proposer.revision).toBe(0)
})

test('issues of a replaced config name its definitions', () => {
  const asked = request({ type: 'replace', definitions: [api('a'), api('b', 'nope')] })
  expect(refused(asked).issues).toMatchObject([{ path: 'definitions.1.spec.upstream' }])
})

test('an issue of a definition outside the write names that definition', () => {
  settle(propose(ops(put(upstream('u')), put(api('a', 'u')))))
  expect(refused(ops(del('Upstream', 'u'))).issues).toMatchObject([{ path: 'Api/a.spec.upstream' }])
})

test('a definition that is written twice is refused, with both locations', () => {
  expect(refused(ops(put(api('a')), put(api('b')), del('Api', 'a')))).toMatchObject({
    code: 'INVALID_REQUEST',
    issues: [{ path: 'operations.2', message: expect.stringContaining('operations.0') }],
  })
  const twice = request({ type: 'replace', definitions: [api('a'), api('a')] })
  expect(refused(twice)).toMatchObject({
    code: 'INVALID_REQUEST',
    issues: [{ path: 'definitions.1' }],
  })
})

test('too many operations are refused', () => {
  const one = api('a')
  const many = Array.from({ length: OPERATIONS_PER_TRANSACTION_MAX + 1 }, (_, i) =>
    put({ ...one, name: `a${i}` }),
  )
  expect(refused(ops(...many)).code).toBe('INVALID_REQUEST')
})

test('the guard of the whole config sees pending writes', () => {
  propose(ops(put(api('a'))))
  expect(refused({ ...ops(put(api('b'))), ifConfigRevision: 0 })).toMatchObject({
    code: 'REVISION_CONFLICT',
    extra: { currentRevision: 1 },
  })
  expect(propose({ ...ops(put(api('b'))), ifConfigRevision: 1 }).ifConfigRevision).toBe(1)
})

test('replacing the config writes the differences and deletes the rest', () => {
  settle(propose(ops(put(upstream('u')), put(api('same', 'u')), put(api('gone')))))
  propose(ops(put(api('in-flight'))))
  const definitions = [upstream('u'), api('same', 'u'), api('new')]
  const { command } = proposer.prepare(request({ type: 'replace', definitions }), context())
  const named = command?.operations.map((each) => [
    each.op,
    each.op === 'put' ? each.definition.name : each.name,
  ])
  expect(named).toEqual([
    ['put', 'new'],
    ['delete', 'gone'],
    ['delete', 'in-flight'],
  ])
})

test('replacing the config with itself changes nothing, but still checks guards', () => {
  settle(propose(ops(put(upstream('u')), put(api('a', 'u', { x: 'y' })))))
  const same = request({ type: 'replace', definitions: [api('a', 'u', { x: 'y' }), upstream('u')] })
  expect(proposer.prepare(same, context())).toEqual({
    command: null,
    predicted: { revision: 1, results: [] },
    unchanged: true,
  })
  expect(refused({ ...same, ifConfigRevision: 7 }).code).toBe('REVISION_CONFLICT')
})

test('writing an identical definition creates a revision', () => {
  settle(propose(ops(put(api('a')))))
  expect(settle(propose(ops(put(api('a')))))).toMatchObject({
    revision: 2,
    results: [{ created: false }],
  })
})

test('a rollback restores, rewrites and deletes definitions', () => {
  settle(propose(ops(put(api('a')), put(api('b')), put(api('c')))))
  const then = state.list()
  settle(propose(ops(del('Api', 'a'), put(api('b', null, { v: '2' })), put(api('d')))))
  const rollback = propose(request({ type: 'rollback', revision: 1 }), { at: then })
  settle(rollback)
  expect(rollback.operations.map(({ op }) => op)).toEqual(['put', 'put', 'delete'])
  const content = (definitions: readonly Definition[]) =>
    definitions.map(({ name, labels, spec }) => ({ name, labels, spec }))
  expect(content(state.list())).toEqual(content(then))
  expect(state.get('Api', 'a')).toMatchObject({ revision: 3, createdRevision: 3 })
  expect(
    proposer.prepare(request({ type: 'rollback', revision: 1 }), context({ at: then })).unchanged,
  ).toBe(true)
})

test('a repeated key returns the first result once applied, and proposes nothing', () => {
  settle(propose(ops(put(api('a'), 0)), { key: 'mine' }))
  settle(propose(ops(put(api('b')))))
  expect(proposer.prepare(ops(put(api('a'), 0)), context({ key: 'mine' }))).toMatchObject({
    command: null,
    unchanged: false,
    predicted: { revision: 1, results: [{ name: 'a', created: true }] },
  })
  expect(refused(ops(), { key: 'mine', fingerprint: 'other' }).code).toBe('IDEMPOTENCY_KEY_REUSED')
})

test('a pending key is proposed again with the first prediction, and applied once', () => {
  const first = propose(ops(put(api('a'), 0)), { key: 'mine' })
  const { command: again, predicted } = proposer.prepare(
    ops(put(api('a'), 0)),
    context({ key: 'mine' }),
  )
  expect(predicted).toMatchObject({ revision: 1 })
  proposer.markProposed(again as WriteCommand)
  expect(proposer.revision).toBe(1)
  expect(refused(ops(), { key: 'mine', fingerprint: 'other' }).code).toBe('IDEMPOTENCY_KEY_REUSED')
  const next = propose(ops(put(api('b'))))
  expect(settle(first)).toMatchObject({ revision: 1, isRepeat: false })
  expect(settle(again as WriteCommand)).toMatchObject({ revision: 1, isRepeat: true })
  expect(settle(next)).toMatchObject({ ok: true, revision: 2 })
})

test('a write from another leader changes the next plan', () => {
  const mine = propose(ops(put(api('a'), 0)))
  const foreign = write([put(api('a', null, { from: 'elsewhere' }))])
  settle(foreign)
  expect(proposer.revision).toBe(1)
  expect(settle(mine)).toMatchObject({ ok: false, code: 'REVISION_CONFLICT' })
  expect(proposer.revision).toBe(1)
  expect(settle(propose(ops(put(api('a'), 1))))).toMatchObject({ ok: true, revision: 2 })
})

test('after a reset the proposer has no pending writes', () => {
  propose(ops(put(api('a'))))
  proposer.reset()
  expect([proposer.revision, proposer.inFlightCount]).toEqual([0, 0])
  expect(refused(ops(del('Api', 'a'))).code).toBe('DEFINITION_NOT_FOUND')
})

/** Runs one step of a plan, and checks that the plan is not finished. */
function oneStep(steps: Generator<undefined, unknown>): void {
  expect(steps.next().done).toBe(false)
}

function toEnd(steps: ReturnType<Proposer['prepareInSteps']>): ReturnType<Proposer['prepare']> {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

test('a plan in steps gives the same result, even if pending writes are applied meanwhile', () => {
  const earlier = propose(ops(put(api('a'))))
  const steps = proposer.prepareInSteps(ops(put(api('b')), put(api('c'))), context())
  oneStep(steps)
  settle(earlier)
  const { command, predicted } = toEnd(steps)
  expect(predicted.revision).toBe(2)
  if (command === null) throw new Error('nothing to propose')
  proposer.markProposed(command)
  expect(settle(command)).toMatchObject({ ok: true, revision: 2 })
  expect(state.table.routeCount).toBe(3)
})

test('a plan in steps starts again when an unexpected write was applied', () => {
  propose(ops(put(api('mine'))))
  const steps = proposer.prepareInSteps(ops(put(api('b')), del('Api', 'mine')), context())
  oneStep(steps)
  // The write of another leader is applied instead of the pending one.
  const foreign = { ...write([put(api('foreign'))]), key: 'foreign' }
  state.apply(foreign, ++index)
  proposer.reset()
  proposer.settled(foreign)
  expect(() => toEnd(steps)).toThrow('there is no Api "mine"')
})

test('the leader reuses the routing table of the plan, and followers compile it in steps', () => {
  const follower = new ReplicatedState()
  const command = propose(ops(put(api('a')), put(api('b')), put(api('c'))))
  settle(command)
  follower.apply(command, index)
  expect(state.compileSome(1)).toBe(0)
  expect(follower.compileSome(1)).toBe(2)
  expect(follower.compileSome(1)).toBe(1)
  // Reading the table compiles the rest.
  expect(follower.table.routeCount).toBe(3)
  expect(follower.compileSome(1)).toBe(0)
})

test('the state gets a planned table when its write is applied, not before', () => {
  const first = propose(ops(put(api('a'))))
  const second = propose(ops(put(api('b'))))
  settle(first)
  expect([state.table.routeCount, state.uncompiledCount]).toEqual([1, 0])
  settle(second)
  expect([state.uncompiledCount, state.table.routeCount]).toEqual([0, 2])
})

test('a refused write leaves no trace in the table of applied writes', () => {
  settle(propose(ops(put(api('a')), put(api('b')))))
  refused(ops(del('Api', 'a'), put(api('stray', 'missing'))))
  settle(propose(ops(put(api('c')))))
  expect([state.uncompiledCount, state.table.routeCount]).toEqual([0, 3])
})

test('after hundreds of pending writes, some refused, the table contains exactly the applied ones', () => {
  const commands = Array.from({ length: 300 }, (_, at) => {
    if (at % 50 === 7) refused(ops(put(api('stray', 'missing'))))
    return propose(ops(put(api(`a${at % 200}`, null, { at: String(at) }))))
  })
  const counts: number[] = []
  for (const [at, command] of commands.entries()) {
    settle(command)
    // Leadership may be lost at any of these points, so the table must not contain pending writes.
    if (at % 37 === 0) counts.push(state.table.routeCount)
  }
  expect(counts).toEqual([1, 38, 75, 112, 149, 186, 200, 200, 200])
  expect(state.table.routeCount).toBe(200)
})

test('a definition that changes again before it is compiled is compiled once', () => {
  const follower = new ReplicatedState()
  for (let at = 0; at < 5; at++) {
    follower.apply(write([put(api('a', null, { at: String(at) }))]), at + 1)
  }
  follower.apply(write([put(api('b'))]), 6)
  expect(follower.uncompiledCount).toBe(2)
  expect(follower.compileSome(1)).toBe(1)
  expect(follower.compileSome(1)).toBe(0)
  expect(follower.table.routeCount).toBe(2)
})

test('the fingerprint of a long request is the hash of its JSON too', () => {
  const definitions = Array.from({ length: 2_000 }, (_, at) => api(`a-${at}`))
  const operations = definitions.map((each) => put(each))
  for (const action of [
    { type: 'replace', definitions },
    { type: 'operations', operations },
  ] as const) {
    const asked = request(action, { message: 'why' })
    const text = JSON.stringify({ action, ifConfigRevision: null, message: 'why' })
    expect(computeFingerprint(asked)).toBe(hash('sha256', text, 'hex'))
  }
})

test('a replacement deletes applied and pending definitions in the order of their names', () => {
  settle(propose(ops(...['b', 'd', 'f', 'g'].map((name) => put(api(name))))))
  propose(
    ops(...['i', 'a', 'h', 'c'].map((name) => put(api(name))), put(api('d')), del('Api', 'f')),
  )
  const { operations } = propose(request({ type: 'replace', definitions: [] }))
  expect(operations).toEqual(['a', 'b', 'c', 'd', 'g', 'h', 'i'].map((name) => del('Api', name)))
})

test('the fingerprint of a write is the hash of its request as JSON', () => {
  const operations = [put(api('pets'), 3), del('Api', 'old')]
  const asked = request({ type: 'operations', operations }, { message: 'why' })
  const { action, ifConfigRevision, message } = asked
  const text = JSON.stringify({ action, ifConfigRevision, message })
  expect(computeFingerprint(asked)).toBe(hash('sha256', text, 'hex'))
})

test("a team's rollout holds its groups against other teams for one hour", () => {
  const spec = { role: 'editor' as const, hash: '0'.repeat(64), team: 'default' }
  settle(propose(ops(...['a', 'b'].map((name) => put({ kind: 'Token', name, spec })))))
  const rollOut = (name: string): WriteRequest => ({
    ...ops(put(api(name))),
    origin: { caller: `token:${name}`, role: 'editor', address: '' },
    rollout: { steps: [50], bakeMs: 0, expect: [], ifUnknown: 'wait' },
  })
  settle(propose(rollOut('a')))
  const after = (ms: number) => proposer.prepare(rollOut('b'), { ...context(), atMs: 5 + ms })
  expect(() => after(3_599_999)).toThrow('is under rollout 2')
  settle(after(3_600_000).command as WriteCommand)
  expect(state.list('Rollout')).toMatchObject([
    { spec: { state: 'halted' } },
    { spec: { state: 'running' } },
  ])
})
