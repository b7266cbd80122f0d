import { isDeepStrictEqual } from 'node:util'
import type { CONFIG, Regained } from '../../../shared/api/config.ts'
import {
  regainedCredentials,
  lostCredentials,
} from '../../../shared/definitions/consumers/consumer-access.ts'
import type { Definition } from '../../../shared/definitions/kinds.ts'
import { withOpenSecrets } from '../../access/seal-definition.ts'
import type { WriteResponse } from '../../ports.ts'
import type { Planner } from '../write.ts'
import type { ApiContext } from '../context.ts'
import { sliced } from '../../../shared/process/slices.ts'

/** The response lists at most this many withheld credentials. */
const WITHHELD_NAMED_MAX = 1_000

/** Credentials that a rollback makes valid again, and credentials of Consumers that it removes. */
type AccessChange = { readonly access: Regained[]; readonly shutOut: Regained[] }

/** A definition before and after a rollback; null if it does not exist. */
type Pair = { readonly before: Definition | null; readonly after: Definition | null }

/**
 * `POST /v1/rollback`. With `access: true`, the response lists credentials that are valid again in `access`, and
 * removed ones in `shutOut`. Without it, no credential changes, and `withheld` lists those that would be valid again.
 */
export const planRollback: Planner<typeof CONFIG.rollBack> = async (
  { api, query: { dryRun } },
  body,
) => {
  const { revision, message, ifConfigRevision } = body
  const hasAccess = body.access === true
  // Computed before the write: afterwards, no error may hide that the write succeeded.
  const expected = hasAccess && !dryRun ? null : await expectedBy(api, revision)
  return {
    action: { type: 'rollback', revision, ...(hasAccess ? { access: true } : {}) },
    message,
    ifConfigRevision,
    async answer(written) {
      const { revision: at, results, unchanged } = written
      const about = hasAccess
        ? (expected ?? (await changedBy(api, written)))
        : { withheld: expected?.access.slice(0, WITHHELD_NAMED_MAX) ?? [] }
      return { status: 200, revision: at, body: { revision: at, results, unchanged, ...about } }
    },
  }
}

/** The effect of a rollback on credentials, based on the latest state. */
async function expectedBy(api: ApiContext, revision: number): Promise<AccessChange> {
  const { plane, bounds } = api
  await plane.readBarrier(bounds.catchUpMs)
  const then = await plane.state.configAt(revision)
  const change: AccessChange = { access: [], shutOut: [] }
  const consumers = new Set<string>()
  for await (const after of sliced(then)) {
    if (after.kind === 'Consumer') consumers.add(after.name)
    add(api, change, { before: plane.state.get(after.kind, after.name) ?? null, after })
  }
  for await (const before of sliced(plane.state.view('Consumer'))) {
    if (!consumers.has(before.name)) add(api, change, { before, after: null })
  }
  return change
}

/**
 * The effect of a completed write on credentials. Read from the history, so that a repeated call gets the same
 * response. Null if the revision is no longer available.
 */
async function changedBy(
  api: ApiContext,
  { revision, results }: WriteResponse,
): Promise<AccessChange | { readonly access: null }> {
  const { state } = api.plane
  const change: AccessChange = { access: [], shutOut: [] }
  if (results.length === 0) return change
  if (revision <= state.compactedRevision) return { access: null }
  const [record] = await state.history({ after: revision - 1, upTo: revision, limit: 1 })
  if (record === undefined) return { access: null }
  for (const pair of record.changes) add(api, change, pair)
  return change
}

function add(api: ApiContext, { access, shutOut }: AccessChange, { before, after }: Pair): void {
  access.push(...regainedFrom(api, before, after))
  if (before?.kind !== 'Consumer' || before.revision === after?.revision) return
  const spec = after?.kind === 'Consumer' ? after.spec : null
  const names = lostCredentials(before.spec, spec, api.clock.now())
  shutOut.push(...names.map((name) => ({ consumer: before.name, ...name })))
}

function regainedFrom(
  { clock, sealKeys }: ApiContext,
  before: Definition | null,
  after: Definition | null,
): readonly Regained[] {
  if (after === null || before?.revision === after.revision) return []
  if (after.kind !== 'Consumer' && after.kind !== 'Secret') return []
  // The same secret looks different after sealing it again or moving it.
  const then = withOpenSecrets(after, sealKeys)
  const current = before === null ? null : withOpenSecrets(before, sealKeys)
  if (then.kind === 'Secret') {
    const value = current?.kind === 'Secret' ? current.spec.value : null
    return isDeepStrictEqual(value, then.spec.value) ? [] : [{ secret: then.name }]
  }
  const spec = current?.kind === 'Consumer' ? current.spec : null
  const names = regainedCredentials(spec, then.spec, clock.now())
  return names.map((name) => ({ consumer: then.name, ...name }))
}
