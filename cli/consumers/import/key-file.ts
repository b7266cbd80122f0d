import { open, readFile } from 'node:fs/promises'
import { describeError } from '#shared/base/errors.ts'
import { UsageError } from '../../command/failures.ts'
import { csvRecords } from './csv.ts'

/** A key that an import created. */
export type MadeKey = {
  readonly consumer: string
  readonly name: string
  readonly key: string
  readonly createdAt: string
}

const HEAD = ['consumer', 'name', 'key', 'createdAt']

/**
 * The keys that an import created, in a file that only its owner can read. Each key is on disk before the cluster gets
 * it. So an interrupted import continues with the same keys, and none is lost.
 */
export class KeyFile {
  readonly #path: string
  readonly #keys = new Map<string, MadeKey>()
  /** Length of the complete lines in bytes. */
  #bytes = 0

  private constructor(path: string) {
    this.#path = path
  }

  /**
   * Reads the keys of an earlier attempt. A missing file counts as empty. Throws UsageError if the file is something
   * else.
   */
  static async open(path: string): Promise<KeyFile> {
    const file = new KeyFile(path)
    const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return ''
      throw new UsageError(`cannot read ${path}: ${describeError(error)}`)
    })
    // An incomplete last line comes from a killed process. Its key was never used.
    const whole = text.slice(0, text.lastIndexOf('\n') + 1)
    file.#bytes = Buffer.byteLength(whole)
    for (const [at, { cells }] of [...csvRecords(whole)].entries()) {
      const [consumer = '', name = '', key = '', createdAt = ''] = cells
      if (at === 0 && cells.join() !== HEAD.join())
        throw new UsageError(`--out ${path} is not a key file: specify a new file`)
      if (at > 0) file.#keys.set(formatLocation(consumer, name), { consumer, name, key, createdAt })
    }
    return file
  }

  /** Returns the key that was created for a Consumer under this name. */
  find(consumer: string, name: string): MadeKey | undefined {
    return this.#keys.get(formatLocation(consumer, name))
  }

  /** Adds keys. Resolves when they are on disk. */
  async add(keys: readonly MadeKey[]): Promise<void> {
    if (keys.length === 0) return
    const lines = keys.map(({ consumer, name, key, createdAt }) =>
      [consumer, name, key, createdAt].join(),
    )
    if (this.#bytes === 0) lines.unshift(HEAD.join())
    const text = `${lines.join('\n')}\n`
    const file = await open(this.#path, 'a', 0o600)
    try {
      // Removes an incomplete last line.
      await file.truncate(this.#bytes)
      await file.appendFile(text)
      await file.sync()
      this.#bytes += Buffer.byteLength(text)
    } finally {
      await file.close()
    }
    for (const key of keys) this.#keys.set(formatLocation(key.consumer, key.name), key)
  }
}

function formatLocation(consumer: string, name: string): string {
  return `${consumer}/${name}`
}
