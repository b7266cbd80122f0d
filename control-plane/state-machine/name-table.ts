const SLOTS_MIN = 64
/** Highest load factor. It keeps searches short. */
const LOAD_MAX = 0.75

/**
 * Maps names to ids in 16 bytes per name, without storing the names. The callback `isNameOf` compares a name with that of an id.
 *
 * A hash table with open addressing and linear probing (Knuth 6.4). It stores each name's hash next to its id, so other names are
 * rarely compared.
 */
export class NameTable {
  readonly #isNameOf: (id: number, name: string) => boolean
  /** 0 marks a free slot. */
  #ids = new Uint32Array(SLOTS_MIN)
  #hashes = new Uint32Array(SLOTS_MIN)
  #count = 0

  constructor(isNameOf: (id: number, name: string) => boolean) {
    this.#isNameOf = isNameOf
  }

  get count(): number {
    return this.#count
  }

  /** Returns the id of a name, or 0. */
  find(name: string): number {
    return this.#ids[this.#findSlot(name, hashName(name))] ?? 0
  }

  /** Adds a name that is not in the table yet. `id` is above 0. */
  add(name: string, id: number): void {
    if (this.#count + 1 > this.#ids.length * LOAD_MAX) this.#grow()
    this.#count++
    this.#put(hashName(name), id)
  }

  /** Removes a name and returns its id, or 0 if there was none. */
  delete(name: string): number {
    const slot = this.#findSlot(name, hashName(name))
    const id = this.#ids[slot] ?? 0
    if (id !== 0) this.#free(slot)
    return id
  }

  #free(taken: number): void {
    let hole = taken
    this.#count--
    const mask = this.#ids.length - 1
    // Closes the gap. Each entry in the run moves up, unless its home slot comes after the hole. Otherwise searches would end too early.
    for (let slot = (hole + 1) & mask; this.#ids[slot] !== 0; slot = (slot + 1) & mask) {
      const home = (this.#hashes[slot] ?? 0) & mask
      if (((slot - home) & mask) < ((slot - hole) & mask)) continue
      this.#ids[hole] = this.#ids[slot] ?? 0
      this.#hashes[hole] = this.#hashes[slot] ?? 0
      hole = slot
    }
    this.#ids[hole] = 0
  }

  /** Returns the slot of a name, or the free slot where it belongs. */
  #findSlot(name: string, hash: number): number {
    const mask = this.#ids.length - 1
    let slot = hash & mask
    for (let id = this.#ids[slot] ?? 0; id !== 0; id = this.#ids[slot] ?? 0) {
      if (this.#hashes[slot] === hash && this.#isNameOf(id, name)) break
      slot = (slot + 1) & mask
    }
    return slot
  }

  #put(hash: number, id: number): void {
    const mask = this.#ids.length - 1
    let slot = hash & mask
    while (this.#ids[slot] !== 0) slot = (slot + 1) & mask
    this.#ids[slot] = id
    this.#hashes[slot] = hash
  }

  #grow(): void {
    const ids = this.#ids
    const hashes = this.#hashes
    this.#ids = new Uint32Array(ids.length * 2)
    this.#hashes = new Uint32Array(ids.length * 2)
    for (let from = 0; from < ids.length; from++) {
      const id = ids[from] ?? 0
      if (id !== 0) this.#put(hashes[from] ?? 0, id)
    }
  }
}

/** FNV-1a with a final mix, so that names with different last characters differ in all bits. */
function hashName(name: string): number {
  let hash = 0x811c_9dc5
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x0100_0193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
