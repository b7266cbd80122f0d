import {
  credentialTerms,
  type CredentialTerm,
} from '../../../shared/definitions/consumers/consumer-access.ts'
import type { DefinitionInput } from '../../../shared/definitions/kinds.ts'
import type { Issue } from '../../../shared/errors.ts'
import { sliced } from '../../../shared/process/slices.ts'
import { withOpenSecrets } from '../../access/seal-definition.ts'
import type { AskedOperation } from '../../ports.ts'
import type { ApiContext } from '../context.ts'
import type { Sees } from './shown.ts'

/** Revisions in one read of the history. */
const PAGE_REVISIONS = 100

const REMEDY = 'omit it, or use --access to restore it'
const REVOKED = `was revoked or rotated in the cluster: ${REMEDY}`
const UNKNOWN = `may have been revoked in a revision that is no longer in the history: ${REMEDY}`

/** A credential that a write would add to a Consumer, or whose life it would extend. */
type Addition = {
  readonly path: string
  readonly secret: string
  /** When it stops working without the write, in milliseconds since 1970. Never in the past. */
  readonly currentEndMs: number
}

type Changed = { readonly createdRevision: number; readonly additions: readonly Addition[] }

/**
 * Finds credentials in a transaction that an existing Consumer once had, and that were revoked, disabled or rotated since. New
 * credentials are distinguished from revoked ones by the history. If it no longer covers the whole life of the Consumer, each added
 * credential is an issue. Call it on the leader.
 */
export async function findRevoked(
  api: ApiContext,
  operations: readonly AskedOperation[],
  sees: Sees,
): Promise<readonly Issue[]> {
  const changed = await changedConsumers(api, operations, sees)
  const { state } = api.plane
  const issues = new Map<string, string>()
  let after = state.revision
  for (const { createdRevision, additions } of changed.values()) {
    if (createdRevision >= state.compactedRevision) after = Math.min(after, createdRevision)
    else for (const { path } of additions) issues.set(path, UNKNOWN)
  }
  for (const upTo = state.revision; after < upTo; after += PAGE_REVISIONS) {
    const records = await state.history({ after, upTo, limit: PAGE_REVISIONS })
    for (const { before } of records.flatMap(({ changes }) => changes)) {
      if (before?.kind !== 'Consumer') continue
      const additions = changed.get(before.name)?.additions ?? []
      const earlier = additions.length === 0 ? [] : termsOf(api, before)
      for (const { path, secret, currentEndMs } of additions) {
        if (earlier.some((each) => each.secret === secret && each.endMs > currentEndMs))
          issues.set(path, REVOKED)
      }
    }
  }
  return [...issues].map(([path, message]) => ({ path, message }))
}

async function changedConsumers(
  api: ApiContext,
  operations: readonly AskedOperation[],
  sees: Sees,
): Promise<ReadonlyMap<string, Changed>> {
  const { plane, bounds, clock } = api
  const changed = new Map<string, Changed>()
  let caughtUp: Promise<unknown> | null = null
  for await (const [at, operation] of sliced(operations.entries())) {
    if (operation.op !== 'put' || operation.definition.kind !== 'Consumer') continue
    const { name, spec } = operation.definition
    if (spec.credentials === undefined) continue
    // A new leader may not have applied the revocation yet.
    await (caughtUp ??= plane.readBarrier(bounds.catchUpMs))
    const current = plane.state.get('Consumer', name)
    // A write to another team's Consumer is rejected later, and this check must not leak anything about it.
    if (current?.kind !== 'Consumer' || !sees(current)) continue
    const ends = new Map(termsOf(api, current).map(({ secret, endMs }) => [secret, endMs]))
    const additions = termsOf(api, operation.definition).flatMap(({ path, secret, endMs }) => {
      const currentEndMs = Math.max(clock.now(), ends.get(secret) ?? 0)
      return endMs > currentEndMs
        ? [{ path: `operations.${at}.${path}`, secret, currentEndMs }]
        : []
    })
    if (additions.length > 0)
      changed.set(name, { createdRevision: current.createdRevision, additions })
  }
  return changed
}

function termsOf(
  { sealKeys }: ApiContext,
  consumer: DefinitionInput & { readonly kind: 'Consumer' },
): readonly CredentialTerm[] {
  return credentialTerms(withOpenSecrets(consumer, sealKeys).spec)
}
