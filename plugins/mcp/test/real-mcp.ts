import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client'
import { NodeStreamableHTTPServerTransport, toNodeHandler } from '@modelcontextprotocol/node'
import { createMcpHandler, McpServer } from '@modelcontextprotocol/server'
import { assert } from '#shared/base/assert.ts'
import { z } from 'zod'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'

const TOOLS = ['search', 'read_page', 'delete_page']

/** A server of the SDK for TypeScript. Each tool responds with its own name and that of the server. */
function toolServer(name: string): McpServer {
  const server = new McpServer({ name, version: '1.0.0' })
  for (const tool of TOOLS) {
    const config = { description: tool, inputSchema: z.object({ id: z.number().optional() }) }
    server.registerTool(tool, config, ({ id }) => ({
      content: [{ type: 'text', text: `${name} ${tool} ${id ?? ''}`.trim() }],
    }))
  }
  return server
}

/** A server of the SDK for TypeScript. */
export type RealMcpServer = TestTarget & {
  /** Notifies all listening clients that the tools have changed. */
  readonly announce: () => void
}

/** Sees a request before the server does. Returns true if it has handled the request. */
export type Intercept = (request: IncomingMessage, response: ServerResponse) => boolean

/** Speaks version 2026-07-28, which has no sessions. */
export async function startNewMcpServer(
  name: string,
  intercept?: Intercept,
): Promise<RealMcpServer> {
  const handler = createMcpHandler(() => toolServer(name), { legacy: 'reject', keepAliveMs: 0 })
  const serve = toNodeHandler(handler)
  const target = await startTarget((request, response) => {
    if (intercept?.(request, response) === true) return
    const { method, url } = request
    assert(method !== undefined && url !== undefined, 'a request has a method and a path')
    void serve(Object.assign(request, { method, url }), response)
  })
  return { ...target, announce: () => handler.notify.toolsChanged() }
}

/** Speaks version 2025-11-25, with sessions and a stream for notifications. */
export async function startOldMcpServer(
  name: string,
  intercept?: Intercept,
): Promise<RealMcpServer> {
  const sessions = new Map<string, NodeStreamableHTTPServerTransport>()
  const servers: McpServer[] = []
  async function take(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const id = request.headers['mcp-session-id']
    const known = typeof id === 'string' ? sessions.get(id) : undefined
    if (id !== undefined && known === undefined) {
      response.writeHead(404).end()
      return
    }
    await (known ?? (await begin())).handleRequest(request, response)
  }
  async function begin(): Promise<NodeStreamableHTTPServerTransport> {
    const transport = new NodeStreamableHTTPServerTransport({
      sessionIdGenerator: randomUUID,
      onsessioninitialized: (id) => void sessions.set(id, transport),
      keepAliveMs: 0,
    })
    const server = toolServer(name)
    servers.push(server)
    await server.connect(transport)
    return transport
  }
  const target = await startTarget((request, response) => {
    if (intercept?.(request, response) !== true) void take(request, response)
  })
  return { ...target, announce: () => servers.forEach((server) => server.sendToolListChanged()) }
}

/** A connected client of the SDK for TypeScript. `legacy`: version 2025-11-25; `auto`: the newest that the server speaks. */
export async function mcpClient(
  url: string,
  mode: 'legacy' | 'auto',
  headers: Readonly<Record<string, string>> = {},
): Promise<Client> {
  const client = new Client({ name: 'test', version: '1' }, { versionNegotiation: { mode } })
  const transport = new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers } })
  await client.connect(transport)
  return client
}
