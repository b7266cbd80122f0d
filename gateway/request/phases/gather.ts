import { isStreamed, isWhole, type BodyFilter } from './body-filter.ts'
import type { RequestContext } from '../context.ts'
import { requestFilters } from './body-filters.ts'
import { GatheredBody } from './gathered-body.ts'
import { BODY_TOO_LARGE, type Reply, type StageResult } from '../../http/reply.ts'

/** Prepares the filters for the request body. If a plugin needs the whole body, the pipeline must read it before it goes on. */
export function gatherStage(context: RequestContext): BodyReader | undefined {
  if (context.exchange.bodyLength === 0) return undefined
  const filters = requestFilters(context)
  if (filters === null) return undefined
  if (filters.some(isWhole)) return new BodyReader(context, filters)
  context.internal.bodyFilters = filters
  for (const { keepsLength, length = null } of filters.filter(isStreamed))
    if (keepsLength !== true) context.outgoing.bodyLength = length
  return undefined
}

/**
 * Reads a whole request body into `outgoing.body`. It uses no promise unless a filter does, so a body that came with its head goes to
 * the target in the same turn, and the client's socket is not paused.
 */
export class BodyReader {
  readonly #context: RequestContext
  readonly #body: GatheredBody
  /** Null before the start, and after the result. */
  #onResult: ((result: StageResult) => void) | null = null

  constructor(context: RequestContext, filters: readonly BodyFilter[]) {
    this.#context = context
    this.#body = new GatheredBody(filters)
  }

  /** Call it when the exchange's handler passes the body here. Calls `onResult` at most once. */
  start(onResult: (result: StageResult) => void): void {
    const { exchange } = this.#context.internal
    this.#onResult = onResult
    if (exchange.expectsContinue) exchange.inform(100, '')
    exchange.startBody()
  }

  onBodyData(bytes: Buffer, from: number, to: number): boolean {
    this.#context.outgoing.bytes += to - from
    if (!this.#body.add(bytes, from, to)) this.#end(this.#body.strictest.tooLarge ?? BODY_TOO_LARGE)
    return true
  }

  onBodyEnd(): void {
    if (this.#onResult === null) return
    const result = this.#body.filtered()
    this.#end(
      result instanceof Promise ? result.then((later) => this.#keep(later)) : this.#keep(result),
    )
  }

  #keep(result: Buffer | Reply): Reply | undefined {
    if (!Buffer.isBuffer(result)) return result
    this.#context.outgoing.body = result
    this.#context.outgoing.bodyLength = result.length
    return undefined
  }

  #end(result: StageResult): void {
    const onResult = this.#onResult
    this.#onResult = null
    onResult?.(result)
  }
}
