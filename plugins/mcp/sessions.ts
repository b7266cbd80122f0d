import { createHmac, timingSafeEqual } from 'node:crypto'

/** The content of a client's `Mcp-Session-Id`: the id that the target issued, and that target's token. */
export type McpSession = { readonly id: string; readonly token: string }

const SIGNATURE_CHARS = 16
const TAGGED = /^(.+)\.([0-9a-z]{1,7})\.([\w-]{16})$/s

/**
 * Gives clients a session id with a tag that identifies the issuing target. Every gateway can read the tag without a shared table. It
 * is signed, so a client cannot choose its target.
 */
export class McpSessions {
  readonly #key: Uint8Array

  constructor(memory: SharedArrayBuffer) {
    this.#key = new Uint8Array(memory)
  }

  /** The id for the client. */
  tagged({ id, token }: McpSession): string {
    return `${id}.${token}.${this.sign(`${token}\n${id}`)}`
  }

  /** Null: no gateway of this cluster issued this id. */
  read(text: string): McpSession | null {
    const [, id, token, signature] = TAGGED.exec(text) ?? []
    if (id === undefined || token === undefined || signature === undefined) return null
    const right = Buffer.from(this.sign(`${token}\n${id}`))
    return timingSafeEqual(right, Buffer.from(signature)) ? { id, token } : null
  }

  /** Returns a signature that only gateways of this cluster can create. */
  sign(text: string): string {
    return createHmac('sha256', Buffer.from(this.#key))
      .update(text)
      .digest('base64url')
      .slice(0, SIGNATURE_CHARS)
  }
}
