import type { ApiErrors } from '#shared/definitions/api-errors.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { DEFAULT_GROUP, shareGroup } from '#shared/base/groups.ts'
import { PLACE, type ImportedDefinition } from '../source.ts'
import {
  closedApi,
  convertHosts,
  makeApi,
  unknownVersions,
  type MadeApi,
  type Unit,
} from './api.ts'
import { classicApi } from './classic/classic.ts'
import type { Context } from './context.ts'
import { isGuard } from './routes/routes.ts'
import { hasSample } from './routes/region.ts'
import { EndpointPath } from './routes/endpoint-path.ts'
import { errorsFor, EXPIRED_VERSION, refusedWith, UNKNOWN_VERSION } from './errors.ts'
import type { Field } from './field.ts'
import { missingVariables, type TykFiles } from './files.ts'
import type { Endpoint, TykApi } from './model.ts'
import { oasApi, oasVersions, type VersionIds } from './oas/oas.ts'
import { resolveApiId } from './callers/policies.ts'
import { addTokenServer, withIssuers } from './callers/oauth.ts'
import { TokenServers } from '../parts/token-servers.ts'
import { Remarks } from '../parts/remarks.ts'

/** The Apis of an import. */
export type ReadApis = {
  /** In Tyk's form. */
  readonly read: readonly TykApi[]
  /** Those that serve requests. */
  readonly made: readonly MadeApi[]
  readonly definitions: readonly ImportedDefinition[]
  /** The APIs that issue tokens. */
  readonly servers: readonly ImportedDefinition[]
}

/** A version of an API, before its name is known. */
type Draft = Pick<Unit, 'api' | 'version' | 'choice'>

/** Turns the definitions of Tyk into Apis. */
export function convertApis(files: TykFiles, context: Context): ReadApis {
  const { names } = context.loops
  const made: MadeApi[] = []
  const definitions: ImportedDefinition[] = []
  const all = files.definitions.map((field) => ({ field, api: readApi(field, context) }))
  const served = selectServed(all, context)
  const { isStrict } = context.settings
  const servers = new TokenServers(names, context.remarks)
  context.issuers.push(
    ...new Set(served.flatMap(({ api }) => addTokenServer(api, servers, context))),
  )
  if (served.length > 0) context.remarks.note(BY_ID)
  for (const { field, api } of served) {
    const versions = isOas(field) ? oasVersions(field) : null
    const nested = served.filter((other) => isWithin(other.api, api))
    reportUncovered(api, nested, context)
    if (api.refusals.length > 0) {
      definitions.push(closedApi(api, names.allocate(api.name, 'api'), isStrict))
      continue
    }
    const choice = versions?.choice ?? api.choice
    const drafts =
      versions === null ? buildDrafts(api) : otherDrafts({ field, api }, versions, files, context)
    const name = choice === null ? '' : names.allocate(api.name, 'api')
    const parts = drafts.flatMap((draft) => splitByGroups(draft, nested, { files, context }))
    for (const { draft, inner } of parts) {
      const wanted = choice === null ? api.name : `${name}-${draft.version.name}`
      const one = buildApi(draft, names.allocate(wanted, 'api'), { files, context, inner })
      made.push(one)
      definitions.push({ ...one.definition, [PLACE]: field.place || undefined })
    }
    if (choice === null || choice.fallsBack) continue
    const errors = context.input.options.keepErrors ? refusedWith(UNKNOWN_VERSION) : undefined
    definitions.push(unknownVersions(api, choice, { name, isStrict, errors }))
  }
  for (const { definition, name } of context.loops.all) {
    const api = all.find(({ field }) => field === definition)?.api
    const one = api && internalApi(api, name, { files, context, inner: [] })
    if (one === undefined) continue
    made.push(one)
    definitions.push({ ...one.definition, [PLACE]: definition.place })
  }
  for (const { field, api } of all) {
    // Tyk serves inactive APIs, so the enclosing API never received these requests.
    const isHiding =
      readState(field).at('active').value === false &&
      !readState(field).at('internal').isOn &&
      served.some((outer) => isWithin(api, outer.api) && shareGroup(api.groups, outer.api.groups))
    if (isHiding)
      definitions.push(
        closedApi(
          { ...api, refusals: ['an inactive API'] },
          names.allocate(api.name, 'api'),
          isStrict,
        ),
      )
  }
  return { read: all.map(({ api }) => api), made, definitions, servers: servers.definitions }
}

/**
 * A nested API takes over its listen path only in its own groups. If that gives the outer API different routes in different groups,
 * each set of routes needs its own definition.
 */
function splitByGroups(
  draft: Draft,
  nested: readonly ParsedApi[],
  shared: Omit<SharedInputs, 'inner'>,
): readonly { readonly draft: Draft; readonly inner: readonly string[] }[] {
  const { groups } = draft.api
  const innerOf = (group = ''): readonly string[] =>
    nested.flatMap(({ api }) => (api.groups.includes(group) ? api.listenPath : []))
  const isUniform = new Set(groups.map((group) => innerOf(group).join())).size === 1
  const specOf = (group: string): string =>
    JSON.stringify(buildApi(draft, '', { ...shared, inner: innerOf(group) }).definition.spec)
  return Array.from(Map.groupBy(groups, isUniform ? () => '' : specOf).values(), (same) => ({
    draft: { ...draft, api: { ...draft.api, groups: same } },
    inner: innerOf(same[0]),
  }))
}

/** Without `tyk.conf`, tags may have been labels. Then a nested API protected its paths on every gateway. */
function reportUncovered(api: TykApi, nested: readonly ParsedApi[], context: Context): void {
  for (const { field, api: inner } of context.settings.gatewayTags === null ? nested : []) {
    const others = api.groups.filter((group) => !inner.groups.includes(group))
    if (others.length === 0) continue
    context.remarks.changed(
      readListenPath(field),
      `${api.name} gets these requests on gateways with --group ${others.join(' or ')}. If tags were only labels, import tyk.conf too`,
    )
  }
}

/** Returns an API as `tyk://` addresses reach it: on any host, and with its internal endpoints. */
function internalApi(given: TykApi, name: string, shared: SharedInputs): MadeApi {
  // Without groups, it is served wherever its callers are.
  const api = { ...given, host: '', groups: [DEFAULT_GROUP] }
  const [version] = api.versions
  const internal = (definition: ImportedDefinition): ImportedDefinition => ({
    ...definition,
    spec: { internal: true, ...definition.spec },
  })
  if (version === undefined || api.refusals.length > 0) {
    return {
      definition: internal(closedApi(api, name, false)),
      id: api.id,
      version: '',
      routes: [],
    }
  }
  const endpoints = version.endpoints.flatMap((each): Endpoint[] => {
    const { effect } = each
    if (effect.type === 'block' && effect.cause === 'internal') return []
    // An API cannot call itself.
    const isCircle =
      effect.type === 'rewrite' &&
      effect.rewrites.some(({ upstream }) => typeof upstream === 'object' && upstream.api === name)
    return [isCircle ? { ...each, effect: { type: 'block', cause: 'lost' } } : each]
  })
  const made = buildApi({ api, version: { ...version, endpoints }, choice: null }, name, shared)
  return { ...made, definition: internal(made.definition) }
}

function readState(field: Field): Field {
  return isOas(field) ? field.at('x-tyk-api-gateway', 'info', 'state') : field
}

const BY_ID = 'Tyk also serves each API below /API_ID/. Here it has only its listen path'

type ParsedApi = { readonly field: Field; readonly api: TykApi }

/** Omits and reports the APIs that would receive no requests. */
function selectServed(all: readonly ParsedApi[], context: Context): readonly ParsedApi[] {
  const versionIds = new Set(
    all.flatMap(({ field }) => oasVersions(field)?.versions.map(([, id]) => id) ?? []),
  )
  const taken = new Map<string, TykApi>()
  return all.flatMap(({ field, api }) => {
    const isOnlyVersion = oasVersions(field) === null && versionIds.has(api.id)
    if (!isServed(field, isOnlyVersion, context)) return []
    const groups = api.groups.filter((group) => {
      const key = `${group} ${String(convertHosts(api).hosts)} ${api.listenPath.replace(/\/$/, '')}`
      const first = taken.get(key)
      if (first === undefined) return Boolean(taken.set(key, api))
      const where = api.groups.length > 1 ? ` of the group ${group}` : ''
      const text = `the API is left out${where}: ${first.name} has the same listen path`
      context.remarks.lost(readListenPath(field), text)
      return false
    })
    return groups.length === 0 ? [] : { field, api: { ...api, groups } }
  })
}

function readListenPath(field: Field): Field {
  return isOas(field)
    ? field.at('x-tyk-api-gateway', 'server', 'listenPath')
    : field.at('proxy', 'listen_path')
}

/** Whether an API serves part of the listen path of another one. An API with a domain comes before all without. */
function isWithin(inner: TykApi, outer: TykApi): boolean {
  const { length } = outer.listenPath.replace(/\/?$/, '/')
  const isLonger = inner.listenPath.length > length && inner.listenPath.startsWith(outer.listenPath)
  return isLonger && inner.host === outer.host
}

function isOas(field: Field): boolean {
  return !field.at('x-tyk-api-gateway').isEmpty
}

function readApi(field: Field, context: Context): TykApi {
  const read = isOas(field) ? oasApi(field, context) : classicApi(field, context)
  const api = context.settings.hasDomains ? read : { ...read, host: '' }
  const missing = missingVariables(isOas(field) ? field.at('x-tyk-api-gateway') : field)
  for (const [name, at] of missing) {
    context.remarks.lost(
      at,
      `the environment variable ${name} is not set, or not passed with --env. The API responds with 503`,
    )
  }
  if (missing.length === 0 && api.host !== '' && convertHosts(api).hosts === undefined) {
    const domain = isOas(field)
      ? field.at('x-tyk-api-gateway', 'server', 'customDomain', 'name')
      : field.at('domain')
    context.remarks.changed(domain, 'the API is served on every host: write `hosts`')
  }
  const unreadable = api.versions
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ path, effect }) => !path.isReadable || (effect.type !== 'block' && !hasSample(path)))
  for (const { field: at, path } of unreadable) {
    context.remarks.lost(
      at,
      `${path.source} ${path.isReadable ? 'cannot be converted to a route' : 'is not a valid RE2 expression'}. The API responds with 503`,
    )
  }
  const refusals = [
    ...api.refusals,
    ...missing.map(([name]) => `the variable ${name}`),
    ...unreadable.map(({ path }) => `the path ${path.source}`),
  ]
  // A listen path with an unset variable may be any path with the same prefix.
  const [listenPath = '/'] = api.listenPath.replace(/^\/?/, '/').split('${')
  return { ...api, listenPath, refusals }
}

/** Reports definitions that are left out. */
function isServed(field: Field, isOnlyVersion: boolean, { loops, remarks }: Context): boolean {
  const state = readState(field)
  if (state.at('active').value === false) {
    remarks.changed(
      state.at('active'),
      'the API is left out. Tyk serves it, because it ignores this in files',
    )
    return false
  }
  if (state.at('internal').isOn) {
    if (!isOnlyVersion && !loops.all.some(({ definition }) => definition === field))
      remarks.note(
        `${state.at('internal').place}: no imported API leads to this internal API, so it is left out`,
      )
    return false
  }
  const protocol = field.at('protocol').text
  if (protocol !== 'tcp' && protocol !== 'tls') return true
  remarks.lost(field.at('protocol'), 'a TCP service is left out: see the kind Stream')
  return false
}

function buildDrafts(api: TykApi): readonly Draft[] {
  const { choice, versions } = api
  // Without a name for the version, no request can choose one.
  const isChosen = choice !== null && (choice.key !== '' || choice.location === 'path')
  const served =
    choice === null || isChosen
      ? versions
      : versions.filter(({ name }) => name === choice.defaultVersion)
  return served.map((version) => ({ api, version, choice }))
}

/** Returns the versions that are definitions of their own. They share the listen path of the first one. */
function otherDrafts(
  { field: base, api: { groups: ofBase } }: ParsedApi,
  versions: VersionIds,
  files: TykFiles,
  context: Context,
): readonly Draft[] {
  const { choice } = versions
  return versions.versions.flatMap(([name, id]): readonly Draft[] => {
    const field = files.definitions.find(
      (each) => each.at('x-tyk-api-gateway', 'info', 'id').text === id,
    )
    const place = base.at('x-tyk-api-gateway', 'info', 'versioning', 'versions')
    if (field === undefined) {
      context.remarks.lost(place, `version ${name} is left out: no file has the definition ${id}`)
      return []
    }
    // Losses are reported where the definition is imported on its own.
    const api = oasApi(field, { ...context, remarks: new Remarks() }, base)
    const [version] = api.versions
    if (version === undefined || api.refusals.length > 0) return []
    // A Tyk gateway serves a version only if it has loaded both definitions.
    const groups = api.groups.filter((group) => ofBase.includes(group))
    if (groups.length > 0)
      return [{ api: { ...api, groups }, version: { ...version, name }, choice }]
    context.remarks.lost(place, `version ${name} is left out: it has none of the tags of this API`)
    return []
  })
}

type SharedInputs = Pick<Unit, 'inner'> & { readonly files: TykFiles; readonly context: Context }

function buildApi(draft: Draft, name: string, { files, context, inner }: SharedInputs): MadeApi {
  const { version } = draft
  const api = withIssuers(draft.api, context.issuers)
  const { reading, isStrict } = context.settings
  const ruled = ruledPaths(api, files).map(
    (path) => new EndpointPath(path, reading, api.listenPath),
  )
  const hasLists = version.endpoints.some(({ effect }) => ['allow', 'block'].includes(effect.type))
  const refuses = hasLists || api.login.type !== 'none'
  for (const { path, field, effect } of version.endpoints) {
    const isExact = path.isAnchored && path.isEnded
    if (effect.type !== 'open' || isExact || !refuses) continue
    const text = `only ${path.source} itself is open, not every path that contains it`
    context.remarks.changed(field, text)
  }
  if (version.endpoints.some(({ effect }) => effect.type === 'allow')) context.remarks.note(ALLOWED)
  if (
    version.endpoints.length > 1 &&
    version.endpoints.some(({ effect, path }) => effect.type === 'plugins' && !path.isAnchored)
  ) {
    context.remarks.note(SETTINGS)
  }
  reportUnrooted(version.endpoints, ruled, context)
  const unit = {
    ...draft,
    api,
    name,
    ruled,
    inner,
    isStrict,
    nowMs: context.nowMs,
    errors: undefined,
  }
  const made = makeApi(unit)
  for (const { field, path } of new Set(made.routes.flatMap(({ lost }) => lost ?? []))) {
    context.remarks.lost(
      field,
      `paths that contain two endpoints, such as ${path.source} and another one, respond with 503: there are too many to combine. Begin the paths of endpoints with ^`,
    )
  }
  if (api.refusals.length === 0) reportUnusedRewrites(version.endpoints, made, context)
  if (!context.input.options.keepErrors) return made
  return makeApi({ ...unit, errors: buildErrors(made, version.endsAt, context.nowMs) })
}

/** Sample paths decide which routes get a rewrite, and they can miss the paths that both its endpoint and its expression match. */
function reportUnusedRewrites(
  endpoints: readonly Endpoint[],
  { routes }: MadeApi,
  { remarks }: Context,
): void {
  const used = new Set(routes.map(({ route }) => route.rewrite?.regex))
  for (const { effect, field, path } of endpoints) {
    if (effect.type !== 'rewrite' || effect.rewrites.some(({ rewrite }) => used.has(rewrite.regex)))
      continue
    // Tyk does not rewrite a request that it blocks or mocks either.
    if (
      endpoints.some(
        (other) => other.path.source === path.source && /block|reply/.test(other.effect.type),
      )
    )
      continue
    remarks.lost(
      field,
      'the rewrite is left out: no path was found to which it applies. If there is one, add a route with `rewrite`',
    )
  }
}

/** A check whose path may begin within a segment cannot always be combined with the expressions of other paths. */
function reportUnrooted(
  endpoints: readonly Endpoint[],
  ruled: readonly EndpointPath[],
  { remarks }: Context,
): void {
  const all = [...endpoints.map(({ path }) => path), ...ruled]
  const expressions = all.filter(({ segments }) => segments.some(({ text }) => text === null))
  for (const { field, path } of endpoints.filter(isGuard)) {
    if (/^\^?\//.test(path.source) || expressions.every((other) => other.source === path.source))
      continue
    remarks.changed(
      field,
      `this may not apply where another path with an expression matches too: begin ${path.source} with a slash`,
    )
  }
}

const SETTINGS =
  'If a path contains the text of two endpoints, Tyk applies the limits of both, and the first of two checks or transforms of the same kind. Here, those of the other endpoint may apply'

const ALLOWED =
  'Allowed paths are the endpoint and the paths below it. Tyk also allows other paths that contain the text'

function buildErrors({ definition }: MadeApi, endsAt: string | null, nowMs: number): ApiErrors {
  if (endsAt !== null && Date.parse(endsAt) <= nowMs) return refusedWith(EXPIRED_VERSION)
  const { plugins, routes } = definition.spec as ApiSpec
  return errorsFor(
    [plugins, ...routes.map((route) => route.plugins)].filter((each) => each !== undefined),
  )
}

/** Returns the paths that policies and keys name for an API. */
function ruledPaths({ id }: TykApi, { policies, sessions }: TykFiles): readonly string[] {
  const holders = [
    ...(policies ?? []).map(([, field]) => field),
    ...sessions.map(({ field }) => field),
  ]
  const paths = holders.flatMap((holder) =>
    holder
      .at('access_rights')
      .members.flatMap(([key, right]) =>
        resolveApiId(key, right) === id
          ? right.at('allowed_urls').items.map((each) => each.at('url').text)
          : [],
      ),
  )
  return [...new Set(paths)]
}
