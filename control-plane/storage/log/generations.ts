import type { Disk } from '../disk.ts'
import { parseGeneration, generationRanges } from '../keys.ts'

/** Deletes a state that is no longer read. After a crash, parts of it may remain. */
export async function clearGeneration(disk: Disk, generation: number): Promise<void> {
  for (const range of generationRanges(generation, generation + 1)) await disk.clear(range)
}

/** Deletes all states except the active one: remains of snapshots, or of states that they replaced. */
export async function clearOtherGenerations(disk: Disk, inForce: number): Promise<void> {
  let low = 0
  for (;;) {
    const keys = await Promise.all(
      generationRanges(low, Infinity).map((range) => disk.firstKey(range)),
    )
    const found = keys.flatMap((key) => (key === null ? [] : [parseGeneration(key)]))
    if (found.length === 0) return
    const generation = Math.min(...found)
    if (generation !== inForce) await clearGeneration(disk, generation)
    low = generation + 1
  }
}
