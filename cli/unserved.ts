import type { Gateway } from '#shared/api/gateways.ts'
import type { Terminal } from '#shared/command/command.ts'
import { ApiProblem } from '#shared/command/failures.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { APP } from '#shared/definitions/upstreams/application.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/groups.ts'
import { catalog } from '#shared/plugins/catalog.ts'
import { listLacking, listUsedPlugins } from '#shared/plugins/plugin-uses.ts'
import type { ControlClient } from './client.ts'
import { SERVICES } from './extensions.ts'

/** Why clients cannot reach a definition, and what to do. Neither ends with a full stop. */
export type Unserved = { readonly problem: string; readonly remedy: string }

type Gateways = readonly Pick<Gateway, 'group' | 'status'>[]

/** Finds further reasons why definitions are not served. `running` has no stopped gateways. May throw ApiProblem. */
export type UnservedCheck = (
  client: ControlClient,
  definitions: readonly DefinitionInput[],
  running: Gateways,
) => Promise<readonly Unserved[]>

declare module '#shared/extension.ts' {
  interface Services {
    /** In commands: adds warnings to `raftway apply` and `raftway doctor`. */
    unservedCheck: UnservedCheck
  }
}

/** Definitions that get their own warning. The rest are counted. */
const WARNINGS_MAX = 10

/** Warns about APIs, Listeners and Streams that are not served. Does nothing if the gateways cannot be listed. */
export async function warnOfUnserved(
  { client, terminal }: { readonly client: ControlClient; readonly terminal: Terminal },
  definitions: readonly DefinitionInput[],
): Promise<void> {
  if (!definitions.some((each) => each.kind === 'Defaults' || groupsToServe(each) !== null)) return
  const { GATEWAYS } = await import('#shared/api/gateways.ts')
  const list = await client.call(GATEWAYS.listGateways).catch(() => null)
  const unserved =
    list === null
      ? []
      : [
          ...findWithoutPlugin(definitions, list.items),
          ...(await findUnserved(client, definitions, list.items)),
        ]
  for (const { problem, remedy } of unserved.slice(0, WARNINGS_MAX))
    terminal.log(`warning: ${problem}. ${remedy}`)
  const more = unserved.length - WARNINGS_MAX
  if (more > 0) terminal.log(`warning: ${more} more definitions are not served`)
}

/** Describes the definitions that these gateways do not serve. Skips the checks whose calls fail. */
export async function findUnserved(
  client: ControlClient,
  definitions: readonly DefinitionInput[],
  gateways: Gateways,
): Promise<readonly Unserved[]> {
  const running = gateways.filter(({ status }) => status !== 'stopped')
  const further = SERVICES.findAll('unservedCheck').map((check) =>
    check(client, definitions, running).catch((error: unknown) => {
      if (error instanceof ApiProblem) return []
      throw error
    }),
  )
  return [...findWithoutGateway(definitions, running), ...(await Promise.all(further)).flat()]
}

/** Gateways quarantine these definitions, but may not have reported that yet. */
function findWithoutPlugin(
  definitions: readonly DefinitionInput[],
  gateways: readonly Gateway[],
): Unserved[] {
  const reporting = gateways.filter(({ connected, version }) => connected && version !== null)
  return definitions.flatMap((definition) => {
    const groups = definition.kind === 'Defaults' ? [ALL_GROUPS] : (groupsToServe(definition) ?? [])
    const serving = reporting.filter(({ group }) => hasGroup(groups, group))
    const used = listUsedPlugins(definition)
    return catalog().custom.flatMap((plugin) => {
      const names = used.includes(plugin) ? listLacking(serving, plugin) : []
      if (names.length === 0) return []
      return {
        problem: `${definition.kind}/${definition.name} cannot be used by gateways that lack the plugin "${plugin}"`,
        remedy: `Restart ${names.join(', ')} with it in the folder of --plugins`,
      }
    })
  })
}

function findWithoutGateway(
  definitions: readonly DefinitionInput[],
  running: Gateways,
): Unserved[] {
  // A new cluster usually gets its definitions before its first gateway.
  const present = [
    ...new Set(running.length === 0 ? [DEFAULT_GROUP] : running.map(({ group }) => group)),
  ]
  return definitions.flatMap((definition) => {
    const groups = groupsToServe(definition)
    if (groups === null || present.some((group) => hasGroup(groups, group))) return []
    const reason =
      groups.length === 1 ? `group ${groups[0]} has` : `groups ${groups.join(', ')} have`
    const isOfSidecar = definition.kind === 'Api' && definition.spec.upstream === APP
    const start = isOfSidecar
      ? `run "raftway sidecar ${groups[0]} --app PORT"`
      : `start a gateway with --group ${groups[0]}`
    return {
      problem: `${definition.kind}/${definition.name} is not served, because the ${reason} no gateway`,
      remedy: `Check spec.groups, or ${start}`,
    }
  })
}

/** Null if clients never connect to the definition. */
function groupsToServe({ kind, spec }: DefinitionInput): readonly string[] | null {
  const isServed =
    kind === 'Listener' || kind === 'Stream' || (kind === 'Api' && spec.internal !== true)
  return isServed ? (spec.groups ?? [DEFAULT_GROUP]) : null
}
