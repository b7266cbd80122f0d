import type { DefinitionInput } from '../definitions/kinds.ts'
import { APP } from '../definitions/upstreams/application.ts'
import { DEFAULT_GROUP, hasGroup } from '../base/groups.ts'

/** Why clients cannot reach the definition `subject`, and what to do. Neither text ends with a full stop. */
export type Unserved = Readonly<Record<'subject' | 'problem' | 'remedy', string>>

/** The groups of the gateways that have not stopped. */
export function listRunningGroups(
  gateways: readonly { readonly group: string; readonly status: string | null }[],
): readonly string[] {
  return [...new Set(gateways.flatMap(({ group, status }) => (status === 'stopped' ? [] : group)))]
}

/** Reports a definition that none of the `running` groups serves. */
export function findWithoutGateway(
  definition: DefinitionInput,
  running: readonly string[],
): readonly Unserved[] {
  // A new cluster usually gets its definitions before its first gateway.
  const present = running.length === 0 ? [DEFAULT_GROUP] : running
  const groups = groupsToServe(definition)
  if (groups === null || present.some((group) => hasGroup(groups, group))) return []
  const reason = groups.length === 1 ? `group ${groups[0]} has` : `groups ${groups.join(', ')} have`
  const isOfSidecar = definition.kind === 'Api' && definition.spec.upstream === APP
  const start = isOfSidecar
    ? `run "raftway sidecar ${groups[0]} --app PORT"`
    : `start a gateway with --group ${groups[0]}`
  const subject = `${definition.kind}/${definition.name}`
  const problem = `${subject} is not served, because the ${reason} no gateway`
  return [{ subject, problem, remedy: `Check spec.groups, or ${start}` }]
}

/** Null if clients never connect to the definition. */
export function groupsToServe({ kind, spec }: DefinitionInput): readonly string[] | null {
  const isServed =
    kind === 'Listener' || kind === 'Stream' || (kind === 'Api' && spec.internal !== true)
  return isServed ? (spec.groups ?? [DEFAULT_GROUP]) : null
}
