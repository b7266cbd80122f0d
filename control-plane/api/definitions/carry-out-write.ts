import { unreachable } from '../../../shared/assert.ts'
import { writerOf, type DefinitionInput, type Kind } from '../../../shared/definitions/kinds.ts'
import { isRaftwayError, RaftwayError } from '../../../shared/errors.ts'
import { authorOf, callerName, type Caller } from '../../access/caller.ts'
import { adoptionsIn } from '../../access/adopted-keys.ts'
import { missingRight } from '../../access/rights.ts'
import type { ControlPlane, StateReader, WriteResponse, WriteRequest } from '../../ports.ts'
import type { ResponseContent } from '../response.ts'
import type { ApiContext } from '../context.ts'
import type { LeaderCall } from '../cluster/forward.ts'
import type { WriteOptions } from './write-options.ts'

/** The plan for a write: its action, taken from the body, and the response. */
export type WritePlan = {
  readonly action: WriteRequest['action']
  readonly message: string | null
  readonly ifConfigRevision: number | null
  /** Prefix of issue paths that the client does not know, such as `operations.0`. */
  readonly hiddenPath?: string
  /** The call has checked what its caller may do. Omitted: the caller needs the right to write these definitions. */
  readonly isAllowed?: true
  readonly answer: (written: WriteResponse) => ResponseContent | Promise<ResponseContent>
}

/** The parts of the API that a write uses. */
export type WriteContext = {
  readonly plane: Pick<ControlPlane, 'write' | 'waitForRevision'> & {
    readonly state: Pick<StateReader, 'revision'>
  }
  readonly forwarder: Pick<ApiContext['forwarder'], 'carryOut'>
  readonly bounds: Pick<ApiContext['bounds'], 'catchUpMs'>
}

/** A write whose body was read but not parsed. */
export type ArrivedWrite = Omit<LeaderCall, 'isRepeatable' | 'local'> & {
  readonly options: Pick<WriteOptions, 'key' | 'author' | 'dryRun'>
  /** Parses the body. Called at most once, and only on the leader. */
  plan(): Promise<WritePlan>
}

/**
 * Carries out a write, here or on the leader. Resolves when the write is visible on this node. Rejects with the errors
 * of `Forwarder`, `ControlPlane.write` and the plan. Rejects with TIMEOUT if the write succeeded but this node is too
 * far behind.
 */
export async function carryOutWrite(
  api: WriteContext,
  write: ArrivedWrite,
): Promise<ResponseContent> {
  const { options, method, target, body, isForwarded, caller } = write
  let planned: Promise<WritePlan> | null = null
  const answer = await api.forwarder.carryOut({
    method,
    target,
    headers: { ...write.headers, 'idempotency-key': options.key },
    body,
    isForwarded,
    caller,
    isRepeatable: true,
    beforeForwarding: () => write.beforeForwarding?.(),
    async local() {
      planned ??= write.plan()
      return writeHere(api, await planned, write)
    },
  })
  if (!options.dryRun && answer.status < 300) await catchUp(api, answer)
  return answer
}

async function writeHere(
  api: WriteContext,
  plan: WritePlan,
  { options, caller, isForwarded }: Pick<ArrivedWrite, 'options' | 'caller' | 'isForwarded'>,
): Promise<ResponseContent> {
  const { action, message, ifConfigRevision, isAllowed = false } = plan
  const { key, dryRun } = options
  if (!isAllowed) assertMayWrite(caller, action)
  const author = authorOf(caller, options.author)
  const origin = { caller: callerName(caller), role: caller.role, address: caller.address }
  const mayWriteSecrets = missingRight(caller, { right: 'write', kind: 'Secret' }) === null
  const isWhole = caller.scope === undefined || isAllowed
  const scope = isWhole ? undefined : { ...caller.scope, kinds: caller.kinds }
  const how = { ifConfigRevision, dryRun, isForwarded, mayWriteSecrets, scope }
  const request = { key, author, origin, message, action, ...how }
  let written: WriteResponse
  try {
    written = await api.plane.write(request)
  } catch (error) {
    throw plan.hiddenPath === undefined ? error : withoutPath(error, plan.hiddenPath)
  }
  const answer = await plan.answer(written)
  // A dry run creates no revision, so the response must not name the one that it would have created.
  return dryRun ? { ...answer, revision: api.plane.state.revision } : answer
}

/** Checks the kinds of a write, which are known only after parsing. Throws FORBIDDEN. */
function assertMayWrite(caller: Caller, action: WritePlan['action']): void {
  for (const kind of kindsOf(action)) {
    const missing = missingRight(caller, { right: 'write', kind })
    if (missing === null) continue
    const detail = `${callerName(caller)} may not do this: ${missing}.`
    throw new RaftwayError('FORBIDDEN', detail, { extra: { missing: { right: 'write', kind } } })
  }
}

function kindsOf(action: WritePlan['action']): ReadonlySet<Kind> {
  switch (action.type) {
    case 'operations':
      return new Set(
        action.operations.flatMap((each) =>
          each.op === 'put' ? kindsWrittenBy(each.definition) : each.kind,
        ),
      )
    case 'edit':
      return new Set([action.kind])
    case 'replace':
      return new Set(
        action.definitions.flatMap((definition) =>
          writerOf(definition.kind) === null ? kindsWrittenBy(definition) : [],
        ),
      )
    case 'rollback':
      // The right to replace the whole config was already checked. Definitions that control access are not affected.
      return new Set(action.access === true ? ['Consumer', 'Secret'] : [])
    default:
      return unreachable(action)
  }
}

/** An Api that adopts keys has Consumers created, with Plans of its choice. So its author must be allowed to create them. */
function kindsWrittenBy(definition: DefinitionInput): readonly Kind[] {
  const { kind } = definition
  return adoptionsIn(definition).length === 0 ? [kind] : [kind, 'Consumer']
}

/** Waits until this node has applied the write. Rejects with TIMEOUT if that takes too long or the node stops. */
async function catchUp(api: WriteContext, answer: ResponseContent): Promise<void> {
  const { revision } = answer
  if (api.plane.state.revision >= revision) return
  try {
    await api.plane.waitForRevision(revision, api.bounds.catchUpMs)
  } catch (error) {
    // The write has succeeded, and no error may claim otherwise.
    const detail = `The write is committed as revision ${revision}, but this node has not applied it yet.`
    throw new RaftwayError('TIMEOUT', detail, { cause: error, extra: { revision } })
  }
}

/** Returns the error with issue paths that the client knows. */
function withoutPath(error: unknown, hidden: string): unknown {
  if (!isRaftwayError(error) || error.issues.length === 0) return error
  const issues = error.issues.map(({ path, message }) => ({
    path: path === hidden ? '' : path.replace(`${hidden}.`, ''),
    message,
  }))
  return new RaftwayError(error.code, error.message, { cause: error, issues, extra: error.extra })
}
