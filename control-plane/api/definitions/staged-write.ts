// What the client of an ordinary write learns about the rollouts that it starts, halts or meets.
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { findRolloutRule } from '../../admission/rollout-rule.ts'
import { isRolloutKind } from '../../base/running-rollout.ts'
import type { OperationResult, StateReader, WriteResponse } from '../../ports.ts'

/**
 * Replaces the Rollouts and StagedChanges in the results of a write by the changes that it has staged. `id` is the rollout that it has
 * started. They are read from the history, because a repeat may come after the rollout. Rejects with REVISION_COMPACTED.
 */
export async function withStagedResults(
  written: WriteResponse,
  state: Pick<StateReader, 'get' | 'history'>,
): Promise<WriteResponse & { readonly id?: string }> {
  const { revision } = written
  const own = written.results.filter(({ kind }) => !isRolloutKind(kind))
  const id = written.results.find(({ kind, created }) => kind === 'Rollout' && created)?.name
  if (id === undefined) return { ...written, results: own }
  const [record] = await state.history({ after: revision - 1, upTo: revision, limit: 1 })
  const staged = (record?.changes ?? []).flatMap(({ after }): OperationResult[] => {
    if (after?.kind !== 'StagedChange' || after.spec.op === 'leave') return []
    const { op } = after.spec
    const { kind, name } = after.spec.definition as DefinitionInput // It was validated when the rollout started.
    const created = op === 'put' && (state.get(kind, name)?.createdRevision ?? Infinity) > revision
    return [{ op, kind, name, revision, created }]
  })
  const byKey = new Map(
    [...staged, ...own].map((each) => [definitionKey(each.kind, each.name), each]),
  )
  return { ...written, id, results: [...byKey.values()] }
}

/** Adds `shouldWait` to ROLLOUT_RUNNING under the rollout rule, where writers take turns. */
export function withWaitingHint(error: unknown, state: Pick<StateReader, 'get'>): unknown {
  if (!isRaftwayError(error, 'ROLLOUT_RUNNING') || findRolloutRule(state) === undefined)
    return error
  return new RaftwayError(error.code, error.message, {
    extra: { ...error.extra, shouldWait: true },
  })
}
