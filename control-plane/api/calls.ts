import type { Express, NextFunction, Request, Response } from 'express'
import { RaftwayError } from '../../shared/errors.ts'
import { suggest } from '../../shared/text/suggest.ts'
import type { Need } from '../access/rights.ts'
import { audited, auditRefusal } from './audit.ts'
import type { ApiContext } from './context.ts'
import type { ApiRequest, ApiResponse } from './exchange.ts'
import { isIdentified, type Admitted } from './authenticator.ts'

/** Number of characters of an unknown path that the error message repeats. */
const PATH_CHARS_TOLD = 256

export type Method = 'get' | 'put' | 'post' | 'delete'

/** What a need may depend on: the path and the query. */
export type RequestLine = Pick<ApiRequest, 'url' | 'params'>

/** One method of a call: the right that it needs, and its handler. */
type EntryOf<Q, R> = {
  /** The right that the caller needs. Known from the request line. */
  readonly need: Need | ((request: RequestLine) => Need)
  readonly handle: (api: ApiContext, request: Q, response: R) => void | Promise<void>
}

type Entry = EntryOf<Request, Response>
export type FastEntry = EntryOf<ApiRequest, ApiResponse>

/** A path of the API with its methods. `{name}` matches one segment. */
export type Call = {
  readonly path: string
  readonly methods: Readonly<Partial<Record<Method, Entry>>>
  /** The call stays open, so its duration is not measured. */
  readonly isOpenEnded?: boolean
}

/** A frequent call. If the request is simple, it bypasses the web framework. */
export type FastCall = Omit<Call, 'methods' | 'isOpenEnded'> & {
  readonly methods: Readonly<Partial<Record<Method, FastEntry>>>
}

/** Adds calls to the app. Unknown methods get 405 with Allow, unknown paths get 404. */
export function mountCalls(app: Express, api: ApiContext, calls: readonly Call[]): void {
  for (const call of calls) mountCall(app, api, call)
  const paths = calls.map((call) => call.path)
  app.use((request: Request) => {
    const meant = suggest(request.path, paths)
    const hint = meant === null ? '' : `; did you mean ${meant}?`
    const path = request.path.slice(0, PATH_CHARS_TOLD)
    throw new RaftwayError('UNKNOWN_CALL', `There is no call ${path}${hint}`)
  })
}

/** The value of `{name}`, or of another placeholder, in the path. */
export function pathName(request: Pick<RequestLine, 'params'>, segment = 'name'): string {
  const value = request.params[segment]
  return typeof value === 'string' ? value : ''
}

function mountCall(app: Express, api: ApiContext, call: Call): void {
  const route = app.route(call.path.replace(/\{(\w+)\}/g, ':$1'))
  const allowed: string[] = []
  for (const [method, entry] of Object.entries(call.methods) as [Method, Entry][]) {
    allowed.push(...(method === 'get' ? ['GET', 'HEAD'] : [method.toUpperCase()]))
    const name = callName(method, call)
    const handler = guarded<Request, Response>(api, name, entry)
    route[method](call.isOpenEnded === true ? handler : measured(api, name, handler))
  }
  const allow = allowed.join(', ')
  route.all((request: Request, response: Response, _next: NextFunction) => {
    response.setHeader('Allow', allow)
    const detail = `${call.path} does not take ${request.method}; it takes ${allow}.`
    throw new RaftwayError('METHOD_NOT_ALLOWED', detail)
  })
}

/** Wraps a handler so that it runs only for admitted callers. */
export function guarded<Q extends ApiRequest, R extends ApiResponse>(
  api: ApiContext,
  name: string,
  entry: EntryOf<Q, R>,
): (request: Q, response: R) => void | Promise<void> {
  return (request, response) => {
    const need = typeof entry.need === 'function' ? entry.need(request) : entry.need
    const carryOut = (): void | Promise<void> => {
      if (isIdentified(api.authenticator.admitted(request))) api.strangers.letIn(request.socket)
      const handle = () => entry.handle(api, request, response)
      return audited(api, { request, response, handle }, { action: name, need })
    }
    let admitted: Admitted | Promise<Admitted>
    try {
      admitted = api.authenticator.admit(request, need)
    } catch (error) {
      throw refused(api, request, { name, error })
    }
    if (!(admitted instanceof Promise)) return carryOut()
    return admitted.then(carryOut, (error: unknown) => {
      throw refused(api, request, { name, error })
    })
  }
}

function refused(
  api: ApiContext,
  request: ApiRequest,
  { name, error }: { readonly name: string; readonly error: unknown },
): unknown {
  auditRefusal(api, request, {
    action: name,
    error,
    admitted: api.authenticator.admittedOrNull(request),
  })
  return error
}

/** The name of a call in metrics. */
export function callName(method: Method, { path }: Pick<Call, 'path'>): string {
  return `${method.toUpperCase()} ${path}`
}

/** Wraps a handler so that its duration is measured. */
export function measured<Q, R extends { readonly statusCode: number } & Finishing>(
  api: ApiContext,
  name: string,
  handler: (request: Q, response: R) => void | Promise<void>,
): (request: Q, response: R) => void | Promise<void> {
  return (request, response) => {
    const start = performance.now()
    response.once('finish', () => {
      api.metrics.observe(name, response.statusCode, performance.now() - start)
    })
    return handler(request, response)
  }
}

type Finishing = { once(event: 'finish', listener: () => void): unknown }
