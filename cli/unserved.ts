import type { Gateway } from '#shared/api/gateways.ts'
import type { Terminal } from '#shared/command/command.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/groups.ts'
import type { ControlClient } from './client.ts'

/** Definitions that get their own warning. The rest are counted. */
const WARNINGS_MAX = 10

/** Warns about APIs, Listeners and Streams whose groups have no gateway. Does nothing if the gateways cannot be listed. */
export async function warnOfUnserved(
  { client, terminal }: { readonly client: ControlClient; readonly terminal: Terminal },
  definitions: readonly DefinitionInput[],
): Promise<void> {
  if (!definitions.some((each) => groupsToServe(each) !== null)) return
  const { GATEWAYS } = await import('#shared/api/gateways.ts')
  const list = await client.call(GATEWAYS.listGateways).catch(() => null)
  const unserved = list === null ? [] : findUnserved(definitions, list.items)
  for (const { problem, remedy } of unserved.slice(0, WARNINGS_MAX))
    terminal.log(`warning: ${problem}. ${remedy}`)
  const more = unserved.length - WARNINGS_MAX
  if (more > 0) terminal.log(`warning: the groups of ${more} more definitions have no gateway`)
}

/** Describes the APIs, Listeners and Streams whose groups have none of these gateways. */
export function findUnserved(
  definitions: readonly DefinitionInput[],
  gateways: readonly Pick<Gateway, 'group' | 'status'>[],
): { readonly problem: string; readonly remedy: string }[] {
  const running = gateways.filter(({ status }) => status !== 'stopped')
  // A new cluster usually gets its definitions before its first gateway.
  const present = [
    ...new Set(running.length === 0 ? [DEFAULT_GROUP] : running.map(({ group }) => group)),
  ]
  return definitions.flatMap((definition) => {
    const groups = groupsToServe(definition)
    if (groups === null || present.some((group) => hasGroup(groups, group))) return []
    const reason =
      groups.length === 1 ? `group ${groups[0]} has` : `groups ${groups.join(', ')} have`
    return {
      problem: `${definition.kind}/${definition.name} is not served, because the ${reason} no gateway`,
      remedy: `Check spec.groups, or start a gateway with --group ${groups[0]}`,
    }
  })
}

/** Null if clients never connect to the definition. */
function groupsToServe({ kind, spec }: DefinitionInput): readonly string[] | null {
  const isServed =
    kind === 'Listener' || kind === 'Stream' || (kind === 'Api' && spec.internal !== true)
  return isServed ? (spec.groups ?? [DEFAULT_GROUP]) : null
}
