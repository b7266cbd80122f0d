/** The first part of the memory is the stack of the engine. Nothing on it outlives a run. */
const STACK_BYTES = 1_024 * 1_024
/** The unit of comparison. A small script changes about 70 blocks. */
const BLOCK_BYTES = 1_024
/** Free memory begins with at least this many zeros. */
const FREE_BYTES_MIN = 64 * 1_024
const ZEROS = new Uint8Array(BLOCK_BYTES)

/**
 * Sandbox memory between two runs, for a compiled script or a call that waits for a response. It stores only what differs from the
 * base. V8 lets 64 MiB of discarded buffers accumulate in each thread, so full copies would take that much even after their eviction.
 */
export type Image = {
  /** The memory after the stack, once the prelude has run. All images of a sandbox share it. */
  readonly base: Uint8Array
  readonly patches: readonly { readonly at: number; readonly bytes: Uint8Array }[]
  /** Size of the patches. */
  readonly ownBytes: number
  /** Size of the whole memory when the image was taken. */
  readonly memoryBytes: number
}

/** Copies the memory that later images are compared with. */
export function captureBaseImage(buffer: ArrayBuffer): Image {
  const memory = Buffer.from(buffer, STACK_BYTES)
  // Clearing memory costs less than copying it, so the base ends where the free memory begins.
  let end = 0
  for (let at = 0; at < Math.min(memory.length, end + FREE_BYTES_MIN); at += BLOCK_BYTES)
    if (memory.compare(ZEROS, 0, BLOCK_BYTES, at, at + BLOCK_BYTES) !== 0) end = at + BLOCK_BYTES
  return captureImage(buffer, new Uint8Array(memory.subarray(0, end)))
}

/** Copies the blocks of the memory that differ from `base`, or from zeros after its end. */
export function captureImage(buffer: ArrayBuffer, base: Uint8Array): Image {
  const memory = Buffer.from(buffer, STACK_BYTES)
  const ranges: { readonly from: number; to: number }[] = []
  for (let from = 0, to = BLOCK_BYTES; to <= memory.length; from = to, to += BLOCK_BYTES) {
    const order =
      from < base.length
        ? memory.compare(base, from, to, from, to)
        : memory.compare(ZEROS, 0, BLOCK_BYTES, from, to)
    if (order === 0) continue
    const last = ranges.at(-1)
    if (last?.to === from) last.to = to
    else ranges.push({ from, to })
  }
  const own = new Uint8Array(ranges.reduce((sum, { from, to }) => sum + to - from, 0))
  let end = 0
  const patches = ranges.map(({ from, to }) => ({
    at: from,
    bytes: own.subarray(end, (end += memory.copy(own, end, from, to))),
  }))
  return { base, patches, ownBytes: own.length, memoryBytes: buffer.byteLength }
}

/** Overwrites the memory with an image, and clears the rest up to `usedBytes`. The memory must have at least the image's size. */
export function loadImage(buffer: ArrayBuffer, { base, patches }: Image, usedBytes: number): void {
  const memory = new Uint8Array(buffer, STACK_BYTES)
  memory.set(base)
  memory.fill(0, base.length, Math.max(0, usedBytes - STACK_BYTES))
  for (const { at, bytes } of patches) memory.set(bytes, at)
}
