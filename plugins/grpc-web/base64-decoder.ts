import { type Reply, type StreamedBody } from 'raftway/plugin'
import { ownError } from './error-messages.ts'

const INVALID_ARGUMENT = 3
const NOT_BASE64: Reply = { ...ownError('BAD_REQUEST.base64'), grpcStatus: INVALID_ARGUMENT }

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
/** The six bits of each character. -1: not in the alphabet. */
const BITS = Int8Array.from({ length: 256 }, (_, code) =>
  ALPHABET.indexOf(String.fromCharCode(code)),
)
const PAD = 61
const CR = 13
const LF = 10

/**
 * Returns a filter that decodes one body. Pieces may end anywhere, and any group of four characters may have padding, because
 * clients encode each message separately. Line breaks are ignored. Anything else gets 400 BAD_REQUEST.
 */
export function base64Decoder(): StreamedBody {
  // Node's decoder stops at the first padding, and skips invalid characters.
  let group = 0
  let count = 0
  let padding = 0
  return {
    data(bytes, from, to, pass) {
      const decoded = Buffer.allocUnsafe(Math.ceil((to - from) / 4) * 3)
      let length = 0
      for (let at = from; at < to; at++) {
        const code = bytes[at] ?? 0
        const bits = BITS[code] ?? -1
        if (code === CR || code === LF) continue
        if (code === PAD && count >= 2) padding += 1
        else if (bits < 0 || padding > 0) return NOT_BASE64
        group = (group << 6) | Math.max(bits, 0)
        count += 1
        if (count < 4) continue
        decoded.writeUIntBE(group, length, 3)
        length += 3 - padding
        group = count = padding = 0
      }
      return length === 0 || pass(decoded, 0, length)
    },
    end: () => (count === 0 ? undefined : NOT_BASE64),
  }
}
