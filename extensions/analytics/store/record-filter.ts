import { readFile, stat } from 'node:fs/promises'
import { Reader, type CountryResponse } from 'mmdb-lib'
import { formatAddress, parseAddress } from '#shared/addresses/ip-address.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import type { FieldValue } from '#shared/records/access-record.ts'
import type { RecordColumns } from '#shared/records/codec.ts'
import { withoutReferences, type BatchScope } from './record-references.ts'
import { TEXT_CHARS_MAX } from './traffic-query.ts'

/** What is stored of each record. */
export type FilterOptions = {
  /** Stores only the network of each client: /24 of IPv4, /48 of IPv6. */
  readonly shortensAddresses: boolean
  /** Fields that are never stored. */
  readonly omits: readonly string[]
  /** A MaxMind database that maps addresses to countries. */
  readonly countriesFile: string | null
}

/** Records with the values that are stored. The column of an omitted field is null. */
export type StoredColumns = {
  readonly count: number
  readonly columns: Readonly<Record<string, readonly FieldValue[] | null>>
}

/** Addresses whose country and short form are remembered. */
const ADDRESSES_MAX = 10_000

type ClientInfo = { readonly country: string | null; readonly shown: string }

/** Decides what is stored of each record: adds the country, shortens addresses, and leaves fields out. */
export class RecordFilter {
  readonly #options: FilterOptions
  readonly #addresses = new BoundedMap<string, ClientInfo>(ADDRESSES_MAX)
  #countries: Reader<CountryResponse> | null = null
  #readAtMs = 0

  constructor(options: FilterOptions) {
    this.#options = options
  }

  /** Reloads the country database if it has changed. Throws on file system errors, and if the database is damaged. */
  async refresh(): Promise<void> {
    const path = this.#options.countriesFile
    if (path === null) return
    const { mtimeMs } = await stat(path)
    if (mtimeMs === this.#readAtMs) return
    this.#countries = new Reader<CountryResponse>(await readFile(path))
    this.#readAtMs = mtimeMs
    this.#addresses.clear()
  }

  /** Records are attributed to the sending gateway and its group, regardless of their contents. */
  apply(records: RecordColumns, gateway: string, scope?: BatchScope): StoredColumns {
    const { count, columns } = withoutReferences(records, scope?.foreignKeys ?? [])
    const { omits, shortensAddresses } = this.#options
    const needsAddresses = shortensAddresses || this.#countries !== null
    const known = needsAddresses ? columns.client.map((client) => this.#describeClient(client)) : []
    const omitted = Object.fromEntries(omits.map((field) => [field, null]))
    const added = {
      gateway: Array.from({ length: count }, () => gateway),
      ...(scope && { group: Array.from({ length: count }, () => scope.group) }),
      country: this.#countries === null ? null : known.map(({ country }) => country),
      ...(shortensAddresses ? { client: known.map(({ shown }) => shown) } : {}),
    }
    return { count, columns: { ...columns, ...added, ...omitted } }
  }

  #describeClient(client: string): ClientInfo {
    const found = this.#addresses.get(client)
    if (found !== undefined) return found
    const address = parseAddress(client)
    const known = {
      country: address === null ? null : this.#lookUpCountry(client, address),
      shown: address === null ? client : shortened(address),
    }
    this.#addresses.set(client, known)
    return known
  }

  #lookUpCountry(client: string, { length }: Uint8Array): string | null {
    const countries = this.#countries
    // An IPv4 database would mistake the start of a longer address for an IPv4 address.
    if (countries === null || (length !== 4 && countries.metadata.ipVersion === 4)) return null
    return countries.get(client)?.country?.iso_code ?? null
  }
}

/** The network of an address: its first three bytes for IPv4, and its first six for IPv6. */
function shortened(address: Uint8Array): string {
  const kept = address.length === 4 ? 3 : 6
  return formatAddress(address.map((byte, at) => (at < kept ? byte : 0)))
}

/** The part of a text that is stored. */
export function shortenedText(text: string): string {
  return text.length > TEXT_CHARS_MAX ? text.slice(0, TEXT_CHARS_MAX) : text
}
