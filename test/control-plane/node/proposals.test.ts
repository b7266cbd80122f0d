import { expect, test } from 'vitest'
import { Proposals } from '#control-plane/node/proposals.ts'
import type { WriteRequest } from '#control-plane/ports.ts'
import { decodeCommand } from '#control-plane/state-machine/command.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { putApi } from './cluster.ts'

type Asked = {
  readonly revision: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** Proposals of a leader with an empty state. The test decides when reads are confirmed and entries applied. */
function setUp(): {
  readonly proposals: Proposals
  readonly state: ReplicatedState
  readonly asked: Asked[]
  readonly apply: () => void
  /** The reason why this node cannot accept writes; null if it can. */
  readonly leadership: { refusal: RaftwayError | null }
} {
  const leadership: { refusal: RaftwayError | null } = { refusal: null }
  const state = new ReplicatedState()
  const asked: Asked[] = []
  const payloads: Uint8Array[] = []
  let ids = 0
  const proposals = new Proposals({
    clock: SYSTEM_CLOCK,
    makeId: () => `id-${ids++}`,
    state,
    propose: (batch) => payloads.push(...batch) > 0,
    isClosed: () => false,
    assertWritable() {
      if (leadership.refusal !== null) throw leadership.refusal
    },
    wake: () => {},
    whileBusy: (work) => work(),
    gate: () => ({
      assertAdmitted: () => {},
      markProposed: () => {},
    }),
    confirm: (revision) =>
      new Promise((resolve, reject) => {
        asked.push({ revision, resolve, reject })
      }),
  })
  let index = 1
  const apply = () => {
    proposals.flush()
    for (const payload of payloads.splice(0)) {
      const command = decodeCommand(payload)
      if (command.type === 'write') {
        proposals.onApplied(command, state.apply(command, index++).result)
      }
    }
  }
  return { proposals, state, asked, apply, leadership }
}

function guarded(name: string, ifRevision: number): WriteRequest {
  const request = putApi(name)
  if (request.action.type !== 'operations') throw new Error('a put is an operation')
  const operations = request.action.operations.map((operation) => ({ ...operation, ifRevision }))
  return { ...request, action: { type: 'operations', operations } }
}

async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  let settled = false
  const settle = () => {
    settled = true
  }
  promise.then(settle, settle)
  for (let i = 0; i < 10; i++) await Promise.resolve()
  return settled
}

test('a guard that fails against a pending write is refused once that write is committed', async () => {
  const { proposals, asked, apply } = setUp()
  const first = proposals.submit(putApi('a'), null)
  const second = proposals.submit(guarded('a', 0), null)
  expect(await isSettled(second)).toBe(false)
  expect(asked.map(({ revision }) => revision)).toEqual([1])
  apply()
  asked[0]!.resolve()
  await expect(second).rejects.toMatchObject({
    code: 'REVISION_CONFLICT',
    extra: { currentRevision: 1 },
  })
  expect((await first).revision).toBe(1)
})

test('a deposed leader does not refuse a guard, because the next leader decides', async () => {
  const { proposals, asked } = setUp()
  const lost = proposals.submit(putApi('a'), null)
  const refused = proposals.submit(guarded('a', 0), null)
  expect(await isSettled(refused)).toBe(false)
  proposals.abandon(new RaftwayError('WRITE_UNCERTAIN', 'deposed'))
  // The new leader confirmed this read index. That proves nothing about the state of the deposed one.
  asked[0]!.resolve()
  await expect(refused).rejects.toMatchObject({ code: 'NO_LEADER' })
  await expect(lost).rejects.toMatchObject({ code: 'WRITE_UNCERTAIN' })
})

test('`unchanged` is reported only once it is certain', async () => {
  const { proposals, state, asked, apply } = setUp()
  const definitions = guarded('a', 0).action
  if (definitions.type !== 'operations') throw new Error('a put is an operation')
  const wanted = definitions.operations.flatMap((each) =>
    each.op === 'put' ? [each.definition] : [],
  )
  const replace: WriteRequest = { ...putApi('a'), action: { type: 'replace', definitions: wanted } }
  const first = proposals.submit(replace, null)
  const applied = (): number => {
    apply()
    return state.revision
  }
  await expect.poll(applied).toBe(1)
  expect((await first).revision).toBe(1)
  const again = proposals.submit(replace, null)
  await expect.poll(() => asked).toHaveLength(1)
  expect(await isSettled(again)).toBe(false)
  asked[0]!.resolve()
  expect(await again).toMatchObject({ revision: 1, unchanged: true })
})

test('a write that waited during a change of leadership is not planned on the old state', async () => {
  const { proposals, state, leadership, apply } = setUp()
  const many = Array.from({ length: 500 }, (_, at) => putApi(`many-${at}`).action)
  const operations = many.flatMap((each) => (each.type === 'operations' ? each.operations : []))
  const large = proposals.submit(
    { ...putApi('a'), action: { type: 'operations', operations } },
    null,
  )
  const behind = proposals.submit(putApi('a'), null)
  proposals.abandon(new RaftwayError('WRITE_UNCERTAIN', 'deposed'))
  leadership.refusal = new RaftwayError('NO_LEADER', 'what others wrote is not applied yet')
  await expect(large).rejects.toMatchObject({ code: 'NO_LEADER' })
  await expect(behind).rejects.toMatchObject({ code: 'NO_LEADER' })
  apply()
  expect(state.revision).toBe(0)
})

function writeOf(caller: string, name: string): WriteRequest {
  return { ...putApi(name), key: 'k', origin: { caller, role: 'editor', address: '' } }
}

test('the same key of another caller is another write, and a repeat of the same caller is not', async () => {
  const { proposals, state, asked, apply } = setUp()
  const inFlight = [
    proposals.submit(writeOf('token:a', 'a'), null),
    proposals.submit(writeOf('token:b', 'b'), null),
    proposals.submit(writeOf('token:a', 'a'), null),
  ]
  apply()
  const answers = await Promise.all(inFlight)
  expect(answers.map(({ revision }) => revision)).toEqual([1, 2, 1])
  const repeat = await proposals.submit(writeOf('token:b', 'b'), null)
  expect(repeat).toEqual(answers[1])
  expect(state.revision).toBe(2)
  const reused = proposals.submit(writeOf('token:b', 'c'), null)
  asked[0]!.resolve()
  await expect(reused).rejects.toMatchObject({
    code: 'IDEMPOTENCY_KEY_REUSED',
    message: 'idempotency key "k" was used for another write',
  })
})
