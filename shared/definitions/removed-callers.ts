import type { Issue } from '../base/errors.ts'
import { shareGroup } from '../base/groups.ts'
import { mapInSteps } from '../base/steps.ts'
import type { DefinitionInput } from './kinds.ts'

/** The versions of a definition before and after a write. */
export type Versions = {
  readonly before: DefinitionInput | undefined
  readonly after: DefinitionInput | undefined
}

const REMEDY =
  'so anyone could call this API on the public ports: keep it, or confirm that with `public: true`'

/**
 * Reports the APIs that lose `callers` without `public: true`. Their gateways would serve them to anyone on their public ports. A new API
 * counts as renamed if it has a group and a path of one that the write deletes. Yields after each change.
 */
export function* findRemovedCallers(
  changes: readonly Versions[],
): Generator<undefined, readonly (Issue & { readonly kind: 'Api'; readonly name: string })[]> {
  const paths = yield* mapInSteps(changes, ({ before, after }) =>
    after === undefined && before?.kind === 'Api' && before.spec.callers !== undefined
      ? [...new Set(before.spec.routes.map(({ path }) => path))].map((path) => ({ path, before }))
      : [],
  )
  const deleted = Map.groupBy(paths.flat(), ({ path }) => path)
  const issues = yield* mapInSteps(changes, ({ before, after }) => {
    if (after?.kind !== 'Api') return []
    const { callers, groups, internal, routes } = after.spec
    if (callers !== undefined || after.spec.public === true) return []
    const subject = { kind: 'Api', name: after.name, path: 'spec.callers' } as const
    if (before?.kind === 'Api') {
      if (before.spec.callers === undefined) return []
      const message =
        internal === true
          ? 'cannot be replaced by `internal`: keep it, or delete the API and create it again'
          : `was removed, ${REMEDY}`
      return { ...subject, message }
    }
    if (internal === true) return []
    const old = [...new Set(routes.map(({ path }) => path))]
      .values()
      .flatMap((path) => deleted.get(path) ?? [])
      .find((each) => shareGroup(each.before.spec.groups, groups))
    if (old === undefined) return []
    return {
      ...subject,
      message: `was in the API "${old.before.name}" that this one replaces, ${REMEDY}`,
    }
  })
  return issues.flat()
}
