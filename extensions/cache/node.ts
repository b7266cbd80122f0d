import type { Request } from 'express'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { PurgeSelection } from './plugin/purge.ts'
import { isInScope, labelsText } from '#shared/definitions/token-scope.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { rawCall } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { type WriteHandler, runWrite } from '#control-plane/api/write.ts'
import { findShown } from '#control-plane/api/definitions/shown.ts'
import { parseContractBody } from '#control-plane/api/input.ts'
import { groupsText } from '#shared/base/groups.ts'
import { CACHE } from './contracts.ts'
import { PURGE_NAME, withPurge } from './purge-list.ts'

/** `POST /v1/cache/purge`. A caller who may write an API may purge it. */
export const calls = [
  rawCall(CACHE.purgeCache, (call) =>
    runWrite(call, purgeCache, definitionKey('Purge', PURGE_NAME)),
  ),
]

const purgeCache: WriteHandler<typeof CACHE.purgeCache, unknown> = async (
  { api, contract, request },
  body,
) => {
  const selection = parseContractBody(contract, body ?? {})
  await assertMayPurge(api, request, selection)
  const nowMs = api.clock.now()
  return {
    action: {
      type: 'edit',
      kind: 'Purge',
      name: PURGE_NAME,
      asked: { call: 'purge', ...selection },
      change(current) {
        const before = current?.kind === 'Purge' ? current.spec : { forgotten: 0, purges: [] }
        const spec = withPurge(before, selection, nowMs)
        return { kind: 'Purge', name: PURGE_NAME, spec }
      },
    },
    message: `purge ${describeSelection(selection)}`,
    isAllowed: true,
    buildResponse: ({ revision }) => ({ status: 200, revision, body: { revision } }),
  }
}

/** Throws DEFINITION_NOT_FOUND if the API does not exist, and FORBIDDEN if it is outside the caller's scope. */
async function assertMayPurge(
  api: ApiContext,
  request: Request,
  selection: PurgeSelection,
): Promise<void> {
  const { scope, groups } = api.authenticator.admitted(request).caller
  if (selection.api === undefined) {
    if (groups !== undefined) {
      const detail = `This token is limited to ${groupsText(groups)}: specify an API.`
      throw new RaftwayError('FORBIDDEN', detail)
    }
    if (scope === undefined) return
    const detail = `This token is for definitions with ${labelsText(scope)} only: specify an API with that label.`
    throw new RaftwayError('FORBIDDEN', detail)
  }
  // An earlier leader may have created the API, and this one may not have applied that yet.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  const found = findShown(api, request, { kind: 'Api', name: selection.api })
  await api.hub.groups.settled()
  const receiving = api.hub.groups.index.groupsOf(definitionKey('Api', found.name))
  if (groups !== undefined && !receiving.every((group) => groups.includes(group))) {
    const detail = `The API ${found.name} is served by ${groupsText(receiving)}, but this token is limited to ${groupsText(groups)}.`
    throw new RaftwayError('FORBIDDEN', detail)
  }
  if (scope === undefined || isInScope(scope, found)) return
  throw new RaftwayError('FORBIDDEN', `The API ${found.name} does not have ${labelsText(scope)}.`)
}

function describeSelection(selection: PurgeSelection): string {
  const words = Object.entries(selection).map(([name, value]) => `${name} ${value}`)
  return words.length === 0 ? 'all' : words.join(', ')
}
