import type { DefinitionResponse } from '#shared/api/common.ts'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { consumerSpec } from '../edit.ts'
import type { Row } from './rows.ts'
import { teamOf } from '#shared/definitions/ownership.ts'

/** The result of merging a row with the current Consumer. */
export type MergeResult = {
  readonly change: 'created' | 'changed' | 'unchanged'
  readonly labels: Readonly<Record<string, string>> | undefined
  readonly spec: ConsumerSpec
  /** The revision that the Consumer must have when written. 0: it must not exist. */
  readonly ifRevision: number
}

/**
 * Merges a row into a Consumer. Fields in the row win, and all others stay. Credentials are added, or replace those
 * with the same name.
 */
export function mergeRow(row: Row, standing: DefinitionResponse | undefined): MergeResult {
  if (standing === undefined)
    return { change: 'created', labels: row.labels, spec: row.spec, ifRevision: 0 }
  const before = consumerSpec(standing)
  const metadata = { ...before.metadata, ...row.spec.metadata }
  const credentials = mergeCredentials(before.credentials, row.spec.credentials)
  const spec: ConsumerSpec = {
    ...before,
    ...row.spec,
    ...(Object.keys(metadata).length === 0 ? {} : { metadata }),
    ...(credentials === undefined ? {} : { credentials }),
  }
  const labels =
    standing.labels === undefined && row.labels === undefined
      ? undefined
      : { ...standing.labels, ...row.labels }
  const isSame =
    (row.team ?? teamOf(standing)) === teamOf(standing) &&
    canonicalJson([standing.labels ?? {}, before]) === canonicalJson([labels ?? {}, spec])
  return {
    change: isSame ? 'unchanged' : 'changed',
    labels,
    spec,
    ifRevision: standing.revision,
  }
}

type Credentials = NonNullable<ConsumerSpec['credentials']>

function mergeCredentials(
  before: Credentials | undefined,
  row: Credentials | undefined,
): Credentials | undefined {
  if (before === undefined || row === undefined) return row ?? before
  const merged = {
    keys: union(before.keys, row.keys, ({ name }) => name),
    basic: union(before.basic, row.basic, ({ username }) => username),
    hmac: union(before.hmac, row.hmac, ({ keyId }) => keyId),
    certificates: union(before.certificates, row.certificates, ({ fingerprint }) => fingerprint),
    subjects: union(before.subjects, row.subjects, (each) => canonicalJson(each)),
  }
  const lists = Object.entries(merged).filter(([, list]) => list !== undefined)
  return Object.fromEntries(lists)
}

/** Combines two lists. Entries of the second replace those with the same key, and new ones come last. */
function union<T>(
  before: readonly T[] | undefined,
  row: readonly T[] | undefined,
  keyOf: (each: T) => string,
): T[] | undefined {
  if (before === undefined && row === undefined) return undefined
  const byKey = new Map((before ?? []).map((each) => [keyOf(each), each]))
  for (const each of row ?? []) byKey.set(keyOf(each), each)
  return [...byKey.values()]
}
