import { asMadeUp } from '#shared/callers/client-chosen-keys.ts'

/** Builds the key of a counter from its parts. */
export type KeyParts = {
  start(a: number, b: number): void
  /** Adds a text. Its length is part of the hash, so neighbouring texts cannot run together. */
  text(text: string): void
  /** Adds an integer of at most 32 bits. */
  number(value: number): void
  /** Marks the key as client-controlled: the client can choose a part of it, and so create any number of keys. */
  clientChosen(): void
}

/**
 * A 64-bit hash over several texts, in two halves, with the steps of MurmurHash3. Starts with a secret seed. Otherwise
 * clients could choose header values that collide with those of others.
 */
export class KeyHash implements KeyParts {
  #a = 0
  #b = 0
  #isClientChosen = false

  start(a: number, b: number): void {
    this.#a = a
    this.#b = b
    this.#isClientChosen = false
  }

  text(text: string): void {
    let a = this.#a
    let b = this.#b
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at)
      a = Math.imul(a ^ code, 0x9e3779b1)
      b = Math.imul(b ^ code, 0x5f356495)
      a ^= a >>> 15
      b ^= b >>> 13
    }
    this.#a = a
    this.#b = b
    this.number(text.length + 0x10000)
  }

  number(value: number): void {
    this.#a = Math.imul(this.#a ^ value, 0x85ebca6b)
    this.#b = Math.imul(this.#b ^ value, 0xc2b2ae35)
    this.#a ^= this.#a >>> 13
    this.#b ^= this.#b >>> 16
  }

  clientChosen(): void {
    this.#isClientChosen = true
  }

  get a(): number {
    const a = mixed(this.#a ^ (this.#b << 7))
    return this.#isClientChosen ? asMadeUp(a, this.b) : a
  }

  get b(): number {
    return mixed(this.#b ^ (this.#a << 11))
  }
}

function mixed(value: number): number {
  let h = value
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) | 0
}
