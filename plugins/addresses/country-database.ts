import { Reader, type Response } from 'mmdb-lib'
import { getOwnMember } from 'raftway/content'
import { BoundedMap } from 'raftway/util'

/** Records that a worker keeps decoded. A database of countries has fewer, and one of cities has many more. */
const RECORDS_MAX = 5_000

/** Where the vendors put the code: MaxMind and DB-IP in the first two, IPinfo and others in the last two. */
const CODE_PATHS = [
  ['country', 'iso_code'],
  ['registered_country', 'iso_code'],
  ['country_code'],
  ['country'],
]

/** A database in MaxMind's format (https://maxmind.github.io/MaxMind-DB/). */
export class CountryDatabase {
  readonly #reader: Reader<Response>

  /** Throws if the memory does not contain such a database. */
  constructor(memory: SharedArrayBuffer) {
    const cache = new BoundedMap<string | number, unknown>(RECORDS_MAX)
    this.#reader = new Reader(Buffer.from(memory), { cache })
  }

  /** Returns the code of an address's country, or `unknown`. Null: the database has only IPv4 addresses, and this is not one. */
  find(address: string): string | null {
    // It would mistake the start of a longer address for an IPv4 address.
    if (this.#reader.metadata.ipVersion === 4 && address.includes(':')) return null
    return findCode(this.#reader.get(address)) ?? 'unknown'
  }

  /** Whether samples show records, but no countries: a database of networks' owners has the same format, and would deny nobody. */
  lacksCountries(): boolean {
    const records = Array.from({ length: 223 }, (_, at) =>
      this.#reader.get(`${at + 1}.0.0.1`),
    ).filter((each) => each !== null)
    return records.length > 0 && records.every((record) => findCode(record) === undefined)
  }
}

function findCode(record: unknown): string | undefined {
  for (const path of CODE_PATHS) {
    const code = path.reduce(getOwnMember, record)
    if (typeof code === 'string' && code.length === 2) return code === 'ZZ' ? undefined : code
  }
  return undefined
}
