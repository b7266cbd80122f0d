import type { Request } from 'express'
import { mayRead } from '#control-plane/access/rights.ts'
import type { Selection, VisibleApi } from '../store/traffic-query.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { seenBy } from '#control-plane/api/definitions/shown.ts'
import { trafficOf } from './traffic.ts'

/** The APIs whose records the caller may see. Null: all records, including those that belong to no API. */
export function visibleApis(api: ApiContext, request: Request): readonly VisibleApi[] | null {
  const { caller } = api.authenticator.admitted(request)
  if (caller.team === undefined && mayRead(caller, 'Api')) return null
  const sees = seenBy(api, request)
  return [...api.plane.state.view('Api')]
    .filter(sees)
    .map(({ name }) => ({ name, sinceMs: trafficOf(api).creationTime(name) }))
}

/** The query of a call for other nodes. Their clocks may differ, so they get the times that this node has read. */
export function sameFor(request: Request, { fromMs, toMs }: Selection): string {
  const parameters = new URL(request.url, 'http://node').searchParams
  parameters.set('from', new Date(fromMs).toISOString())
  parameters.set('to', new Date(toMs).toISOString())
  return parameters.toString()
}
