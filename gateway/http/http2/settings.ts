import {
  ERROR,
  PAYLOAD_BYTES_MAX,
  WINDOW_BYTES_DEFAULT,
  WINDOW_BYTES_MAX,
  type Role,
} from './frames.ts'

/**
 * Largest HTTP/2 head in HPACK's measure. A larger one resets its stream. It is above HEAD_BYTES_MAX, so that a slightly
 * oversized head still gets a 431.
 */
export const HTTP2_HEAD_BYTES_MAX = 64 * 1024

/** Identifiers of settings (RFC 9113 6.5.2, RFC 8441 3, RFC 9218 2.1). */
export const SETTING = {
  HEADER_TABLE_SIZE: 0x1,
  ENABLE_PUSH: 0x2,
  MAX_CONCURRENT_STREAMS: 0x3,
  INITIAL_WINDOW_SIZE: 0x4,
  MAX_FRAME_SIZE: 0x5,
  MAX_HEADER_LIST_SIZE: 0x6,
  ENABLE_CONNECT_PROTOCOL: 0x8,
  NO_RFC7540_PRIORITIES: 0x9,
} as const

/** A 16-bit identifier and a 32-bit value (RFC 9113 6.5.1). */
export const SETTING_BYTES = 6

const FRAME_SIZE_MAX = 2 ** 24 - 1

/** The peer's settings that affect what we send. */
export type PeerSettings = {
  /** Streams that we may open concurrently. Infinity: no limit. */
  streamsMax: number
  /** The initial send window of each stream. */
  windowBytes: number
  /** Whether the server accepts extended CONNECT (RFC 8441 3). */
  takesConnectProtocol: boolean
}

/** Returns the values that apply before the first SETTINGS frame (RFC 9113 6.5.2). */
export function initialSettings(): PeerSettings {
  return { streamsMax: Infinity, windowBytes: WINDOW_BYTES_DEFAULT, takesConnectProtocol: false }
}

/**
 * Applies one setting of the peer. `role` is ours. Returns NO_ERROR, or the code of the connection error if the value
 * is not allowed. Ignores unknown settings (RFC 9113 6.5.2).
 */
export function applySetting(peer: PeerSettings, id: number, value: number, role: Role): number {
  switch (id) {
    case SETTING.ENABLE_PUSH:
      return allowedIf(value === 0 || (value === 1 && role === 'server'))
    case SETTING.MAX_CONCURRENT_STREAMS:
      peer.streamsMax = value
      return ERROR.NO_ERROR
    case SETTING.INITIAL_WINDOW_SIZE:
      if (value > WINDOW_BYTES_MAX) return ERROR.FLOW_CONTROL_ERROR
      peer.windowBytes = value
      return ERROR.NO_ERROR
    case SETTING.MAX_FRAME_SIZE:
      return allowedIf(value >= PAYLOAD_BYTES_MAX && value <= FRAME_SIZE_MAX)
    case SETTING.ENABLE_CONNECT_PROTOCOL:
      // RFC 8441 3: the peer may not revoke it.
      if (value === 0) return allowedIf(!peer.takesConnectProtocol)
      peer.takesConnectProtocol = true
      return allowedIf(value === 1)
    case SETTING.NO_RFC7540_PRIORITIES:
      return allowedIf(value <= 1)
    default:
      return ERROR.NO_ERROR
  }
}

function allowedIf(isAllowed: boolean): number {
  return isAllowed ? ERROR.NO_ERROR : ERROR.PROTOCOL_ERROR
}
