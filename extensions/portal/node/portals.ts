import { hash } from 'node:crypto'
import type { StateReader } from '#control-plane/ports.ts'
import type { OidcOptions } from '#extensions/oidc/plugin/options.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { optionsOf } from '#shared/registry/sections.ts'
import { sliced } from '#shared/process/slices.ts'
import { toTeamConfig } from '#control-plane/base/team-config.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import { findBlocking, listAffectedRoutes } from '#shared/routing/teams/violations.ts'
import { OPENID_PATH } from '../manifest.ts'
import type { PortalOptions } from '../options.ts'
import type { Mailbox } from './mailbox.ts'

/** The API that serves the portal of a developer. */
export const PORTAL_LABEL = 'portal/api'
/** `site` of that portal, as of the last change of the account. */
export const SITE_LABEL = 'portal/site'
/** The Plan that waits for approval. */
export const PENDING_LABEL = 'portal/pending'
const NAME_PREFIX = 'dev-'

type State = Pick<StateReader, 'get' | 'view'>

export type Consumer = Extract<Definition, { kind: 'Consumer' }>

/** A portal has the name and the team of its API. */
export type Portal = {
  readonly name: string
  readonly team: string
  /** See `portalId`. */
  readonly id: string
  readonly options: PortalOptions
  /** A digest of where visitors reach it: its groups, hosts and path. It stays the same when the API is renamed. */
  readonly site: string
  /** `groups` of its API. */
  readonly groups?: readonly string[] | undefined
}

/** Why a visitor's request is refused. The message is for the visitor. */
export class Refusal extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** Returns null if the API does not exist, or serves no portal. */
export function findPortal(state: Pick<StateReader, 'get'>, name: string): Portal | null {
  const api = state.get('Api', name)
  if (api?.kind !== 'Api') return null
  const options = [api.spec, ...api.spec.routes]
    .map(({ plugins }) => optionsOf(plugins, 'portal'))
    .find(Boolean)
  if (!options) return null
  const { groups, hosts, plugins, routes } = api.spec
  const route = routes.find((each) => optionsOf({ ...plugins, ...each.plugins }, 'portal'))
  const site = hash(
    'sha256',
    JSON.stringify([groups?.toSorted(), hosts?.toSorted(), route?.path]),
  ).slice(0, 16)
  const team = teamOf(api)
  return { name, team, id: portalId(team, name), options: options as PortalOptions, site, groups } // The schema of the API has checked them.
}

/** Identifies a portal in its sessions, codes and accounts. Another team may get the name of its API later. */
export function portalId(team: string, name: string): string {
  return `${team}/${name}`
}

/** Whether any route of a portal is open. Otherwise its team has lost something that it needs, such as the mail server or a Plan. */
export function isOpen(state: State, portal: Portal): boolean {
  return listOpenRoutes(state, portal).length > 0
}

/** The routes of a portal that are not closed, each with its plugins, including inherited ones. */
function listOpenRoutes(state: State, { name, team }: Portal) {
  const [api, defaults] = [state.get('Api', name), state.get('Defaults', 'default')]
  if (api?.kind !== 'Api' || teamOf(api) !== team) return []
  const closed = listAffectedRoutes(api, findBlocking(api, toTeamConfig(state)))
  const inherited = defaults?.kind === 'Defaults' ? defaults.spec.plugins : undefined
  return api.spec.routes
    .map(({ path, plugins }) => ({
      path,
      plugins: { ...inherited, ...api.spec.plugins, ...plugins },
    }))
    .filter(({ plugins }, at) => !closed.includes(at) && Boolean(optionsOf(plugins, 'portal')))
}

/** The options of `oidc` on each open route `openid` of a portal. */
export function listProviders(state: State, portal: Portal): readonly OidcOptions[] {
  return listOpenRoutes(state, portal).flatMap(({ path, plugins }) =>
    OPENID_PATH.test(path) && plugins.oidc ? [plugins.oidc] : [],
  )
}

/**
 * The name of the Consumer for a mailbox. It outlives a deletion, so a new account continues the quotas of the old one. `portal` is the
 * name or the id of a portal.
 */
export function deriveConsumerName(portal: string, { id }: Mailbox): string {
  return NAME_PREFIX + hash('sha256', `${portal} ${id}`).slice(0, 24)
}

/** Whether a definition is the account of a developer at any portal. */
export function isDeveloper(definition: Definition | undefined): definition is Consumer {
  const { labels = {} } = definition ?? {}
  return (
    definition?.kind === 'Consumer' &&
    labels[MANAGED_BY_LABEL] === 'portal' &&
    PORTAL_LABEL in labels
  )
}

/** The developers of all portals. There may be a million other Consumers, which are not read. */
export async function* developersIn(state: Pick<StateReader, 'view'>): AsyncGenerator<Consumer> {
  for await (const each of sliced(state.view('Consumer').after(NAME_PREFIX))) {
    if (!each.name.startsWith(NAME_PREFIX)) return
    if (isDeveloper(each)) yield each
  }
}
