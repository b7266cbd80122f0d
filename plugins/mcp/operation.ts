import type { RequestToExplain } from 'raftway/define'

/** The operation that a Model Context Protocol message requests. */
export type McpOperation = {
  /** The JSON-RPC method. Null: unknown, or the message is a response. */
  readonly method: string | null
  /** The tool, prompt or resource that it refers to. */
  readonly name: string | null
}

/** Methods that change nothing, or that start something not yet visible to anyone. `tools/call` is not one of them. */
const REPEATABLE =
  /^(?:initialize|notifications\/initialized|ping|server\/discover|subscriptions\/listen|tasks\/(?:get|result)|.+\/list)$/
/** Clients encode names that are not valid header values. */
const ENCODED = /^=\?base64\?(.*)\?=$/

/** Whether a message with this method may reach a server twice. */
export function isRepeatableMethod(method: string | null): boolean {
  return method !== null && REPEATABLE.test(method)
}

/** Reads `Mcp-Method` and `Mcp-Name`, which clients have sent since version 2026-07-28. The body may contradict them. */
export function operationOfHeaders(request: Pick<RequestToExplain, 'header'>): McpOperation {
  const name = request.header('mcp-name') ?? null
  const encoded = name === null ? undefined : ENCODED.exec(name)?.[1]
  return {
    method: request.header('mcp-method') ?? null,
    name: encoded === undefined ? name : Buffer.from(encoded, 'base64').toString('utf8'),
  }
}

/** Returns the value of `Mcp-Name` for a name. */
export function encodeName(name: string): string {
  const isPlain = /^[ -~]*$/.test(name) && name === name.trim() && !ENCODED.test(name)
  return isPlain ? name : `=?base64?${Buffer.from(name).toString('base64')}?=`
}

/** Returns whether a name is one of these. `*` at the end of a pattern stands for any text. */
export function toolMatcher(patterns: readonly string[]): (name: string) => boolean {
  const names = new Set(patterns.filter((pattern) => !pattern.endsWith('*')))
  const beginnings = patterns
    .filter((pattern) => pattern.endsWith('*'))
    .map((pattern) => pattern.slice(0, -1))
  return (name) => names.has(name) || beginnings.some((beginning) => name.startsWith(beginning))
}
