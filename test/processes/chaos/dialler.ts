import { FrameDecoder } from '#control-plane/base/framing.ts'
import { PEER_HELLO_BYTES_MAX } from '#control-plane/transport/connection.ts'

/** Returns who opened a connection, from its first bytes. Null while there are too few. */
export type NameDialler = (bytes: Buffer) => string | null

/** A client outside the cluster. */
export const STRANGER = 'stranger'

/** A link between nodes begins with a hello that contains the dialler's name. */
export function nameOfPeer(bytes: Buffer): string | null {
  const [hello] = new FrameDecoder(PEER_HELLO_BYTES_MAX).push(Buffer.from(bytes))
  if (hello === undefined) return null
  const said = JSON.parse(Buffer.from(hello.payload).toString()) as { readonly name?: unknown }
  return typeof said.name === 'string' ? said.name : STRANGER
}

/** Forwarded calls carry the name of the forwarding node. All calls on one connection have the same. */
export function nameOfForwarder(bytes: Buffer): string | null {
  const text = bytes.toString('latin1')
  const headEnd = text.indexOf('\r\n\r\n')
  if (headEnd === -1) return null
  return /\r\nraftway-forwarded: *([^\r]+)/i.exec(text.slice(0, headEnd))?.[1] ?? STRANGER
}
