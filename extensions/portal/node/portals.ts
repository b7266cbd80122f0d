import { hash } from 'node:crypto'
import type { StateReader } from '#control-plane/ports.ts'
import type { OidcOptions } from '#extensions/oidc/plugin/options.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { optionsOf } from '#shared/registry/sections.ts'
import { sliced } from '#shared/process/slices.ts'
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

export type Consumer = Extract<Definition, { kind: 'Consumer' }>

/** A portal has the name of its API. */
export type Portal = {
  readonly name: string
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
  return { name, options: options as PortalOptions, site, groups } // The schema of the API has checked them.
}

/** The options of `oidc` on each route `openid` of a portal. */
export function listProviders(
  state: Pick<StateReader, 'get'>,
  { name }: Portal,
): readonly OidcOptions[] {
  const [api, defaults] = [state.get('Api', name), state.get('Defaults', 'default')]
  if (api?.kind !== 'Api') return []
  const { plugins: own, routes } = api.spec
  const inherited = defaults?.kind === 'Defaults' ? defaults.spec.plugins : undefined
  return routes.flatMap(({ path, plugins }) => {
    const merged = { ...inherited, ...own, ...plugins }
    const isLogin = OPENID_PATH.test(path) && Boolean(optionsOf(merged, 'portal'))
    return isLogin && merged.oidc ? [merged.oidc] : []
  })
}

/** The name of the Consumer for a mailbox. It outlives a deletion, so a new account continues the quotas of the old one. */
export function deriveConsumerName({ name }: Pick<Portal, 'name'>, { id }: Mailbox): string {
  return NAME_PREFIX + hash('sha256', `${name} ${id}`).slice(0, 24)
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
