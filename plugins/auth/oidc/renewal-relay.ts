import type { Agent } from 'node:http'
import { RenewalTable } from '../../../shared/callers/renewal-table.ts'
import { describeError } from '../../../shared/errors.ts'
import { RENEWAL_RESULT_CHARS_MAX } from '../../../shared/limits.ts'
import type { Logger } from '../../../shared/logger.ts'
import type { RenewalCall, RenewalState } from '../../../shared/protocols/renewal-protocol.ts'
import type { ControlAccess } from '../../../gateway/control/control-access.ts'
import { postJson } from '../../../gateway/control/post-json.ts'
import { Warnings } from '../../../gateway/base/warnings.ts'
import type { RenewalMessage } from './renewals.ts'

const SILENCE_MS = 3_000

type RelayDependencies = {
  /** Name of this gateway. */
  readonly name: string
  /** Null without a control plane. */
  readonly access: () => ControlAccess | null
  readonly logger: Logger
}

/** Passes the workers' calls about session renewals to a node. A gateway without a control plane decides them itself. */
export class RenewalRelay {
  readonly #dependencies: RelayDependencies
  readonly #warnings: Warnings
  /** With a control plane it holds only this gateway's own results, which then outlast a lost leader. */
  readonly #table = new RenewalTable()
  #node: { readonly origin: string; readonly agent: Agent } | null = null

  constructor(dependencies: RelayDependencies) {
    this.#dependencies = dependencies
    this.#warnings = new Warnings(dependencies.logger)
  }

  /** Sets the node to call. Null while none is connected. */
  follow(origin: string | null): void {
    if (origin === this.#node?.origin) return
    this.#node?.agent.destroy()
    const access = this.#dependencies.access()
    this.#node =
      origin === null || access === null
        ? null
        : { origin, agent: access.agent(origin, { keepAlive: true, maxSockets: 16 }) }
  }

  close(): void {
    this.follow(null)
  }

  /** Responds to a worker. Never rejects. */
  async respond({ call, port }: RenewalMessage): Promise<void> {
    const state = await this.#decide(call).catch((error: unknown): RenewalState => {
      const message = 'sessions cannot be renewed; users log in again when their tokens expire'
      this.#warnings.say({ reason: describeError(error) }, message)
      return { type: 'unknown' }
    })
    port.postMessage(state)
    port.close()
  }

  async #decide(call: RenewalCall): Promise<RenewalState> {
    const access = this.#dependencies.access()
    if (access === null) return this.#table.apply(call, performance.now())
    const known = this.#table.find(call, performance.now())
    if (known !== null) return known
    if (call.type === 'finish') this.#table.apply(call, performance.now())
    if (this.#node === null) throw new Error('no node is connected')
    const response = await postJson(
      { ...this.#node, token: access.token },
      {
        path: `/v1/gateways/${encodeURIComponent(this.#dependencies.name)}/renewals`,
        body: call,
        silenceMs: SILENCE_MS,
        responseBytesMax: 2 * RENEWAL_RESULT_CHARS_MAX,
      },
    )
    const { type, result } = Object(response) as Readonly<Record<string, unknown>>
    if (type === 'done' && typeof result === 'string') return { type, result }
    return { type: type === 'granted' || type === 'pending' ? type : 'unknown' }
  }
}
