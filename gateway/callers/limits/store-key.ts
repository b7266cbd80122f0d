import { hash } from 'node:crypto'
import type { KeyParts } from '../../../shared/callers/key-hash.ts'

/** Characters of the digest in a key: 132 bits. */
const DIGEST_CHARS = 22

/** Hash prefix for an external store. The same in all gateways that use the store. */
export const STORE_SEED = [0, 0] as const

/**
 * Builds the key of a counter in an external store. Gateways share no secret seed, and clients choose parts of the key.
 * So the key is a SHA-256 digest: nobody can make two clients share a key, or read client data from it.
 */
export class StoreKey implements KeyParts {
  #text = ''

  start(a: number, b: number): void {
    this.#text = `${a},${b}`
  }

  text(text: string): void {
    this.#text += `,${text.length}:${text}`
  }

  number(value: number): void {
    this.#text += `,${value}`
  }

  clientChosen(): void {
    // An external store has capacity for all keys.
  }

  /** Returns the key. `name` helps operators who inspect the store. */
  of(name: string): string {
    return `raftway:${name}:${hash('sha256', this.#text, 'base64url').slice(0, DIGEST_CHARS)}`
  }
}
