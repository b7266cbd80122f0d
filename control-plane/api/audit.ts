import type { Response, Request } from 'express'
import type { Contract, RequiredRight } from '#shared/api/contract.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { callerName } from '../access/caller.ts'
import type { ApiContext } from './context.ts'
import type { RequestHead } from './request-head.ts'
import { resolveClientAddress, type AdmittedCaller } from './authenticator.ts'

/** Maximum number of definitions listed in one audit line. */
const AUDIT_NAMES_MAX = 20

/** A property of a request: the definitions that it has written. */
const WRITTEN = Symbol('written')
type AuditedRequest = RequestHead & { [WRITTEN]?: readonly string[] }

/** Rights whose use is logged. */
const AUDITED = ['write', 'replace', 'rollback', 'operate']

/** Rights whose calls are too frequent to log. */
const FREQUENT = ['report', 'relay', 'observe']

type Exchange = { readonly request: Request; readonly response: Response }

/**
 * Runs a call and logs it if it changes something. Logs it after it has ended, even if the client has disconnected. Calls that another
 * node forwards are always logged, including reads. Only gateway reports and queries about traffic are not, because they arrive every
 * second.
 */
export function audited(
  api: ApiContext,
  exchange: Exchange,
  call: {
    readonly contract: Contract
    handle(api: ApiContext, request: Request, response: Response): Promise<void>
  },
  need: RequiredRight,
): Promise<void> {
  const { request, response } = exchange
  const action = call.contract.route
  const right = need === 'open' ? need : need.right
  if (!AUDITED.includes(right)) {
    const admitted = api.authenticator.admitted(request)
    if (admitted.vouchedBy !== null && !FREQUENT.includes(right))
      api.logger.info(auditFields(request, admitted, action), 'a call is carried out')
    return call.handle(api, request, response)
  }
  const write = () => auditCall(api, exchange, action)
  response.once('finish', write)
  const handled = call.handle(api, request, response)
  response.once('close', () => {
    if (response.writableFinished) return
    // If the call failed, its status is set a moment later.
    const writeSoon = () => void setImmediate(write)
    handled.then(writeSoon, writeSoon)
  })
  return handled
}

/** Records the definitions that a write has changed, by `definitionKey`. */
export function noteWritten(request: RequestHead, keys: readonly string[]): void {
  const noted: AuditedRequest = request
  noted[WRITTEN] = keys
}

/**
 * Logs a call that was or may have been executed, or that was denied to this caller. Never logs the body. A call with a client error
 * changed nothing and is not logged.
 */
function auditCall(api: ApiContext, { request, response }: Exchange, action: string): void {
  const admitted = api.authenticator.admitted(request)
  const { statusCode: status } = response
  const isMistake = status >= 400 && status < 500 && status !== 403
  if (isMistake && admitted.vouchedBy === null) return
  const noted: AuditedRequest = request
  const written = noted[WRITTEN] ?? []
  const names = written.slice(0, AUDIT_NAMES_MAX)
  const fields = {
    ...auditFields(request, admitted, action),
    status,
    revision: response.getHeader('Raftway-Revision'),
    ...(names.length === 0 ? {} : { definitions: names }),
    ...(written.length > names.length ? { definitionCount: written.length } : {}),
  }
  if (status === 403) api.logger.warn(fields, 'a call was refused')
  else api.logger.info(fields, 'a call was carried out')
}

/** Logs a call that was refused because of its caller. */
export function auditRefusal(
  api: ApiContext,
  request: RequestHead,
  refused: { readonly action: string; readonly error: unknown },
): void {
  const { action, error } = refused
  const admitted = api.authenticator.admittedOrNull(request)
  if (!isRaftwayError(error, 'UNAUTHENTICATED', 'FORBIDDEN', 'TOO_MANY_ATTEMPTS')) return
  const fields = { ...auditFields(request, admitted, action), code: error.code }
  api.logger.warn({ ...fields, reason: error.message }, 'a call was refused')
}

function auditFields(
  request: RequestHead,
  admitted: AdmittedCaller | null,
  action: string,
): object {
  const [path = ''] = (request.url ?? '').split('?')
  const caller = admitted?.caller ?? null
  const node = admitted?.vouchedBy ?? null
  return {
    audit: true,
    action,
    path,
    caller: caller === null ? null : callerName(caller),
    role: caller?.role ?? null,
    address: caller?.address ?? resolveClientAddress(request),
    // The forwarding node has logged the call too, unless the sender only pretends to be a node.
    ...(node === null ? {} : { vouchedBy: node.name, vouchedFrom: node.address }),
  }
}
