// The constants of HTTP/2, named as in RFC 9113.

/** The first bytes of every client (RFC 9113 3.4). */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1')

/** Length, type, flags and stream id (RFC 9113 4.1). */
export const FRAME_HEAD_BYTES = 9
/** The largest payload that every peer accepts (RFC 9113 4.2). We never send or accept a larger one. */
export const PAYLOAD_BYTES_MAX = 16_384
/** RFC 9113 5.1.1. */
export const STREAM_ID_MAX = 2 ** 31 - 1
/** The size of every window before SETTINGS or WINDOW_UPDATE change it (RFC 9113 6.9.2). */
export const WINDOW_BYTES_DEFAULT = 65_535
/** RFC 9113 6.9.1. */
export const WINDOW_BYTES_MAX = 2 ** 31 - 1

/** Frame types (RFC 9113 6, RFC 9218 7.1). */
export const FRAME = {
  DATA: 0x0,
  HEADERS: 0x1,
  PRIORITY: 0x2,
  RST_STREAM: 0x3,
  SETTINGS: 0x4,
  PUSH_PROMISE: 0x5,
  PING: 0x6,
  GOAWAY: 0x7,
  WINDOW_UPDATE: 0x8,
  CONTINUATION: 0x9,
  PRIORITY_UPDATE: 0x10,
} as const

/** Frame flags (RFC 9113 6). */
export const FLAG = {
  END_STREAM: 0x1,
  ACK: 0x1,
  END_HEADERS: 0x4,
  PADDED: 0x8,
  PRIORITY: 0x20,
} as const

/** Error codes (RFC 9113 7). A peer may send others. */
export const ERROR = {
  NO_ERROR: 0x0,
  PROTOCOL_ERROR: 0x1,
  INTERNAL_ERROR: 0x2,
  FLOW_CONTROL_ERROR: 0x3,
  SETTINGS_TIMEOUT: 0x4,
  STREAM_CLOSED: 0x5,
  FRAME_SIZE_ERROR: 0x6,
  REFUSED_STREAM: 0x7,
  CANCEL: 0x8,
  COMPRESSION_ERROR: 0x9,
  CONNECT_ERROR: 0xa,
  ENHANCE_YOUR_CALM: 0xb,
  INADEQUATE_SECURITY: 0xc,
  HTTP_1_1_REQUIRED: 0xd,
} as const

/** Our side of the connection. */
export type Role = 'client' | 'server'

/** Fields as a flat list: name, value, name, value, … One character per byte. */
export type RawFields = readonly string[]
