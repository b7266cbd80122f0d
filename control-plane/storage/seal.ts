import { crc32 } from 'node:zlib'
import { RaftwayError } from '#shared/base/errors.ts'

/** Length of the checksum. */
export const SEAL_BYTES = 4

/**
 * Prefixes a value with a checksum of its name and its bytes. Including the name also detects a value under the wrong
 * key.
 */
export function seal(name: Buffer, payload: Uint8Array): Buffer {
  const sealed = Buffer.allocUnsafe(SEAL_BYTES + payload.length)
  sealed.set(payload, SEAL_BYTES)
  sealed.writeUInt32BE(crc32(payload, crc32(name)), 0)
  return sealed
}

/** Whether a sealed value is intact and belongs to this name. */
export function isWhole(name: Buffer, sealed: Buffer): boolean {
  if (sealed.length < SEAL_BYTES) return false
  return crc32(sealed.subarray(SEAL_BYTES), crc32(name)) === sealed.readUInt32BE(0)
}

/**
 * Verifies and returns the bytes of a sealed value, without a copy. Throws STORAGE_CORRUPT; `what` describes the value
 * in the message.
 */
export function unseal(name: Buffer, sealed: Buffer, what: string): Buffer {
  if (isWhole(name, sealed)) return sealed.subarray(SEAL_BYTES)
  throw new RaftwayError('STORAGE_CORRUPT', `${what} is damaged: its checksum does not match`)
}

/** Seals a value as JSON. */
export function sealJson(name: Buffer, value: unknown): Buffer {
  return sealText(name, JSON.stringify(value))
}

/** Like `seal` for a text, without a copy. */
export function sealText(name: Buffer, text: string): Buffer {
  const sealed = Buffer.allocUnsafe(SEAL_BYTES + Buffer.byteLength(text))
  sealed.write(text, SEAL_BYTES)
  sealed.writeUInt32BE(crc32(sealed.subarray(SEAL_BYTES), crc32(name)), 0)
  return sealed
}

/** Decodes sealed JSON. This program wrote it, so its shape is known. Throws STORAGE_CORRUPT. */
export function unsealJson(name: Buffer, sealed: Buffer, what: string): unknown {
  return JSON.parse(unseal(name, sealed, what).toString())
}
