import { isRaftwayError } from '../../shared/errors.ts'
import { callerName } from '../access/caller.ts'
import type { Need } from '../access/rights.ts'
import type { ApiContext } from './context.ts'
import type { ApiRequest, ApiResponse, RequestHead } from './exchange.ts'
import { addressOf, type Admitted } from './authenticator.ts'
import { FastResponse } from './fast-path/response.ts'

/** Definitions named in one audit line. */
const AUDIT_NAMES_MAX = 20

/** The definitions that a call has written, for the audit log. */
type Notes = { names: readonly string[]; count: number }

/** Properties of a request: the definitions that it has written, and the one in its path. */
const NOTES = Symbol('notes')
const SUBJECT = Symbol('subject')
type Noted = RequestHead & { [NOTES]?: Notes; [SUBJECT]?: string }

/** Rights whose use is logged. */
const AUDITED = ['write', 'replace', 'rollback', 'operate']

/** Rights of calls that come too often for the log. */
const FREQUENT = ['report', 'relay', 'observe']

/** Larger responses are not searched for the written definitions. */
const RESPONSE_BYTES_MAX = 64 * 1024

type Exchange = { readonly request: ApiRequest; readonly response: ApiResponse }

/**
 * Runs a call and logs it if it changes something. Logs it after it has ended, even if the client has disconnected.
 * Calls that another node forwards are always logged, including reads. Only gateway reports and
 * queries about traffic are not, because they come every second.
 */
export function audited(
  api: ApiContext,
  call: Exchange & { readonly handle: () => void | Promise<void> },
  { action, need }: { readonly action: string; readonly need: Need },
): void | Promise<void> {
  const { request, response, handle } = call
  const right = need === 'open' ? need : need.right
  if (!AUDITED.includes(right)) {
    const admitted = api.authenticator.admitted(request)
    if (admitted.vouchedBy !== null && !FREQUENT.includes(right))
      api.logger.info(auditFields(request, admitted, action), 'a call is carried out')
    return handle()
  }
  const write = () => auditCall(api, call, action)
  response.once('finish', write)
  const handled = handle()
  if (response instanceof FastResponse) return handled
  response.once('close', () => {
    if (response.writableFinished) return
    // If the call failed, its status is set a moment later.
    const writeSoon = () => void setImmediate(write)
    Promise.resolve(handled).then(writeSoon, writeSoon)
  })
  return handled
}

/** Records the definition in the path of a write. */
export function noteSubject(request: RequestHead, key: string): void {
  const noted: Noted = request
  noted[SUBJECT] = key
}

/** Records the definitions that a write has changed: the one in its path, or those in its response. */
export function noteWritten(
  request: RequestHead,
  body: Readonly<Record<string, unknown>> | Buffer,
): void {
  const noted: Noted = request
  const subject = noted[SUBJECT]
  if (subject !== undefined) {
    noted[NOTES] = { names: [subject], count: 1 }
    return
  }
  const members = Buffer.isBuffer(body) ? parsed(body) : body
  const results = Array.isArray(members['results']) ? (members['results'] as unknown[]) : [members]
  const names: string[] = []
  for (const result of results.slice(0, AUDIT_NAMES_MAX)) {
    if (result === null || typeof result !== 'object') continue
    if ('kind' in result && 'name' in result) {
      names.push(`${String(result.kind)}/${String(result.name)}`)
    }
  }
  noted[NOTES] = { names, count: results.length }
}

/**
 * Logs a call that was or may have been carried out, or was refused to this caller. Logs nothing of its body. A call
 * with a client error changed nothing and is not logged.
 */
function auditCall(api: ApiContext, { request, response }: Exchange, action: string): void {
  const admitted = api.authenticator.admitted(request)
  const { statusCode: status } = response
  const isMistake = status >= 400 && status < 500 && status !== 403
  if (isMistake && admitted.vouchedBy === null) return
  const noted: Noted = request
  const { names = [], count = 0 } = noted[NOTES] ?? {}
  const fields = {
    ...auditFields(request, admitted, action),
    status,
    revision: response.getHeader('Raftway-Revision'),
    ...(names.length === 0 ? {} : { definitions: names }),
    ...(count > names.length ? { definitionCount: count } : {}),
  }
  if (status === 403) api.logger.warn(fields, 'a call was refused')
  else api.logger.info(fields, 'a call was carried out')
}

/** Logs a call that was refused because of its caller. */
export function auditRefusal(
  api: ApiContext,
  request: RequestHead,
  refused: { readonly action: string; readonly error: unknown; readonly admitted: Admitted | null },
): void {
  const { action, error, admitted } = refused
  if (!isRaftwayError(error, 'UNAUTHENTICATED', 'FORBIDDEN', 'TOO_MANY_ATTEMPTS')) return
  const fields = { ...auditFields(request, admitted, action), code: error.code }
  api.logger.warn({ ...fields, reason: error.message }, 'a call was refused')
}

function auditFields(request: RequestHead, admitted: Admitted | null, action: string): object {
  const [path = ''] = (request.url ?? '').split('?')
  const caller = admitted?.caller ?? null
  const node = admitted?.vouchedBy ?? null
  return {
    audit: true,
    action,
    path,
    caller: caller === null ? null : callerName(caller),
    role: caller?.role ?? null,
    address: caller?.address ?? addressOf(request),
    // The forwarding node has logged the call too, unless the sender only pretends to be a node.
    ...(node === null ? {} : { vouchedBy: node.name, vouchedFrom: node.address }),
  }
}

function parsed(body: Buffer): Readonly<Record<string, unknown>> {
  if (body.length > RESPONSE_BYTES_MAX) return { results: [] }
  // The leader's response, which the same code has produced.
  return JSON.parse(body.toString()) as Readonly<Record<string, unknown>>
}
