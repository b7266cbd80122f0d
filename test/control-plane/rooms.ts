import type { FreeSpace, SpaceLevel } from '#control-plane/ports.ts'

/** Free disk space that a test sets. */
export class TestDiskSpace implements FreeSpace {
  freeBytes = 2 ** 40
  #room: SpaceLevel = 'plenty'
  readonly #listeners = new Set<(room: SpaceLevel) => void>()

  level(): SpaceLevel {
    return this.#room
  }

  onRoom(listener: (room: SpaceLevel) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  become(room: SpaceLevel): void {
    this.#room = room
    for (const hear of this.#listeners) hear(room)
  }
}
