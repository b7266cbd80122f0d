import { readFileSync } from 'node:fs'
import { describeFileError } from '#shared/base/errors.ts'
import { Invalid, mustBe, type OptionTable } from '#shared/process/options.ts'

/** A ClickHouse database. `url` is the origin of the HTTP interface, without credentials. */
export type ClickhouseAddress = {
  readonly url: string
  readonly database: string
  readonly username: string
  readonly password: string
}

/** What a connection needs. `ca` is in PEM format. Null: the authorities that Node trusts. */
export type ClickhouseAccess = ClickhouseAddress & { readonly ca: string | null }

/** How a node uses ClickHouse. */
export type ClickhouseSettings = ClickhouseAccess & {
  /** A MergeTree engine as SQL, with its arguments. */
  readonly engine: string
  /** Who inserts the records: `nodes` or `gateways`. */
  readonly writers: string
}

/** The form of the URL, for help texts and errors. */
export const URL_FORM = 'clickhouse://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE]'

/** The options that complete the URL. Their values are the contents of the files. */
export const ACCESS_OPTIONS = {
  password: {
    flag: 'analytics-password-file',
    type: 'text',
    parse: readText,
    description: 'file with the password of the ClickHouse user',
  },
  ca: {
    flag: 'analytics-ca',
    type: 'text',
    parse: (file: string) => {
      const text = readText(file)
      return text instanceof Invalid || text.includes('-----BEGIN CERTIFICATE-----')
        ? text
        : new Invalid(`${file} contains no certificate in PEM format`)
    },
    description: 'PEM file with the private authority of a clickhouses:// server',
  },
} as const satisfies OptionTable

/** Validates a table engine. Several tables use it, so a Keeper path must differ for each. */
export const parseEngine = mustBe(
  "MergeTree, ReplicatedMergeTree, or ReplicatedMergeTree('PATH', 'REPLICA') with {table} or {uuid} in the path",
  (text) =>
    /^((Replicated|Shared)?MergeTree|ReplicatedMergeTree\('[\w/{}.-]*\{(table|uuid)\}[\w/{}.-]*', *'[\w{}.-]+'\))$/.test(
      text,
    ),
)

/** Parses URL_FORM, or `clickhouses://` for TLS. The message omits the URL, which may contain a password. */
export function parseAddress(text: string, expected = URL_FORM): ClickhouseAddress | Invalid {
  const invalid = new Invalid(`must be ${expected}, with clickhouses:// for TLS`)
  const url = URL.parse(text)
  const database = /^(?:\/([A-Za-z_][\w-]{0,63})?)?$/.exec(url?.pathname ?? '-')
  if (url === null || database === null || !/^clickhouses?:$/.test(url.protocol)) return invalid
  if (url.hostname === '' || url.search !== '' || url.hash !== '') return invalid
  const [scheme, port] = url.protocol === 'clickhouses:' ? ['https', 8443] : ['http', 8123]
  try {
    return {
      url: `${scheme}://${url.hostname}:${url.port || port}`,
      database: database[1] ?? 'raftway',
      username: decodeURIComponent(url.username) || 'default',
      password: decodeURIComponent(url.password),
    }
  } catch {
    return new Invalid('has a "%" in the user or the password: write it as %25')
  }
}

/** Combines an address with the values of ACCESS_OPTIONS. The password from the file wins. */
export function buildAccess(
  address: ClickhouseAddress,
  { password, ca }: { readonly password: string | null; readonly ca: string | null },
): ClickhouseAccess {
  return { ...address, password: password ?? address.password, ca }
}

function readText(file: string): string | Invalid {
  try {
    return readFileSync(file, 'utf8').replace(/\r?\n$/, '')
  } catch (error) {
    return new Invalid(`cannot read ${file}: ${describeFileError(error)}`)
  }
}
