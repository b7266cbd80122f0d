// A leader with pending writes. Requests are planned, proposed and applied later, in order and interleaved at random.
// Keys repeat, whole configs are replaced, and some plans are dropped. The prediction of a plan must equal the applied
// result, no planned write may be refused, and the routing table must match the applied state.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeCommand, encodeCommand } from '#control-plane/state-machine/command.ts'
import { Proposer } from '#control-plane/admission/proposer.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import type { WriteCommand, WriteRequest } from '#control-plane/ports.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { compileTable } from '#shared/routing/table.ts'
import { printTable } from '../../shared/routing/print-table.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { definitions, operations } from '../state-machine/random-commands.ts'
import { request } from '../state-machine/samples.ts'

type Step =
  | {
      readonly type: 'write'
      readonly request: WriteRequest
      readonly key: string
      /** Planned but not proposed, like a dry run. */
      readonly isDry: boolean
      readonly isInSteps: boolean
    }
  | { readonly type: 'apply' }

const action: fc.Arbitrary<WriteRequest['action']> = fc.oneof(
  { weight: 6, arbitrary: fc.array(operations, { minLength: 1, maxLength: 3 }).map(asOperations) },
  { weight: 1, arbitrary: fc.array(definitions, { maxLength: 5 }).map(asReplace) },
)

const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    fc
      .tuple(action, fc.nat({ max: 30 }), fc.nat({ max: 5 }), fc.nat({ max: 5 }))
      .map(([asked, key, dry, inSteps]): Step => {
        const how = { isDry: dry === 0, isInSteps: inSteps === 0 }
        return { type: 'write', request: request(asked), key: `k${key}`, ...how }
      }),
    fc.constant<Step>({ type: 'apply' }),
  ),
  { minLength: 15, maxLength: 40 },
)

function asOperations(list: Extract<WriteRequest['action'], { type: 'operations' }>['operations']) {
  return { type: 'operations', operations: list } as const
}

function asReplace(list: readonly DefinitionInput[]) {
  const unique = new Map(list.map((each) => [definitionKey(each.kind, each.name), each]))
  return { type: 'replace', definitions: [...unique.values()] } as const
}

test('the predicted result of a plan equals the applied one', () => {
  let planned = 0
  let refused = 0
  fc.assert(
    fc.property(steps, (list) => {
      const state = new ReplicatedState()
      const follower = new ReplicatedState()
      const proposer = new Proposer(state)
      const inFlight: { command: WriteCommand; predicted: object }[] = []
      let index = 0
      const applyNext = () => {
        const next = inFlight.shift()
        if (next === undefined) return
        const { result } = state.apply(next.command, ++index)
        proposer.settled(next.command)
        expect(result).toMatchObject({ ok: true, ...next.predicted })
        // A follower computes the write from the log, and gets the same result.
        const logged = decodeCommand(encodeCommand(next.command)) as WriteCommand
        expect(follower.apply(logged, index).result).toEqual(result)
        expect([follower.hash, follower.list()]).toEqual([state.hash, state.list()])
        const compiled = compileTable(state.list())
        if (!compiled.ok) throw new Error('what was applied does not compile')
        expect(printTable(state.table)).toBe(printTable(compiled.table))
      }
      for (const step of list) {
        if (step.type === 'apply') {
          applyNext()
          continue
        }
        try {
          const context = { atMs: 1, key: step.key, fingerprint: 'f', configAtRollback: null }
          const { command, predicted } = step.isInSteps
            ? runToEnd(proposer.prepareInSteps(step.request, context))
            : proposer.prepare(step.request, context)
          planned++
          if (command === null || step.isDry) continue
          proposer.markProposed(command)
          inFlight.push({ command, predicted })
        } catch (error) {
          if (!isRaftwayError(error)) throw error
          refused++
        }
      }
      while (inFlight.length > 0) applyNext()
      expect(proposer.revision).toBe(state.revision)
    }),
    { numRuns: 150 },
  )
  // Both must happen often, otherwise the test shows nothing.
  expect(Math.min(planned, refused)).toBeGreaterThan(400)
})
