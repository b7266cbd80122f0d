import { argon2, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Argon2Hash } from 'raftway/callers'
import { assert } from 'raftway/util'

/** Password comparisons that a worker runs concurrently, and that may be queued. */
export const PASSWORDS_AT_ONCE_MAX = 2
export const PASSWORDS_WAITING_MAX = 64

/** Verifies passwords off the event loop. Only a few at a time, because each one needs memory and a thread for a while. */
export class Passwords {
  #underWay = 0
  readonly #waiting: (() => void)[] = []
  /** Typical cost of a hash in this worker: the parameters of the last real one. */
  #usual: Argon2Hash = {
    memoryKib: 19_456,
    passes: 2,
    lanes: 1,
    salt: randomBytes(16),
    tag: randomBytes(32),
  }

  /** Whether a password matches a hash. Null if too many checks are waiting. */
  compare(hash: Argon2Hash, password: string): Promise<boolean> | null {
    this.#usual = hash
    return this.#begin(hash, password)
  }

  /**
   * Takes as long as a wrong password, for an unknown user. Never resolves to true. Null if too many checks are
   * waiting.
   */
  compareWithNone(password: string): Promise<boolean> | null {
    const { salt, tag } = this.#usual
    const none = { ...this.#usual, salt: randomBytes(salt.length), tag: randomBytes(tag.length) }
    const compared = this.#begin(none, password)
    return compared === null ? null : compared.then(() => false)
  }

  #begin(hash: Argon2Hash, password: string): Promise<boolean> | null {
    if (this.#underWay < PASSWORDS_AT_ONCE_MAX) return this.#run(hash, password)
    if (this.#waiting.length >= PASSWORDS_WAITING_MAX) return null
    return new Promise<void>((resolve) => {
      this.#waiting.push(resolve)
    }).then(() => this.#run(hash, password))
  }

  async #run(hash: Argon2Hash, password: string): Promise<boolean> {
    this.#underWay += 1
    try {
      return timingSafeEqual(await derive(hash, password), hash.tag)
    } finally {
      this.#underWay -= 1
      assert(this.#underWay >= 0, 'what ends has begun')
      this.#waiting.shift()?.()
    }
  }
}

function derive({ memoryKib, passes, lanes, salt, tag }: Argon2Hash, password: string) {
  return new Promise<Buffer>((resolve, reject) => {
    const options = {
      message: password,
      nonce: salt,
      parallelism: lanes,
      tagLength: tag.length,
      memory: memoryKib,
      passes,
    }
    argon2('argon2id', options, (error, derived) => {
      if (error === null || error === undefined) resolve(derived)
      else reject(error)
    })
  })
}
