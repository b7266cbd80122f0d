import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { ifExists, replaceFile } from '#shared/process/files.ts'
import { AUTHORITY_SEED_BYTES } from './authority.ts'

/** Encrypts the authority's seed for the disk, and decrypts it. */
export type SeedSeal = { seal(secret: Uint8Array): string; unseal(text: string): Uint8Array }

/** A private key and its certificate in PEM. */
export type KeyPair = { readonly key: string; readonly cert: string }

type PairFile = 'node.pem' | 'browser.pem'

const KEY_END = '-----END PRIVATE KEY-----\n'

/**
 * A node's certificate files in `<data-dir>/tls`. Only the owner can read them.
 *
 *   authority.crt    the authority's certificate; public
 *   authority.seed   the seed of the authority, once the node has it
 *   node.pem         this node's key and certificate, replaced together
 *   browser.pem      the key and self-signed certificate that browsers get
 *
 * Files are replaced atomically: a crash leaves the old or the new one. Reading throws STORAGE_CORRUPT with the file's
 * name, never with its content.
 */
export class CredentialFiles {
  readonly #dir: string
  readonly #seal: SeedSeal

  constructor(dataDir: string, seal: SeedSeal) {
    this.#dir = join(dataDir, 'tls')
    this.#seal = seal
  }

  /** Returns PEM, or null if there is no file. */
  readAuthority(): Promise<string | null> {
    return this.#read('authority.crt')
  }

  writeAuthority(pem: string): Promise<void> {
    return this.#write('authority.crt', pem)
  }

  /** Returns the seed, or null if there is no file. */
  async readSeed(): Promise<Uint8Array | null> {
    const text = await this.#read('authority.seed')
    if (text === null) return null
    try {
      const seed = this.#seal.unseal(text.trim())
      if (seed.length === AUTHORITY_SEED_BYTES) return seed
    } catch (cause) {
      // Errors of the seal contain no secrets, so they can be passed on.
      if (isRaftwayError(cause)) throw cause
    }
    throw this.#damaged('authority.seed')
  }

  writeSeed(seed: Uint8Array): Promise<void> {
    return this.#write('authority.seed', `${this.#seal.seal(seed)}\n`)
  }

  async readPair(name: PairFile = 'node.pem'): Promise<KeyPair | null> {
    const text = await this.#read(name)
    if (text === null) return null
    const end = text.indexOf(KEY_END)
    if (end === -1) throw this.#damaged(name)
    return { key: text.slice(0, end + KEY_END.length), cert: text.slice(end + KEY_END.length) }
  }

  writePair({ key, cert }: KeyPair, name: PairFile = 'node.pem'): Promise<void> {
    return this.#write(name, key + cert)
  }

  #read(name: string): Promise<string | null> {
    return ifExists(readFile(join(this.#dir, name), 'utf8'))
  }

  async #write(name: string, text: string): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 })
    await replaceFile(join(this.#dir, name), text)
  }

  #damaged(name: string): RaftwayError {
    return new RaftwayError('STORAGE_CORRUPT', `${join(this.#dir, name)} is damaged`)
  }
}
