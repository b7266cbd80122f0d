/** Response header of a gateway's watch: the key that signs which target a client's session belongs to, in base64url. */
export const AFFINITY_KEY_HEADER = 'raftway-affinity-key'

export const AFFINITY_KEY_BYTES = 32

/** Parses a key. Null if the text is not a key. */
export function readAffinityKey(text: string): Buffer | null {
  const key = Buffer.from(text, 'base64url')
  return key.length === AFFINITY_KEY_BYTES ? key : null
}
