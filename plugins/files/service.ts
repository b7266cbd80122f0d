import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { defineService, type Awaitable } from 'raftway/plugin'
import { BoundedMap, describeError } from 'raftway/util'
import type { PathLookup } from './folder.ts'

/** How long a worker reuses a small file, or the fact that a file is missing. @limit Other plugins */
const FILES_REUSED_MS_MAX = 1_000
/** Paths that `files` remembers, in each worker. @limit Other plugins */
const FILES_KEPT_MAX = 10_000
/** Memory for small files, in each worker. @limit Other plugins */
const FILES_KEPT_BYTES_MAX = 32 * 1_024 * 1_024

type Entry = {
  readonly found: Awaitable<PathLookup>
  readonly untilMs: number
  readonly bytes: number
}

/** Provides the roots by name, and each worker's cache of lookups. */
export const service = defineService({
  inSupervisor({ options, logger }) {
    const roots = new Map<string, string>()
    for (const [name, dir] of Object.entries<string>(Object(options['files']))) {
      roots.set(name, resolve(dir))
      // A deploy may create the folder later, and the other routes must not wait for it.
      const reason = faultOfFolder(dir)
      if (reason !== null)
        logger.warn({ root: name, dir, reason }, 'a folder of --files cannot be read')
    }
    return { shared: roots }
  },
  inWorker: ({ steadyMs }, { shared }) => ({
    roots: shared,
    lookups: new Lookups(steadyMs),
    close() {},
  }),
})

/** The results of recent lookups. Concurrent requests for a path share one lookup. It keeps no file open. */
class Lookups {
  readonly #nowMs: () => number
  readonly #entries = new BoundedMap<string, Entry>(FILES_KEPT_MAX, {
    sizeMax: FILES_KEPT_BYTES_MAX,
    sizeOf: ({ bytes }) => bytes,
  })

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Undefined: there is no result, or it has expired. */
  get(key: string): Awaitable<PathLookup> | undefined {
    const entry = this.#entries.get(key)
    return entry !== undefined && this.#nowMs() < entry.untilMs ? entry.found : undefined
  }

  /** Keeps the result of a lookup that has just started, and returns it. A failure is not kept. */
  async add(key: string, lookup: Promise<PathLookup>): Promise<PathLookup> {
    const untilMs = this.#nowMs() + FILES_REUSED_MS_MAX
    const pending = this.#entries.set(key, { found: lookup, untilMs, bytes: key.length })
    try {
      const found = await lookup
      const bytes = (found?.variants ?? []).reduce(
        (sum, { body }) => sum + (body?.length ?? 0),
        key.length,
      )
      if (this.#entries.get(key) === pending) this.#entries.set(key, { found, untilMs, bytes })
      return found
    } catch (error) {
      this.delete(key)
      throw error
    }
  }

  delete(key: string): void {
    this.#entries.delete(key)
  }
}

function faultOfFolder(dir: string): string | null {
  try {
    return statSync(dir).isDirectory() ? null : 'it is not a folder'
  } catch (error) {
    return describeError(error)
  }
}
