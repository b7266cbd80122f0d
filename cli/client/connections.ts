import type * as Http from 'node:http'
import { connectWithin } from '#shared/net/connect-within.ts'

export const CLIENT_CONNECT_MS = 2_000
/** How long an unused connection is kept. Nodes keep it longer. */
const CLIENT_IDLE_MS = 4_000

/** One HTTP request. */
export type OutgoingRequest = {
  readonly url: string
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  /** If nothing arrives for this long, the request fails with Silence. */
  readonly silenceMs: number
  readonly signal?: AbortSignal
  /** Called when there is a connection. From then on, the node may have received the request. */
  readonly onConnected?: () => void
}

/** A node accepted a request and then stopped responding. */
export class Silence extends Error {
  override readonly name = 'Silence'
}

/**
 * Connections to nodes, kept open between calls. They use node:http, which loads twice as fast as undici. An idle one
 * does not keep the process alive.
 */
export class Connections {
  readonly #ca: string | null
  readonly #agents = new Map<boolean, Http.Agent>()

  /** `ca` holds trusted authorities as PEM. Null: those of the system. */
  constructor(ca: string | null) {
    this.#ca = ca
  }

  /** Sends a request and resolves when the response head arrives. The caller must read or destroy the body. */
  request(outgoing: OutgoingRequest): Promise<Http.IncomingMessage> {
    const { url, body, silenceMs, onConnected = () => {}, ...options } = outgoing
    const isSecure = url.startsWith('https:')
    const { request: send } = moduleFor(isSecure)
    return new Promise((resolve, reject) => {
      const request = send(url, { ...options, agent: this.#agentFor(isSecure) })
      let answer: Http.IncomingMessage | null = null
      request.on('error', reject)
      request.once('response', (response) => {
        answer = response
        resolve(response)
      })
      request.setTimeout(silenceMs, () => {
        const silence = new Silence(`no data for ${silenceMs} ms`)
        // After the head has arrived, only readers of the body see an error.
        if (answer === null) request.destroy(silence)
        else answer.destroy(silence)
      })
      request.once('socket', (socket) => {
        if (socket.connecting) socket.once(isSecure ? 'secureConnect' : 'connect', onConnected)
        else onConnected()
      })
      connectWithin(request, CLIENT_CONNECT_MS)
      request.end(body)
    })
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy()
  }

  #agentFor(isSecure: boolean): Http.Agent {
    const known = this.#agents.get(isSecure)
    if (known !== undefined) return known
    const options = { keepAlive: true, timeout: CLIENT_IDLE_MS }
    const trust = this.#ca === null ? {} : { ca: this.#ca }
    const agent = new (moduleFor(isSecure).Agent)({ ...options, ...trust })
    this.#agents.set(isSecure, agent)
    return agent
  }
}

/** Not by `import`, which calls every getter of the module. The one for WebSocket loads 40 ms of code. */
function moduleFor(isSecure: boolean): Pick<typeof Http, 'request' | 'Agent'> {
  return process.getBuiltinModule(isSecure ? 'node:https' : 'node:http')
}
