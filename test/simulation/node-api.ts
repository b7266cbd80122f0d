import type { ResponseContent } from '#control-plane/api/response.ts'
import { commitOnLeader, manyWritten } from '#control-plane/api/write.ts'
import { DEFAULT_BOUNDS, type ApiBounds } from '#control-plane/api/bounds.ts'
import {
  FORWARDED_HEADER,
  Forwarder,
  type ForwardedRequest,
  type ForwardPort,
} from '#control-plane/api/cluster/forward.ts'
import { Authenticator, OPEN_ACCESS } from '#control-plane/api/authenticator.ts'
import { toProblem } from '#control-plane/api/problem.ts'
import { readPoint, watchStart } from '#control-plane/api/definitions/reads.ts'
import { WatchHub } from '#control-plane/api/watch/watch-hub.ts'
import type { WatchSink } from '#control-plane/api/watch/watcher.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import type { ControlPlane, Operation } from '#control-plane/ports.ts'
import { assert, unreachable } from '#shared/base/assert.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Life } from './life.ts'

/** The requests of clients to a node, as they are sent. */
export type ApiRequest =
  | {
      readonly type: 'write'
      readonly method: 'POST'
      readonly target: string
      readonly headers: Readonly<Record<string, string>>
      readonly body: Buffer
    }
  | {
      readonly type: 'read'
      readonly kind: Kind
      readonly name: string
      readonly isStale: boolean
    }
  | { readonly type: 'config'; readonly revision: number }
  | { readonly type: 'history'; readonly after: number; readonly limit: number }

/** The body of a write: operations as in the command. */
export type WriteBody = {
  readonly operations: readonly Operation[]
  readonly message: string
}

/** The path for usage reports. Every other request to the leader is a write. */
export const USAGE_TARGET = '/v1/gateways/meter/usage'

/** The message that names the client of a write. */
export function clientOf(message: string): string {
  return message.slice(0, message.lastIndexOf('-'))
}

/** The HTTP API of a node in the simulation. It has the calls that clients use, with the same behaviour. */
export class NodeApi {
  readonly hub: WatchHub
  readonly forwarder: Forwarder
  readonly #authenticator: Authenticator
  readonly #plane: ControlPlane
  readonly #bounds: ApiBounds
  readonly #leaderWaitMs: number

  constructor(options: {
    readonly plane: ControlPlane
    readonly life: Life
    readonly logger: Logger
    readonly bounds: Partial<ApiBounds>
    readonly electionMs: number
    readonly send: (request: ForwardedRequest) => Promise<ResponseContent>
  }) {
    const { plane, life, logger, electionMs, send } = options
    this.#plane = plane
    this.#bounds = { ...DEFAULT_BOUNDS, ...options.bounds }
    this.#leaderWaitMs = Math.max(1_000, 2 * electionMs)
    const port: ForwardPort = { send, close: () => Promise.resolve() }
    const metrics = { onForwarded() {}, onWatcherCutOff() {} }
    const leaderWaitMs = this.#leaderWaitMs
    this.hub = new WatchHub({
      plane,
      clock: life,
      logger,
      bounds: this.#bounds,
      metrics,
      sealKeys: [],
      yieldToEventLoop: () => yieldToEventLoop(life),
    })
    this.#authenticator = new Authenticator(plane, life, OPEN_ACCESS)
    this.forwarder = new Forwarder({ plane, clock: life, port, metrics, logger, leaderWaitMs })
  }

  /** Handles a request of a client or another node. Errors become problem documents. */
  async answer(request: ApiRequest, from: string): Promise<ResponseContent> {
    try {
      const { body, ...rest } = await this.#carryOut(request, from)
      const content = Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body))
      return { ...rest, body: content }
    } catch (error) {
      const problem = toProblem(error)
      const { revision } = this.#plane.state
      return { status: problem.status, revision, body: Buffer.from(JSON.stringify(problem)) }
    }
  }

  /** Starts a watch. Throws if it is refused. */
  async watch(
    {
      from,
      group,
      hash,
    }: {
      readonly from: number | undefined
      readonly group?: string | undefined
      readonly hash?: string
    },
    sink: WatchSink,
    isGone: () => boolean,
  ): Promise<void> {
    const { groups } = this.hub
    const wanted = await watchStart(this.#context, from)
    const start = group === undefined ? wanted : await groups.resolveStart(group, wanted, hash)
    if (isGone()) return
    this.hub.assertRoom()
    this.hub.open(sink, start, {
      view: 'sealed',
      feed: group === undefined ? null : groups.feedOf(group),
      form: 'plain',
    })
  }

  async close(): Promise<void> {
    this.hub.close()
    this.#authenticator.close()
    await this.forwarder.close()
  }

  get #context(): {
    readonly plane: ControlPlane
    readonly leaderWaitMs: number
    readonly bounds: ApiBounds
  } {
    return { plane: this.#plane, leaderWaitMs: this.#leaderWaitMs, bounds: this.#bounds }
  }

  async #carryOut(request: ApiRequest, from: string): Promise<ResponseContent> {
    const { state } = this.#plane
    switch (request.type) {
      case 'write':
        return request.target === USAGE_TARGET
          ? this.#report(request, from)
          : this.#write(request, from)
      case 'read': {
        await readPoint(this.#context, request.isStale)
        // The state may have been replaced in the meantime.
        const { state: read } = this.#plane
        const definition = read.get(request.kind, request.name) ?? null
        return { status: 200, revision: read.revision, body: { definition } }
      }
      case 'config': {
        const definitions = await state.configAt(request.revision)
        return { status: 200, revision: request.revision, body: { definitions } }
      }
      case 'history': {
        const range = { after: request.after, upTo: state.revision, limit: request.limit }
        return {
          status: 200,
          revision: state.revision,
          body: { items: await state.history(range) },
        }
      }
      default:
        return unreachable(request)
    }
  }

  async #report(
    request: Extract<ApiRequest, { type: 'write' }>,
    from: string,
  ): Promise<ResponseContent> {
    const { method, target, headers, body } = request
    const head = { method, url: target, headers, socket: { remoteAddress: from } }
    const { caller } = await this.#authenticator.admit(head, { right: 'report', gateway: 'meter' })
    return this.forwarder.carryOut({
      method,
      target,
      headers,
      body,
      isForwarded: FORWARDED_HEADER in headers,
      caller,
      isRepeatable: false,
      local: async () => {
        const counted = await this.#plane.node.usage.count(JSON.parse(body.toString()))
        return { status: 200, revision: this.#plane.state.revision, body: counted }
      },
    })
  }

  async #write(
    request: Extract<ApiRequest, { type: 'write' }>,
    from: string,
  ): Promise<ResponseContent> {
    const { method, target, body } = request
    const { caller } = await this.#authenticator.admit(
      { method, url: target, headers: request.headers, socket: { remoteAddress: from } },
      { right: 'write' },
    )
    const { 'idempotency-key': key = '', ...headers } = request.headers
    return commitOnLeader(
      { plane: this.#plane, forwarder: this.forwarder, bounds: this.#bounds, hub: this.hub },
      {
        method,
        target,
        headers,
        body,
        isForwarded: FORWARDED_HEADER in headers,
        caller,
        options: { key, author: 'client', dryRun: false },
        async readIntent() {
          // Clients of the simulation send valid commands. The validation of bodies is tested elsewhere.
          const { operations, message } = JSON.parse(body.toString()) as WriteBody
          assert(caller.address === clientOf(message), 'a write is its client’s')
          const action = { type: 'operations', operations } as const
          return { action, message, ifConfigRevision: null, buildResponse: manyWritten }
        },
      },
    )
  }
}
