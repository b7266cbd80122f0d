// The targets and clients of the model test.
import { once } from 'node:events'
import { createServer, request, type Agent, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { text } from 'node:stream/consumers'

const TARGETS = 7
const SICK = 2

/** Where a request can wait: in a phase of a plugin, for its body, for the target's response, and for one that causes a retry. */
export const STAGES = ['request', 'body', 'respond', 'credential', 'response', 'retry'] as const

export type Stage = (typeof STAGES)[number]

/** `served`: the id of the upstream and the index of the target, or the gateway's error. */
export type Result = { readonly served: string; readonly remaining: number | null }

/** An upgraded connection. `ping` resolves with false once the gateway has closed it. */
export type Tunnel = { readonly served: string; ping(): Promise<boolean>; close(): void }

/** Targets that respond with who they are, and a gate at which requests wait until the test lets them go on. */
export class Servers {
  readonly sick = SICK
  urls: readonly string[] = []
  gate = ''
  /** The health checks received, by upstream and target, as in `Result`. */
  readonly checks = new Map<string, number>()
  readonly #all: Server[] = []
  /** By the query of a request. */
  readonly #holds = new Map<string, { arrive(): void; readonly released: Promise<void> }>()
  #held = 0

  async start(): Promise<void> {
    this.gate = await this.#listen(
      createServer(({ url = '' }, response) => {
        // Mirrors send their copies here too.
        const waited = url.startsWith('/?') ? this.#wait(url) : Promise.resolve()
        void waited.then(() => response.end())
      }),
    )
    const targets = Array.from({ length: TARGETS }, (_, index) => this.#createTarget(index))
    this.urls = await Promise.all(targets.map((target) => this.#listen(target)))
  }

  close(): void {
    for (const server of this.#all) server.close().closeAllConnections()
  }

  /** Sends a request, and resolves when it waits in a stage. The function in the result lets it go on. */
  async hold(url: string, stage: Stage): Promise<() => Promise<Result>> {
    const query = `held=${(this.#held += 1)}`
    const [arrived, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    this.#holds.set(query, { arrive: arrived.resolve, released: released.promise })
    const upload = stage === 'body' && { expect: '100-continue', 'content-length': '2' }
    const headers = { 'x-wait': stage, ...upload }
    const sent = request(`${url}?${query}`, {
      method: upload ? 'POST' : 'GET',
      headers,
      agent: false,
    })
    const result = once(sent, 'response').then(([response]) => read(response))
    if (upload) sent.once('continue', () => sent.write('a', () => arrived.resolve()))
    else sent.end()
    await Promise.race([arrived.promise, result])
    return () => {
      released.resolve()
      if (upload) sent.end('b')
      return result
    }
  }

  #createTarget(index: number): Server {
    const server = createServer((incoming, response) => {
      const { headers, url = '' } = incoming
      if (url.startsWith('/check/')) {
        const key = `${url.slice('/check/'.length)} ${index}`
        this.checks.set(key, (this.checks.get(key) ?? 0) + 1)
        response.writeHead(index < TARGETS - SICK ? 200 : 500).end()
        return
      }
      const stage = headers['x-wait']
      const waits = stage === 'response' || stage === 'retry'
      void Promise.allSettled([waits && this.#wait(url), text(incoming)]).then(([waited]) => {
        const isFirst = waited.status === 'fulfilled' && waited.value
        return response
          .writeHead(stage === 'retry' && isFirst ? 503 : 200)
          .end(`${headers.host} ${index}`)
      })
    })
    return server.on('upgrade', ({ headers }, socket) => {
      const served = `X-Served: ${headers.host} ${index}`
      socket.write(
        `HTTP/1.1 101 \r\nConnection: upgrade\r\nUpgrade: websocket\r\n${served}\r\n\r\n`,
      )
      socket.on('error', () => {}).pipe(socket)
    })
  }

  /** Resolves with false for a request that has waited before. */
  async #wait(url: string): Promise<boolean> {
    const query = url.slice(url.indexOf('?') + 1)
    const hold = this.#holds.get(query)
    this.#holds.delete(query)
    hold?.arrive()
    await hold?.released
    return hold !== undefined
  }

  async #listen(server: Server): Promise<string> {
    this.#all.push(server)
    server.keepAliveTimeout = 0
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }
}

/** Sends a GET. Without an agent, it has a connection of its own, so any worker may get it. */
export async function send(
  url: string,
  headers: Record<string, string>,
  agent: Agent | false = false,
): Promise<Result> {
  const [response] = await once(request(url, { headers, agent }).end(), 'response')
  return read(response)
}

export async function openTunnel(url: string): Promise<Tunnel> {
  const headers = { connection: 'upgrade', upgrade: 'websocket' }
  const upgraded = await once(request(url, { headers, agent: false }).end(), 'upgrade')
  const [response, socket] = upgraded as [IncomingMessage, Socket]
  const closed = new Promise<false>((resolve) => socket.once('close', () => resolve(false)))
  socket.on('error', () => {}).resume()
  return {
    served: String(response.headers['x-served']),
    ping() {
      // An empty binary frame, which the target sends back.
      socket.write(Buffer.from([0x82, 0]))
      const echoed = new Promise<boolean>((resolve) =>
        socket.once('data', (data: Buffer) => resolve(data[0] === 0x82)),
      )
      return Promise.race([closed, echoed])
    },
    close: () => void socket.destroy(),
  }
}

async function read(response: IncomingMessage): Promise<Result> {
  const remaining = /;r=(\d+)/.exec(String(response.headers['ratelimit']))?.[1]
  return {
    served: await text(response),
    remaining: remaining === undefined ? null : Number(remaining),
  }
}
