import { Agent, type Dispatcher } from 'undici'
import { ERROR_CODES, RaftwayError, type ErrorCode } from '#shared/base/errors.ts'
import { CALLER_HEADER, encodeCaller, type Caller } from '../../access/caller.ts'
import type { ControlPlane, MemberStatus } from '../../ports.ts'
import { FORWARDED_HEADER } from './forward.ts'
import {
  FORWARD_CONNECTIONS_MAX,
  connectorToNodes,
  type LeaderClientOptions,
} from './leader-client.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { FORWARD_MS_MAX } from '../bounds.ts'

/** Response timeout for a node from which this one receives no messages. */
const SILENT_MS_MAX = 1_000

export type NodeCallsOptions = LeaderClientOptions & { readonly plane: ControlPlane }

/** A call to another node, on behalf of a caller that this node has authenticated. */
export type NodeCall = {
  readonly method: 'GET' | 'POST' | 'DELETE'
  /** Path and query. */
  readonly target: string
  readonly caller: Caller
  readonly body?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly timeoutMs: number
}

/** Calls the APIs of other nodes, for requests that each node answers from its own data. */
export class NodeCalls {
  readonly #options: NodeCallsOptions
  readonly #agent: Agent

  constructor(options: NodeCallsOptions) {
    this.#options = options
    this.#agent = new Agent({
      connections: FORWARD_CONNECTIONS_MAX,
      connect: connectorToNodes(options),
      bodyTimeout: FORWARD_MS_MAX,
    })
  }

  /** All members but this node. */
  others(): readonly MemberStatus[] {
    const { plane } = this.#options
    return plane.status().members.filter(({ id }) => id !== plane.self.id)
  }

  /**
   * Resolves with the response's body if its status is 2xx. Otherwise rejects with the other node's error, or with the error of the
   * connection. The timeout applies until the response head arrives.
   */
  async open(
    node: Pick<MemberStatus, 'api' | 'healthy'>,
    call: NodeCall,
  ): Promise<Dispatcher.ResponseData['body']> {
    const { plane } = this.#options
    const { method, target, caller, body, timeoutMs } = call
    const abort = new AbortController()
    const timer = setTimeout(
      () => abort.abort(),
      node.healthy ? timeoutMs : Math.min(timeoutMs, SILENT_MS_MAX),
    )
    try {
      const response = await this.#agent.request({
        origin: node.api,
        path: target,
        method,
        headers: {
          ...call.headers,
          [CALLER_HEADER]: encodeCaller(caller),
          [FORWARDED_HEADER]: plane.self.name,
          ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        },
        body: body ?? null,
        signal: abort.signal,
      })
      if (response.statusCode < 300) return response.body
      throw parseError(await response.body.text())
    } finally {
      clearTimeout(timer)
    }
  }

  /** Like `open`, for a small response in JSON. */
  async json(node: Pick<MemberStatus, 'api' | 'healthy'>, call: NodeCall): Promise<unknown> {
    return (await this.open(node, call)).json()
  }

  async close(): Promise<void> {
    await this.#agent.destroy()
  }
}

/** Reads the problem document of another node. */
function parseError(text: string): Error {
  const { code, detail } = asObject(tryParseJson(text))
  if (isErrorCode(code)) return new RaftwayError(code, String(detail))
  return new Error('the node did not respond as expected')
}

function isErrorCode(code: unknown): code is ErrorCode {
  return typeof code === 'string' && Object.hasOwn(ERROR_CODES, code)
}
