/**
 * Decompresses a Snappy block from LevelDB. Returns null for invalid data. Node has no such function. Source:
 * google/snappy format_description.txt.
 */
export function unsnappy(block: Buffer): Buffer | null {
  const head = readVarint(block, 0)
  if (head === null || head.value > SNAPPY_BYTES_MAX) return null
  const out = Buffer.alloc(head.value)
  return unpack(block, head.end, out) === out.length ? out : null
}

/** Decodes the elements from `from` on. Returns the number of written bytes, which is wrong for invalid data. */
function unpack(bytes: Buffer, from: number, out: Buffer): number {
  const end = bytes.length
  let at = from
  let to = 0
  while (at < end) {
    const tag = bytes[at++] ?? 0
    const kind = tag & 3
    let length = (tag >> 2) + 1
    if (kind === 0) {
      const extra = length - 60
      if (extra > 0) {
        length = 1 + littleEndian(bytes, at, extra)
        at += extra
      }
      if (at + length > end || to + length > out.length) return -1
      for (const last = at + length; at < last; at++) out[to++] = bytes[at] ?? 0
      continue
    }
    let offset = bytes[at] ?? 0
    if (kind === 1) {
      length = ((tag >> 2) & 7) + 4
      offset |= (tag >> 5) << 8
      at += 1
    } else {
      offset = littleEndian(bytes, at, kind === 2 ? 2 : 4)
      at += kind === 2 ? 2 : 4
    }
    if (offset === 0 || offset > to || to + length > out.length) return -1
    // A copy may overlap its own output, so it goes byte by byte.
    for (const last = to + length; to < last; to++) out[to] = out[to - offset] ?? 0
  }
  return at === end ? to : -1
}

/** Reads a base-128 number, low groups first. Returns its value and end, or null if it is incomplete. */
export function readVarint(
  bytes: Buffer,
  start: number,
): { readonly value: number; readonly end: number } | null {
  let value = 0
  for (let i = 0; i < 8 && start + i < bytes.length; i++) {
    const byte = bytes[start + i] ?? 0
    value += (byte & 0x7f) * 2 ** (7 * i)
    if (byte < 0x80) return { value, end: start + i + 1 }
  }
  return null
}

/** Far above the size of a table block, which is a few kilobytes. */
const SNAPPY_BYTES_MAX = 64 * 1024 * 1024

/** A number of up to four bytes. */
function littleEndian(bytes: Uint8Array, at: number, count: number): number {
  let value = 0
  for (let i = count - 1; i >= 0; i--) value = value * 256 + (bytes[at + i] ?? 0)
  return value
}
