import { Agent, request } from 'undici'
import { checkLine, checkReply } from './described.ts'

/** The response to a call, parsed if it is JSON. */
export type Reply = {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly text: string
  // Tests read responses member by member, and a wrong shape fails them.
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly body: any
}

export type CallOptions = {
  readonly json?: unknown
  readonly text?: string | Buffer
  readonly headers?: Readonly<Record<string, string>>
}

// Without the maximum, the hint of the node wins. A busy test process may then reuse a connection that the node is closing.
const agent = new Agent({ connections: 64, keepAliveTimeout: 1_000, keepAliveMaxTimeout: 1_000 })

/** One HTTP call of a node's API. Throws unless the response matches `GET /openapi.json`. */
export async function call(base: string, line: string, options: CallOptions = {}): Promise<Reply> {
  const [method = 'GET', path = '/'] = line.split(' ')
  const body = options.json === undefined ? options.text : JSON.stringify(options.json)
  const reply = await request(base + path, {
    method: method as 'GET',
    dispatcher: agent,
    headers: {
      ...(options.json === undefined ? {} : { 'content-type': 'application/json' }),
      ...options.headers,
    },
    ...(body === undefined ? {} : { body }),
  })
  const text = await reply.body.text()
  const isJson = /json/.test(String(reply.headers['content-type'] ?? ''))
  const answer = {
    status: reply.statusCode,
    headers: reply.headers,
    text,
    body: isJson && text !== '' && !text.includes('\n') ? JSON.parse(text) : undefined,
  }
  checkReply({ method, path, json: options.json }, answer)
  return answer
}

// A parsed line of a watch.
// oxlint-disable-next-line typescript/no-explicit-any
export type Line = any

/** An open watch whose lines are awaited one by one, in order. */
export class TestWatch {
  readonly lines: Line[] = []
  readonly #abort = new AbortController()
  #wake: () => void = () => {}
  #isOver = false
  #taken = 0
  readonly #isGateway: boolean

  /** Gateways get lines of their own. */
  private constructor(isGateway: boolean) {
    this.#isGateway = isGateway
  }

  /** Resolves when the response head has arrived. */
  static async open(
    base: string,
    query = '',
    headers: Readonly<Record<string, string>> = {},
  ): Promise<TestWatch> {
    const watch = new TestWatch(query.includes('gateway='))
    const reply = await request(`${base}/v1/watch${query}`, {
      headers,
      signal: watch.#abort.signal,
      bodyTimeout: 0,
      dispatcher: new Agent({ connections: 1 }),
    })
    if (reply.statusCode !== 200) throw new Error(`${reply.statusCode} ${await reply.body.text()}`)
    void watch.#read(reply.body)
    return watch
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** The next line; rejects when none comes. */
  async next(timeoutMs = 60_000): Promise<Line> {
    await this.#until(() => this.lines.length > this.#taken, timeoutMs)
    const line = this.lines[this.#taken++]
    if (!this.#isGateway) checkLine(line)
    return line
  }

  /** The next line of a type; lines before it are skipped. */
  async nextOf(type: string, timeoutMs = 60_000): Promise<Line> {
    for (;;) {
      const line = await this.next(timeoutMs)
      if (line.type === type) return line
    }
  }

  /** Resolves when the stream has ended. */
  async ended(timeoutMs = 60_000): Promise<void> {
    await this.#until(() => this.#isOver, timeoutMs)
  }

  close(): void {
    this.#abort.abort()
  }

  async #read(body: AsyncIterable<Buffer>): Promise<void> {
    let rest = ''
    try {
      for await (const chunk of body) {
        const parts = (rest + chunk.toString()).split('\n')
        rest = parts.pop() ?? ''
        this.lines.push(...parts.map((part) => JSON.parse(part)))
        this.#wake()
      }
    } catch {
      // Aborted by the test, or cut off by the node: either way the stream has ended.
    }
    this.#isOver = true
    this.#wake()
  }

  async #until(isMet: () => boolean, timeoutMs: number): Promise<void> {
    const deadline = Date.now() + timeoutMs
    while (!isMet()) {
      const leftMs = deadline - Date.now()
      if (leftMs <= 0)
        throw new Error(`nothing came; so far: ${JSON.stringify(this.lines.slice(-5))}`)
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, leftMs)
        this.#wake = () => {
          clearTimeout(timer)
          resolve()
        }
      })
    }
  }
}

/** The spec of an API on a host of its own. */
export function apiSpec(name: string, target = 'http://127.0.0.1:9001'): object {
  return {
    hosts: [`${name}.example.com`],
    routes: [{ path: '/pets' }],
    upstream: { targets: [{ url: target }] },
  }
}
