import type { Gateway } from '#shared/api/gateways.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { ApiProblem } from './command/failures.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import {
  findWithoutGateway,
  groupsToServe,
  listRunningGroups,
  type Unserved,
} from '#shared/routing/unserved.ts'
import type { ControlClient } from './client/control-client.ts'
import { loadServices } from './extensions.ts'

/** Finds further reasons why definitions are not served. `running`: the groups that have gateways. May throw ApiProblem. */
type UnservedCheck = (
  client: ControlClient,
  definitions: readonly DefinitionInput[],
  running: readonly string[],
) => Promise<readonly Unserved[]>

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: adds warnings to `raftway apply`. */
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
  if (!definitions.some((each) => groupsToServe(each) !== null)) return
  const { GATEWAYS } = await import('#shared/api/gateways.ts')
  const list = await client.call(GATEWAYS.listGateways).catch(() => null)
  const unserved = list === null ? [] : await findUnserved(client, definitions, list.items)
  for (const { problem, remedy } of unserved.slice(0, WARNINGS_MAX))
    terminal.log(`warning: ${problem}. ${remedy}`)
  const more = unserved.length - WARNINGS_MAX
  if (more > 0) terminal.log(`warning: ${more} more definitions are not served`)
}

/** Describes the definitions that these gateways do not serve. Skips the checks whose calls fail. */
async function findUnserved(
  client: ControlClient,
  definitions: readonly DefinitionInput[],
  gateways: readonly Gateway[],
): Promise<readonly Unserved[]> {
  const running = listRunningGroups(gateways)
  const further = (await loadServices()).findAll('unservedCheck').map((check) =>
    check(client, definitions, running).catch((error: unknown) => {
      if (error instanceof ApiProblem) return []
      throw error
    }),
  )
  return [
    ...definitions.flatMap((each) => findWithoutGateway(each, running)),
    ...(await Promise.all(further)).flat(),
  ]
}
