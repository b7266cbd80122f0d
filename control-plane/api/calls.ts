import type { Request, Response } from 'express'
import {
  type BodyOf,
  type Contract,
  type ResponseOf,
  type Right,
  successStatus,
} from '#shared/api/contract.ts'
import { parseBody } from './bodies/body-syntax.ts'
import type { ApiContext } from './context.ts'
import { type Head, parseQueryParameters, parseContractBody, parseHead } from './input.ts'
import { type LeaderCall, isForwarded } from './cluster/forward.ts'
import { type ResponseContent, sendResponse, streamResponse } from './response.ts'
import { auditRefusal, audited } from './audit.ts'
import { isIdentified } from './authenticator.ts'
import { readBody } from './bodies/body.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import type { Sender } from '../fleet/rate-budget.ts'
import { readPoint } from './definitions/reads.ts'
import { verifyCaller } from './verify-caller.ts'

/** A contract with its handler. Create one with `localCall`, `leaderCall`, `writeCall` or `rawCall`. */
export type Call = {
  readonly contract: Contract
  handle(api: ApiContext, request: Request, response: Response): Promise<void>
}

/** An authorized request with its validated head. */
export type IncomingCall<C extends Contract = Contract> = Head<C> & {
  readonly api: ApiContext
  readonly contract: C
  readonly request: Request
  readonly response: Response
}

/** Returns the body of the response, or throws a RaftwayError. */
export type Handler<C extends Contract> = (
  call: IncomingCall<C>,
  body: BodyOf<C>,
) => ResponseOf<C> | Promise<ResponseOf<C>>

/** Client headers that are forwarded to the leader. */
const FORWARDED_HEADERS = [
  'content-type',
  'content-encoding',
  'if-match',
  'if-none-match',
  'raftway-author',
]

/** The calls with these rights show why a node has no leader, so it always serves them. */
const DIAGNOSTIC_RIGHTS: readonly Right[] = ['discover', 'metrics']

/** What a gateway is charged for a body of unknown length. */
const CHUNKED_BYTES = 1024 * 1024

/** Serves a request: measures it, authenticates and authorizes the caller, and runs the handler under the audit log. */
export async function runCall(
  api: ApiContext,
  call: Call,
  request: Request,
  response: Response,
): Promise<void> {
  const { route, need: needOf, isOpenEnded } = call.contract
  if (isOpenEnded !== true) {
    const start = performance.now()
    response.once('finish', () =>
      api.metrics.observe(route, response.statusCode, performance.now() - start),
    )
  }
  const need =
    typeof needOf === 'function'
      ? needOf({ params: request.params, query: parseQueryParameters(request.url) })
      : needOf
  try {
    const admitted = api.authenticator.admit(request, need)
    if (admitted instanceof Promise) await admitted
    if (need !== 'open' && !DIAGNOSTIC_RIGHTS.includes(need.right)) await verifyCaller(api, request)
  } catch (error) {
    auditRefusal(api, request, { action: route, error })
    throw error
  }
  const admitted = api.authenticator.admitted(request)
  if (isIdentified(admitted)) api.strangers.markAuthenticated(request.socket)
  // A forwarded call was charged by the node that received it.
  if (need !== 'open' && need.gateway !== undefined && admitted.vouchedBy === null) {
    const { 'content-length': length = 0, 'transfer-encoding': coding } = request.headers
    const bytes = coding === undefined ? Math.min(Number(length), 4 * CHUNKED_BYTES) : CHUNKED_BYTES
    api.gate.admitCall(resolveSender(api, request, need.gateway), route, bytes)
  }
  await audited(api, { request, response }, call, need)
}

/** The gateway `name` that has made an admitted call. Its group and token come from its credentials, never from the message. */
export function resolveSender(api: ApiContext, request: Request, name: string): Sender {
  const { caller } = api.authenticator.admitted(request)
  const token = caller.via === 'token' ? caller.name : (caller.token ?? null)
  return { name, group: caller.group ?? DEFAULT_GROUP, token }
}

/** A call whose handler reads the body and sends the response itself, for example as a stream. */
export function rawCall<C extends Contract>(
  contract: C,
  handler: (call: IncomingCall<C>) => void | Promise<void>,
): Call {
  const isRead = contract.query?.['consistency'] !== undefined
  return {
    contract,
    async handle(api, request, response) {
      const head = parseHead(contract, request)
      if (isRead && parseQueryParameters(request.url).get('consistency') !== 'stale') {
        await readPoint(api, false)
        await verifyCaller(api, request)
      }
      await handler({ ...head, api, contract, request, response })
    },
  }
}

/** A call that each node answers itself. */
export function localCall<C extends Contract>(contract: C, handler: Handler<C>): Call {
  return rawCall(contract, async (call) => {
    const body =
      contract.body === undefined ? parseContractBody(contract, {}) : await readInput(call)
    const { revision } = call.api.plane.state
    sendResponse(call.response, buildContent(contract, revision, await handler(call, body)))
  })
}

/** A call that is forwarded to the leader and writes no definitions. */
export function leaderCall<C extends Contract>(contract: C, handler: Handler<C>): Call {
  return rawCall(contract, async (call) =>
    sendResponse(call.response, await runOnLeader(call, handler)),
  )
}

/** Runs a handler on the leader, and returns its response. The call is not repeated if its outcome is unknown. */
export async function runOnLeader<C extends Contract>(
  call: IncomingCall<C>,
  handler: Handler<C>,
): Promise<ResponseContent> {
  const { api, contract, request } = call
  using body = await readBody(api, request)
  return await api.forwarder.carryOut({
    ...forwarded(api, request, body.bytes),
    isRepeatable: false,
    async local() {
      const result = await handler(
        call,
        parseContractBody(contract, await parseBody(body.bytes, body.syntax, body.tenant)),
      )
      return buildContent(contract, api.plane.state.revision, result)
    },
  })
}

/** Reads and validates the body of a call. */
export async function readInput<C extends Contract>({
  api,
  contract,
  request,
}: IncomingCall<C>): Promise<BodyOf<C>> {
  using body = await readBody(api, request)
  return parseContractBody(contract, await parseBody(body.bytes, body.syntax, body.tenant))
}

/** Sends a response whose last member is a long array, which is encoded while it is sent. */
export function sendLong<C extends Contract, Member extends keyof ResponseOf<C> & string>(
  call: { readonly api: ApiContext; readonly contract: C; readonly response: Response },
  member: Member,
  body: Omit<ResponseOf<C>, Member> & {
    readonly [K in Member]: ResponseOf<C>[K] extends Iterable<infer Item> ? Iterable<Item> : never
  },
  revision = call.api.plane.state.revision,
): Promise<void> {
  const { [member]: items, ...head } = body
  return streamResponse(call.response, { revision, head, member, items })
}

/** The request in the form in which the leader receives it. */
export function forwarded(
  api: ApiContext,
  request: Request,
  body: Buffer,
): Omit<LeaderCall, 'isRepeatable' | 'local'> {
  const { method, url } = request
  const headers: Record<string, string> = {}
  for (const name of FORWARDED_HEADERS) {
    const value = request.headers[name]
    if (typeof value === 'string') headers[name] = value
  }
  return {
    method: method === 'PUT' || method === 'PATCH' || method === 'DELETE' ? method : 'POST',
    target: url,
    headers,
    body,
    isForwarded: isForwarded(request),
    caller: api.authenticator.admitted(request).caller,
  }
}

function buildContent(contract: Contract, revision: number, body: unknown): ResponseContent {
  return { status: successStatus(contract), revision, body: Object(body) }
}
