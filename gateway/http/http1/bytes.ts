/** Byte → 1 if it belongs to the class. Strict parsing costs one lookup per byte. */
type ByteClass = Uint8Array

/** Characters of a token: methods, field names, connection options (RFC 9110 5.6.2). */
export const TOKEN: ByteClass = buildByteClass((byte) =>
  "!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz".includes(
    String.fromCharCode(byte),
  ),
)

/** Bytes of a field value: visible ASCII, space, tab and obs-text (RFC 9110 5.5). No other control bytes. */
export const FIELD_TEXT: ByteClass = buildByteClass(
  (byte) => byte === 9 || (byte >= 32 && byte !== 127 && byte <= 255),
)

/** Bytes of a request target: visible ASCII. */
export const TARGET_TEXT: ByteClass = buildByteClass((byte) => byte > 32 && byte < 127)

/**
 * Like TARGET_TEXT, plus the bytes above ASCII that clients should have percent-encoded. Old browsers send them raw.
 */
export const RAW_TARGET_TEXT: ByteClass = buildByteClass((byte) => byte > 32 && byte !== 127)

/** Percent-encodes all bytes above ASCII (RFC 3986 2.1). The text has one character per byte. */
export function escapeRaw(text: string): string {
  return text.replaceAll(
    /[\x80-\xff]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}

export const TAB = 9
export const LF = 10
export const CR = 13
export const SPACE = 32
export const COLON = 58

function buildByteClass(belongs: (byte: number) => boolean): ByteClass {
  return Uint8Array.from({ length: 256 }, (_, byte) => (belongs(byte) ? 1 : 0))
}

/** Whether `bytes[from, to)` equals `lower`, ignoring case. `lower` has no upper-case letters. */
export function equalsLower(bytes: Uint8Array, from: number, to: number, lower: string): boolean {
  if (to - from !== lower.length) return false
  for (let at = from, i = 0; at < to; at++, i++) {
    const byte = bytes[at] ?? 0
    const wanted = lower.charCodeAt(i)
    if (byte === wanted) continue
    // Letters may differ in case, nothing else.
    if (wanted < 97 || wanted > 122 || byte !== wanted - 32) return false
  }
  return true
}

/** Whether a text is only visible ASCII, as host names must be. */
export function isVisible(text: string): boolean {
  for (let at = 0; at < text.length; at++) {
    if (TARGET_TEXT[text.charCodeAt(at)] !== 1) return false
  }
  return true
}
