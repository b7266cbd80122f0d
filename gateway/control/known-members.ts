import { join } from 'node:path'
import type { Logger } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'

/** The members of a cluster. `given` are the addresses in the options of the gateway that learned them. */
type Members = {
  readonly clusterId: string
  readonly urls: readonly string[]
  readonly given: readonly string[]
}

/** The addresses that a gateway has learned from its cluster, so that it can follow it after all the nodes of `--control` were replaced. */
export class KnownMembers {
  readonly #file: KeptList<Members>
  readonly #given: readonly string[]
  #members: Members | null = null
  #written = Promise.resolve()

  constructor(dataDir: string, given: readonly string[], logger: Logger) {
    this.#file = new KeptList(join(dataDir, 'members'), 'the addresses of the nodes', logger)
    this.#given = given.toSorted()
  }

  /** The cluster that the addresses belong to. Null if there are none. */
  get clusterId(): string | null {
    return this.#members?.clusterId ?? null
  }

  /** The addresses that are not in the options. Another program may have one by now, so verify it before each use. */
  get urls(): readonly string[] {
    return this.#members?.urls.filter((url) => !this.#given.includes(url)) ?? []
  }

  /** Reads the stored addresses. An operator who has changed the options may want another cluster, so they no longer count then. */
  async open(): Promise<void> {
    const [stored] = await this.#file.read()
    if (stored?.given.join() === this.#given.join()) this.#members = stored
  }

  /** Replaces the addresses, and stores them if they have changed. */
  learn(clusterId: string, urls: readonly string[]): void {
    const members = { clusterId, urls, given: this.#given }
    if (urls.length === 0 || JSON.stringify(members) === JSON.stringify(this.#members)) return
    this.#members = members
    this.#written = this.#file.write([members])
  }

  /** Resolves when the addresses are on disk. */
  close(): Promise<void> {
    return this.#written
  }
}
