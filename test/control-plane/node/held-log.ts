import type { SegmentFile, SegmentFiles } from '#control-plane/storage/log/segment-files.ts'

/** Real log files whose writes wait while a test pauses them, as on a busy machine. */
export class HeldLog implements SegmentFiles {
  readonly #files: SegmentFiles
  #held: (() => void)[] | null = null

  constructor(files: SegmentFiles) {
    this.#files = files
  }

  get path(): string {
    return this.#files.path
  }

  /** Number of waiting writes. */
  get waiting(): number {
    return this.#held?.length ?? 0
  }

  hold(): void {
    this.#held ??= []
  }

  release(): void {
    const held = this.#held ?? []
    this.#held = null
    for (const go of held) go()
  }

  numbers(): Promise<readonly number[]> {
    return this.#files.numbers()
  }

  async open(number: number): Promise<SegmentFile> {
    return this.#holding(await this.#files.open(number))
  }

  async make(number: number, bytes: number): Promise<SegmentFile> {
    return this.#holding(await this.#files.make(number, bytes))
  }

  remove(number: number): Promise<void> {
    return this.#files.remove(number)
  }

  #holding(file: SegmentFile): SegmentFile {
    return {
      number: file.number,
      read: () => file.read(),
      readNow: (at, bytes) => file.readNow(at, bytes),
      write: async (bytes, at) => {
        const held = this.#held
        if (held !== null) await new Promise<void>((resolve) => held.push(resolve))
        await file.write(bytes, at)
      },
      sync: () => file.sync(),
      close: () => file.close(),
    }
  }
}
