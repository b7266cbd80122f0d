import type { Terminal } from '../shared/command/command.ts'
import type { DefinitionInput } from '../shared/definitions/kinds.ts'
import { DEFAULT_GROUP, hasGroup } from '../shared/groups.ts'
import type { ControlClient } from './client.ts'

/** Definitions that get their own warning. The rest are counted. */
const WARNINGS_MAX = 10

/** Warns about APIs, Listeners and Streams whose groups have no gateway. Does nothing if the gateways cannot be listed. */
export async function warnOfUnserved(
  { client, terminal }: { readonly client: ControlClient; readonly terminal: Terminal },
  definitions: readonly DefinitionInput[],
): Promise<void> {
  const served = definitions.flatMap(({ kind, name, spec }) => {
    const isServed =
      kind === 'Listener' || kind === 'Stream' || (kind === 'Api' && spec.internal !== true)
    return isServed ? { title: `${kind}/${name}`, groups: spec.groups ?? [DEFAULT_GROUP] } : []
  })
  if (served.length === 0) return
  const { GATEWAYS } = await import('../shared/api/gateways.ts')
  const list = await client.call(GATEWAYS.listGateways).catch(() => null)
  if (list === null) return
  const running = list.items.filter(({ status }) => status !== 'stopped')
  // A new cluster usually gets its definitions before its first gateway.
  const present = [
    ...new Set(running.length === 0 ? [DEFAULT_GROUP] : running.map(({ group }) => group)),
  ]
  const unserved = served.filter(({ groups }) => !present.some((group) => hasGroup(groups, group)))
  for (const { title, groups } of unserved.slice(0, WARNINGS_MAX)) {
    const reason =
      groups.length === 1 ? `group ${groups[0]} has` : `groups ${groups.join(', ')} have`
    terminal.say(
      `warning: ${title} is not served, because the ${reason} no gateway. Check spec.groups, or start a gateway with --group ${groups[0]}`,
    )
  }
  const more = unserved.length - WARNINGS_MAX
  if (more > 0) terminal.say(`warning: the groups of ${more} more definitions have no gateway`)
}
