import { pairFault, findPemError } from '#shared/definitions/certificate-checks.ts'
import { hostSchema } from '#shared/schemas/common.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { KubeObject } from '../../discovery/kubernetes/informer.ts'
import {
  GATEWAY_API,
  type AllowedNamespaces,
  type DataObject,
  type Objects,
  type Ref,
  type Selector,
} from '../objects.ts'
import { Fault, objectId, type Source } from './output.ts'

/** On an object with a wildcard or a certificate: the other namespaces that may serve its hosts, separated by commas. `*`: all. */
const SHARED_ANNOTATION = 'raftway.dev/share-hosts-with'

/** A certificate chain and its key, as PEM. */
export type Pair = { readonly certificate: string; readonly key: string }

/** Finds the object of the core API that `from` refers to. Faults have the reason InvalidKind, RefNotPermitted or `missing`. */
export function resolve<Kind extends 'Service' | 'Secret' | 'ConfigMap'>(
  objects: Objects,
  from: Source,
  ref: Ref,
  { kind, missing }: { readonly kind: Kind; readonly missing: string },
): (Objects[Kind] extends ReadonlyMap<string, infer T> ? T : never) | Fault {
  const own = from.object.metadata.namespace ?? ''
  const { group = '', namespace = own, name } = ref
  if (group !== '' || (ref.kind ?? kind) !== kind)
    return new Fault(
      'InvalidKind',
      `${ref.kind} ${name} of the group "${group}" is not supported: refer to a ${kind}`,
    )
  const isGranted = () =>
    objects.ReferenceGrant.values().some(
      ({ metadata, spec }) =>
        metadata.namespace === namespace &&
        spec.from.some(
          (each) => each.group === GATEWAY_API && each.kind === from.kind && each.namespace === own,
        ) &&
        spec.to.some(
          (each) => each.group === '' && each.kind === kind && (each.name ?? name) === name,
        ),
    )
  // Checked first, so that the status does not reveal which objects exist.
  if (namespace !== own && !isGranted())
    return new Fault(
      'RefNotPermitted',
      `the ${kind} ${namespace}/${name} is in another namespace: create a ReferenceGrant there`,
    )
  const found = objects[kind].get(`${namespace}/${name}`)
  return (found as never) ?? new Fault(missing, `the ${kind} ${namespace}/${name} does not exist`) // The map of a kind has its type.
}

/** A value of a Secret as text, or an empty text. */
export function readSecretValue({ data = {} }: DataObject, key: string): string {
  return Buffer.from((Object.hasOwn(data, key) && data[key]) || '', 'base64').toString()
}

/** Checking a pair takes a millisecond. */
const PAIRS = new WeakMap<DataObject, Pair | string>()

/** Reads tls.crt and tls.key of a Secret. Faults have the reason RefNotPermitted or `invalid`. */
export function resolvePair(
  objects: Objects,
  from: Source,
  ref: Ref,
  invalid: string,
): Pair | Fault {
  const secret = resolve(objects, from, ref, { kind: 'Secret', missing: invalid })
  if (secret instanceof Fault)
    return secret.reason === 'InvalidKind' ? new Fault(invalid, secret.message) : secret
  const pair = getOrCreate(PAIRS, secret, () => {
    const [certificate, key] = [
      readSecretValue(secret, 'tls.crt').trimStart(),
      readSecretValue(secret, 'tls.key'),
    ]
    if (!certificate.startsWith('-----BEGIN CERTIFICATE-----'))
      return 'tls.crt must be certificates as PEM'
    const fault = pairFault(certificate, key)
    return fault === null ? { certificate, key } : `its ${fault.path} ${fault.message}`
  })
  return typeof pair === 'string'
    ? new Fault(invalid, `the Secret ${ref.name} cannot be used: ${pair}`)
    : pair
}

/** Joins ca.crt of the valid ConfigMaps. `fault` is that of the first invalid one. */
export function resolveAuthorities(
  objects: Objects,
  from: Source,
  refs: readonly Ref[],
): { readonly pem: string; readonly fault: Fault | undefined } {
  const missing = 'InvalidCACertificateRef'
  const results = refs.map((ref) => {
    const found = resolve(objects, from, ref, { kind: 'ConfigMap', missing })
    if (found instanceof Fault) return found
    const text = found.data?.['ca.crt'] ?? ''
    const start = text.indexOf('-----BEGIN CERTIFICATE-----')
    return start >= 0 && findPemError(text) === null
      ? text.slice(start)
      : new Fault(missing, `ca.crt of the ConfigMap ${ref.name} must be certificates as PEM`)
  })
  return {
    pem: results.filter((each) => typeof each === 'string').join('\n'),
    fault: results.find((each) => each instanceof Fault),
  }
}

/** Whether `owner` allows objects from the namespace of `other`. */
export function allowsNamespace(
  objects: Objects,
  { from, selector = {} }: AllowedNamespaces,
  owner: KubeObject,
  other: KubeObject,
): boolean {
  const { namespace } = other.metadata
  if (from !== 'Selector')
    return from === 'All' || (from === 'Same' && namespace === owner.metadata.namespace)
  const found = objects.Namespace.get(`/${namespace}`)
  return found !== undefined && selects(selector, found.metadata.labels ?? {})
}

/** Whether `other` may serve the hosts that `owner` has reserved with a wildcard or a certificate. */
export function sharesHosts({ metadata: owner }: KubeObject, other: KubeObject): boolean {
  const { namespace } = other.metadata
  if (namespace === owner.namespace) return true
  const listed = owner.annotations?.[SHARED_ANNOTATION]?.split(',') ?? []
  return listed.some((each) => each.trim() === '*' || each.trim() === namespace)
}

/** Explains why a host is not served, for an object that `sharesHosts` refuses. */
export function describeReserved(host: string, owner: Source): string {
  return `${host} is ignored, because the older ${objectId(owner)} has reserved it: choose another host, or have your namespace added to its annotation ${SHARED_ANNOTATION}`
}

function selects(
  { matchLabels = {}, matchExpressions = [] }: Selector,
  labels: Readonly<Record<string, string>>,
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const isPresent = Object.hasOwn(labels, key)
      const isListed = isPresent && values.includes(labels[key] ?? '')
      return (
        { In: isListed, NotIn: !isListed, Exists: isPresent, DoesNotExist: !isPresent }[
          operator
        ] === true
      )
    })
  )
}

/** Whether a hostname matches all names that `inner` matches. An empty one matches every name, and `*.x` every name below x. */
export function covers(outer: string, inner: string): boolean {
  return (
    outer === '' || outer === inner || (outer.startsWith('*.') && inner.endsWith(outer.slice(1)))
  )
}

/** Kubernetes accepts labels of more than 63 characters, which DNS and nodes do not. An empty hostname is valid. */
export function isHostname(hostname: string): boolean {
  return hostname.length <= 63 || hostSchema.safeParse(hostname).success
}

/** A higher number is a more specific hostname. */
export function hostnameSpecificity(hostname: string): number {
  return hostname.length + (hostname === '' || hostname.startsWith('*') ? 0 : 1_000)
}
