import { hash } from 'node:crypto'

const LANES = 8
const LANE_BYTES = 4

/** Scratch space for one conversion at a time. */
const scratch = Buffer.alloc(LANES * LANE_BYTES)

/**
 * An incremental hash of a set of definitions: the sum of their SHA-256 hashes, modulo 2^256. A change costs O(1), and
 * order does not matter. Each definition is hashed as the exact text in watch lines.
 *
 * Source: Bellare and Micciancio 1997, AdHash.
 */
export class ConfigHash {
  /** 32-bit lanes, the lowest first. */
  readonly #lanes = new Uint32Array(LANES)

  /** Continues from a sum in hex. Throws unless the text is 64 hex digits. */
  static fromHex(hex: string): ConfigHash {
    if (!/^[0-9a-f]{64}$/.test(hex)) throw new RangeError(`not a config hash: ${hex}`)
    const sum = new ConfigHash()
    scratch.write(hex, 'hex')
    for (let lane = 0; lane < LANES; lane++) {
      sum.#lanes[lane] = scratch.readUInt32BE((LANES - 1 - lane) * LANE_BYTES)
    }
    return sum
  }

  /** Returns an independent copy. */
  copy(): ConfigHash {
    const sum = new ConfigHash()
    sum.#lanes.set(this.#lanes)
    return sum
  }

  /** Adds a definition by its text or bytes. */
  add(text: string | Uint8Array): void {
    this.addDigest(digestText(text))
  }

  /** Removes a definition by its text. */
  remove(text: string): void {
    this.removeDigest(digestText(text))
  }

  /** Like `add`, for a caller that already has the SHA-256 of the text, as 32 characters of one byte each. */
  addDigest(digest: string): void {
    let carry = 0
    for (let lane = 0; lane < LANES; lane++) {
      const sum = (this.#lanes[lane] ?? 0) + readLane(digest, lane) + carry
      this.#lanes[lane] = sum >>> 0
      carry = sum > 0xffff_ffff ? 1 : 0
    }
  }

  /** Like `remove`, by SHA-256. */
  removeDigest(digest: string): void {
    let borrow = 0
    for (let lane = 0; lane < LANES; lane++) {
      const difference = (this.#lanes[lane] ?? 0) - readLane(digest, lane) - borrow
      this.#lanes[lane] = difference >>> 0
      borrow = difference < 0 ? 1 : 0
    }
  }

  /** The sum in the form that `addDigest` accepts, to add it to another one. */
  toDigest(): string {
    for (const [lane, value] of this.#lanes.entries())
      scratch.writeUInt32LE(value, lane * LANE_BYTES)
    return scratch.toString('latin1')
  }

  /** 64 hex digits, most significant first. */
  toHex(): string {
    for (let lane = 0; lane < LANES; lane++) {
      scratch.writeUInt32BE(this.#lanes[lane] ?? 0, (LANES - 1 - lane) * LANE_BYTES)
    }
    return scratch.toString('hex')
  }
}

/** The SHA-256 of a text, in the form that `addDigest` accepts. */
export function digestText(text: string | Uint8Array): string {
  return hash('sha256', text, 'latin1')
}

/** Reads four characters of a digest as a number, the first one lowest. */
function readLane(digest: string, lane: number): number {
  const at = lane * LANE_BYTES
  const low = digest.charCodeAt(at) | (digest.charCodeAt(at + 1) << 8)
  const high = digest.charCodeAt(at + 2) | (digest.charCodeAt(at + 3) << 8)
  return (low | (high << 16)) >>> 0
}
