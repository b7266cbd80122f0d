import { loadServices } from './extensions.ts'
import { UsageError } from './command/failures.ts'
import type { CoreRecord } from '#shared/records/access-record.ts'
import { isCallerHop } from '#shared/records/hop.ts'
import type { ControlClient } from './client/control-client.ts'

/** Records of one request id that are explained. A client may reuse an id, and then these are the newest. */
export const HOPS_MAX = 50
/** Times of records are rounded to milliseconds. */
const ROUNDING_MS = 1

/** The fields of an access record that explain a request. `time` is in UTC. */
export type PastRequest = Readonly<Record<string, unknown>> & { readonly time: string } & Pick<
    CoreRecord,
    | 'gateway'
    | 'group'
    | 'revision'
    | 'rollout'
    | 'method'
    | 'scheme'
    | 'host'
    | 'path'
    | 'query'
    | 'status'
    | 'code'
    | 'reason'
    | 'api'
    | 'route'
    | 'target'
    | 'attempts'
    | 'durationMs'
  >

/** What commands ask a store of access records. */
export type RecordQueries = {
  /** Finds the newest HOPS_MAX records with a request id, in any order. */
  findRequest(client: ControlClient, id: string): Promise<readonly PastRequest[]>
  /** Returns when each key of a Consumer was last used, by name, in ISO format. Null: that is not known. */
  findKeyUses(client: ControlClient, consumer: string): Promise<ReadonlyMap<string, string> | null>
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: loads the queries of the extension that stores access records. */
    recordQueries: () => Promise<RecordQueries>
  }
}

/** Like `findKeyUses` of the store. Also null if no extension stores access records. */
export async function findKeyUses(
  client: ControlClient,
  consumer: string,
): Promise<ReadonlyMap<string, string> | null> {
  const queries = await (await loadServices()).find('recordQueries')?.()
  return queries === undefined ? null : queries.findKeyUses(client, consumer)
}

/** Returns the records of a request, in the order of its hops. Throws UsageError if no extension stores access records. */
export async function findHops(client: ControlClient, id: string): Promise<readonly PastRequest[]> {
  const queries = await (await loadServices()).find('recordQueries')?.()
  if (queries !== undefined) return orderHops(await queries.findRequest(client, id))
  throw new UsageError('this build stores no access records: use --revision with METHOD URL')
}

/** Sorts records by time, but each after one that may have caused it, because the clocks of gateways differ. */
export function orderHops(records: readonly PastRequest[]): readonly PastRequest[] {
  const left = records.toSorted(
    (a, b) => Date.parse(a.time) - Date.parse(b.time) || b.durationMs - a.durationMs,
  )
  const ordered: PastRequest[] = []
  const isNext = (record: PastRequest): boolean => {
    const causes = findCauses(record, records)
    return causes.length === 0 || causes.some((cause) => ordered.includes(cause))
  }
  while (left.length > 0) ordered.push(...left.splice(Math.max(0, left.findIndex(isNext)), 1))
  return ordered
}

function findCauses(record: PastRequest, all: readonly PastRequest[]): readonly PastRequest[] {
  const caller = readService(record, 'callerService')
  if (caller === undefined) return all.filter((outer) => encloses(outer, record))
  const ofCaller = all.filter((other) => other !== record && other.group === caller)
  const outgoing = ofCaller.filter((other) => readService(other, 'calledService') === record.group)
  // Without an outgoing call of the application, a route has called the service.
  return outgoing.length > 0 ? outgoing : ofCaller
}

function encloses(outer: PastRequest, inner: PastRequest): boolean {
  const delayMs = Date.parse(inner.time) - Date.parse(outer.time)
  const isDuring = delayMs >= -ROUNDING_MS && delayMs <= outer.durationMs + ROUNDING_MS
  return outer.gateway === inner.gateway && isDuring && outer.durationMs > inner.durationMs
}

/** Returns the caller of an incoming call, or the service of an outgoing call without a route. Undefined: it is not such a call. */
export function readService(
  record: PastRequest,
  role: 'callerService' | 'calledService',
): string | undefined {
  const isOutgoing = isCallerHop(record['hop'])
  if (role === 'callerService' ? isOutgoing : !isOutgoing || record.api !== null) return undefined
  const service = record[role]
  return typeof service === 'string' ? service : undefined
}
