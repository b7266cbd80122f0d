import { hash } from 'node:crypto'
import type { KeyParts } from './key-hash.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'

/** Characters of the digest in a key: 132 bits. */
const DIGEST_CHARS = 22
/** Characters of the tag, which selects one of the 16,384 slots of a cluster. */
const TAG_CHARS = 6

/** Hash prefix for an external store. The same in all gateways that use the store. */
export const STORE_SEED = [0, 0] as const

/**
 * Builds the key of a counter in an external store. Gateways share no secret seed, and clients choose parts of the key.
 * So the key is a SHA-256 digest: nobody can make two clients share a key, or read client data from it.
 */
export class StoreKey implements KeyParts {
  #text = ''
  #parts: string[] = []

  start(a: number, b: number): void {
    this.#text = `${a},${b}`
    this.#parts = []
  }

  text(text: string): void {
    this.#text += `,${text.length}:${text}`
    this.#parts.push(text)
  }

  number(value: number): void {
    this.#text += `,${value}`
  }

  clientChosen(): void {
    // An external store has capacity for all keys.
  }

  /**
   * Returns `raftway:{TAG}:NAME:DIGEST`. The name helps operators who inspect the store. The tag depends only on the part of the key at
   * `callerAt`, so a cluster keeps all counters of a caller in one slot.
   */
  of({ name, callerAt }: { readonly name: string; readonly callerAt: number }): string {
    const tag = hash('sha256', this.#parts[callerAt] ?? '', 'base64url').slice(0, TAG_CHARS)
    return `raftway:{${tag}}:${name}:${hash('sha256', this.#text, 'base64url').slice(0, DIGEST_CHARS)}`
  }
}

/** Returns the position of the part of `by` that identifies the caller, or 0 if all callers share the counter. */
export function findCallerPart({ by = 'consumer' }: Pick<RateLimitSpec, 'by'>): number {
  const parts = [by].flat()
  if (parts.includes('consumer')) return parts.indexOf('consumer')
  return Math.max(
    0,
    parts.findIndex((part) => part !== 'api' && part !== 'route' && part !== 'model'),
  )
}
