import { unwatchFile, watchFile } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { SupervisorHost } from 'raftway/plugin'
import { describeError } from 'raftway/util'
import { CountryDatabase } from './country-database.ts'

/** How often the file of `--country-database` is checked for a change. Polling also follows a replaced link or folder. @limit Other plugins */
const COUNTRIES_POLL_MS = 2_000

/** The file of `--country-database`. */
type CountryFile = {
  /** Returns the last valid contents, or why there are none. */
  read(): SharedArrayBuffer | string
  close(): void
}

/** Reads the file now and after each change, and notifies the workers. Never rejects: other routes must not depend on the file. */
export async function followFile(
  path: string,
  { logger, sendToWorker, workers }: SupervisorHost,
): Promise<CountryFile> {
  let current: SharedArrayBuffer | string = ''
  const load = async (): Promise<void> => {
    try {
      current = await readDatabase(path)
      logger.info({ path }, 'the database of countries is loaded')
    } catch (error) {
      const reason = describeError(error)
      const outcome =
        typeof current === 'string'
          ? 'routes with countries refuse requests'
          : 'the previous one stays in use'
      logger.error({ path, reason }, `the database of countries cannot be read: ${outcome}`)
      if (typeof current === 'string')
        current = `the file of --country-database cannot be read: ${reason}`
    }
  }
  const reload = async (before: Promise<void>): Promise<void> => {
    await before
    await load()
    for (let worker = 0; worker < workers; worker++) sendToWorker(worker)
  }
  const onChange = (): void => void (loading = reload(loading))
  watchFile(path, { interval: COUNTRIES_POLL_MS, persistent: false }, onChange)
  let loading = load()
  await loading
  return { read: () => current, close: () => unwatchFile(path, onChange) }
}

async function readDatabase(path: string): Promise<SharedArrayBuffer> {
  const bytes = await readFile(path)
  const memory = new SharedArrayBuffer(bytes.length)
  bytes.copy(Buffer.from(memory))
  let lacksCountries: boolean
  try {
    lacksCountries = new CountryDatabase(memory).lacksCountries()
  } catch (cause) {
    throw new Error(
      'it is not a complete database in MaxMind format: unpack it, and use the .mmdb file',
      { cause },
    )
  }
  if (lacksCountries)
    throw new Error('its records have no countries: use a database of countries or cities')
  return memory
}
