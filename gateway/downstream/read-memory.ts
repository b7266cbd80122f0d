/** Smaller reads are left to the garbage collector: freeing them costs more than it saves. */
export const FREED_BYTES_MIN = 16_384

/**
 * Frees the memory of a read immediately. Node allocates new memory for every read. If that were left to the garbage collector, an
 * upload would hold some 50 MB (test/processes/large-bodies.test.ts).
 */
export function free(bytes: Buffer): void {
  const { buffer } = bytes
  // Never free a buffer that is part of a larger one.
  if (buffer instanceof ArrayBuffer && buffer.byteLength === bytes.length) buffer.transfer(0)
}
