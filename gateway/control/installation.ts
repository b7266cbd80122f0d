import { hash, randomBytes } from 'node:crypto'
import { readFile, realpath } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import type { Logger } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import { describeProcess } from './running-process.ts'

/** Ids that a data directory remembers. */
const CLAIMS_MAX = 32

/** The process that used an id last. `place` is the machine and the path, and `process` comes from `describeProcess`. */
type Claim = {
  readonly id: string
  readonly place: string
  readonly pid: number
  readonly process: string | null
}

/**
 * Tells a gateway from others with the same name. The first id derives from the machine and the path of the data directory. So a restart
 * keeps it, even with an empty directory, while a copy of the directory has another one. A process never takes the id of one that
 * is still running in the same directory, except in a reload.
 *
 * Clones of a machine begin with the same id. The nodes report that, and the older one calls `renew`.
 */
export class Installation {
  readonly #dataDir: string
  /** Newest first. */
  readonly #file: KeptList<Claim>
  #place = ''
  #id: string

  /** `inheritedId`: the id of the process that this one replaces in a reload. */
  constructor(dataDir: string, logger: Logger, inheritedId = '') {
    this.#dataDir = dataDir
    this.#file = new KeptList(join(dataDir, 'installation'), 'the id of this gateway', logger)
    this.#id = inheritedId
  }

  /** Empty before `open`. */
  get id(): string {
    return this.#id
  }

  async open(): Promise<void> {
    const path = await realpath(this.#dataDir).catch(() => resolve(this.#dataDir))
    this.#place = (await hashPlace(path)).slice(0, 16)
    this.#id ||= await this.#findUnusedId()
    await this.claim()
  }

  /** Takes a new id at once. Resolves when later starts will have it too. Never rejects. */
  renew(): Promise<void> {
    this.#id = randomBytes(8).toString('hex')
    return this.claim()
  }

  /** Records that this process uses its id. Never rejects. */
  async claim(): Promise<void> {
    const { pid } = process
    const own = { id: this.#id, place: this.#place, pid, process: await describeProcess(pid) }
    const others = (await this.#readClaims()).filter(
      ({ id, pid }) => id !== own.id && pid !== own.pid,
    )
    await this.#file.write([own, ...others].slice(0, CLAIMS_MAX))
  }

  async #findUnusedId(): Promise<string> {
    const claims = await this.#readClaims()
    for (const claim of claims)
      if (claim.pid === process.pid || (await describeProcess(claim.pid)) !== (claim.process ?? ''))
        return claim.id
    return claims.length === 0 ? this.#place : randomBytes(8).toString('hex')
  }

  async #readClaims(): Promise<readonly Claim[]> {
    return (await this.#file.read()).filter(({ place }) => place === this.#place)
  }
}

/** Returns a hash of this machine and an absolute path on it, in hex. It stays the same across restarts. Never rejects. */
export async function hashPlace(path: string): Promise<string> {
  const machine = await readFile('/etc/machine-id', 'utf8').catch(() => '')
  return hash('sha256', [hostname(), machine, path].join('\n'))
}
