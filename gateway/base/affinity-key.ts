import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { hasCode, replaceFile } from '#shared/process/files.ts'
import { AFFINITY_KEY_BYTES, readAffinityKey } from '#shared/protocols/affinity-key.ts'

/** Memory that all workers of a gateway share. */
export type AffinityMemory = SharedArrayBuffer

/** Returns memory with a random key. */
export function makeAffinityMemory(): AffinityMemory {
  const memory = new SharedArrayBuffer(AFFINITY_KEY_BYTES)
  new Uint8Array(memory).set(randomBytes(AFFINITY_KEY_BYTES))
  return memory
}

/**
 * The key that signs a client's session affinity. Nodes send the same key to all gateways of a cluster. A gateway without nodes
 * generates its own. The key is kept in the data directory, if there is one, so that sessions survive a restart.
 */
export class AffinityKey {
  readonly memory = makeAffinityMemory()
  readonly #path: string
  readonly #logger: Logger

  constructor(dataDir: string, logger: Logger) {
    this.#path = join(dataDir, 'affinity.key')
    this.#logger = logger
  }

  /** Loads the key of an earlier process. Call it before workers listen. */
  async open(): Promise<void> {
    try {
      const kept = readAffinityKey((await readFile(this.#path, 'latin1')).trim())
      if (kept !== null) this.#set(kept)
      else await this.#save()
    } catch (error) {
      if (hasCode(error, 'ENOENT')) await this.#save()
      else this.#failed(error)
    }
  }

  /** Adopts the cluster's key, as received from a node. Never rejects. */
  async adopt(text: string): Promise<void> {
    const key = readAffinityKey(text)
    if (key === null || key.equals(Buffer.from(new Uint8Array(this.memory)))) return
    this.#set(key)
    await this.#save()
  }

  #set(key: Uint8Array): void {
    new Uint8Array(this.memory).set(key)
  }

  async #save(): Promise<void> {
    try {
      await replaceFile(this.#path, Buffer.from(new Uint8Array(this.memory)).toString('base64url'))
    } catch (error) {
      this.#failed(error)
    }
  }

  #failed(error: unknown): void {
    const text = 'the key for sticky sessions cannot be saved: they end when this gateway restarts'
    this.#logger.debug({ path: this.#path, reason: describeError(error) }, text)
  }
}
