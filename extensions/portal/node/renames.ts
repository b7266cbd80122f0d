// An account keeps the name of the portal at which it was created, in its label and in the hash that names it. This finds the
// portal that has taken over after a rename.
import type { StateReader } from '#control-plane/ports.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { sliced } from '#shared/process/slices.ts'
import { DEFAULT_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import { listOffers } from '../settings.ts'
import type { Mailbox } from './mailbox.ts'
import {
  deriveConsumerName,
  developersIn,
  findPortal,
  PENDING_LABEL,
  PORTAL_LABEL,
  portalId,
  SITE_LABEL,
  type Consumer,
  type Portal,
} from './portals.ts'

type State = Pick<StateReader, 'get' | 'view'>

/** The accounts of a portal that no longer exists. */
type Orphans = { readonly team: string; readonly plans: Set<string>; readonly sites: Set<string> }

type Renames = {
  /** The portals that existed when the accounts were read. Only a change of these can orphan accounts. */
  readonly portals: string
  readonly orphans: Promise<ReadonlyMap<string, Orphans>>
  /** Current names by former id. */
  successors: ReadonlyMap<string, string>
}

const RENAMES = new WeakMap<State, Renames>()

/**
 * Returns the current name for each former id of a portal, and remembers the result for `findDeveloperPortal`. The successor belongs to
 * the same team, is served where the former portal was, and offers a Plan of its accounts.
 */
export async function loadRenames(state: State): Promise<ReadonlyMap<string, string>> {
  const portals: Portal[] = []
  for await (const { name } of sliced(state.view('Api'))) {
    const portal = findPortal(state, name)
    if (portal !== null) portals.push(portal)
  }
  if (portals.length === 0) return new Map()
  const ids = portals.map(({ id }) => id)
  const known = RENAMES.get(state)
  const renames =
    known?.portals === ids.join()
      ? known
      : { portals: ids.join(), orphans: findOrphans(state, ids), successors: new Map() }
  RENAMES.set(state, renames)
  const successors = new Map<string, string>()
  for (const [former, { team: owner, plans, sites }] of await renames.orphans) {
    const found = portals.find(
      ({ team, site, options }) =>
        team === owner &&
        sites.has(site) &&
        listOffers(options).some(({ name }) => plans.has(name)),
    )
    if (found !== undefined) successors.set(former, found.name)
  }
  renames.successors = successors
  return successors
}

/** The portal of a developer, as of the latest `loadRenames`. Null if it no longer exists, or belongs to another team. */
export function findDeveloperPortal(state: State, consumer: Consumer): Portal | null {
  const [team, name] = [teamOf(consumer), consumer.labels?.[PORTAL_LABEL] ?? '']
  const successor = RENAMES.get(state)?.successors.get(portalId(team, name)) ?? ''
  const found = [name, successor].map((each) => findPortal(state, each))
  return found.find((portal) => portal?.team === team) ?? null
}

/** The name of the Consumer for a mailbox at a portal, whether or not it exists. */
export async function findAccountName(
  state: State,
  { id, name, team }: Portal,
  mailbox: Mailbox,
): Promise<string> {
  const exists = (each: string): boolean => {
    const found = state.get('Consumer', each)
    return found !== undefined && teamOf(found) === team
  }
  const [withTeam, plain] = [deriveConsumerName(id, mailbox), deriveConsumerName(name, mailbox)]
  // The default team derives names without the team. These stay when an administrator gives a portal and its accounts to a team.
  const own = [withTeam, plain].find(exists)
  if (own !== undefined) return own
  const earlier = [...(await loadRenames(state))]
    .flatMap(([former, current]) =>
      current === name ? [former, former.slice(team.length + 1)] : [],
    )
    .map((each) => deriveConsumerName(each, mailbox))
  const isPlain = team === DEFAULT_TEAM && state.get('Consumer', plain) === undefined
  return earlier.find(exists) ?? (isPlain ? plain : withTeam)
}

async function findOrphans(
  state: State,
  portals: readonly string[],
): Promise<Map<string, Orphans>> {
  const found = new Map<string, Orphans>()
  for await (const { team = DEFAULT_TEAM, labels = {}, spec } of developersIn(state)) {
    const former = portalId(team, labels[PORTAL_LABEL] ?? '')
    if (portals.includes(former)) continue
    const orphans = getOrCreate(found, former, () => ({
      team,
      plans: new Set<string>(),
      sites: new Set<string>(),
    }))
    orphans.sites.add(labels[SITE_LABEL] ?? '')
    for (const plan of [...(spec.plans ?? []), labels[PENDING_LABEL] ?? '']) orphans.plans.add(plan)
  }
  return found
}
