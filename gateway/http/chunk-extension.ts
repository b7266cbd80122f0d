import { unreachable } from '../../shared/assert.ts'
import { CR, FIELD_TEXT, TOKEN } from '../../shared/http1/bytes.ts'

/** Position of the parser within the extensions of a chunk. */
export type ExtensionState =
  | 'name-start'
  | 'name'
  | 'value-start'
  | 'value'
  | 'quoted'
  | 'escaped'
  | 'quoted-end'
  | 'end'

/**
 * Returns the position after this byte in `name`, `name=value` or `name="value"`, separated by `;`. Returns null if the
 * byte is not allowed. RFC 9112 7.1.1 lets recipients accept whitespace there, but we refuse it.
 */
export function extensionState(place: ExtensionState, byte: number): ExtensionState | null {
  switch (place) {
    case 'name-start':
      return TOKEN[byte] === 1 ? 'name' : null
    case 'name':
      if (byte === 61) return 'value-start'
      return TOKEN[byte] === 1 ? 'name' : behindExtension(byte)
    case 'value-start':
      if (byte === 34) return 'quoted'
      return TOKEN[byte] === 1 ? 'value' : null
    case 'value':
      return TOKEN[byte] === 1 ? 'value' : behindExtension(byte)
    case 'quoted':
      if (byte === 34) return 'quoted-end'
      if (byte === 92) return 'escaped'
      return FIELD_TEXT[byte] === 1 ? 'quoted' : null
    case 'escaped':
      return FIELD_TEXT[byte] === 1 ? 'quoted' : null
    case 'quoted-end':
      return behindExtension(byte)
    case 'end':
      return null
    default:
      return unreachable(place)
  }
}

function behindExtension(byte: number): ExtensionState | null {
  if (byte === CR) return 'end'
  return byte === 59 ? 'name-start' : null
}
