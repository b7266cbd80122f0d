import { writeFile } from 'node:fs/promises'

/** The wall clock of one process, controlled by a file. The monotonic clock stays real, because it never jumps. */
export class FakeClock {
  readonly #file: string
  readonly #library: string

  constructor(file: string, library: string) {
    this.#file = file
    this.#library = library
  }

  /** Environment for the process. The file must exist when it starts. */
  get env(): NodeJS.ProcessEnv {
    return {
      LD_PRELOAD: this.#library,
      FAKETIME_TIMESTAMP_FILE: this.#file,
      // How long the process caches the value, in seconds.
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      DONT_FAKE_MONOTONIC: '1',
    }
  }

  /** Shifts the clock by this many seconds, which may be negative. Takes effect within a second. */
  async set(seconds: number): Promise<void> {
    await writeFile(this.#file, `${seconds < 0 ? '' : '+'}${seconds}\n`)
  }
}
