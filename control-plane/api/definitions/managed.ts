import { definitionKey } from '#shared/changes.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { managerOf, type ManagedFields } from '#shared/definitions/managed.ts'
import type { Caller } from '../../access/caller.ts'
import type { Deriver, Reviewer, WriteRequest } from '../../ports.ts'

/** A managed definition in a write, and its path in the request. */
export type ManagedWrite = {
  readonly definition: Extract<DefinitionInput, { kind: 'Secret' | 'Certificate' }>
  readonly path: string
}

/**
 * Runs on the leader before a write with managed definitions is planned. Returns new contents for those that need them. Throws a
 * RaftwayError to refuse the write.
 */
export type WriteHook = (
  written: readonly ManagedWrite[],
  caller: Caller,
) => Promise<readonly (readonly [ManagedWrite, ManagedFields])[]>

/** Returns `managed` of a write request. Rejects with the error of a hook. */
export async function runWriteHooks(
  hooks: readonly WriteHook[],
  action: WriteRequest['action'],
  caller: Caller,
): Promise<WriteRequest['managed']> {
  const written: ManagedWrite[] = []
  const add = (definition: DefinitionInput, list: string, at: number): void => {
    if (definition.kind !== 'Secret' && definition.kind !== 'Certificate') return
    if (managerOf(definition) !== null) written.push({ definition, path: `${list}.${at}` })
  }
  if (action.type === 'replace')
    action.definitions.forEach((each, at) => add(each, 'definitions', at))
  if (action.type === 'operations')
    action.operations.forEach(
      (each, at) => each.op === 'put' && add(each.definition, 'operations', at),
    )
  if (written.length === 0) return undefined
  const managed = new Map<string, ManagedFields>()
  for (const hook of hooks)
    for (const [{ definition }, fields] of await hook(written, caller))
      managed.set(definitionKey(definition.kind, definition.name), fields)
  return managed
}

declare module '#shared/extension.ts' {
  interface Extension {
    /** For `raftway test`, which has no nodes: returns the definitions that its `deriver` would add to these. */
    readonly testDefinitions?: (
      definitions: readonly DefinitionInput[],
    ) => Promise<readonly DefinitionInput[]>
  }
  interface Services {
    /** In nodes: runs on the leader before each write. */
    writeHook: WriteHook
    /** In nodes: runs for each write of the admin API. */
    deriver: Deriver
    /** In nodes: adds warnings to each write of the admin API. */
    reviewer: Reviewer
  }
}
