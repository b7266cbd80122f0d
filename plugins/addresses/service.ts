import { defineService } from 'raftway/plugin'
import type { CountryDatabase } from './country-database.ts'

/** A database, or why there is none. */
type Loaded = CountryDatabase | string

const NO_FILE = 'this gateway has no database of countries: start it with --country-database FILE'

/** Provides the database of `--country-database`. All workers read one copy in shared memory. Without the option, no further code loads. */
export const service = defineService({
  async inSupervisor(host) {
    const path = host.options['country-database']
    const file =
      typeof path === 'string'
        ? await (await import('./country-file.ts')).followFile(path, host)
        : null
    return { calls: { read: () => file?.read() ?? NO_FILE }, close: () => file?.close() }
  },
  inWorker(_services, { call }) {
    let current: Loaded | Promise<Loaded> | null = null
    const load = async (): Promise<Loaded> => {
      const memory = await call('read')
      return typeof memory === 'string'
        ? memory
        : new (await import('./country-database.ts')).CountryDatabase(memory)
    }
    return {
      /** Returns a promise only for the first requests after a start or a change. */
      getDatabase(): Loaded | Promise<Loaded> {
        if (current !== null) return current
        const loading: Promise<Loaded> = load().then(
          (loaded) => (current === loading ? (current = loaded) : loaded),
          (error: unknown) => {
            current = null
            throw error
          },
        )
        return (current = loading)
      },
      onMessage: () => void (current = null),
    }
  },
})
