import { ROLLOUTS, type RolloutStatus } from '#shared/api/rollouts.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { callerName } from '../../access/caller.ts'
import { isRolloutKind, rolloutMessage } from '../../base/running-rollout.ts'
import { decideProgress, type RolloutDefinition } from '../../fleet/rollouts/progress.ts'
import type { WriteResponse } from '../../ports.ts'
import { localCall, rawCall, type Call, type IncomingCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { assertMayWriteKinds, runWrite, writeCall, type WriteHandler } from '../write.ts'
import { seenBy } from './shown.ts'
import { readTransaction } from './transactions.ts'

type EndRolloutContract = typeof ROLLOUTS.promoteRollout | typeof ROLLOUTS.abortRollout

/** Calls for rollouts. */
export const ROLLOUT_CALLS: readonly Call[] = [
  rawCall(ROLLOUTS.startRollout, (call) => runWrite(call, startRollout)),
  localCall(ROLLOUTS.listRollouts, ({ api, request }) => ({
    items: [...api.plane.state.view('Rollout')]
      .filter(seenBy(api, request))
      .filter((each) => each.kind === 'Rollout')
      .sort((a, b) => b.createdRevision - a.createdRevision)
      .map((each) => buildStatus(api, each)),
  })),
  localCall(ROLLOUTS.getRollout, (call) =>
    buildStatus(call.api, findRollout(call, call.params.id)),
  ),
  writeCall(ROLLOUTS.promoteRollout, (call) => endRollout(call, 'promoted')),
  writeCall(ROLLOUTS.abortRollout, (call) => endRollout(call, 'aborted')),
]

async function startRollout(call: IncomingCall, body: unknown = {}) {
  const { intent, head } = await readTransaction(call, body, ROLLOUTS.startRollout.body)
  const { steps, bakeMs, expect, ifUnknown } = head
  return {
    ...intent,
    rollout: { steps, bakeMs, expect, ifUnknown },
    buildResponse: (written: WriteResponse) =>
      buildResponse(call.api, written, String(written.revision)),
  }
}

async function endRollout(
  call: IncomingCall<EndRolloutContract>,
  state: 'promoted' | 'aborted',
): Promise<Awaited<ReturnType<WriteHandler<EndRolloutContract>>>> {
  const { api, request } = call
  const { id } = call.params
  // An earlier leader may have started it.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const rollout = findRollout(call, id)
  const { caller } = api.authenticator.admitted(request)
  const sees = seenBy(api, request)
  for (const staged of api.plane.state.view('StagedChange')) {
    if (staged.kind !== 'StagedChange' || staged.spec.rollout !== id || !sees(staged)) continue
    // It was validated when the rollout started.
    assertMayWriteKinds(caller, [(staged.spec.definition as Definition).kind])
  }
  return {
    action: { type: 'end-rollout', id, state, reason: `${state} by ${callerName(caller)}` },
    message: rolloutMessage(id, state, rollout.spec.message),
    isAllowed: true,
    buildResponse(written) {
      const { body, ...response } = buildResponse(api, written, id)
      return { ...response, body: { ...buildStatus(api, rollout), ...body } }
    },
  }
}

/** The response to a write, with the rollout that it has written. */
function buildResponse(
  api: ApiContext,
  { revision, results, unchanged }: WriteResponse,
  id: string,
) {
  const isWritten = results.some(({ kind }) => kind === 'Rollout')
  const rollout = isWritten ? api.plane.state.get('Rollout', id) : undefined
  const body = {
    ...(rollout?.kind === 'Rollout' && buildStatus(api, rollout)),
    revision,
    results: results.filter(({ kind }) => !isRolloutKind(kind)),
    unchanged,
  }
  return { status: 200, revision, body }
}

/** Throws DEFINITION_NOT_FOUND if the caller may not see it. */
function findRollout({ api, request }: IncomingCall, id: string): RolloutDefinition {
  const found = api.plane.state.get('Rollout', id)
  if (found?.kind === 'Rollout' && seenBy(api, request)(found)) return found
  throw new RaftwayError('DEFINITION_NOT_FOUND', `There is no rollout ${id}.`)
}

function buildStatus(api: ApiContext, rollout: RolloutDefinition): RolloutStatus {
  const {
    startedAtMs,
    canaries,
    startedWith: _startedWith,
    apis: _apis,
    isNew: _isNew,
    needs: _needs,
    stopped: _stopped,
    requiredIn: _requiredIn,
    ...shown
  } = rollout.spec
  const isRunning = shown.state === 'running'
  return {
    id: rollout.name,
    ...shown,
    ...(isRunning && { reason: decideProgress(rollout, api.gateways.statuses()).reason }),
    startedAt: new Date(startedAtMs).toISOString(),
    canaries: canaries.map(({ name }) => name).sort(),
    revision: rollout.revision,
  }
}
