import { HOST_CHARS_MAX } from '../../../shared/limits.ts'
import { RECORDS_BODY_BYTES_MAX, decodeRecords } from '../../../shared/records/codec.ts'
import { readBytes } from '../../../control-plane/api/bodies/body.ts'
import { type Call, type Incoming, localCall, rawCall } from '../../../control-plane/api/calls.ts'
import { sendProblem } from '../../../control-plane/api/problem.ts'
import { trafficOf } from './traffic.ts'
import { ANALYTICS } from '../contracts.ts'

/** Gateways send access records. Nodes ask each other whether they have a batch. */
export const RECORDS_CALLS: readonly Call[] = [
  rawCall(ANALYTICS.sendRecords, takeBatch),
  localCall(ANALYTICS.claimBatch, async ({ api, params }) => ({
    has: await trafficOf(api).store.ask('claim', params.batch),
  })),
]

/** An empty batch is smaller. Gateways send one to find out whether a node keeps records. */
const EMPTY_BYTES_MAX = 32
/** Nodes that one batch may have been sent to. */
const SENT_TO_MAX = 16

async function takeBatch({
  api,
  request,
  response,
  params,
  headers,
}: Incoming<typeof ANALYTICS.sendRecords>): Promise<void> {
  const gateway = params.name
  const { name, api: url } = api.plane.self
  response.setHeader('Raftway-Node', name)
  const { store, doubts } = trafficOf(api)
  const id = headers['Raftway-Batch']
  const sentTo = sentBefore(headers['Raftway-Batch-Sent-To'] ?? '')
  const isRepeat = sentTo.includes(name) || sentTo.includes(url)
  const others = sentTo.filter((node) => node !== name && node !== url)
  using body = await readBytes(api, request, RECORDS_BODY_BYTES_MAX)
  const { bytes } = body
  if (bytes.length > EMPTY_BYTES_MAX || decodeRecords(bytes).count > 0) {
    const { caller } = api.authenticator.admitted(request)
    const doubt =
      others.length === 0 || doubts === null
        ? null
        : await doubts.ask(id, { gateway, nodes: others }, caller)
    try {
      if (doubt !== 'known') await store.ask('add', { id, gateway, bytes, isRepeat, doubt })
    } catch (error) {
      if (!store.hasFault) throw error
      // The alarm has the reason. A thrown error would be logged for every batch.
      return sendProblem(response, error)
    }
  }
  response.statusCode = 204
  response.end()
}

/** Names or addresses of the nodes that may have the batch already. */
function sentBefore(header: string): readonly string[] {
  const nodes = header
    .slice(0, SENT_TO_MAX * HOST_CHARS_MAX)
    .split(',')
    .map((entry) => entry.trim())
  return nodes.filter((node) => node !== '').slice(0, SENT_TO_MAX)
}
