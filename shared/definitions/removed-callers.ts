import type { Issue } from '../base/errors.ts'
import type { DefinitionInput } from './kinds.ts'

/** Reports an API that loses `callers` without `public: true`. Its gateways would serve it to anyone on their public ports. */
export function findRemovedCallers(
  before: DefinitionInput | undefined,
  after: DefinitionInput | undefined,
): readonly (Issue & { readonly kind: 'Api'; readonly name: string })[] {
  if (before?.kind !== 'Api' || after?.kind !== 'Api' || before.spec.callers === undefined)
    return []
  if (after.spec.callers !== undefined || after.spec.public === true) return []
  const message =
    after.spec.internal === true
      ? 'cannot be replaced by `internal`: keep it, or delete the API and create it again'
      : 'was removed, so anyone could call this API on the public ports: keep it, or confirm that with `public: true`'
  return [{ kind: 'Api', name: after.name, path: 'spec.callers', message }]
}
