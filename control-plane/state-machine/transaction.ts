import { definitionKey } from '#shared/definitions/changes.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { StoredDefinition } from '../base/stored-definition.ts'
import type {
  LoggedOperation,
  OperationResult,
  StoredChange,
  WriteCommand,
  WriteResult,
} from '../ports.ts'

/** The state that a transaction reads. */
export type TransactionView = {
  readonly revision: number
  find(kind: Kind, name: string): StoredDefinition | undefined
}

export type Refusal = Extract<WriteResult, { ok: false }>

/** The effect of a transaction that was not applied yet. */
export type Transaction =
  | {
      readonly ok: true
      readonly revision: number
      readonly results: readonly OperationResult[]
      readonly changes: readonly StoredChange[]
    }
  | Refusal

/**
 * Runs a command on a view, all or nothing. Each operation sees the result of the earlier ones. The result depends only
 * on the view and the command, so admission and applying agree on all nodes. Yields after each operation.
 */
export function* runTransaction(
  view: TransactionView,
  command: WriteCommand,
): Generator<undefined, Transaction> {
  const { ifConfigRevision } = command
  if (ifConfigRevision !== null && ifConfigRevision !== view.revision) {
    const detail = `the config is at revision ${view.revision}, not at ${ifConfigRevision}`
    return refuse('REVISION_CONFLICT', detail, null, view.revision)
  }
  const revision = view.revision + 1
  const staged = new Map<string, StoredDefinition | null>()
  const results: OperationResult[] = []
  const changes: StoredChange[] = []
  for (const [at, operation] of command.operations.entries()) {
    const { kind, name } = operation.op === 'put' ? operation.definition : operation
    const key = definitionKey(kind, name)
    const earlier = staged.get(key)
    const before = earlier === undefined ? (view.find(kind, name) ?? null) : earlier
    const refusal = checkGuard(operation, before, at)
    if (refusal !== null) return refusal
    const createdRevision = before?.createdRevision ?? revision
    const after =
      operation.op === 'put'
        ? StoredDefinition.written(operation.definition, { revision, createdRevision })
        : null
    staged.set(key, after)
    changes.push({ op: operation.op, kind, name, after, before })
    results.push({
      op: operation.op,
      kind,
      name,
      revision,
      created: after !== null && before === null,
    })
    yield
  }
  return { ok: true, revision, results, changes }
}

/** Checks for a missing definition before its guard: RFC 9110 13.2.1. */
function checkGuard(
  operation: LoggedOperation,
  before: StoredDefinition | null,
  at: number,
): Refusal | null {
  const { kind, name } = operation.op === 'put' ? operation.definition : operation
  if (operation.op === 'delete' && before === null) {
    return refuse('DEFINITION_NOT_FOUND', `there is no ${kind} "${name}"`, at, 0)
  }
  const current = before?.revision ?? 0
  if (operation.ifRevision === null || operation.ifRevision === current) return null
  const detail =
    before === null
      ? `${kind} "${name}" does not exist, but the guard expects revision ${operation.ifRevision}`
      : `${kind} "${name}" is at revision ${current}, ` +
        (operation.ifRevision === 0
          ? 'the guard expects it not to exist'
          : `the guard expects ${operation.ifRevision}`)
  return refuse('REVISION_CONFLICT', detail, at, current)
}

function refuse(
  code: Refusal['code'],
  detail: string,
  at: number | null,
  currentRevision: number,
): Refusal {
  return { ok: false, code, detail, at, currentRevision }
}
