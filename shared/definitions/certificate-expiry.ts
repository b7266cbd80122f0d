// The metrics about the expiry of certificates, which nodes and gateways both export.
import { flattenRows, type OptionTable } from '../process/options.ts'
import { asObject } from '../text/json.ts'
import { readChain } from './certificate-checks.ts'
import type { DefinitionInput } from './kinds.ts'

/** Milliseconds since 1970. */
export type Validity = { readonly validFromMs: number; readonly validToMs: number }

/** `use` is the field of a definition, the option of a process, or what the process uses a certificate of its own for. */
type Labels = { readonly kind: string; readonly name: string; readonly use: string }

/** One series of each metric. */
export type CertificateSeries = Validity & { readonly labels: Labels }

/** A field with certificates: their validity, or where they are kept. */
export type CertificateField = {
  readonly labels: Labels
  readonly value: Validity | CertificateReference
}

/** A client certificate that a definition does not contain. */
export type CertificateReference = { readonly certFile: string } | { readonly secret: string }

/** The name, the description and the value of each metric. */
export const CERTIFICATE_METRICS = [
  [
    'raftway_certificate_expiry_timestamp_seconds',
    'Unix time at which a certificate expires. Of a chain or a list of authorities, the one that expires first.',
    ({ validToMs }: Validity): number => validToMs / 1_000,
  ],
  [
    'raftway_certificate_lifetime_seconds',
    'Time from the start to the end of the validity of that certificate.',
    ({ validFromMs, validToMs }: Validity): number => (validToMs - validFromMs) / 1_000,
  ],
] as const

/** Every text of a definition with a `CertificateField` matches this. */
export const CERTIFICATE_MENTION = /-----BEGIN CERTIFICATE-----|"clientCertificate"/

const PEM_FIELDS: ReadonlySet<string> = new Set(['authorities', 'ca', 'certificate'])

/** Returns the validity of the certificate in a PEM text that expires first. Null if the text has none. */
export function readEarliestExpiry(pem: string): Validity | null {
  const chain = readChain(pem).flatMap((certificate) => certificate ?? [])
  const [first] = chain.toSorted((a, b) => a.validToDate.getTime() - b.validToDate.getTime())
  if (first === undefined) return null
  return { validFromMs: first.validFromDate.getTime(), validToMs: first.validToDate.getTime() }
}

/** Finds the certificates of a definition, including those in the options of its plugins. */
export function findCertificates({ kind, name, spec }: DefinitionInput): CertificateField[] {
  const fields: CertificateField[] = []
  const visit = (object: object, prefix: string): void => {
    for (const [key, member] of Object.entries(object)) {
      const value = readField(key, member)
      if (value !== null) fields.push({ labels: { kind, name, use: prefix + key }, value })
      else if (typeof member === 'object' && member !== null) visit(member, `${prefix}${key}.`)
    }
  }
  visit(spec, '')
  return fields
}

/** Finds the certificates that the options of a process have read from files. `settings` has the parsed values of `table`. */
export function findOptionCertificates(
  owner: Omit<Labels, 'use'>,
  table: OptionTable,
  settings: object,
): CertificateSeries[] {
  return flattenRows(table).flatMap(({ path, flag }) => {
    const value = path.reduce<unknown>((parent, name) => asObject(parent)[name], settings)
    // A parsed URL has the authorities that it names in `ca`.
    const pem = typeof value === 'string' ? value : asObject(value)['ca']
    const validity = typeof pem === 'string' ? readEarliestExpiry(pem) : null
    return validity === null ? [] : { ...validity, labels: { ...owner, use: `--${flag}` } }
  })
}

/** Returns the series of fields. `read` returns the PEM of a reference. If it throws or returns null, the field has no series. */
export function toSeries(
  fields: readonly CertificateField[],
  read: (reference: CertificateReference) => string | null,
): CertificateSeries[] {
  return fields.flatMap(({ labels, value }) => {
    try {
      const validity = 'validToMs' in value ? value : readEarliestExpiry(read(value) ?? '')
      return validity === null ? [] : { labels, ...validity }
    } catch {
      return [] // Requests that need this certificate fail, and report the reason.
    }
  })
}

function readField(key: string, value: unknown): CertificateField['value'] | null {
  if (typeof value === 'string') return PEM_FIELDS.has(key) ? readEarliestExpiry(value) : null
  if (key !== 'clientCertificate' || typeof value !== 'object' || value === null) return null
  if ('certFile' in value && typeof value.certFile === 'string') return { certFile: value.certFile }
  return 'secret' in value && typeof value.secret === 'string' ? { secret: value.secret } : null
}
