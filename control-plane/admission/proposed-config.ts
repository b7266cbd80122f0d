import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { filterInSteps } from '#shared/base/steps.ts'
import type { StoredChange } from '../ports.ts'
import { serializeContent } from './expand.ts'
import type { Overlay } from './overlay.ts'

type Subject = { readonly kind: string; readonly name: string }

/** A config before and after the changes of a write that is being checked. */
export type ProposedConfig = {
  readonly changes: readonly StoredChange[]
  readonly before: (kind: Kind, name: string) => Definition | undefined
  readonly after: (kind: Kind, name: string) => Definition | undefined
  /** The definitions of a kind after the write, in no particular order. Not for Consumers. */
  readonly listOf: (kind: Kind) => readonly Definition[]
  /** The definitions that the write creates, or whose contents it changes. */
  readonly edited: readonly Definition[]
  readonly isEdited: (subject: Subject) => boolean
  /** Whether the write puts or deletes a definition, even with the same contents. */
  readonly isWritten: (subject: Subject) => boolean
}

/** Lays the changes of a write over a config. Yields after each change. */
export function* proposeChanges(
  changes: readonly StoredChange[],
  config: Pick<Overlay, 'get' | 'listOf'>,
): Generator<undefined, ProposedConfig> {
  const written = new Map(changes.map((each) => [definitionKey(each.kind, each.name), each]))
  const isWritten = ({ kind, name }: Subject) => written.has(definitionKey(kind, name))
  // Comparing thousands of Consumers would be slow, and no rule needs it.
  const differing = yield* filterInSteps(
    changes,
    ({ kind, before, after }) =>
      kind === 'Consumer' ||
      !before ||
      !after ||
      serializeContent(before.value) !== serializeContent(after.value),
  )
  const edited = differing.flatMap(({ after }) => after?.value ?? [])
  const editedKeys = new Set(edited.map(({ kind, name }) => definitionKey(kind, name)))
  return {
    changes,
    before: (kind, name) => config.get(kind, name),
    after(kind, name) {
      const change = written.get(definitionKey(kind, name))
      return change === undefined ? config.get(kind, name) : change.after?.value
    },
    listOf: (kind) => [
      ...config.listOf(kind).filter((each) => !isWritten(each)),
      ...changes.flatMap(({ after }) => (after?.kind === kind ? after.value : [])),
    ],
    edited,
    isEdited: ({ kind, name }) => editedKeys.has(definitionKey(kind, name)),
    isWritten,
  }
}
