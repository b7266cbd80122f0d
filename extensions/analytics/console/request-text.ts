import {
  formatBytes,
  formatExact,
  formatMs,
  formatSentence,
} from '#extensions/console/web/components/format.ts'
import { GRPC_STATUSES } from '#shared/records/grpc-status.ts'
import { CLIENT_GONE } from '#shared/records/outcome.ts'
import type { RecordFields } from '../contracts.ts'
import type { ListedRecord } from './view.ts'

/** Says in a sentence or two what happened to a request. */
export function whatHappened(record: ListedRecord): string {
  const { reason, wouldRefuse } = record
  return [
    describeOutcome(record),
    reason ? `Reason: ${String(reason).replace(/\.$/, '')}.` : '',
    wouldRefuse ? `A check that is not enforced would have rejected it with ${wouldRefuse}.` : '',
  ]
    .filter(Boolean)
    .join(' ')
}

function describeOutcome(record: ListedRecord): string {
  const { api, code, target, cache, stream, upstreamMs, attempts } = record
  const [status, took] = [Number(record['status']), formatMs(Number(record['durationMs']))]
  if (stream) return `The connection to Stream ${stream} lasted ${took}.`
  if (status === CLIENT_GONE)
    return `The client disconnected after ${took}, before it got a response.`
  if (!api && code === 'NOT_FOUND')
    return 'No route matched the request, so the gateway responded with 404.'
  const tries = Number(attempts) > 1 ? `, after ${attempts} attempts` : ''
  if (code) {
    if (status < 400)
      return `The gateway ${target ? 'aborted the response' : `responded with ${status}`} (${code}).`
    if (target && status >= 500)
      return `The gateway responded with ${status}, because the request to ${target} failed${tries}.`
    return `The gateway ${status < 500 ? 'rejected the request' : 'responded'} with ${status} (${code}).`
  }
  if (cache === 'hit' || cache === 'stale')
    return `The gateway responded with ${status} from its cache, in ${took}.`
  const responder =
    target || upstreamMs !== null ? `the target ${target ?? ''}`.trim() : 'the gateway itself'
  return formatSentence(`${responder} responded with ${status} in ${took}${tries}`)
}

/** Titles of the fields, by section. Fields of plugins are not listed. */
const SECTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Request: {
    requestId: 'Request ID',
    time: 'Time',
    host: 'Host',
    query: 'Query',
    scheme: 'Scheme',
    protocol: 'Protocol',
    requestBytes: 'Body',
    traceId: 'Trace ID',
  },
  Client: {
    consumer: 'Consumer',
    credential: 'Credential',
    client: 'Address',
    country: 'Country',
    userAgent: 'User agent',
    referer: 'Referer',
  },
  Routing: {
    callerService: 'Calling service',
    calledService: 'Called service',
    hop: 'Hop',
    api: 'API',
    route: 'Route',
    stream: 'Stream',
    upstream: 'Upstream',
    target: 'Target',
    attempts: 'Attempts',
    gateway: 'Gateway',
    group: 'Group',
    revision: 'Revision',
    rollout: 'Rollout',
  },
  Response: {
    status: 'Status',
    grpcStatus: 'gRPC status',
    outcome: 'Outcome',
    code: 'Error code',
    durationMs: 'Duration',
    upstreamMs: 'Time at the target',
    responseBytes: 'Body',
  },
}

/** These appear in the title and in `whatHappened`. */
const SUMMARIZED = ['method', 'path', 'reason', 'wouldRefuse']

/** A field of a record that has something to say. */
export type ShownField = { readonly name: string; readonly title: string; readonly text: string }

/** Returns the fields that apply to a request, by section. */
export function listFields(
  record: ListedRecord,
  totals: RecordFields['totals'],
): readonly (readonly [section: string, fields: readonly ShownField[]])[] {
  const listed = new Set([
    ...SUMMARIZED,
    ...Object.values(SECTIONS).flatMap((titles) => Object.keys(titles)),
  ])
  const others = Object.keys(record).filter((name) => !listed.has(name))
  const words = (name: string): string =>
    formatSentence(
      name.replace(/Ms$/, '').replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`),
    ).slice(0, -1)
  return Object.entries({
    ...SECTIONS,
    Plugins: Object.fromEntries(others.map((name) => [name, words(name)])),
  })
    .map(([section, titles]) => {
      const fields = Object.entries(titles).flatMap(([name, title]) => {
        const value = record[name] ?? ''
        const isDefault =
          value === '' ||
          (value === 0 && name !== 'durationMs' && name !== 'grpcStatus') ||
          (name === 'attempts' && value === 1)
        const currency = totals.find((total) => total.name === name)?.currency
        const text = currency
          ? `${formatExact(Number(value))} ${currency}`
          : formatValue(name, value)
        return isDefault ? [] : { name, title, text }
      })
      return [section, fields] as const
    })
    .filter(([, fields]) => fields.length > 0)
}

function formatValue(name: string, value: string | number): string {
  if (typeof value === 'string') return value
  if (name === 'grpcStatus') return `${GRPC_STATUSES[value]?.name} (${value})`
  if (name.endsWith('Ms')) return formatMs(value)
  return name.endsWith('Bytes') ? formatBytes(value) : String(value)
}
