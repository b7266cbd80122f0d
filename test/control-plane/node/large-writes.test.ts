// Goal: no turn of the event loop handles much of a large write. Time is counted in work: each read of a definition's
// routes takes 0.1 ms.
import { expect, test } from 'vitest'
import type { Clock } from '#control-plane/base/clock.ts'
import { Applier } from '#control-plane/node/applier.ts'
import { Proposals } from '#control-plane/node/proposals.ts'
import type { WriteRequest } from '#control-plane/ports.ts'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { decodeCommand, encodeCommand } from '#control-plane/state-machine/command.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import { EMPTY_MARK } from '#control-plane/storage/state-records.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { del, put, request, write } from '../state-machine/samples.ts'

const COUNT = 1_000
/** A slice of 8 ms has 80 reads, and its last step may compile 64 routes. */
const READS_PER_TURN_MAX = 500

/** A clock that advances only by work. */
class WorkClock implements Clock {
  readonly now = () => 0
  readonly every = SYSTEM_CLOCK.every.bind(null)
  readonly after = SYSTEM_CLOCK.after.bind(null)
  turns = 0
  /** The most work between two turns. */
  workMax = 0
  onTurn = (): void => {}
  #work = 0
  #turnAt = 0

  work(): void {
    this.workMax = Math.max(this.workMax, ++this.#work - this.#turnAt)
  }

  monotonic(): number {
    return this.#work / 10
  }

  defer(action: () => void): void {
    setImmediate(() => {
      this.#turnAt = this.#work
      this.turns++
      this.onTurn()
      action()
    })
  }
}

/** APIs that count the reads of their routes as work. */
function apis(clock: WorkClock, version: string, count = COUNT): DefinitionInput[] {
  return Array.from({ length: count }, (_, at) => {
    const routes = [{ path: `/${version}/${at}` }]
    const spec = {
      get routes() {
        clock.work()
        return routes
      },
      upstream: { targets: [{ url: 'http://127.0.0.1:9' }] },
    }
    return { kind: 'Api', name: `api-${at}`, spec }
  })
}

/** A leader that commits and applies each proposal at once. */
function leaderOn(clock: Clock, state: ReplicatedState): Proposals {
  const proposals: Proposals = new Proposals({
    clock,
    makeId: () => `id-${state.revision}`,
    state,
    propose(payloads) {
      for (const payload of payloads) {
        const command = decodeCommand(payload)
        if (command.type === 'write') proposals.onApplied(command, state.apply(command, 9).result)
      }
      return true
    },
    isClosed: () => false,
    assertWritable: () => {},
    wake: () => queueMicrotask(() => proposals.flush()),
    gate: () => ({ admits: () => true, assertAdmitted: () => {}, markProposed: () => {} }),
    confirm: () => Promise.resolve(),
    whileBusy: (work) => work(),
  })
  return proposals
}

type Action = WriteRequest['action']

const ACTIONS: Record<string, (definitions: DefinitionInput[]) => Action> = {
  'a replacement': (definitions) => ({ type: 'replace', definitions }),
  'a transaction': (definitions) => ({
    type: 'operations',
    operations: definitions.map((each) => ({ ...put(each), ifChanged: true })),
  }),
  // The node has not compiled the applied definitions yet.
  'the first small write of a new leader': (definitions) => ({
    type: 'operations',
    operations: definitions.slice(0, 1).map((each) => put(each)),
  }),
}

test.each(Object.entries(ACTIONS))('%s is planned and encoded in slices', async (_, actionOf) => {
  const clock = new WorkClock()
  const state = new ReplicatedState()
  state.apply(write(apis(clock, 'old').map((each) => put(each))), 1)
  await new Promise<void>((resolve) => clock.defer(resolve))
  clock.workMax = 0
  const written = await leaderOn(clock, state).submit(request(actionOf(apis(clock, 'new'))), null)
  expect(written.revision).toBe(2)
  expect(state.get('Api', 'api-0')).toMatchObject({ spec: { routes: [{ path: '/new/0' }] } })
  expect(clock.workMax).toBeLessThan(READS_PER_TURN_MAX)
})

test('a write of another leader voids a large plan in every turn, also while it is encoded', async () => {
  let turn = 1
  for (; ; turn++) {
    const clock = new WorkClock()
    const state = new ReplicatedState()
    const proposals = leaderOn(clock, state)
    const definitions = apis(clock, 'new', 130)
    const foreign = write(apis(clock, 'new', 1).map((each) => put({ ...each, name: 'foreign' })))
    clock.onTurn = () => {
      if (clock.turns === turn) proposals.onApplied(foreign, state.apply(foreign, 1).result)
    }
    const action = { type: 'operations', operations: definitions.map((each) => put(each)) } as const
    const outcome = await proposals.submit(request(action), null).catch((error: unknown) => error)
    if (clock.turns < turn) break
    // Two APIs would have the same route.
    expect(outcome).toMatchObject({ code: 'INVALID_DEFINITION' })
  }
  expect(turn).toBeGreaterThan(5)
})

function applierOn(clock: Clock, onChange: () => void): Applier {
  const restored = { ...EMPTY_MARK, members: [], access: null, idempotency: [], definitions: [] }
  const ignored = { onWrite: () => {}, onMembership: () => {}, onUsage: () => {} }
  const hooks = { ...ignored, applyConfChange: () => EMPTY_MARK.confState, onChange }
  return new Applier(restored, hooks, { logger: SILENT, clock })
}

test('a follower applies a long run of small entries in several turns', async () => {
  const clock = new WorkClock()
  const entries = apis(new WorkClock(), 'new', 4 * COUNT).map((each, at) => {
    const data = encodeCommand({ ...write([put(each)]), key: `key-${at}` })
    return makeEntry({ term: 1, index: at + 1 }, 'normal', data)
  })
  const applier = applierOn(clock, () => clock.work())
  expect((await applier.apply(entries)).appliedIndex).toBe(4 * COUNT)
  expect(applier.state.revision).toBe(4 * COUNT)
  expect(clock.workMax).toBeLessThan(COUNT)
})

test('a follower decodes and applies a few large definitions in several turns', async () => {
  const work = new WorkClock()
  // Each step takes a whole slice.
  let nowMs = 0
  const clock = { ...SYSTEM_CLOCK, defer: work.defer.bind(work), monotonic: () => (nowMs += 10) }
  const labels = { padding: 'x'.repeat(100_000) }
  const operations = apis(work, 'new', 10).map((each) => put({ ...each, labels }))
  const data = encodeCommand(write([...operations, del('Api', 'api-0')]))
  const applier = applierOn(clock, () => {})
  await applier.apply([makeEntry({ term: 1, index: 1 }, 'normal', data)])
  expect(applier.state.count).toBe(9)
  // Each operation is decoded, run and hashed.
  expect(work.turns).toBeGreaterThanOrEqual(3 * operations.length)
})
