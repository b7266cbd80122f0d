import { hash, randomBytes } from 'node:crypto'
import { readFile, realpath } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import type { Logger } from '#shared/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'

/**
 * Tells a gateway from others with the same name. The id derives from the machine and the path of the data directory. So a restart
 * or a reload keeps it, even with an empty directory, while a copy of the directory has another one.
 *
 * Clones of a machine, and processes that share a directory, begin with the same id. The nodes report that, and the older one calls `renew`.
 */
export class Installation {
  readonly #dataDir: string
  readonly #file: KeptList<string>
  #place = ''
  #id = ''

  constructor(dataDir: string, logger: Logger) {
    this.#dataDir = dataDir
    this.#file = new KeptList(join(dataDir, 'installation'), 'the id of this gateway', logger)
  }

  /** Empty before `open`. */
  get id(): string {
    return this.#id
  }

  async open(): Promise<void> {
    const [machine, path, [salt = '']] = await Promise.all([
      readFile('/etc/machine-id', 'utf8').catch(() => ''),
      realpath(this.#dataDir).catch(() => resolve(this.#dataDir)),
      this.#file.read(),
    ])
    this.#place = [hostname(), machine, path].join('\n')
    this.#derive(salt)
  }

  /** Takes a new id at once. Resolves when later starts will have it too. Never rejects. */
  renew(): Promise<void> {
    const salt = randomBytes(8).toString('hex')
    this.#derive(salt)
    return this.#file.write([salt])
  }

  #derive(salt: string): void {
    this.#id = hash('sha256', this.#place + salt).slice(0, 16)
  }
}
