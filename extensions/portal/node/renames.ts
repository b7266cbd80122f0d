// An account keeps the name of the portal at which it was created, in its label and in the hash that names it. This finds the
// portal that has taken over after a rename.
import type { StateReader } from '#control-plane/ports.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { sliced } from '#shared/process/slices.ts'
import { listOffers } from '../settings.ts'
import type { Mailbox } from './mailbox.ts'
import {
  deriveConsumerName,
  developersIn,
  findPortal,
  PENDING_LABEL,
  PORTAL_LABEL,
  SITE_LABEL,
  type Consumer,
  type Portal,
} from './portals.ts'

type State = Pick<StateReader, 'get' | 'view'>

/** The accounts of a portal that no longer exists. */
type Orphans = { readonly plans: Set<string>; readonly sites: Set<string> }

type Renames = {
  /** The portals that existed when the accounts were read. Only a change of these can orphan accounts. */
  readonly portals: string
  readonly orphans: Promise<ReadonlyMap<string, Orphans>>
  /** Current names by former name. */
  successors: ReadonlyMap<string, string>
}

const RENAMES = new WeakMap<State, Renames>()

/**
 * Returns the current name for each former name of a portal, and remembers the result for `findDeveloperPortal`. The successor is served
 * where the former portal was, and offers a Plan of its accounts.
 */
export async function loadRenames(state: State): Promise<ReadonlyMap<string, string>> {
  const portals: Portal[] = []
  for await (const { name } of sliced(state.view('Api'))) {
    const portal = findPortal(state, name)
    if (portal !== null) portals.push(portal)
  }
  if (portals.length === 0) return new Map()
  const names = portals.map(({ name }) => name)
  const known = RENAMES.get(state)
  const renames =
    known?.portals === names.join()
      ? known
      : { portals: names.join(), orphans: findOrphans(state, names), successors: new Map() }
  RENAMES.set(state, renames)
  const successors = new Map<string, string>()
  for (const [former, { plans, sites }] of await renames.orphans) {
    const found = portals.find(
      ({ site, options }) =>
        sites.has(site) && listOffers(options).some(({ name }) => plans.has(name)),
    )
    if (found !== undefined) successors.set(former, found.name)
  }
  renames.successors = successors
  return successors
}

/** The portal of a developer, as of the latest `loadRenames`. Null if it no longer exists. */
export function findDeveloperPortal(state: State, { labels }: Consumer): Portal | null {
  const name = labels?.[PORTAL_LABEL] ?? ''
  return (
    findPortal(state, name) ?? findPortal(state, RENAMES.get(state)?.successors.get(name) ?? '')
  )
}

/** The name of the Consumer for a mailbox at a portal, whether or not it exists. */
export async function findAccountName(
  state: State,
  portal: Portal,
  mailbox: Mailbox,
): Promise<string> {
  const exists = (name: string): boolean => state.get('Consumer', name) !== undefined
  const own = deriveConsumerName(portal, mailbox)
  if (exists(own)) return own
  const earlier = [...(await loadRenames(state))].flatMap(([former, current]) =>
    current === portal.name ? deriveConsumerName({ name: former }, mailbox) : [],
  )
  return earlier.find(exists) ?? own
}

async function findOrphans(
  state: State,
  portals: readonly string[],
): Promise<Map<string, Orphans>> {
  const found = new Map<string, Orphans>()
  for await (const { labels = {}, spec } of developersIn(state)) {
    const former = labels[PORTAL_LABEL] ?? ''
    if (portals.includes(former)) continue
    const orphans = getOrCreate(found, former, () => ({
      plans: new Set<string>(),
      sites: new Set<string>(),
    }))
    orphans.sites.add(labels[SITE_LABEL] ?? '')
    for (const plan of [...(spec.plans ?? []), labels[PENDING_LABEL] ?? '']) orphans.plans.add(plan)
  }
  return found
}
