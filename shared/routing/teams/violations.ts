// The rules for teams, as a function of a config. The leader refuses a write that adds a violation. `GroupIndex` withholds whatever
// has one, so nothing depends on the order of writes, or on who made them.
import { getOrCreate } from '../../base/get-or-create.ts'
import { groupsOutside, groupsText } from '../../base/groups.ts'
import { hostsOfCertificate } from '../../definitions/certificate-hosts.ts'
import { definitionKey } from '../../definitions/changes.ts'
import { parseDestination } from '../../definitions/destinations.ts'
import { owningApiOf, writerOf, type DefinitionInput, type Kind } from '../../definitions/kinds.ts'
import { DEFAULT_TEAM, isBuiltInTeam, isUsableBy, teamOf } from '../../definitions/ownership.ts'
import { findSecretUses, isOnlySent } from '../../definitions/secrets/secret-uses.ts'
import { APP } from '../../definitions/upstreams/application.ts'
import { isolateRoute, listCalls, listPlans, servingGroups } from '../groups/references.ts'
import { ISSUER, listIssuers } from './issuers.ts'
import { namedTargets, type NamedTarget } from './named-targets.ts'
import { isBelowAny, prefixesOn } from './served-hosts.ts'
import type { Teams } from './teams.ts'

type Api = Extract<DefinitionInput, { kind: 'Api' }>

/** A config as the rules for teams read it. */
export type TeamConfig = {
  readonly teams: Teams
  readonly find: (kind: Kind, name: string) => DefinitionInput | undefined
  /** Returns the API that has this `issuerKeyOf`. */
  readonly findIssuer: (key: string) => DefinitionInput | undefined
}

/** A part of a definition that its team may not have. `message` continues `path`, which begins at the definition. */
export type Violation = {
  /** `missing`: a reference to a definition that does not exist. It grants nothing, so nothing is withheld for it. */
  readonly type: 'team' | 'group' | 'host' | 'target' | 'reference' | 'missing'
  /** What it is about, such as a host or the key of a definition. It stays the same if the part moves within its definition. */
  readonly subject: string
  readonly path: string
  readonly message: string
  /** For a reference in Defaults: the indexes of the routes that inherit it. */
  readonly inheritedBy?: readonly number[]
}

/** A place where a definition refers to another one. */
export type Reference = {
  readonly kind: Kind | typeof ISSUER
  readonly name: string
  readonly key: string
  readonly path: string
  /** Sharing does not allow this use, such as signing with a Secret. */
  readonly mustBeOwn?: boolean
}

/** Lists all violations of a definition. */
export function findViolations(
  definition: DefinitionInput,
  config: TeamConfig,
): readonly Violation[] {
  if (writerOf(definition.kind) !== null) return []
  const team = teamOf(definition)
  if (!config.teams.exists(team)) {
    const message = `is "${team}", but there is no such Team: have an administrator create it`
    return [{ type: 'team', subject: team, path: 'team', message }]
  }
  return [
    ...(isBuiltInTeam(team) ? [] : findOutsideLists(definition, config)),
    ...listReferences(definition).flatMap((each) => checkReference(each, team, config)),
    ...(definition.kind === 'Api' ? findInherited(definition, config) : []),
  ]
}

/** Like `findViolations`, without references to missing definitions. */
export function findBlocking(
  definition: DefinitionInput,
  config: TeamConfig,
): readonly Violation[] {
  return findViolations(definition, config).filter(({ type }) => type !== 'missing')
}

/** The indexes of the routes of an API that depend on these violations. */
export function listAffectedRoutes({ spec }: Api, violations: readonly Violation[]): number[] {
  const tests = violations.map(({ path, inheritedBy }) => {
    const [, member, name = ''] = path.split('.')
    const inheriting = new Set(inheritedBy)
    return ({ upstream, split, plugins }: Api['spec']['routes'][number], at: number): boolean => {
      if (inheritedBy !== undefined) return inheriting.has(at)
      if (member === 'routes') return at === Number(name)
      if (member === 'upstream') return (upstream ?? split) === undefined
      return member !== 'plugins' || Reflect.get(plugins ?? {}, name) !== false
    }
  })
  return spec.routes.flatMap((route, at) => (tests.some((test) => test(route, at)) ? at : []))
}

/** Definitions are immutable, and a change of an owner makes the leader read all of them. */
const REFERENCES = new WeakMap<DefinitionInput, readonly Reference[]>()

/** Lists the Upstreams, APIs, Plans, issuers and Secrets that a definition refers to, without those that it inherits. */
export function listReferences(definition: DefinitionInput): readonly Reference[] {
  // There may be a million Consumers, and their references are cheap to list.
  if (definition.kind === 'Consumer') return listPlans(definition).map(withKey)
  return getOrCreate(REFERENCES, definition, () => {
    const api = owningApiOf(definition)
    // A Secret has one use for each target that it is sent to.
    const uses = new Map(findSecretUses(definition).map((use) => [use.path + use.secret, use]))
    return [
      ...listCalls(definition),
      ...listPlans(definition),
      ...listIssuers(definition),
      ...uses.values().map((use) => {
        const { secret: name, path } = use
        return { kind: 'Secret', name, path, mustBeOwn: !isOnlySent(use) } as const
      }),
      ...(api === null
        ? []
        : [{ kind: 'Api', name: api, path: 'spec.api', mustBeOwn: true } as const]),
    ].map(withKey)
  })
}

function withKey(reference: Omit<Reference, 'key'>): Reference {
  return { ...reference, key: definitionKey(reference.kind, reference.name) }
}

function checkReference(reference: Reference, team: string, config: TeamConfig): Violation[] {
  const { kind, name, key: subject, path, mustBeOwn = false } = reference
  // Without Teams, this saves a search of all APIs.
  if (kind === ISSUER && team === DEFAULT_TEAM && config.teams.isEmpty) return []
  const found = kind === ISSUER ? config.findIssuer(subject) : config.find(kind, name)
  if (kind === ISSUER && found === undefined) return []
  const violation = (type: Violation['type'], problem: string): Violation[] => [
    { type, subject, path, message: `references the ${kind} "${name}", ${problem}` },
  ]
  // A team does not learn which names others use.
  if (found === undefined || !isUsableBy(found, team)) {
    const problem =
      config.teams.isEmpty && found === undefined
        ? 'which does not exist: create it first, or in the same request'
        : `which does not exist, or is not shared with the team ${team}: create it, or ask its owner to add ${team} to its \`sharedWith\``
    return violation(found === undefined ? 'missing' : 'reference', problem)
  }
  if (mustBeOwn && teamOf(found) !== team) {
    const allowed = kind === 'Secret' ? 'have it sent to its `hosts`' : 'call it'
    return violation(
      'reference',
      `which belongs to another team: you may only ${allowed}. Use one of your own`,
    )
  }
  if (kind !== 'Upstream' || findBlocking(found, config).length === 0) return []
  return violation('reference', 'which its own team may no longer use: have its owner correct it')
}

/** Tokens for all teams write the options in Defaults, so these may do more with a shared Secret than send it. */
function findInherited(api: Api, config: TeamConfig): readonly Violation[] {
  const defaults = api.spec.internal === true ? undefined : config.find('Defaults', 'default')
  const broken = (defaults === undefined ? [] : listReferences(defaults)).flatMap((each) =>
    checkReference({ ...each, mustBeOwn: false }, teamOf(api), config),
  )
  if (broken.length === 0) return []
  const used = api.spec.routes.map((route) => listReferences(isolateRoute(api, route, defaults)))
  return broken.flatMap(({ type, subject, path, message }) => {
    const inheritedBy = used.flatMap((all, at) =>
      all.some(({ key }) => key === subject) ? at : [],
    )
    const inherited = `inherits ${path} from Defaults, and that ${message}`
    return inheritedBy.length === 0
      ? []
      : { type, subject, path: '', message: inherited, inheritedBy }
  })
}

function findOutsideLists(
  definition: DefinitionInput,
  { teams, findIssuer }: TeamConfig,
): readonly Violation[] {
  // Gateways fetch no keys for these.
  const issuers = listReferences(definition).filter(
    ({ kind, key }) => kind === ISSUER && findIssuer(key),
  )
  const team = teamOf(definition)
  const groups = servingGroups(definition)
  const { groups: allowed } = teams.limitsOf(team)
  const shared = groups?.find((group) => teams.findOtherIn(group, team) !== undefined)
  const remedy = allowed.length === 0 ? '' : `list only ${groupsText(allowed)}, or `
  return [
    ...groupsOutside(groups ?? [], allowed).map((subject): Violation => {
      const message = `includes ${groupsText([subject])}, which the Team ${team} does not list: ${remedy}ask an administrator`
      return { type: 'group', subject, path: 'spec.groups', message }
    }),
    ...findOutsideHosts(definition, shared, teams),
    ...namedTargets(definition).flatMap((target) => {
      // In a group of its own, the application of a sidecar is the team's own. An internal API also runs in the groups of its callers.
      const isInternal = definition.kind === 'Api' && definition.spec.internal === true
      const isOwnApp =
        target.type === 'upstream' && groups !== null && shared === undefined && !isInternal
      return isOwnApp || issuers.some(({ path }) => path === target.path)
        ? []
        : checkTarget(target, team, teams)
    }),
  ]
}

/** `shared` is one of the definition's groups that another team lists too. */
function findOutsideHosts(
  definition: DefinitionInput,
  shared: string | undefined,
  teams: Teams,
): readonly Violation[] {
  const { kind, spec } = definition
  const team = teamOf(definition)
  const { hosts } = teams.limitsOf(team)
  const outside = (path: string, subject: string): Violation => {
    const message = `covers ${subject}, which is not within the \`hosts\` of the Team ${team}: use one of those, or ask an administrator`
    return { type: 'host', subject, path, message }
  }
  const wholeHosts = (names: readonly string[], pathOf: (at: number) => string) =>
    names.flatMap((host, at) =>
      prefixesOn(host, hosts).includes('') ? [] : outside(pathOf(at), host),
    )
  const needsOwnGroup = (path: string, problem: string): Violation[] => {
    if (shared === undefined) return []
    const message = `${problem}, but another team also uses ${groupsText([shared])}: use a group that only the Team ${team} lists`
    return [{ type: 'host', subject: path, path, message }]
  }
  if (kind === 'Certificate')
    return [
      ...wholeHosts(hostsOfCertificate(spec), (at) =>
        spec.hosts ? `spec.hosts.${at}` : 'spec.certificate',
      ),
      ...(spec.default === true ? needsOwnGroup('spec.default', 'applies to all hosts') : []),
    ]
  if (shared === undefined) return []
  if (kind === 'Listener') return needsOwnGroup('spec.port', 'opens a port for all hosts')
  if (kind === 'Stream' && spec.sni) return wholeHosts(spec.sni, (at) => `spec.sni.${at}`)
  if (kind === 'Stream') return needsOwnGroup('spec.sni', 'is omitted, so it takes the whole port')
  if (kind !== 'Api' || spec.internal === true) return []
  if (spec.callers !== undefined) return needsOwnGroup('spec.callers', 'makes its groups services')
  if (spec.hosts === undefined)
    return needsOwnGroup('spec.hosts', 'is omitted, so it matches all hosts')
  return spec.hosts.flatMap((host, at) => {
    const prefixes = prefixesOn(host, hosts)
    if (prefixes.length === 0) return outside(`spec.hosts.${at}`, host)
    if (prefixes.includes('')) return []
    return spec.routes.flatMap((route, index) =>
      isBelowAny(route, prefixes) ? [] : outside(`spec.routes.${index}.path`, host + route.path),
    )
  })
}

function checkTarget(target: NamedTarget, team: string, teams: Teams): Violation[] {
  const { targets, groups, mayConnectTo } = teams.limitsOf(team)
  const { path } = target
  const outside = (subject: string, verb: string): Violation[] => {
    const message = `${verb} ${subject}, which is not among the \`targets\` of the Team ${team}: use one of those, or ask an administrator`
    return [{ type: 'target', subject, path, message }]
  }
  if (target.type === 'upstream')
    return target.name !== APP || targets.includes(APP) ? [] : outside(APP, 'connects to')
  if (target.type === 'discovered') {
    const message = `discovers targets that may be outside those of the Team ${team}: list them, or have an administrator share an Upstream with you`
    return [{ type: 'target', subject: 'discover', path, message }]
  }
  if (target.type === 'own-credentials') {
    const message = `is required for the team ${team}, because the gateway's own credentials can reach the data of other teams: add credentials of your own`
    return [{ type: 'target', subject: path, path, message }]
  }
  const destination = parseDestination(target.url)
  if (destination === null) return outside(target.url, 'connects to')
  const { host, port } = destination
  if (target.type === 'url')
    return mayConnectTo(destination)
      ? []
      : outside([host, port ?? []].flat().join(':'), 'connects to')
  const isOwn = groups.includes(host) && teams.findOtherIn(host, team) === undefined
  return isOwn || targets.includes(host) ? [] : outside(host, 'calls the service')
}
