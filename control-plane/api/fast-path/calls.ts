import { methodAndPath } from '#shared/api/contract.ts'
import { type Call, runCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { FastRequest } from './request.ts'
import type { FastResponse } from './response.ts'

/** The common parts around every call. */
export type CallFrame = {
  /** Sets the headers of every response. Throws if all calls are refused now. */
  begin(request: FastRequest, response: FastResponse): void
  fail(error: unknown, request: FastRequest, response: FastResponse): void
}

type Found = { readonly call: Call | undefined; readonly name: string }

/** Finds the handler of a frequent call by its path, in which the last segment or the one before may be a name. */
export class FastCalls {
  readonly #frame: CallFrame
  readonly #api: ApiContext
  /** Calls by path and method. The segment of a name is empty. */
  readonly #byPath = new Map<string, Map<string, Call>>()

  constructor(api: ApiContext, calls: readonly Call[], frame: CallFrame) {
    this.#api = api
    this.#frame = frame
    for (const call of calls.filter(({ contract }) => contract.isFrequent === true)) {
      const { method, path } = methodAndPath(call.contract)
      const key = path.replace('{name}', '')
      this.#byPath.set(key, (this.#byPath.get(key) ?? new Map<string, Call>()).set(method, call))
    }
  }

  takes(request: FastRequest): boolean {
    return this.#find(request)?.call !== undefined
  }

  /** Runs the call. The response or the error goes to `response`. */
  serve(request: FastRequest, response: FastResponse): void {
    const { call, name = '' } = this.#find(request) ?? {}
    request.params = { name }
    try {
      this.#frame.begin(request, response)
      const done = call && runCall(this.#api, call, request, response)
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
    if (methods !== undefined) return { call: methods.get(method), name: path.slice(lastAt) }
    const nameAt = path.lastIndexOf('/', lastAt - 2) + 1
    const call = this.#byPath.get(path.slice(0, nameAt) + path.slice(lastAt - 1))?.get(method)
    return { call, name: path.slice(nameAt, lastAt - 1) }
  }
}
