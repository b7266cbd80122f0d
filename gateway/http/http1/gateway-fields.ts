/** Fields that only the gateway sets: they frame a message, or are hop-by-hop (RFC 9110 7.6.1). */
export const GATEWAY_FIELDS: readonly string[] = [
  'host',
  'connection',
  'content-length',
  'expect',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]

const OF_GATEWAY: ReadonlySet<string> = new Set(GATEWAY_FIELDS)

/** Whether plugins and definitions may set a field, regardless of the case of its name. */
export function isEditable(name: string): boolean {
  return !OF_GATEWAY.has(name.toLowerCase())
}
