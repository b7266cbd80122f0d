import { isObject, parseExactly } from '../messages.ts'

/** Removes tools that a caller may not call, in a JSON-RPC response or a batch of them. Null: the text stays as it is. */
export function withoutTools(text: string, mayCall: (name: string) => boolean): string | null {
  // Most messages are results of tools, which need not be parsed.
  if (!text.includes('"tools"')) return null
  const value = parseExactly(text)
  let isChanged = false
  const kept = (message: unknown): unknown => {
    const result = isObject(message) ? message['result'] : undefined
    const tools = isObject(result) ? result['tools'] : undefined
    if (!isObject(message) || !isObject(result) || !Array.isArray(tools)) return message
    const visible = tools.filter(
      (tool: unknown) =>
        isObject(tool) && typeof tool['name'] === 'string' && mayCall(tool['name']),
    )
    // The list now depends on the caller, so no cache may give it to another one.
    const isShared = result['cacheScope'] === 'public'
    if (visible.length === tools.length && !isShared) return message
    isChanged = true
    const scope = isShared ? { cacheScope: 'private' } : {}
    return { ...message, result: { ...result, tools: visible, ...scope } }
  }
  const left = Array.isArray(value) ? value.map(kept) : kept(value)
  return isChanged ? JSON.stringify(left) : null
}
