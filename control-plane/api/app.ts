import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import express, { type Express, type NextFunction, type Request, type Response } from 'express'
import { isRaftwayError, RaftwayError } from '../../shared/errors.ts'
import { takeTurn } from '../../shared/process/turns.ts'
import { lingerAfterRefusal } from './bodies/body.ts'
import { guarded, mountCalls, type Call, type FastCall } from './calls.ts'
import { CLUSTER_CALLS } from './cluster/cluster.ts'
import { CONFIG_CALLS } from './definitions/config.ts'
import { CREDENTIAL_CALLS } from './definitions/consumer-credentials.ts'
import { createConsoleServer } from './console/console-files.ts'
import { liveCalls } from './console/live.ts'
import { OPENID_CALLS } from './console/openid.ts'
import { SESSION_CALLS } from './console/session.ts'
import type { ApiContext } from './context.ts'
import { COLLECTION_CALLS, DEFINITION_CALLS } from './definitions/definitions.ts'
import type { ApiRequest, ApiResponse } from './exchange.ts'
import { NODE_EXTENSIONS } from './extensions.ts'
import { ENROLMENT_CALLS } from './cluster/enrolment.ts'
import { EXPLAIN_CALLS } from './definitions/explain.ts'
import { GATEWAY_ENROLMENT_CALLS } from './gateways/gateway-enrolment.ts'
import { GATEWAY_CALLS, REPORT_CALL } from './gateways/gateways.ts'
import { HEALTH_CALLS } from './health.ts'
import { HISTORY_CALLS } from './definitions/history.ts'
import { FastCalls, type CallFrame } from './fast-path/calls.ts'
import { FastRequest } from './fast-path/request.ts'
import { FastResponse } from './fast-path/response.ts'
import { openApiCalls } from './openapi/openapi.ts'
import { asApiError, logFailure, problemOf, sendProblem } from './problem.ts'
import { snapshotCalls } from './cluster/snapshot.ts'
import { PURGE_CALLS } from './definitions/purge.ts'
import { RESEAL_CALLS } from './definitions/reseal.ts'
import { TOKEN_CALLS } from './definitions/token-issue.ts'
import { TRANSACTION_CALLS } from './definitions/transactions.ts'
import { RENEWAL_CALLS } from './gateways/renewals.ts'
import { ADOPTION_CALLS } from './gateways/adoptions.ts'
import { COUNTER_CALLS } from './gateways/counter-calls.ts'
import { USAGE_CALLS, USAGE_REPORT_CALLS } from './gateways/usage.ts'
import { linkCall, WATCH_CALLS } from './watch/watch.ts'

/** Paths that a node serves before it belongs to a cluster. */
const ALWAYS_ANSWERED = new Set([
  '/healthz',
  '/readyz',
  '/metrics',
  '/openapi.json',
  '/v1/cluster',
  '/v1/session',
  '/v1/authority',
])

/** The most frequent calls of a busy cluster: on single definitions, transactions, and reports of gateways. */
const FAST_CALLS: readonly FastCall[] = [
  ...DEFINITION_CALLS,
  ...TRANSACTION_CALLS,
  REPORT_CALL,
  ...USAGE_REPORT_CALLS,
  ...COUNTER_CALLS,
]

/** All calls of the API, the most frequent first. */
export function apiCalls(api: ApiContext): Call[] {
  const calls: Call[] = [
    ...FAST_CALLS,
    ...COLLECTION_CALLS,
    ...CREDENTIAL_CALLS,
    ...TOKEN_CALLS,
    ...GATEWAY_CALLS,
    ...GATEWAY_ENROLMENT_CALLS,
    ...USAGE_CALLS,
    ...ADOPTION_CALLS,
    ...RENEWAL_CALLS,
    ...NODE_EXTENSIONS.flatMap((extension) => extension.calls ?? []),
    ...WATCH_CALLS,
    ...CONFIG_CALLS,
    ...HISTORY_CALLS,
    ...CLUSTER_CALLS,
    ...EXPLAIN_CALLS,
    ...ENROLMENT_CALLS,
    ...snapshotCalls(api),
    ...RESEAL_CALLS,
    ...PURGE_CALLS,
    ...SESSION_CALLS,
    ...OPENID_CALLS,
    ...liveCalls(),
    ...HEALTH_CALLS,
    ...openApiCalls(() => calls),
  ]
  return calls
}

/** Creates the API as a request listener. */
export function createApp(api: ApiContext): Express {
  const app = express()
  app.disable('x-powered-by')
  app.disable('etag')
  app.enable('case sensitive routing')
  // The calls parse their queries themselves, strictly.
  app.set('query parser', false)
  const serveConsole = createConsoleServer({ otherNodes: () => otherNodes(api) })
  app.use((request: Request, response: Response, next: NextFunction) => {
    if (!serveConsole(request, response)) next()
  })
  app.use((request: Request, response: Response, next: NextFunction) => {
    response.set(PROTECTION)
    beginCall(api, request, response)
    next()
  })
  mountCalls(app, api, apiCalls(api))
  app.use((error: unknown, request: Request, response: Response, _next: NextFunction) => {
    sendFailure(api, asApiError(error), { request, response })
  })
  return app
}

/** Origins of the APIs of the other members. */
function otherNodes({ plane }: ApiContext): readonly string[] {
  const others = plane.status().members.filter(({ name }) => name !== plane.self.name)
  return others.flatMap(({ api }) => URL.parse(api)?.origin ?? [])
}

/** Creates the handler for frequent calls, which bypass the web framework. */
export function createFastCalls(api: ApiContext): FastCalls {
  return new FastCalls(api, FAST_CALLS, frameOf(api))
}

/** Creates the handler for watches of gateways that ask for a link. It gets their connections from node:http. */
export function createUpgradeListener(
  api: ApiContext,
): (message: IncomingMessage, socket: Socket, first: Buffer) => void {
  const frame = frameOf(api)
  return ({ url: target = '', headers }, socket, first) => {
    for (const event of ['error', 'end']) socket.on(event, () => socket.destroy())
    const request = new FastRequest({ method: 'GET', target }, headers, Buffer.alloc(0), socket)
    const refusal = new FastResponse((bytes) => void socket.end(bytes, () => socket.destroy()), 0)
    const serve = async (): Promise<void> => {
      frame.begin(request, refusal)
      await guarded(api, 'GET /v1/watch', linkCall(socket, first))(request, refusal)
    }
    // `fail` sends the error as a response, and does not throw.
    takeTurn(() => void serve().catch((error: unknown) => frame.fail(error, request, refusal)))
  }
}

function frameOf(api: ApiContext): CallFrame {
  return {
    begin(request, response) {
      response.constantLines = PROTECTION_LINES
      beginCall(api, request, response)
    },
    fail: (error, request, response) => sendFailure(api, asApiError(error), { request, response }),
  }
}

/** Security headers. The API serves no pages, so browsers must not run, frame or sniff its responses. */
const PROTECTION = {
  'Content-Security-Policy': "default-src 'none';frame-ancestors 'none'",
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'SAMEORIGIN',
}
const PROTECTION_LINES = Object.entries(PROTECTION)
  .map(([name, value]) => `${name}: ${value}\r\n`)
  .join('')

/** Sets the headers of every response, and refuses the call if this node cannot serve it. */
function beginCall(api: ApiContext, request: ApiRequest, response: ApiResponse): void {
  response.setHeader('Raftway-Revision', api.plane.state.revision)
  response.setHeader('Cache-Control', 'no-store')
  assertServing(api, request)
}

function assertServing(api: ApiContext, request: ApiRequest): void {
  if (ALWAYS_ANSWERED.has(request.path) && request.method !== 'POST') return
  if (api.isClosed()) throw new RaftwayError('STOPPING', 'This node is stopping.')
  if (api.plane.identity === null) {
    throw new RaftwayError('NOT_FORMED', 'This node has not formed or joined a cluster yet.')
  }
}

function sendFailure(
  api: ApiContext,
  error: unknown,
  exchange: { readonly request: ApiRequest; readonly response: ApiResponse },
): void {
  const { request, response } = exchange
  logFailure(api.logger, `${request.method} ${request.path}`, error)
  if (
    isRaftwayError(error, 'BODY_TOO_LARGE') &&
    !(request instanceof FastRequest || response instanceof FastResponse) &&
    !request.complete &&
    !response.headersSent
  ) {
    const text = JSON.stringify(problemOf(error))
    response.statusCode = 413
    response.setHeader('Content-Type', 'application/problem+json; charset=utf-8')
    response.setHeader('Content-Length', Buffer.byteLength(text))
    lingerAfterRefusal(request, response, text)
    return
  }
  sendProblem(response, error)
}
