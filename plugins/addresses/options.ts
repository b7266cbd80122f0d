import { z } from 'zod'
import { enforceOption, networksSchema } from 'raftway/schemas'

const REGIONS = new Intl.DisplayNames('en', { type: 'region', fallback: 'none' })
/** Codes of Unicode's regions that no database uses for a country. */
const NOT_COUNTRIES = ['EU', 'EZ', 'QO', 'UN', 'XA', 'XB', 'ZZ']

/** A misspelled code in a deny list would let that country in. */
function isCountry(code: string): boolean {
  if (!/^[A-Z]{2}$/.test(code) || NOT_COUNTRIES.includes(code)) return false
  // Aliases, such as UK, have another canonical code.
  return REGIONS.of(code) !== undefined && new Intl.Locale(`und-${code}`).region === code
}

const countrySchema = z
  .string()
  .refine(
    (code) => code === 'unknown' || isCountry(code),
    'must be a country code of ISO 3166-1 in capitals, such as DE or GB, or "unknown"',
  )

/** The options that both lists have. */
export const addressOptions = {
  networks: networksSchema
    .optional()
    .describe(
      'Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that ' +
        'they report is used.',
    ),
  countries: z
    .array(countrySchema)
    .min(1)
    .max(256)
    .optional()
    .describe(
      'Countries, such as DE, by the database of `gateway start --country-database`. `unknown` stands for addresses without a country, ' +
        'such as private ones. Without a database, requests are refused.',
    ),
  ...enforceOption,
}

/** The arguments of `refine` for a list that needs networks or countries. */
export const NOT_EMPTY: [(options: AddressList) => boolean, { path: string[]; message: string }] = [
  ({ networks, countries }) => (networks ?? countries) !== undefined,
  { path: ['networks'], message: 'is required, unless there is `countries`' },
]

/** Which addresses a list contains. */
export type AddressList = {
  readonly networks?: readonly string[] | undefined
  readonly countries?: readonly string[] | undefined
}

/** The field for countries in the console's forms. */
export const COUNTRIES_FIELD = {
  name: 'countries',
  type: 'lines',
  hint: 'One code per line. Gateways need --country-database.',
  placeholder: 'DE',
} as const
