import type { PluginSet } from '#shared/registry/schema.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import { Names } from '../parts/names.ts'
import { PLACE, type ImportedDefinition } from '../source.ts'
import { UnsupportedError } from './conditions.ts'
import { ANY, findDefaultServer, type HostKey, type ServerBlock } from './read/listeners.ts'
import type { Remarks } from '../parts/remarks.ts'
import { closest, type Scope } from './read/scope.ts'

type Certificates = {
  readonly definitions: readonly ImportedDefinition[]
  /** Locations of `ssl_verify_client` directives that could not be converted. */
  readonly unverified: ReadonlySet<string>
}

/** Reads the certificates of servers with TLS, and which client certificates they request. */
export function readCertificates(
  servers: readonly ServerBlock[],
  read: (name: string) => string | undefined,
  remarks: Remarks,
): Certificates {
  const names = new Names()
  const found = new Map<string, ImportedDefinition | null>()
  const unverified = new Set<string>()
  const hasClients = servers.some((server) => readClientCertificates(server, read) !== null)
  for (const server of servers) {
    const tls = server.ports.find(({ isTls }) => isTls)
    const [file] = closest(server.scope, 'ssl_certificate')
    if (tls === undefined || file === undefined) continue
    const clients = readClientCertificates(server, read)
    // Client certificates belong to the names of the server, whichever names its certificate has.
    const listed = hasClients ? server.names.flatMap(listHosts) : []
    const own = {
      ...(listed.length > 0 && { hosts: listed }),
      ...(clients && { clients }),
      ...(isOnlyTls13(server) && { minVersion: '1.3' }),
    }
    const key = JSON.stringify([file.args[0], own])
    if (!found.has(key)) {
      const spec = readCertificate(server, read)
      const isDefault = findDefaultServer(tls.port, servers) === server && servers.length > 1
      const name =
        server.names.find(({ type }) => type !== ANY.type)?.text.replace(/^\*?\./, '') ?? ''
      const definition = spec && {
        kind: 'Certificate',
        name: names.allocate(name, 'default'),
        spec: { ...spec, ...own, ...(isDefault && { default: true }) },
        [PLACE]: file.place,
      }
      found.set(key, definition)
    }
    if (found.get(key) === null) {
      remarks.lost(
        file.place,
        `${file.args[0]} and its key cannot be read. Write a Certificate with them`,
      )
    }
    const [verify] = closest(server.scope, 'ssl_verify_client')
    const isRequested = verify !== undefined && verify.args[0] !== 'off'
    if (!isRequested || (clients !== null && found.get(key) !== null)) continue
    unverified.add(verify.place)
    remarks.lost(
      verify.place,
      'client certificates are not checked, because the files cannot be read',
    )
  }
  return { definitions: [...found.values()].filter((each) => each !== null), unverified }
}

function listHosts({ text, type }: HostKey): readonly string[] {
  if (type === 'suffix') return [text.slice(1), `*${text}`]
  return type === 'exact' || type === 'below' ? [text] : []
}

function isOnlyTls13({ scope }: ServerBlock): boolean {
  return closest(scope, 'ssl_protocols').at(-1)?.args.join() === 'TLSv1.3'
}

/** The Consumer of every client with a valid certificate. nginx does not tell them apart either. */
export const CERTIFIED_CLIENTS = { kind: 'Consumer', name: 'client-certificates', spec: {} }

/** Returns the plugin that refuses clients without a valid certificate. Throws Unsupported if the authorities cannot be read. */
export function certificateCheck(
  scope: Scope,
  read: (name: string) => string | undefined,
  place: string,
): PluginSet {
  const authorities = readClientCertificates({ scope }, read)?.authorities
  if (authorities === undefined)
    throw new UnsupportedError(
      place,
      'requires a client certificate, but ssl_client_certificate cannot be read',
    )
  const rule = {
    field: 'subject',
    value: { regex: '(?s).*' },
    consumer: CERTIFIED_CLIENTS.name,
  } as const
  return { mtls: { authorities, rules: [rule] } }
}

function readCertificate(
  { scope }: ServerBlock,
  read: (name: string) => string | undefined,
): Pick<CertificateSpec, 'certificate' | 'key'> | null {
  const [certificate, key] = ['ssl_certificate', 'ssl_certificate_key'].map((name) => {
    const path = closest(scope, name)[0]?.args[0]
    return path === undefined ? undefined : read(path)
  })
  const isPem = certificate !== undefined && /^\s*-----BEGIN CERTIFICATE-----/.test(certificate)
  return isPem && key !== undefined && key.includes('PRIVATE KEY-----')
    ? { certificate, key }
    : null
}

/** Null: none are requested, or the CA file cannot be read. */
function readClientCertificates(
  { scope }: Pick<ServerBlock, 'scope'>,
  read: (name: string) => string | undefined,
): CertificateSpec['clients'] | null {
  const mode = closest(scope, 'ssl_verify_client')[0]?.args[0]
  const path = closest(scope, 'ssl_client_certificate')[0]?.args[0]
  const authorities = path === undefined ? undefined : read(path)
  if (mode === undefined || mode === 'off' || authorities === undefined) return null
  return { mode: mode === 'on' ? 'require' : 'ask', authorities }
}
