import { countsReportSchema } from '../../../shared/protocols/count-protocol.ts'
import { readingsResponseSchema } from '../../../shared/protocols/reading-protocol.ts'
import { sendResponse } from '../response.ts'
import type { FastCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest, ApiResponse } from '../exchange.ts'
import { readReport, reporting } from './gateway-report.ts'

/** Gateways report what they counted, and answer how their counters stand. */
export const COUNTER_CALLS: readonly FastCall[] = [
  {
    path: '/v1/gateways/{name}/counters',
    methods: { post: { need: reporting, handle: takeCounts } },
  },
  {
    path: '/v1/gateways/{name}/readings',
    methods: { post: { need: reporting, handle: takeReadings } },
  },
]

async function takeCounts(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const { gateway, report } = await readReport(api, request, countsReportSchema)
  const { revision } = api.plane.state
  const body = api.counts.exchange(gateway, report.counts)
  sendResponse(response, { status: 200, revision, body })
}

async function takeReadings(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const { gateway, report } = await readReport(api, request, readingsResponseSchema)
  api.readings.answered(report.ask, { gateway, readings: report.readings })
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body: {} })
}
