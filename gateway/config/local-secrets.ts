import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  readSealKeys,
  deriveSealKey,
  type SealKey,
  type SealKeys,
} from '#shared/definitions/secrets/seal.ts'
import { replaceFile } from '#shared/process/files.ts'
import { resealText } from '#shared/definitions/secrets/opened-secret.ts'

const KEY_FILE = 'secrets.key'

/**
 * Encrypts the secrets that a node sends with a key of this gateway, before they reach workers or the disk. The key is in the data
 * directory, so the gateway can restart without a node, and never needs the seal key of the cluster.
 */
export class LocalSecrets {
  /** The gateway's own key first, then those of `--seal-key`. */
  readonly keys: SealKeys
  /** Whether every secret of the config could be opened. If not, the next watch must start with a snapshot. */
  isComplete = true
  readonly #own: SealKey
  readonly #path: string
  /** The text of the key, while it is not on disk. */
  #unsaved: string | null
  #watchKeys: SealKeys = []

  private constructor(path: string, saved: SealKey | undefined, given: SealKeys) {
    const bytes = randomBytes(32)
    this.#path = path
    this.#own = saved ?? deriveSealKey(bytes)
    this.#unsaved = saved === undefined ? `${bytes.toString('base64')}\n` : null
    this.keys = [this.#own, ...given]
  }

  /** Reads the key of an earlier process, or creates one if it is missing or damaged. Never rejects. */
  static async open(dataDir: string, given: SealKeys): Promise<LocalSecrets> {
    const path = join(dataDir, KEY_FILE)
    const read = readSealKeys(await readFile(path, 'utf8').catch(() => ''))
    return new LocalSecrets(path, read.ok ? read.keys[0] : undefined, given)
  }

  /** The id of the key that opens all secrets of the config. Null if some cannot be opened. */
  get keyId(): string | null {
    return this.isComplete ? this.#own.id : null
  }

  /** Sets the key of the current watch, from SECRETS_KEY_HEADER. Null if the node has sent none. */
  useWatchKey(text: string | null): void {
    const read = readSealKeys(text ?? '')
    this.#watchKeys = read.ok ? read.keys : []
  }

  /** Converts the text of a definition from the current watch. Calls `onFailure` for each secret that cannot be opened. */
  localText(text: string, onFailure: () => void): string {
    return resealText(text, [...this.#watchKeys, ...this.keys], () => this.#own, onFailure)
  }

  /** Writes a new key to disk. Call it before saving a config. Rejects with the system's error. */
  async save(): Promise<void> {
    if (this.#unsaved !== null) await replaceFile(this.#path, this.#unsaved)
    this.#unsaved = null
  }
}
