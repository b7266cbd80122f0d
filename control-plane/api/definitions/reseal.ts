import { CONFIG } from '#shared/api/config.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { managedFieldsOf, managerOf, type ManagedFields } from '#shared/definitions/managed.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { mayHoldSecrets, resealDefinition } from '../../access/seal-definition.ts'
import { writeCall } from '../write.ts'
import { placed, sealingFailed } from './sealing.ts'
import { sliced } from '#shared/process/slices.ts'
import type { Operation } from '../../ports.ts'

/** `POST /v1/reseal`: encrypts all secrets with the newest key, in one revision. */
export const RESEAL_CALL = writeCall(CONFIG.reseal, async ({ api }, { message }) => {
  const [newest] = api.sealKeys
  if (newest === undefined) {
    throw new RaftwayError('SEAL_KEY_MISSING', 'This node was started without --seal-key.')
  }
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const operations: Operation[] = []
  const managed = new Map<string, ManagedFields>()
  const issues: Issue[] = []
  let isKeyMissing = false
  for await (const definition of sliced(api.plane.state.view())) {
    const result = mayHoldSecrets(definition) ? resealDefinition(definition, api.sealKeys) : null
    if (result === null) continue
    if (result.ok) {
      // Must not overwrite concurrent changes. In that case the whole call is refused, and can be repeated.
      const ifRevision = definition.revision
      operations.push({ op: 'put', definition: result.definition, ifRevision })
      if (managerOf(definition) !== null)
        managed.set(
          definitionKey(definition.kind, definition.name),
          managedFieldsOf(result.definition),
        )
      continue
    }
    isKeyMissing ||= result.isKeyMissing
    issues.push(...placed(result, `${definition.kind}/${definition.name}`))
  }
  if (issues.length > 0) throw sealingFailed(issues, isKeyMissing)
  return {
    action: { type: 'operations', operations },
    managed,
    // Only admins may reseal, and some of these kinds have no other call that writes them.
    isAllowed: true,
    message: (message ?? '') || `secrets sealed with key ${newest.id}`,
    buildResponse(written) {
      const { revision, results, unchanged } = written
      const body = { revision, results, unchanged, keyId: newest.id }
      return { status: 200, revision, body }
    },
  }
})
