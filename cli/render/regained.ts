import type { RegainedCredential } from '#shared/api/config.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import {
  regainedCredentials,
  lostCredentials,
} from '#shared/definitions/consumers/consumer-access.ts'
import type { PlannedChange } from '../plan.ts'
import { printable } from '../command/output.ts'

/** Names what grants access: `key phone of Consumer/alice`, `Consumer/alice` itself, or `Secret/payroll`. */
export function regainedText({ consumer = '', secret, ...credential }: RegainedCredential): string {
  if (secret !== undefined) return printable(`Secret/${secret}`)
  const [named] = Object.entries(credential)
  const of = `Consumer/${consumer}`
  return printable(named === undefined ? of : `${named[0]} ${String(named[1])} of ${of}`)
}

/**
 * Lists credentials that a change of a Consumer makes valid again. An old file may restore a key that was revoked
 * since.
 */
export function findRegainedCredentials(planned: PlannedChange): readonly RegainedCredential[] {
  return namesBy(regainedCredentials, planned)
}

/** Lists credentials that a change invalidates. The same file may remove a key that was created since. */
export function shutOutBy(planned: PlannedChange): readonly RegainedCredential[] {
  return namesBy(lostCredentials, planned)
}

function namesBy(
  compare: typeof regainedCredentials,
  { change, kind, name, before, after }: PlannedChange,
): readonly RegainedCredential[] {
  if (kind !== 'Consumer' || change !== 'changed') return []
  // Both were checked with the same schema, here or by a node.
  const [was, is] = [before?.spec, after?.spec] as [ConsumerSpec | undefined, ConsumerSpec]
  return compare(was ?? null, is, Date.now()).map((each) => ({ consumer: name, ...each }))
}
