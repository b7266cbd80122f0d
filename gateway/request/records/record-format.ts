import type { Exchange, RefusedRequest } from '../../http/exchange.ts'
import type { RequestContext } from '../context.ts'
import { readTraceParent } from '../tracing/trace-parent.ts'
import type { RecordLines } from './record-lines.ts'
import type { Timing } from './timing.ts'

/** The parts of a request that records use. */
export type Recorded = Pick<
  RequestContext,
  | 'requestId'
  | 'trace'
  | 'shown'
  | 'status'
  | 'code'
  | 'route'
  | 'target'
  | 'attempts'
  | 'requestBytes'
  | 'responseBytes'
  | 'upstreamMs'
  | 'cache'
  | 'mcp'
  | 'model'
> & {
  readonly exchange: Pick<
    Exchange,
    'clientAddress' | 'method' | 'isTls' | 'host' | 'path' | 'query' | 'protocol' | 'header'
  >
}

/** The method of an MCP call, and the tool, prompt or resource that it names. Null for other requests. */
export function recordedOperation({ mcp }: Recorded): string | null {
  if (mcp === null || mcp.method === null) return null
  return mcp.name === null ? mcp.method : `${mcp.method} ${mcp.name}`
}

/** Writes a finished request as one line. */
export type RecordFormat = (lines: RecordLines, context: Recorded, timing: Timing) => void

/**
 * Returns the record data of a request that never became an exchange: its client, its response, and what was read of
 * it.
 */
export function recordedRefusal(refused: RefusedRequest): Recorded {
  const { requestId, code, status, responseBytes, target } = refused
  const { clientAddress, isTls, protocol, method } = refused
  const question = target.indexOf('?')
  const path = question === -1 ? target : target.slice(0, question)
  const query = question === -1 ? '' : target.slice(question + 1)
  const header = (): undefined => undefined
  return {
    exchange: { clientAddress, isTls, protocol, method, host: '', path, query, header },
    requestId,
    code,
    status,
    responseBytes,
    requestBytes: 0,
    trace: null,
    shown: null,
    route: null,
    target: null,
    attempts: 0,
    upstreamMs: null,
    cache: null,
    mcp: null,
    model: null,
  }
}

/** Returns the request's trace id. Null if neither the client nor the gateway set one. */
export function recordedTraceId({ trace, exchange }: Recorded): string | null {
  return trace?.traceId ?? readTraceParent(exchange.header('traceparent'))?.traceId ?? null
}

/** The status in access logs for a client that left before its response was complete. */
const CLIENT_GONE = 499

/** Returns the status for the record. */
export function recordedStatus({ status }: Recorded): number {
  return status === 0 ? CLIENT_GONE : status
}
