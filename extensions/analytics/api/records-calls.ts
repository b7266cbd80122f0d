import type { Request, Response } from 'express'
import { RaftwayError } from '../../../shared/errors.ts'
import { HOST_CHARS_MAX } from '../../../shared/limits.ts'
import { RECORDS_BODY_BYTES_MAX, decodeRecords } from '../../../shared/records/codec.ts'
import { withBytes } from '../../../control-plane/api/bodies/body.ts'
import { pathName, type Call } from '../../../control-plane/api/calls.ts'
import type { ApiContext } from '../../../control-plane/api/context.ts'
import { checkReporter, reporting } from '../../../control-plane/api/gateways/gateway-report.ts'
import { sendProblem } from '../../../control-plane/api/problem.ts'
import { sendResponse } from '../../../control-plane/api/response.ts'
import { trafficOf } from './traffic.ts'

/** Gateways send access records. Nodes ask each other whether they have a batch. */
export const RECORDS_CALLS: readonly Call[] = [
  {
    path: '/v1/gateways/{name}/records',
    methods: { post: { need: reporting, handle: takeBatch } },
  },
  {
    path: '/v1/gateways/{name}/records/{batch}/claim',
    methods: { post: { need: reporting, handle: claimBatch } },
  },
]

/** An empty batch is smaller. Gateways send one to find out whether a node keeps records. */
const EMPTY_BYTES_MAX = 32
/** Nodes that one batch may have been sent to. */
const SENT_TO_MAX = 16
const BATCH_ID = /^[\w.:-]{1,128}$/

async function takeBatch(api: ApiContext, request: Request, response: Response): Promise<void> {
  const gateway = checkReporter(request)
  const { name, api: url } = api.plane.self
  response.setHeader('Raftway-Node', name)
  const { store, doubts } = trafficOf(api)
  const id = checkedId(request.headers['raftway-batch'])
  const sentTo = sentBefore(request)
  const isRepeat = sentTo.includes(name) || sentTo.includes(url)
  const others = sentTo.filter((node) => node !== name && node !== url)
  await withBytes(api, request, RECORDS_BODY_BYTES_MAX, async (bytes) => {
    if (bytes.length <= EMPTY_BYTES_MAX && decodeRecords(bytes).count === 0) return
    const { caller } = api.authenticator.admitted(request)
    const doubt =
      others.length === 0 || doubts === null
        ? null
        : await doubts.ask(id, { gateway, nodes: others }, caller)
    if (doubt === 'known') return
    await store.ask('add', { id, gateway, bytes, isRepeat, doubt }).catch((error: unknown) => {
      if (!store.hasFault) throw error
      // The alarm has the reason. A thrown error would be logged for every batch.
      sendProblem(response, error)
    })
  })
  if (response.headersSent) return
  response.statusCode = 204
  response.end()
}

async function claimBatch(api: ApiContext, request: Request, response: Response): Promise<void> {
  checkReporter(request)
  const id = checkedId(pathName(request, 'batch'))
  const has = await trafficOf(api).store.ask('claim', { id })
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body: { has } })
}

function checkedId(id: unknown): string {
  if (typeof id === 'string' && BATCH_ID.test(id)) return id
  const message = 'must be 1 to 128 letters, digits, ".", ":", "_" and "-"'
  const issues = [{ path: 'Raftway-Batch', message }]
  throw new RaftwayError('INVALID_REQUEST', 'The batch has no valid id.', { issues })
}

/** Names or addresses of the nodes that may have the batch already. */
function sentBefore({ headers }: Request): readonly string[] {
  const text = String(headers['raftway-batch-sent-to'] ?? '').slice(0, SENT_TO_MAX * HOST_CHARS_MAX)
  const nodes = text.split(',').map((entry) => entry.trim())
  return nodes.filter((node) => node !== '').slice(0, SENT_TO_MAX)
}
