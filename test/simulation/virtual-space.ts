import type { FreeSpace, SpaceLevel } from '#control-plane/ports.ts'

/** The free disk space that a machine sees. The weather changes it. */
export class VirtualSpace implements FreeSpace {
  #room: SpaceLevel = 'plenty'
  readonly #listeners = new Set<(room: SpaceLevel) => void>()

  get freeBytes(): number {
    return { plenty: 1_000_000, low: 1_000, none: 0 }[this.#room]
  }

  level(): SpaceLevel {
    return this.#room
  }

  onRoom(listener: (room: SpaceLevel) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  become(room: SpaceLevel): void {
    if (room === this.#room) return
    this.#room = room
    for (const hear of this.#listeners) hear(room)
  }

  /** Removes the listeners of an ended process. */
  forget(): void {
    this.#listeners.clear()
  }
}
