import { createHash } from 'node:crypto'

/** The GUID of RFC 6455 1.3. */
const GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'

/** Whether an Upgrade field lists only WebSocket, the only upgrade that HTTP/2 supports (RFC 8441 4). */
export function isWebSocket(upgrade: string): boolean {
  return upgrade.trim().toLowerCase() === 'websocket'
}

/**
 * Removes Sec-WebSocket-Key from a list of names and values, because HTTP/2 does not use it (RFC 8441 5). Returns the
 * first key, or null without one.
 */
export function removeKey(fields: string[]): string | null {
  let key: string | null = null
  for (let i = fields.length - 2; i >= 0; i -= 2) {
    if (fields[i] !== 'sec-websocket-key') continue
    key = fields[i + 1] ?? ''
    fields.splice(i, 2)
  }
  return key
}

/** Returns the Sec-WebSocket-Accept value that an HTTP/1.1 client expects for its key (RFC 6455 4.2.2). */
export function computeAccept(key: string): string {
  return createHash('sha1')
    .update(key + GUID)
    .digest('base64')
}
