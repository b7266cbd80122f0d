// A slice keeps all of its parent in memory: a header value the whole request head, and a small Buffer the 64 KiB of Node's pool that
// it was cut from. Detach whatever outlives the request or the change that it came from.

/** V8 copies shorter slices itself. */
const SLICE_CHARS_MIN = 13

/** Returns an equal string that refers to no other. */
export function detachText(text: string): string {
  // `join` writes a new string. `+` would refer to both parts.
  return text.length < SLICE_CHARS_MIN ? text : [text[0], text.slice(1)].join('')
}

/** Returns the bytes, or a text in UTF-8, in memory of their own. A Buffer that has such memory is returned itself. */
export function detachBytes(given: Uint8Array | string): Buffer {
  const bytes = typeof given === 'string' ? Buffer.from(given) : given
  if (bytes.length === bytes.buffer.byteLength)
    return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer)
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
