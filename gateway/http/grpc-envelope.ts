/** Bytes before each message of gRPC, gRPC-Web and Connect streams: one for flags, and four for the length. */
export const ENVELOPE_HEAD_BYTES = 5

/** Returns a copy of a message, with its flags and its length before it. */
export function encodeEnvelope(flags: number, message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(ENVELOPE_HEAD_BYTES + message.length)
  bytes.writeUInt8(flags, 0)
  bytes.writeUInt32BE(message.length, 1)
  bytes.set(message, ENVELOPE_HEAD_BYTES)
  return bytes
}
