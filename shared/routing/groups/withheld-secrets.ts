import { definitionKey } from '../../definitions/changes.ts'
import { subscriberKinds, type DefinitionInput, type Kind } from '../../definitions/kinds.ts'
import { findGatewaySecretUses } from '../../definitions/secrets/secret-uses.ts'
import { getOrCreate } from '../../base/get-or-create.ts'
import { groupsOutside, groupsText, unionOfGroups } from '../../base/groups.ts'
import { allowedGroups, groupsLine, type FindDefinition } from './credential-groups.ts'
import { calledKeys, servingGroups, isolateRoute, apiSelector, selects } from './references.ts'

type Api = Extract<DefinitionInput, { kind: 'Api' }>

/** A reference to a Secret. `holder` is the definition that contains it at `path`. */
type Reference = {
  readonly secret: string
  readonly holder: DefinitionInput
  readonly path: string
}

/** A Secret that the gateways of an API or a Stream need, but may not receive. */
export type WithheldSecret = Reference & {
  /** The groups that need it, and those that may receive it. */
  readonly missing: readonly string[]
  readonly allowed: readonly string[]
  /** The paths of the routes that fail without it. Empty for a Stream, and if `holder` has a subscription. */
  readonly routes: readonly string[]
}

/**
 * Finds the Secrets that are withheld from the groups of an API or a Stream. It may need them itself, through Upstreams and internal
 * APIs, through the plugins that it inherits from Defaults, or for one of the subscribers in `observers`. Secrets that do not
 * exist are not listed.
 */
export function findWithheldSecrets(
  served: DefinitionInput,
  find: FindDefinition,
  observers: readonly DefinitionInput[],
): readonly WithheldSecret[] {
  const groups = servingGroups(served)
  if (groups === null || (served.kind !== 'Api' && served.kind !== 'Stream')) return []
  const withheld = (references: readonly Reference[]): WithheldSecret[] =>
    references.flatMap((reference) => {
      const secret = find('Secret', reference.secret)
      const allowed = secret?.kind === 'Secret' ? allowedGroups(secret.spec, find) : groups
      const missing = groupsOutside(groups, allowed)
      return missing.length === 0 ? [] : { ...reference, missing, allowed, routes: [] }
    })
  const own = withheld(reachedFrom(served, find))
  const observing = observers.filter((each) => observes(each, served))
  const ofObservers = withheld(observing.flatMap((each) => reachedFrom(each, find)))
  if (served.kind === 'Stream') return [...own, ...ofObservers]
  const defaults = served.spec.internal === true ? undefined : find('Defaults', 'default')
  const inherited = defaults === undefined ? [] : withheld(reachedFrom(defaults, find))
  if (own.length + inherited.length === 0) return ofObservers
  const routes = routesBySecret(served, defaults, find)
  const used = [...own, ...inherited.filter(({ secret }) => routes.has(secret))]
  return [
    ...used.map((each) => ({ ...each, routes: routes.get(each.secret) ?? [] })),
    ...ofObservers,
  ]
}

/** The groups that need each Secret of a set of definitions, by its name. For programs that write the `groups` of Secrets. */
export function findGroupsNeedingSecrets(
  definitions: readonly DefinitionInput[],
): ReadonlyMap<string, readonly string[]> {
  const byKey = new Map(definitions.map((each) => [definitionKey(each.kind, each.name), each]))
  // A Secret that allows no group is withheld from all that need it.
  const find: FindDefinition = (kind, name) =>
    kind === 'Secret' ? { kind, name, spec: { groups: [] } } : byKey.get(definitionKey(kind, name))
  const observers = definitions.filter(({ kind }) => subscriberKinds().includes(kind))
  const needing = new Map<string, readonly string[]>()
  for (const served of definitions)
    for (const { secret, missing } of findWithheldSecrets(served, find, observers))
      needing.set(secret, unionOfGroups([...(needing.get(secret) ?? []), ...missing]).toSorted())
  return needing
}

/** Describes why a Secret is withheld, with the line that would allow it. It continues a sentence that starts with `subject`. */
export function describeWithheld(
  { secret, holder, missing, allowed }: Omit<WithheldSecret, 'routes'>,
  subject: DefinitionInput,
): string {
  const through = holder === subject ? '' : ` for ${definitionKey(holder.kind, holder.name)}`
  return (
    `needs the Secret "${secret}"${through} in ${groupsText(missing)}, which may not receive it: ` +
    `its owner can set ${groupsLine(allowed, missing)} in the spec of the Secret`
  )
}

function observes(observer: DefinitionInput, served: DefinitionInput): boolean {
  const selector = apiSelector(observer)
  if (selector === null) return false
  return selector === 'all' || (served.kind === 'Api' && selects(selector, served))
}

/** Definitions are immutable, and a change of a Secret makes the leader read all APIs. */
const KNOWN = new WeakMap<DefinitionInput, { secrets: Reference[]; others: string[] }>()

/** The references to Secrets in a definition, and in the Upstreams and internal APIs that it uses. */
function reachedFrom(start: DefinitionInput, find: FindDefinition): Reference[] {
  const reached = new Set([start])
  const references: Reference[] = []
  for (const holder of reached) {
    const { secrets, others } = getOrCreate(KNOWN, holder, () => readReferences(holder))
    references.push(...secrets)
    for (const key of others) {
      const [kind, name = ''] = key.split('/')
      const found = find(kind as Kind, name) // References contain valid kinds.
      if (found !== undefined) reached.add(found)
    }
  }
  return references
}

function readReferences(holder: DefinitionInput) {
  // A Secret has one use for each target that it is sent to.
  const uses = new Map(findGatewaySecretUses(holder).map((use) => [use.secret, use.path]))
  return {
    secrets: Array.from(uses, ([secret, path]) => ({ secret, holder, path })),
    others: [...new Set(calledKeys(holder))],
  }
}

/** The paths of the routes that use each Secret. */
function routesBySecret(api: Api, defaults: DefinitionInput | undefined, find: FindDefinition) {
  const found = new Map<string, string[]>()
  for (const route of api.spec.routes) {
    const secrets = reachedFrom(isolateRoute(api, route, defaults), find).map(
      ({ secret }) => secret,
    )
    for (const secret of new Set(secrets)) getOrCreate(found, secret, () => []).push(route.path)
  }
  return found
}
