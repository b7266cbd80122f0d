import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'

/** An MCP server with sessions (version 2025-11-25), as far as a gateway sees it. */
export type McpServer = TestTarget & {
  /** The ids of its open sessions. */
  readonly sessions: ReadonlySet<string>
  /** The JSON-RPC methods that it received, in order. */
  readonly methods: readonly string[]
  /** The next requests get these, in place of a response. `0`: the connection is cut. */
  failNext(...statuses: readonly number[]): void
}

/** Each response contains the name of the server. */
export async function startMcpServer(name: string): Promise<McpServer> {
  const sessions = new Set<string>()
  const methods: string[] = []
  const failures: number[] = []
  const target = await startTarget((request, response) => void take(request, response))
  async function take(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = request.method ?? '' } = JSON.parse((await bodyOf(request)) || '{}') as {
      method?: string
    }
    methods.push(method)
    const status = failures.shift()
    if (status === 0) response.destroy()
    else if (status === undefined) answer(request, response, method)
    else response.writeHead(status).end()
  }
  function answer(request: IncomingMessage, response: ServerResponse, method: string): void {
    const given = request.headers['mcp-session-id']
    if (method === 'initialize') {
      const id = randomUUID()
      sessions.add(id)
      response.setHeader('Mcp-Session-Id', id)
    } else if (typeof given === 'string') {
      if (!sessions.has(given)) return void response.writeHead(404).end()
      response.setHeader('Mcp-Session-Id', given)
    }
    response.setHeader('Content-Type', 'application/json')
    response.end(JSON.stringify({ jsonrpc: '2.0', id: 1, result: { server: name } }))
  }
  return {
    ...target,
    sessions,
    methods,
    failNext: (...statuses) => void failures.push(...statuses),
  }
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const pieces: Buffer[] = []
  for await (const piece of request) pieces.push(piece as Buffer)
  return Buffer.concat(pieces).toString()
}
