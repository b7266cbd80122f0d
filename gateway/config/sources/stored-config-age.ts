import { join } from 'node:path'
import type { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import type { ConfigReplica } from '../config-replica.ts'

const ALARM = 'stored-config'
/** Shortest time between two writes. After a crash, the config seems older by that much. */
const SAVE_MS = 5_000

/** The last contact with a node, in milliseconds since 1970, and the revision of the last change at that time. */
type Contact = { readonly atMs: number; readonly revision: number }

type StoredConfigAgeOptions = {
  readonly dataDir: string
  readonly ageMaxMs: number
  /** After a reload: `expiresAtMs` of the previous process. */
  readonly inheritedExpiryMs?: number | null | undefined
  readonly replica: Pick<ConfigReplica, 'revision' | 'changedRevision'>
  readonly alarms: Alarms
  readonly logger: Logger
  /** The config must no longer be served, or may be served again. */
  readonly onExpired: (isExpired: boolean) => void
}

/**
 * Limits how long a restarted gateway serves its stored config without a node. The nodes list such a gateway as stopped, so `--wait`
 * does not wait for it. The age counts from the last contact with a node, so further restarts do not extend it.
 */
export class StoredConfigAge {
  readonly #options: StoredConfigAgeOptions
  readonly #file: KeptList<Contact>
  #contact: Contact | null = null
  #savedAtMs = Number.NEGATIVE_INFINITY
  #timer: NodeJS.Timeout | undefined
  #isExpired = false
  #expiresAtMs: number | null = null

  constructor(options: StoredConfigAgeOptions) {
    this.#options = options
    this.#file = new KeptList(
      join(options.dataDir, 'last-good.contact'),
      'last contact',
      options.logger,
    )
  }

  /** When the config expires, in milliseconds since 1970. Null if this gateway has followed a node since it was started. */
  get expiresAtMs(): number | null {
    return this.#expiresAtMs
  }

  /** Call it after the stored config is loaded, and before it is served. */
  async open(): Promise<void> {
    const { replica, inheritedExpiryMs } = this.#options
    if (replica.revision === null) return
    // For the nodes, a reloaded gateway has never stopped.
    this.#expiresAtMs =
      inheritedExpiryMs === undefined ? await this.#readExpiry() : inheritedExpiryMs
    if (this.#expiresAtMs === null) return
    const leftMs = this.#expiresAtMs - Date.now()
    if (leftMs > 0) this.#timer = setTimeout(() => this.#expire(), leftMs)
    else this.#expire()
  }

  async #readExpiry(): Promise<number> {
    const { replica, ageMaxMs } = this.#options
    const [contact] = await this.#file.read()
    // The newest config may not have reached the disk, or the clock may have been set back.
    const isKnown =
      contact !== undefined &&
      contact.revision <= (replica.revision ?? 0) &&
      contact.atMs <= Date.now()
    return isKnown ? contact.atMs + ageMaxMs : 0
  }

  /** The replica has the config of a node. */
  refresh(): void {
    const { replica, alarms, onExpired } = this.#options
    clearTimeout(this.#timer)
    this.#expiresAtMs = null
    this.#contact = { atMs: Date.now(), revision: replica.changedRevision }
    if (this.#isExpired) {
      this.#isExpired = false
      alarms.clear(ALARM)
      onExpired(false)
    }
    if (performance.now() - this.#savedAtMs < SAVE_MS) return
    this.#savedAtMs = performance.now()
    // It never rejects.
    void this.#file.write([this.#contact])
  }

  /** Resolves when the last contact is on disk. */
  async close(): Promise<void> {
    clearTimeout(this.#timer)
    if (this.#contact !== null) await this.#file.write([this.#contact])
  }

  #expire(): void {
    this.#isExpired = true
    this.#options.onExpired(true)
    this.#options.alarms.raise(
      ALARM,
      'The stored config may be older than --stored-config-max-age, and may accept revoked keys. Requests get 503 until the ' +
        'gateway follows a node. Restore the connection to the nodes, or restart the gateway without this option.',
    )
  }
}
