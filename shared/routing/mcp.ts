import type { RequestView } from './types.ts'

/** What a message of the Model Context Protocol asks for. */
export type McpOperation = {
  /** The JSON-RPC method. Null: unknown, or the message is a response. */
  readonly method: string | null
  /** The tool, prompt or resource that it names. */
  readonly name: string | null
}

/** Methods that change nothing, or begin something that nobody knows of yet. `tools/call` is none of them. */
const REPEATABLE =
  /^(?:initialize|notifications\/initialized|ping|server\/discover|subscriptions\/listen|.+\/list)$/
/** Clients encode names that are no valid header values. */
const ENCODED = /^=\?base64\?(.*)\?=$/

/** Whether a message with this method may reach a server twice. */
export function isRepeatableMethod(method: string | null): boolean {
  return method !== null && REPEATABLE.test(method)
}

/** Reads `Mcp-Method` and `Mcp-Name`, which clients send since version 2026-07-28. The body may say something else. */
export function operationOfHeaders(request: Pick<RequestView, 'header'>): McpOperation {
  const name = request.header('mcp-name') ?? null
  const encoded = name === null ? undefined : ENCODED.exec(name)?.[1]
  return {
    method: request.header('mcp-method') ?? null,
    name: encoded === undefined ? name : Buffer.from(encoded, 'base64').toString('utf8'),
  }
}

/** Returns whether a name is one of these. `*` at the end of a pattern stands for any text. */
export function toolMatcher(patterns: readonly string[]): (name: string) => boolean {
  const names = new Set(patterns.filter((pattern) => !pattern.endsWith('*')))
  const beginnings = patterns
    .filter((pattern) => pattern.endsWith('*'))
    .map((pattern) => pattern.slice(0, -1))
  return (name) => names.has(name) || beginnings.some((beginning) => name.startsWith(beginning))
}
