import express, { type Express, type NextFunction, type Request, type Response } from 'express'
import { methodAndPath } from '#shared/api/contract.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { suggest } from '#shared/text/suggest.ts'
import { lingerAfterRefusal } from './bodies/body.ts'
import { type Call, runCall } from './calls.ts'
import type { ApiContext } from './context.ts'
import { withMissingPlugins } from './missing-plugins.ts'
import { asApiError, logFailure, toProblem, sendProblem } from './problem.ts'

/** Paths that a node serves before it belongs to a cluster. */
const ALWAYS_SERVED = new Set([
  '/',
  '/healthz',
  '/readyz',
  '/metrics',
  '/openapi.json',
  '/v1/cluster',
  '/v1/session',
  '/v1/authority',
])

/** Number of characters of an unknown path that the error message repeats. */
const QUOTED_PATH_CHARS = 256

/** Creates the API as a request listener. */
export function createApp(api: ApiContext, calls: readonly Call[]): Express {
  const app = express()
  app.disable('x-powered-by')
  app.disable('etag')
  app.enable('case sensitive routing')
  // The calls parse their queries themselves, strictly.
  app.set('query parser', false)
  app.use((request: Request, response: Response, next: NextFunction) => {
    if (!api.services.findAll('pageServer').some((serve) => serve(request, response))) next()
  })
  app.use((request: Request, response: Response, next: NextFunction) => {
    response.set(PROTECTION)
    response.setHeader('Raftway-Revision', api.plane.state.revision)
    response.setHeader('Cache-Control', 'no-store')
    assertServing(api, request)
    next()
  })
  mountCalls(app, api, calls)
  app.use((error: unknown, request: Request, response: Response, _next: NextFunction) => {
    sendFailure(api, asApiError(error), { request, response })
  })
  return app
}

/** Adds calls to the app. Unknown methods get 405 with Allow, unknown paths get 404. */
function mountCalls(app: Express, api: ApiContext, calls: readonly Call[]): void {
  const byPath = Map.groupBy(calls, ({ contract }) => methodAndPath(contract).path)
  for (const [path, same] of byPath) {
    const byMethod = new Map<string, Call>()
    for (const call of same) {
      const { method } = methodAndPath(call.contract)
      byMethod.set(method, call)
      if (method === 'GET') byMethod.set('HEAD', call)
    }
    // `app.all` would add a handler for each of Node's 35 methods.
    app.route(path.replace(/\{(\w+)\}/g, ':$1')).all((request: Request, response: Response) => {
      const call = byMethod.get(request.method)
      if (call !== undefined) return runCall(api, call, request, response)
      const allow = [...byMethod.keys()].join(', ')
      response.setHeader('Allow', allow)
      const detail = `${path} does not accept ${request.method}; it accepts ${allow}.`
      throw new RaftwayError('METHOD_NOT_ALLOWED', detail)
    })
  }
  app.use((request: Request) => {
    const meant = suggest(request.path, byPath.keys())
    const hint = meant === null ? '' : `; did you mean ${meant}?`
    const path = request.path.slice(0, QUOTED_PATH_CHARS)
    throw new RaftwayError('UNKNOWN_CALL', `There is no endpoint ${path}${hint}`)
  })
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

function assertServing(api: ApiContext, request: Request): void {
  if (ALWAYS_SERVED.has(request.path) && request.method !== 'POST') return
  if (api.isClosed()) throw new RaftwayError('STOPPING', 'This node is stopping.')
  if (api.plane.identity === null) {
    throw new RaftwayError('NOT_FORMED', 'This node has not formed or joined a cluster yet.')
  }
}

function sendFailure(
  api: ApiContext,
  error: unknown,
  exchange: { readonly request: Request; readonly response: Response },
): void {
  const { request, response } = exchange
  logFailure(api.logger, `${request.method} ${request.path}`, error)
  if (isRaftwayError(error, 'BODY_TOO_LARGE') && !request.complete && !response.headersSent) {
    const text = JSON.stringify(toProblem(error))
    response.statusCode = 413
    response.setHeader('Content-Type', 'application/problem+json; charset=utf-8')
    response.setHeader('Content-Length', Buffer.byteLength(text))
    lingerAfterRefusal(request, response, text)
    return
  }
  sendProblem(response, withMissingPlugins(api, error))
}
