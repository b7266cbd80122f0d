import {
  callName,
  guarded,
  measured,
  type FastCall,
  type FastEntry,
  type Method,
} from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { FastRequest } from './request.ts'
import type { FastResponse } from './response.ts'

/** The common parts around every call. */
export type CallFrame = {
  /** Sets the headers of every response. Throws if all calls are refused now. */
  begin(request: FastRequest, response: FastResponse): void
  fail(error: unknown, request: FastRequest, response: FastResponse): void
}

type FastHandler = (request: FastRequest, response: FastResponse) => void | Promise<void>
type Found = { readonly handler: FastHandler | undefined; readonly name: string }
type Methods = ReadonlyMap<string, FastHandler>

/** Finds the handler of a frequent call by its path, in which the last segment or the one before may be a name. */
export class FastCalls {
  readonly #frame: CallFrame
  /** Handlers by path. The segment of a name is empty. */
  readonly #byPath = new Map<string, Methods>()

  constructor(api: ApiContext, calls: readonly FastCall[], frame: CallFrame) {
    this.#frame = frame
    for (const call of calls) {
      const handlers = new Map<string, FastHandler>()
      for (const [method, entry] of Object.entries(call.methods) as [Method, FastEntry][]) {
        const name = callName(method, call)
        const handler = guarded<FastRequest, FastResponse>(api, name, entry)
        handlers.set(method.toUpperCase(), measured(api, name, handler))
      }
      this.#byPath.set(call.path.replace('{name}', ''), handlers)
    }
  }

  takes(request: FastRequest): boolean {
    return this.#find(request)?.handler !== undefined
  }

  /** Runs the call. The response or the error goes to `response`. */
  serve(request: FastRequest, response: FastResponse): void {
    const { handler, name = '' } = this.#find(request) ?? {}
    request.params = { name }
    try {
      this.#frame.begin(request, response)
      const done = handler?.(request, response)
      // `fail` sends the error as a response, and does not throw.
      done?.catch((error: unknown) => this.#frame.fail(error, request, response))
    } catch (error) {
      this.#frame.fail(error, request, response)
    }
  }

  #find({ method, path }: FastRequest): Found | null {
    const lastAt = path.lastIndexOf('/') + 1
    if (lastAt === path.length || path.includes('//')) return null
    const methods = this.#byPath.get(path) ?? this.#byPath.get(path.slice(0, lastAt))
    if (methods !== undefined) return { handler: methods.get(method), name: path.slice(lastAt) }
    const nameAt = path.lastIndexOf('/', lastAt - 2) + 1
    const handler = this.#byPath.get(path.slice(0, nameAt) + path.slice(lastAt - 1))?.get(method)
    return { handler, name: path.slice(nameAt, lastAt - 1) }
  }
}
