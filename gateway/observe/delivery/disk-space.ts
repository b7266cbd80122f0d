/** Something that keeps batches on disk. */
type Holder = {
  readonly bytes: number
  /** Deletes its oldest batches. Returns false if none can be deleted. */
  dropOldest(): Promise<boolean>
}

/**
 * The disk space that all destinations share. When it is full, the largest user loses its oldest batches, so one that is down for
 * days never causes others to lose records.
 */
export class DiskSpace {
  readonly #bytesMax: number
  readonly #holders = new Set<Holder>()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  join(holder: Holder): void {
    this.#holders.add(holder)
  }

  leave(holder: Holder): void {
    this.#holders.delete(holder)
  }

  /** Frees space for `bytes` more. Returns false if that is not possible. */
  async makeRoom(bytes: number): Promise<boolean> {
    while (this.#used + bytes > this.#bytesMax) {
      const largest = [...this.#holders].toSorted((a, b) => b.bytes - a.bytes)[0]
      if (largest === undefined || !(await largest.dropOldest())) return false
    }
    return true
  }

  get #used(): number {
    let sum = 0
    for (const { bytes } of this.#holders) sum += bytes
    return sum
  }
}
