import type { QuotaSpec } from '../definitions/consumers/quota.ts'

/**
 * Returns the name under which a Consumer's use of a quota is counted. Consumers that share a count by label get
 * `name:label=value`, such as `calls:org=acme`. A Consumer without the label counts alone.
 */
export function sharedName(
  name: string,
  { by }: QuotaSpec,
  labels: Readonly<Record<string, string>> | undefined,
): string {
  if (typeof by !== 'object' || labels === undefined || !Object.hasOwn(labels, by.label))
    return name
  return `${name}:${by.label}=${labels[by.label]}`
}

/** The name of a certificate, for quotas that count each credential separately. Other credentials have their own names. */
export function certificateName(fingerprint: string): string {
  return fingerprint.slice(0, 16)
}

/**
 * Returns the owner of a count: the Consumer, or the name of the count itself if Consumers share it. No Consumer can
 * have such a name.
 */
export function holderOf(consumer: string, counted: string): string {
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
