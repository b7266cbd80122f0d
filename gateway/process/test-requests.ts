import type { TestRequestLine } from '#shared/protocols/test-request-protocol.ts'
import type { NodeCalls } from '../control/node-calls.ts'
import type { GatewaySettings } from './options.ts'

const BOUNDS = { silenceMs: 5_000, responseBytesMax: 16 * 1024 }

/** The ports in use, for options with port 0. */
export type GatewayPorts = {
  /** 0 with `--http off`. */
  readonly httpPort: number
  /** Null without TLS. */
  readonly httpsPort: number | null
  readonly statusPort: number
}

/** Sends the test requests of operators to this gateway's own listeners, and reports the results to the node. */
export class TestRequests {
  /** Null until the gateway listens. */
  ports: GatewayPorts | null = null
  readonly #calls: NodeCalls
  readonly #settings: GatewaySettings

  constructor(settings: GatewaySettings, calls: NodeCalls) {
    this.#calls = calls
    this.#settings = settings
  }

  /** Ignores the nodes of a cluster that no operator has confirmed. */
  start(line: TestRequestLine): void {
    // The node tells the operator if no result arrives.
    if (this.#calls.origin !== null) this.#run(line).catch(() => {})
  }

  async #run(line: TestRequestLine): Promise<void> {
    const { ports } = this
    if (ports === null) return
    const { sendTestRequest } = await import('../control/test-request.ts')
    const host = (line.isTls ? this.#settings.https : this.#settings.http)?.host
    const port = line.isTls ? ports.httpsPort : ports.httpPort
    const listener = host === undefined || port === null ? null : { host, port }
    const result = await sendTestRequest(line, listener)
    await this.#calls.post('test-results', { ask: line.ask, result }, BOUNDS)
  }
}
