import { listQuotas } from './plugin-limits.ts'
import type { ConsumerSpec } from '../definitions/consumers/consumer.ts'
import type { QuotaSpec } from '../schemas/quota.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'
import { DEFAULT_TEAM } from '../definitions/ownership.ts'
import type { Labelled } from '../definitions/managed-by.ts'

/**
 * Returns the name under which a Consumer's use of a quota is counted. Consumers that share a count by label get
 * `name:label=value`, such as `calls:org=acme`. Those of another team than the default one get `calls:shop:org=acme`.
 * A Consumer without the label counts alone.
 */
export function sharedName(
  name: string,
  { by }: QuotaSpec,
  { team = DEFAULT_TEAM, labels }: Pick<DefinitionInput, 'team'> & Labelled,
): string {
  if (typeof by !== 'object' || labels === undefined || !Object.hasOwn(labels, by.label))
    return name
  return `${name}:${team === DEFAULT_TEAM ? '' : `${team}:`}${by.label}=${labels[by.label]}`
}

/** The name of a certificate, for quotas that count each credential separately. Other credentials have their own names. */
export function certificateName(fingerprint: string): string {
  return fingerprint.slice(0, 16)
}

/**
 * Returns the owner of a count: the Consumer, or the name of the count itself if Consumers share it. No Consumer can
 * have such a name.
 */
export function countOwner(consumer: string, counted: string): string {
  const colon = counted.indexOf(':')
  // A colon after a slash is part of a credential's name.
  return colon < 0 || counted.lastIndexOf('/', colon) >= 0 ? consumer : counted
}

/** Parses the name of a count. `key` is the credential and `group` the label that it is counted by, or null. */
export function readCounted(counted: string): {
  readonly quota: string
  readonly key: string | null
  readonly group: string | null
} {
  const [, quota = '', key = null, group = null] =
    /^([^/:]*)(?:\/(.*)|:(.*))?$/s.exec(counted) ?? []
  return { quota, key, group }
}

/** The quotas of a Plan, or of the routes of an API or of Defaults. */
export function quotasGivenBy(definition: DefinitionInput | undefined): readonly QuotaSpec[] {
  if (definition?.kind === 'Plan') return definition.spec.quotas ?? []
  if (definition?.kind === 'Defaults') return listQuotas(definition.spec.plugins)
  if (definition?.kind !== 'Api') return []
  const { plugins, routes } = definition.spec
  return [plugins, ...routes.map((route) => route.plugins)].flatMap(listQuotas)
}

/** The names that gateways use when they count each credential separately. */
export function credentialNames(spec: ConsumerSpec | null): ReadonlySet<string> {
  const {
    keys = [],
    basic = [],
    hmac = [],
    certificates = [],
    subjects = [],
  } = spec?.credentials ?? {}
  return new Set([
    // Tokens have no name.
    '',
    ...keys.map(({ name }) => name),
    ...subjects.map(({ subject }) => subject),
    ...basic.map(({ username }) => username),
    ...hmac.map(({ keyId }) => keyId),
    ...certificates.map(({ fingerprint }) => certificateName(fingerprint)),
  ])
}
