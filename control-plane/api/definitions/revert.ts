import type { CONFIG } from '../../../shared/api/config.ts'
import { definitionKey } from '../../../shared/changes.ts'
import { withAccessOf } from '../../../shared/definitions/consumers/consumer-access.ts'
import {
  inputOf,
  isLeftAlone,
  type Definition,
  type DefinitionInput,
} from '../../../shared/definitions/kinds.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import type { ApiContext } from '../context.ts'
import { type Planner, manyWritten } from '../write.ts'
import { seenBy, type Sees } from './shown.ts'
import type { HistoryChange, Operation } from '../../ports.ts'

/**
 * `POST /v1/revert`: undoes the changes of some revisions, and leaves later ones alone. Refused with REVISION_CONFLICT if one of the
 * definitions has changed since.
 *
 * Like a rollback, it never restores access: revoked keys stay revoked, and deleted Consumers stay deleted.
 */
export const planRevert: Planner<typeof CONFIG.revert> = async ({ api, request }, body) => {
  const revisions = body.revisions.toSorted((a, b) => a - b)
  // A new leader may not have applied them yet.
  await api.plane.readBarrier(api.bounds.catchUpMs)
  const changes = new Map<string, HistoryChange>()
  const sees = seenBy(api, request)
  for (const revision of revisions) {
    for (const change of await changesOf(api, revision)) {
      assertSeen(change, revision, sees)
      const key = definitionKey(change.kind, change.name)
      const { before } = changes.get(key) ?? change
      changes.set(key, { ...change, before })
    }
  }
  const operations = [...changes.values()].flatMap((change) => undoing(change))
  const action = { type: 'operations', operations } as const
  return { action, message: body.message, answer: manyWritten }
}

async function changesOf(
  { plane }: ApiContext,
  revision: number,
): Promise<readonly HistoryChange[]> {
  const range = { after: revision - 1, upTo: revision, limit: 1 }
  const [record] = revision > plane.state.revision ? [] : await plane.state.history(range)
  if (record !== undefined) return record.changes
  throw new RaftwayError('REVISION_NOT_FOUND', `There is no revision ${revision} to revert.`)
}

/** Throws FORBIDDEN without a name. Later checks would reveal the names of other teams' definitions. */
function assertSeen({ before, after }: HistoryChange, revision: number, sees: Sees): void {
  if ([before, after].every((each) => each === null || sees(each))) return
  const detail = `Revision ${revision} changed definitions that this token may not see.`
  throw new RaftwayError('FORBIDDEN', detail)
}

/** The guard passes only if the definition has not been modified since the change. */
function undoing({ kind, name, before, after }: HistoryChange): readonly Operation[] {
  if (isLeftAlone(kind)) return []
  const ifRevision = after?.revision ?? 0
  if (before !== null) {
    const definition = restored(before, after)
    return definition === null ? [] : [{ op: 'put', definition, ifRevision }]
  }
  return after === null ? [] : [{ op: 'delete', kind, name, ifRevision }]
}

function restored(before: Definition, after: Definition | null): DefinitionInput | null {
  if (before.kind !== 'Consumer') return inputOf(before)
  if (after?.kind !== 'Consumer') return null
  return inputOf({ ...before, spec: withAccessOf(before.spec, after.spec) })
}
