// Reads the Secrets and ConfigMaps that annotations refer to. A key is `NAMESPACE/NAME`, and `Annotations` has checked its namespace.
import { parseHtpasswd, type Htpasswd } from '#sdk/callers/htpasswd.ts'
import { findPemError } from '#shared/definitions/certificate-checks.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { DataObject, Objects } from '../objects.ts'
import { Fault, uniqueName } from '../translate/output.ts'
import { resolvePair, readSecretValue } from '../translate/references.ts'
import type { BasicLogin } from './access.ts'
import type { IngressPath } from './paths.ts'
import type { Surroundings } from './surroundings.ts'

/** Of a ConfigMap with headers. */
const HEADER_CHARS_MAX = 16 * 1_024

/** Every change of any object translates all paths again. */
const USER_FILES = new WeakMap<DataObject, Htpasswd>()
const USER_MAPS = new WeakMap<DataObject, Htpasswd>()

/** Adds the Secret with the password hashes, and returns its name. No RoutePlugins can refer to such a name. */
export function addHtpasswd(
  { secret: key, isMap }: BasicLogin,
  source: IngressPath['source'],
  { objects, output, warn }: Surroundings,
): string | Fault {
  const secret = secretAt(objects, key)
  if (secret instanceof Fault) return secret
  const { hashes, unsupported } = getOrCreate(isMap ? USER_MAPS : USER_FILES, secret, () => {
    const lineOf = (user: string): string => `${user}:${readSecretValue(secret, user).trim()}`
    return parseHtpasswd(
      isMap
        ? Object.keys(secret.data ?? {})
            .map(lineOf)
            .join('\n')
        : readSecretValue(secret, 'auth'),
    )
  })
  const remedy = 'create the hashes with `htpasswd -B`, at a cost of at most 14'
  if (hashes.size === 0)
    return new Fault(
      'InvalidSecret',
      `${isMap ? '' : 'the key "auth" of '}the Secret ${key} has no user with a supported hash: ${remedy}`,
    )
  if (unsupported.length > 0)
    warn(
      source,
      'InvalidSecret',
      `${unsupported.length} of the users in the Secret ${key} cannot log in, because their hashes are not supported: ${remedy}`,
    )
  const value = Array.from(hashes, (pair) => pair.join(':')).join('\n')
  // Without `hosts`, gateways would send it wherever a definition says.
  return output.addShared('Secret', uniqueName(key.replace('/', '.'), ['htpasswd', isMap]), {
    value,
    hosts: [],
  })
}

/** Parsing certificates takes a millisecond. */
const AUTHORITIES = new WeakMap<DataObject, string | Fault>()

/** Returns ca.crt of a Secret, as PEM. */
export function authoritiesAt(objects: Objects, key: string): string | Fault {
  const secret = secretAt(objects, key)
  if (secret instanceof Fault) return secret
  return getOrCreate(AUTHORITIES, secret, () => {
    if (readSecretValue(secret, 'ca.crl') !== '')
      return new Fault(
        'InvalidSecret',
        `the Secret ${key} has ca.crl, but revocation lists are not supported`,
      )
    const text = readSecretValue(secret, 'ca.crt')
    // Only the certificates: the file may also contain a private key.
    const pem = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)?.join('\n')
    return pem !== undefined && findPemError(pem) === null
      ? pem
      : new Fault('InvalidSecret', `ca.crt of the Secret ${key} must be certificates as PEM`)
  })
}

/** Returns `tls` of the Upstream for a path, and adds the Secret with its client certificate. */
export function addBackendTls(
  { settings: { backendTls }, source, backend }: IngressPath,
  { objects, output }: Surroundings,
): object | undefined | Fault {
  if (backendTls === undefined) return undefined
  const { secret: key, verify, serverName } = backendTls
  if (key === undefined) return { verify, serverName }
  const secret = secretAt(objects, key)
  if (secret instanceof Fault) return secret
  const ca = verify ? authoritiesAt(objects, key) : undefined
  if (ca instanceof Fault) return ca
  const { name, namespace } = secret.metadata
  const pair =
    readSecretValue(secret, 'tls.key') === ''
      ? undefined
      : resolvePair(objects, source, { name }, 'InvalidSecret')
  if (pair instanceof Fault) return pair
  const clientCertificate = pair && {
    secret: output.addShared('Secret', uniqueName(`${namespace}.${name}`, 'proxy-ssl-secret'), {
      value: `${pair.certificate}\n${pair.key}`,
    }),
  }
  const usualName = verify ? `${backend.service?.name}.${namespace}.svc` : undefined
  return { verify, ca, serverName: serverName ?? usualName, clientCertificate }
}

/** Whether the data of a ConfigMap can be headers. The controller keeps no other ConfigMaps in memory. */
export function areHeaders(data: Readonly<Record<string, string>>): boolean {
  const isHeader = ([name, value]: readonly [string, string]) =>
    /^[\w-]+$/.test(name) && !/[\r\n]/.test(value.trim())
  return Object.entries(data).every(isHeader) && JSON.stringify(data).length <= HEADER_CHARS_MAX
}

/** Returns the names and values in a ConfigMap. Without a key, there are none. */
export function headersAt(
  objects: Objects,
  key: string | undefined,
): readonly (readonly [string, string])[] | Fault {
  if (key === undefined) return []
  const found = objects.ConfigMap.get(key)
  if (found === undefined)
    return new Fault('InvalidConfigMap', `the ConfigMap ${key} does not exist`)
  const { data = {} } = found
  if (areHeaders(data)) return Object.entries(data).map(([name, value]) => [name, value.trim()])
  return new Fault(
    'InvalidConfigMap',
    `the ConfigMap ${key} must contain only headers, and at most ${HEADER_CHARS_MAX} characters`,
  )
}

function secretAt(objects: Objects, key: string): DataObject | Fault {
  return objects.Secret.get(key) ?? new Fault('InvalidSecret', `the Secret ${key} does not exist`)
}
