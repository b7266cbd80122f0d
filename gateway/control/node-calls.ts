import type { Agent } from 'node:http'
import type { ControlAccess } from './control-access.ts'
import { postJson } from './post-json.ts'

/** Calls the node that this gateway follows, over connections of its own. */
export class NodeCalls {
  readonly #path: string
  readonly #access: () => ControlAccess | null
  readonly #maxSockets: number
  #node: { readonly origin: string; readonly agent: Agent } | null = null

  constructor(gateway: string, access: () => ControlAccess | null, maxSockets = 1) {
    this.#path = `/v1/gateways/${encodeURIComponent(gateway)}`
    this.#access = access
    this.#maxSockets = maxSockets
  }

  /** The origin of the node. Null while none is connected. */
  get origin(): string | null {
    return this.#node?.origin ?? null
  }

  /** Switches to another node, or to none. Calls in flight fail. */
  follow(origin: string | null): void {
    if (origin === this.origin) return
    this.#node?.agent.destroy()
    const options = { keepAlive: true, maxSockets: this.#maxSockets }
    const agent = origin === null ? undefined : this.#access()?.agent(origin, options)
    this.#node = origin === null || agent === undefined ? null : { origin, agent }
  }

  /** Posts JSON to `/v1/gateways/NAME/CALL`. Rejects like `postJson`, and if no node is connected. */
  async post(
    call: string,
    body: unknown,
    bounds: { readonly silenceMs: number; readonly responseBytesMax: number },
  ): Promise<unknown> {
    if (this.#node === null) throw new Error('no node is connected')
    const node = { ...this.#node, token: this.#access()?.token ?? null }
    return postJson(node, {
      path: `${this.#path}/${call}${this.#access()?.query ?? ''}`,
      body,
      ...bounds,
    })
  }
}
