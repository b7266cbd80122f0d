import type { Request, Response } from 'express'
import { Query } from '../../../control-plane/api/bodies/query.ts'
import { pathName, type Call } from '../../../control-plane/api/calls.ts'
import { isForwarded } from '../../../control-plane/api/cluster/forward.ts'
import type { ApiContext } from '../../../control-plane/api/context.ts'
import { sendResponse } from '../../../control-plane/api/response.ts'
import { readMoment } from './selection.ts'
import { trafficOf } from './traffic.ts'

/** `DELETE /v1/analytics/consumers/{name}`: deletes the records of a Consumer, on all nodes. */
export const FORGET_CALLS: readonly Call[] = [
  {
    path: '/v1/analytics/consumers/{name}',
    methods: { delete: { need: { right: 'operate' }, handle: forgetConsumer } },
  },
]

async function forgetConsumer(
  api: ApiContext,
  request: Request,
  response: Response,
): Promise<void> {
  const query = new Query(request.url, ['until'])
  const untilMs = readMoment(query, 'until', api.clock.now()) ?? api.clock.now()
  query.finish()
  const consumer = pathName(request)
  const traffic = trafficOf(api)
  if (traffic.hasStore) await traffic.store.ask('forget', { consumer, untilMs })
  const later = isForwarded(request) ? [] : await traffic.forgetting.tellAll({ consumer, untilMs })
  const body = { consumer, until: new Date(untilMs).toISOString(), later }
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body })
}
