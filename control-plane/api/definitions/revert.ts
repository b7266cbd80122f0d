import { isDeepStrictEqual } from 'node:util'
import type { CONFIG } from '#shared/api/config.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { withAccessFrom } from '#shared/definitions/consumers/consumer-access.ts'
import {
  toDefinitionInput,
  writerOf,
  isLeftAlone,
  type Definition,
} from '#shared/definitions/kinds.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { isRolloutKind, underRollout } from '../../base/running-rollout.ts'
import type { HistoryChange, Operation } from '../../ports.ts'
import type { ApiContext } from '../context.ts'
import { manyWritten, type WriteHandler } from '../write.ts'
import { seenBy, type Sees } from './shown.ts'
import { withoutManaged } from '#shared/definitions/managed.ts'
import { hasManager } from '#shared/definitions/managed-by.ts'
import { hasSameOwnership, teamOf } from '#shared/definitions/ownership.ts'
import { commonGroups } from '#shared/base/groups.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { findKeptCertificates } from '../../admission/rules/risks.ts'

/** What the reverted revisions did to one definition. `revision` is the last of them that changed it. */
type RevertedChange = HistoryChange & { readonly revision: number }

/**
 * `POST /v1/revert`: undoes the changes of some revisions, and leaves later ones alone. Refused with REVISION_CONFLICT if one of the
 * definitions has changed since.
 *
 * Like a rollback, it never restores access: revoked keys stay revoked, deleted Consumers stay deleted, and Secrets stay as they are.
 * Teams stay too, and no definition goes back to an earlier team, or is shared again.
 * It skips definitions that another program manages, and keeps a valid Certificate if the earlier one has expired.
 */
export const handleRevert: WriteHandler<typeof CONFIG.revert> = async ({ api, request }, body) => {
  // A new leader may not have applied them yet.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const given = [body.revisions ?? body.revision ?? []].flat()
  const revisions = new Set([...given, ...(await findPromotions(api, given, seenBy(api, request)))])
  const all = await combinedChanges(api, revisions, seenBy(api, request))
  const own = all.filter((change) => !isManaged(change))
  const managed = all.filter(isManaged).map(({ kind, name }) => definitionKey(kind, name))
  const replacements = own.flatMap(({ kind, name, before }) =>
    kind === 'Certificate'
      ? { before: api.plane.state.get(kind, name), after: before ?? undefined }
      : [],
  )
  const valid = await runInSlices(findKeptCertificates(replacements, api.clock.now()), api.clock)
  const undone = own.filter(({ kind, name }) => !valid.includes(definitionKey(kind, name)))
  const steps = undone.flatMap((change) => undoing(api, change).map((step) => ({ change, step })))
  const kept = [
    ...undone.filter(isKept).map(({ kind, name }) => definitionKey(kind, name)),
    ...valid,
  ]
  return {
    action: { type: 'operations', operations: steps.map(({ step }) => step), isRevert: true },
    message: body.message,
    reword: (error) =>
      reworded(
        error,
        steps.map(({ change }) => change),
      ),
    buildResponse(written) {
      const response = manyWritten(written)
      return {
        ...response,
        body: { ...response.body, kept, ...(managed.length > 0 && { managed }) },
      }
    },
  }
}

/** Whether two versions of a definition have the same content, as users wrote it. */
export function isSame(a: Definition, b: Definition): boolean {
  if (a.revision === b.revision && a.createdRevision === b.createdRevision) return true
  return (
    JSON.stringify(withoutManaged(a).spec) === JSON.stringify(withoutManaged(b).spec) &&
    JSON.stringify(a.labels ?? {}) === JSON.stringify(b.labels ?? {}) &&
    hasSameOwnership(a, b)
  )
}

/**
 * The id of a rollout is the revision that started it, but its change is written by a later one. Returns these later
 * revisions. Throws ROLLOUT_RUNNING.
 */
async function findPromotions(
  api: ApiContext,
  revisions: readonly number[],
  sees: Sees,
): Promise<number[]> {
  const promotions: number[] = []
  for (const revision of revisions) {
    for (const { before, after } of await readChanges(api, revision)) {
      if (after?.kind !== 'Rollout' || after.spec.state !== 'running' || !sees(after)) continue
      // A write that releases what a rollout needed is not a part of that rollout.
      if (before?.kind === 'Rollout' && !isDeepStrictEqual(before.spec.needs, after.spec.needs))
        continue
      // The latest revision of an old rollout deletes it.
      const records = await api.plane.state.readHistory({
        kind: 'Rollout',
        name: after.name,
        limit: 2,
      })
      const latest = records
        .flatMap(({ changes }) => changes.map((change) => change.after))
        .find((each) => each?.kind === 'Rollout' && each.name === after.name)
      if (latest?.kind !== 'Rollout') continue
      if (latest.spec.state === 'running')
        throw underRollout(after.name, `Revision ${revision} belongs to the running`)
      if (latest.spec.state === 'promoted') promotions.push(latest.revision)
    }
  }
  return promotions
}

/** Throws REVISION_CONFLICT if another revision changed a definition in between, because that change would be lost. */
async function combinedChanges(
  api: ApiContext,
  revisions: ReadonlySet<number>,
  sees: Sees,
): Promise<readonly RevertedChange[]> {
  const changes = new Map<string, RevertedChange>()
  for (const revision of [...revisions].toSorted((a, b) => a - b)) {
    const all = await readChanges(api, revision)
    const isOwn = all.some((change) => isSeen(change, sees))
    for (const change of all) {
      // The write may have halted the rollout of another team, which is not undone.
      if (isOwn && isRolloutKind(change.kind)) continue
      assertSeen(change, revision, sees)
      if (change.before === null && change.after === null) continue
      const key = definitionKey(change.kind, change.name)
      const earlier = changes.get(key)
      const isUndone = !isLeftAlone(change.kind)
      if (isUndone && earlier !== undefined && !isUnchanged(earlier.after, change.before))
        throw conflict(earlier, change.before?.revision ?? 0)
      changes.set(key, { ...change, before: (earlier ?? change).before, revision })
    }
  }
  return [...changes.values()]
}

async function readChanges(
  { plane }: ApiContext,
  revision: number,
): Promise<readonly HistoryChange[]> {
  if (revision <= plane.state.compactedRevision) {
    const [kept] = await plane.state.readHistory({ before: revision + 1, limit: 1 })
    if (kept?.revision === revision) return kept.changes
  }
  const range = { after: revision - 1, upTo: revision, limit: 1 }
  const [record] = revision > plane.state.revision ? [] : await plane.state.history(range)
  if (record !== undefined) return record.changes
  throw new RaftwayError('REVISION_NOT_FOUND', `There is no revision ${revision} to revert.`)
}

function isSeen({ before, after }: HistoryChange, sees: Sees): boolean {
  return [before, after].every((each) => each === null || sees(each))
}

/** Throws FORBIDDEN without a name. Later checks would reveal the names of other teams' definitions. */
function assertSeen(change: HistoryChange, revision: number, sees: Sees): void {
  if (isSeen(change, sees)) return
  const detail = `Revision ${revision} changed definitions that this token may not see.`
  throw new RaftwayError('FORBIDDEN', detail)
}

/** The guard passes only if the definition is as the change left it. That includes later changes that were reverted. */
function undoing({ plane }: ApiContext, change: HistoryChange): readonly Operation[] {
  const { kind, name, before, after } = change
  if (isLeftAlone(kind)) return []
  const current = plane.state.get(kind, name) ?? null
  const ifRevision = (isUnchanged(after, current) ? current : after)?.revision ?? 0
  if (before === null) return after === null ? [] : [{ op: 'delete', kind, name, ifRevision }]
  const definition = restored(before, after)
  if (definition === null || isUnchanged(definition, after)) return []
  // A deleted definition returns to its own team.
  const owned = toDefinitionInput({
    ...definition,
    ...(after === null && { team: teamOf(definition) }),
  })
  return [{ op: 'put', definition: owned, ifRevision }]
}

/** The earlier definition with the access of the later one. Null: it is not restored. */
function restored(before: Definition, after: Definition | null): Definition | null {
  if (before.kind === 'Secret' || (after !== null && teamOf(after) !== teamOf(before))) return null
  // Sharing can be undone, but it is never restored.
  const sharedWith =
    before.sharedWith && after?.sharedWith && commonGroups(before.sharedWith, after.sharedWith)
  if (before.kind !== 'Consumer') return { ...before, sharedWith }
  if (after?.kind !== 'Consumer') return null
  return { ...before, spec: withAccessFrom(before.spec, after.spec) }
}

function isManaged({ before, after }: HistoryChange): boolean {
  return hasManager(before) || hasManager(after)
}

/** Whether the change stays, at least in part. */
function isKept({ kind, before, after }: HistoryChange): boolean {
  if (isLeftAlone(kind)) return writerOf(kind) === null
  if (before === null) return false
  const result = restored(before, after)
  return (
    result === null ||
    !isDeepStrictEqual(result.spec, before.spec) ||
    !hasSameOwnership(result, before)
  )
}

function isUnchanged(a: Definition | null, b: Definition | null): boolean {
  return a === null || b === null ? a === b : isSame(a, b)
}

/** The caller has sent no operations, so errors must refer to the definitions. `changes` has one item per operation. */
function reworded(error: unknown, changes: readonly RevertedChange[]): unknown {
  if (!isRaftwayError(error)) return error
  const changeAt = (path: string) => changes[Number(OPERATION.exec(path)?.[1])]
  const first = changeAt(error.issues[0]?.path ?? '')
  if (first !== undefined && isRaftwayError(error, 'REVISION_CONFLICT', 'DEFINITION_NOT_FOUND'))
    return conflict(first, Number(error.extra['currentRevision']))
  const issues = error.issues.map(({ path, message }) => {
    const change = changeAt(path)
    return {
      path: change ? path.replace(OPERATION, definitionKey(change.kind, change.name)) : path,
      message,
    }
  })
  return new RaftwayError(error.code, error.message, { cause: error, issues, extra: error.extra })
}

const OPERATION = /^operations\.(\d+)/

/** `currentRevision` is that of the later change, or 0 if the definition was deleted. */
function conflict({ kind, name, revision }: RevertedChange, currentRevision: number): RaftwayError {
  const later =
    currentRevision === 0
      ? `was deleted since. \`raftway history ${kind} ${name}\` shows which revision to revert first`
      : `was changed again in revision ${currentRevision}. Revert that revision first, or edit the definition`
  const detail = `Revision ${revision} cannot be reverted: ${kind} "${name}" ${later}.`
  return new RaftwayError('REVISION_CONFLICT', detail, { extra: { currentRevision } })
}
