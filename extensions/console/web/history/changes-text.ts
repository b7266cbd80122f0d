import { kindSpecs, parseKind } from '#shared/definitions/kinds.ts'

/** A change in a revision or a rollout. */
export type ListedChange = Readonly<Record<'op' | 'kind' | 'name', string>> & {
  readonly effect?: string | undefined
}

/** The name of a kind on screen. */
export function kindTitle(kind: string): string {
  return kind === 'Api' ? 'API' : kind
}

/** Omits the definitions that Raftway writes for itself, such as the steps of a rollout, unless there are no others. */
export function mainChanges<T extends ListedChange>(changes: readonly T[]): readonly T[] {
  const written = changes.filter(
    ({ kind }) => !('writtenBy' in kindSpecs()[parseKind(kind) ?? 'Api']),
  )
  if (written.length > 0) return written
  const steps = changes.filter(({ kind }) => kind === 'Rollout')
  return steps.length > 0 ? steps : changes
}

/** `Changed API petstore`, `Added Plan gold and 4 more` */
export function changesText(changes: readonly ListedChange[]): string {
  const [first, ...others] = mainChanges(changes)
  if (first === undefined) return 'No changes'
  const { effect = first.op === 'delete' ? 'deleted' : 'changed' } = first
  const text = `${effect.charAt(0).toUpperCase()}${effect.slice(1)} ${kindTitle(first.kind)} ${first.name}`
  return others.length === 0 ? text : `${text} and ${others.length} more`
}
