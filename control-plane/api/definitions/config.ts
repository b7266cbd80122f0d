import type { Request, Response } from 'express'
import type { DefinitionInput } from '../../../shared/definitions/kinds.ts'
import { OPERATIONS_PER_TRANSACTION_MAX } from '../../../shared/limits.ts'
import { streamResponse } from '../response.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Envelope } from './envelope.ts'
import { Query } from '../bodies/query.ts'
import { CONSISTENCY, finishRead } from './reads.ts'
import { sealAll } from './sealing.ts'
import { shownTo } from './shown.ts'
import { sliced } from '../../../shared/process/slices.ts'
import { manyWritten, takeDefinition } from './transactions.ts'
import type { WritePlan } from './carry-out-write.ts'
import { writing } from './writes.ts'

/** `GET /v1/config`: all definitions at a revision. `PUT /v1/config`: replace all of them at once. */
export const CONFIG_CALLS: readonly Call[] = [
  {
    path: '/v1/config',
    methods: {
      get: { need: { right: 'read' }, handle: getConfig },
      put: { need: { right: 'replace' }, handle: writing(planReplacement) },
    },
  },
]

async function getConfig(api: ApiContext, request: Request, response: Response): Promise<void> {
  const query = new Query(request.url, ['revision', CONSISTENCY])
  const wanted = query.integer('revision', { min: 0, max: Number.MAX_SAFE_INTEGER })
  await finishRead(api, query)
  const { state } = api.plane
  const { revision, hash } = state
  const isCurrent = wanted === undefined || wanted === revision
  const definitions = isCurrent ? state.view() : await state.configAt(wanted)
  const items = shownTo(api, request, definitions)
  const head = isCurrent ? { revision, hash } : { revision: wanted }
  await streamResponse(response, { revision: head.revision, head, member: 'definitions', items })
}

/** The response of `GET /v1/config` is a valid body, so its other members are accepted. */
const REPLACEMENT_MEMBERS = ['definitions', 'message', 'ifConfigRevision', 'revision', 'hash']

async function planReplacement(api: ApiContext, body: unknown): Promise<WritePlan> {
  const envelope = new Envelope(body, REPLACEMENT_MEMBERS)
  const range = { min: 0, max: OPERATIONS_PER_TRANSACTION_MAX }
  const given = envelope.array('definitions', range)
  const message = envelope.message()
  const ifConfigRevision = envelope.revision('ifConfigRevision')
  const definitions: DefinitionInput[] = []
  for await (const [at, input] of sliced(given.entries())) {
    const definition = await takeDefinition(envelope, input, `definitions.${at}`)
    if (definition !== null) definitions.push(definition)
    if (envelope.isFull) break
  }
  envelope.finish('INVALID_DEFINITION')
  const sealed = await sealAll(api, definitions, (at) => `definitions.${at}`)
  return {
    action: { type: 'replace', definitions: sealed },
    message,
    ifConfigRevision,
    answer: manyWritten,
  }
}
