#!/usr/bin/env bash
# An MCP server of the SDK for TypeScript 1.x reports a client's invalid parameters as its own internal error.
#
# One would guess: `tools/list` with a number as its cursor gets -32602 (invalid params), and -32603 means that the server is at fault.
# What happens: it gets -32603 (internal error), with the list of issues as the message.
# Why: the request is parsed inside the handler's wrapper, and every exception without a numeric code becomes an internal error.
# Why it matters: if a gateway counts -32603 against a server's health, any client can eject the server for everyone.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module"}' > package.json
npm install --silent --no-audit --no-fund @modelcontextprotocol/sdk@1.32.3 zod@4.6.7
cat > run.js <<'JS'
import { InMemoryTransport } from '@modelcontextprotocol/sdk/inMemory.js'
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js'

const server = new McpServer({ name: 'server', version: '1' })
server.registerTool('search', {}, () => ({ content: [] }))
const [client, transport] = InMemoryTransport.createLinkedPair()
await server.connect(transport)
const response = new Promise((resolve) => (client.onmessage = resolve))
await client.send({ jsonrpc: '2.0', id: 1, method: 'tools/list', params: { cursor: 5 } })
const { error } = await response
console.log('@modelcontextprotocol/sdk 1.32.3, tools/list with "cursor": 5:', error?.code)
if (error?.code !== -32603) throw new Error('this has changed')
JS
node run.js
