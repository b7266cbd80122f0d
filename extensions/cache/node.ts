import type { Request } from 'express'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { PurgeSelection } from './plugin/purge.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { rawCall } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { type WriteHandler, runWrite } from '#control-plane/api/write.ts'
import { findShown } from '#control-plane/api/definitions/shown.ts'
import { parseContractBody } from '#control-plane/api/input.ts'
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

/** Throws DEFINITION_NOT_FOUND unless the caller sees the API, and FORBIDDEN if the token of a team specifies none. */
async function assertMayPurge(
  api: ApiContext,
  request: Request,
  { api: name }: PurgeSelection,
): Promise<void> {
  const { team } = api.authenticator.admitted(request).caller
  if (name === undefined) {
    if (team === undefined) return
    throw new RaftwayError(
      'FORBIDDEN',
      `This token is for the team ${team}: specify one of its APIs.`,
    )
  }
  // An earlier leader may have created the API, and this one may not have applied that yet.
  await api.plane.node.readBarrier(api.bounds.catchUpMs)
  findShown(api, request, { kind: 'Api', name })
}

function describeSelection(selection: PurgeSelection): string {
  const words = Object.entries(selection).map(([name, value]) => `${name} ${value}`)
  return words.length === 0 ? 'all' : words.join(', ')
}
