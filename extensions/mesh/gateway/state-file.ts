import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { SupervisorHost } from '#gateway/process/extensions.ts'
import { describeError } from '#shared/base/errors.ts'
import { ifExists, replaceFile } from '#shared/process/files.ts'
import type { SupervisorMessage } from './messages.ts'

/** The file is written at most this often. */
const SAVE_GAP_MS = 1_000

/** The mesh's part of the last good config: the key, the certificate and the addresses. Only the gateway's user can read it. */
export class StateFile {
  readonly #host: SupervisorHost
  readonly #snapshot: () => SupervisorMessage
  readonly #path: string
  /** Another gateway may have used the data directory. */
  readonly #owner: string
  #timer: NodeJS.Timeout | null = null
  #savedAtMs = Number.NEGATIVE_INFINITY
  /** Never rejects. */
  #saved: Promise<void> = Promise.resolve()

  constructor(host: SupervisorHost, snapshot: () => SupervisorMessage) {
    const { dataDir, group, name } = host.options
    this.#host = host
    this.#snapshot = snapshot
    this.#path = join(dataDir, 'mesh.json')
    this.#owner = `${group}/${name}`
  }

  /** Returns an empty state if the file is missing, damaged, or belongs to another gateway. */
  async read(): Promise<SupervisorMessage> {
    try {
      const text = (await ifExists(readFile(this.#path, 'utf8'))) ?? '{}'
      // Only `#save` writes the file, and replaces it atomically.
      const { owner, ...state } = JSON.parse(text) as SupervisorMessage & { owner?: string }
      return owner === this.#owner ? state : {}
    } catch {
      // The reason could quote the key.
      this.#host.warn({ file: this.#path }, 'the stored state of the mesh cannot be read')
      return {}
    }
  }

  saveSoon(): void {
    const waitMs = Math.max(0, this.#savedAtMs + SAVE_GAP_MS - performance.now())
    this.#timer ??= setTimeout(() => this.#save(), waitMs)
  }

  /** Writes what is pending. Never rejects. */
  close(): Promise<void> {
    if (this.#timer !== null) this.#save()
    return this.#saved
  }

  #save(): void {
    clearTimeout(this.#timer ?? undefined)
    this.#timer = null
    this.#savedAtMs = performance.now()
    this.#saved = this.#saved.then(() => this.#write())
  }

  async #write(): Promise<void> {
    const { alarms, isReplaced } = this.#host
    if (isReplaced()) return
    try {
      await replaceFile(this.#path, JSON.stringify({ owner: this.#owner, ...this.#snapshot() }))
      alarms.clear('mesh-state')
    } catch (error) {
      const effect = 'After a restart without a node, calls between services fail'
      alarms.raise('mesh-state', `cannot write ${this.#path}: ${describeError(error)}. ${effect}`)
    }
  }
}
