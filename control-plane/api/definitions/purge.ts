import { definitionKey } from '../../../shared/changes.ts'
import {
  PURGE_NAME,
  purgeSelectionSchema,
  withPurge,
  type PurgeSelection,
} from '../../../shared/definitions/purge.ts'
import { isInScope, labelsText } from '../../../shared/definitions/token-scope.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { noteSubject } from '../audit.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest } from '../exchange.ts'
import { parseReport } from '../gateways/gateway-report.ts'
import type { WritePlan } from './carry-out-write.ts'
import { findShown } from './shown.ts'
import { runWrite } from './writes.ts'

/** `POST /v1/cache/purge`. Who may write an Api may purge it. */
export const PURGE_CALLS: readonly Call[] = [
  {
    path: '/v1/cache/purge',
    methods: {
      post: {
        need: { right: 'write', kind: 'Api' },
        handle(api, request, response) {
          noteSubject(request, definitionKey('Purge', PURGE_NAME))
          return runWrite(api, request, response, planPurge)
        },
      },
    },
  },
]

async function planPurge(api: ApiContext, body: unknown, request: ApiRequest): Promise<WritePlan> {
  const selection = parseReport(purgeSelectionSchema, body ?? {})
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
    message: `purge ${wordsFor(selection)}`,
    ifConfigRevision: null,
    isAllowed: true,
    answer: ({ revision }) => ({ status: 200, revision, body: { revision } }),
  }
}

/** Throws DEFINITION_NOT_FOUND if the Api does not exist, and FORBIDDEN if it belongs to others. */
async function assertMayPurge(
  api: ApiContext,
  request: ApiRequest,
  selection: PurgeSelection,
): Promise<void> {
  const { scope } = api.authenticator.admitted(request).caller
  if (selection.api === undefined) {
    if (scope === undefined) return
    const detail = `This token is for definitions with ${labelsText(scope)} only: name an Api that has it.`
    throw new RaftwayError('FORBIDDEN', detail)
  }
  // An earlier leader may have created the Api, and this one may not have applied that yet.
  await api.plane.readBarrier(api.bounds.catchUpMs)
  const found = findShown(api, request, { kind: 'Api', name: selection.api })
  if (scope === undefined || isInScope(scope, found)) return
  throw new RaftwayError('FORBIDDEN', `The Api ${found.name} is without ${labelsText(scope)}.`)
}

function wordsFor(selection: PurgeSelection): string {
  const words = Object.entries(selection).map(([name, value]) => `${name} ${value}`)
  return words.length === 0 ? 'all' : words.join(', ')
}
