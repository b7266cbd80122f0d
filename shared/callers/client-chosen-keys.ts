/**
 * Whether a counter's key comes from text that clients control, such as a header. The number of such keys is unbounded, so they may
 * use only part of the table.
 *
 * The mark is in the key itself: 16 of its bits are derived from the others. Every process can therefore detect it, wherever the count
 * came from. One ordinary key in 65,536 also appears marked.
 */
export function isClientChosen(a: number, b: number): boolean {
  return (a & LOW) === computeMark(a, b)
}

/** Returns the first half of a marked key. The second half stays as it is. */
export function asMadeUp(a: number, b: number): number {
  return (a & ~LOW) | computeMark(a, b)
}

const LOW = 0xffff

function computeMark(a: number, b: number): number {
  return Math.imul((a & ~LOW) ^ b, 0x9e3779b1) >>> 16
}
