import type { ApiErrors } from '../../../shared/definitions/api-errors.ts'
import type { ApiSpec } from '../../../shared/definitions/api.ts'
import { Names } from '../parts/names.ts'
import type { ImportedDefinition } from '../source.ts'
import { closedApi, hostsOf, makeApi, unknownVersions, type MadeApi, type Unit } from './api.ts'
import { classicApi } from './classic/classic.ts'
import type { Context } from './context.ts'
import { EndpointPath } from './routes/endpoint-path.ts'
import { errorsFor, EXPIRED_VERSION, refusedWith, UNKNOWN_VERSION } from './errors.ts'
import type { Field } from './field.ts'
import { missingVariables, type TykFiles } from './files.ts'
import type { Login, Plugins, TykApi } from './model.ts'
import { oasApi, oasVersions } from './oas/oas.ts'
import { idOf } from './callers/policies.ts'
import { Report } from './report.ts'

/** The Apis of an import. */
export type ReadApis = {
  /** As Tyk has them. */
  readonly read: readonly TykApi[]
  /** Those that serve requests. */
  readonly made: readonly MadeApi[]
  readonly definitions: readonly ImportedDefinition[]
}

/** A version of an API, before its name is known. */
type Draft = Pick<Unit, 'api' | 'version' | 'choice'>

/** Turns the definitions of Tyk into Apis. */
export function apisOf(files: TykFiles, context: Context): ReadApis {
  const names = new Names()
  const read: TykApi[] = []
  const made: MadeApi[] = []
  const definitions: ImportedDefinition[] = []
  const versionIds = new Set(
    files.definitions.flatMap((field) => oasVersions(field)?.versions.map(([, id]) => id) ?? []),
  )
  for (const field of files.definitions) {
    const api = readApi(field, context)
    read.push(api)
    const versions = isOas(field) ? oasVersions(field) : null
    const isOnlyVersion = versions === null && versionIds.has(api.id)
    if (!isServed(field, isOnlyVersion, context)) continue
    const { isStrict } = context.settings
    if (api.refusals.length > 0) {
      definitions.push(closedApi(api, names.take(api.name, 'api'), isStrict))
      continue
    }
    const choice = versions?.choice ?? api.choice
    const drafts =
      versions === null ? draftsOf(api) : otherDrafts(field, { files, context, versions })
    const name = choice === null ? '' : names.take(api.name, 'api')
    for (const draft of drafts) {
      const wanted = choice === null ? api.name : `${name}-${draft.version.name}`
      const one = apiOf(draft, names.take(wanted, 'api'), { files, context })
      made.push(one)
      definitions.push(one.definition)
    }
    if (choice === null || choice.fallsBack) continue
    const errors = context.input.options.keepErrors ? refusedWith(UNKNOWN_VERSION) : undefined
    definitions.push(unknownVersions(api, choice, { name, isStrict, errors }))
  }
  return { read, made, definitions }
}

function isOas(field: Field): boolean {
  return !field.at('x-tyk-api-gateway').isEmpty
}

function readApi(field: Field, context: Context): TykApi {
  const read = isOas(field) ? oasApi(field, context) : classicApi(field, context)
  const api = context.settings.hasDomains ? read : { ...read, host: '' }
  const missing = missingVariables(isOas(field) ? field.at('x-tyk-api-gateway') : field)
  for (const [name, at] of missing) {
    context.report.lost(
      at,
      `the environment variable ${name} is not set. The API responds with 503`,
    )
  }
  if (missing.length === 0 && api.host !== '' && hostsOf(api).hosts === undefined) {
    const domain = isOas(field)
      ? field.at('x-tyk-api-gateway', 'server', 'customDomain', 'name')
      : field.at('domain')
    context.report.changed(domain, 'the API is served on every host: write `hosts`')
  }
  const refusals = [...api.refusals, ...missing.map(([name]) => `the variable ${name}`)]
  return { ...api, login: withoutLockout(api.login, context), refusals }
}

/** Clients go on sending old keys after a move. Wrong keys that are short would lock their address out. */
function withoutLockout(login: Login, { hasShortKeys }: Context): Login {
  if (!hasShortKeys || login.type === 'none' || login.plugins['key-auth'] === undefined)
    return login
  return { ...login, plugins: { ...login.plugins, authentication: { attempts: false } } }
}

/** Reports definitions that are left out. */
function isServed(field: Field, isOnlyVersion: boolean, { report }: Context): boolean {
  const state = isOas(field) ? field.at('x-tyk-api-gateway', 'info', 'state') : field
  if (state.at('active').value === false) {
    report.changed(
      state.at('active'),
      'the API is left out. Tyk serves it, because it ignores this in files',
    )
    return false
  }
  if (state.at('internal').isOn) {
    if (!isOnlyVersion)
      report.lost(state.at('internal'), 'an internal API is left out: see `internal` of Apis')
    return false
  }
  const protocol = field.at('protocol').text
  if (protocol !== 'tcp' && protocol !== 'tls') return true
  report.lost(field.at('protocol'), 'a TCP service is left out: see the kind Stream')
  return false
}

function draftsOf(api: TykApi): readonly Draft[] {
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
  base: Field,
  {
    files,
    context,
    versions,
  }: {
    readonly files: TykFiles
    readonly context: Context
    readonly versions: NonNullable<ReturnType<typeof oasVersions>>
  },
): readonly Draft[] {
  const { choice } = versions
  return versions.versions.flatMap(([name, id]): readonly Draft[] => {
    const field = files.definitions.find(
      (each) => each.at('x-tyk-api-gateway', 'info', 'id').text === id,
    )
    if (field === undefined) {
      const place = base.at('x-tyk-api-gateway', 'info', 'versioning', 'versions')
      context.report.lost(place, `version ${name} is left out: no file has the definition ${id}`)
      return []
    }
    // What the definition loses is reported where it stands for itself.
    const api = oasApi(field, { ...context, report: new Report() }, base)
    const [version] = api.versions
    if (version === undefined || api.refusals.length > 0) return []
    return [{ api, version: { ...version, name }, choice }]
  })
}

type Shared = { readonly files: TykFiles; readonly context: Context }

function apiOf(draft: Draft, name: string, { files, context }: Shared): MadeApi {
  const { api, version } = draft
  const { reading, isStrict } = context.settings
  const ruled = ruledPaths(api, files).map(
    (path) => new EndpointPath(path, reading, api.listenPath),
  )
  for (const { path, field, effect } of version.endpoints) {
    const isExact = path.isAnchored && path.isEnded
    if (effect.type !== 'open' || isExact || api.login.type === 'none') continue
    const text = `only ${path.source} itself is open, not every path that contains it`
    context.report.changed(field, text)
  }
  if (version.endpoints.some(({ effect }) => effect.type === 'allow')) context.report.note(ALLOWED)
  const unit = { ...draft, name, ruled, isStrict, nowMs: context.nowMs, errors: undefined }
  const made = makeApi(unit)
  if (!context.input.options.keepErrors) return made
  return makeApi({ ...unit, errors: errorsOf(made, version.endsAt, context.nowMs) })
}

const ALLOWED =
  'Allowed paths are the endpoint and what lies below it. Tyk also allows other paths that contain the text'

function errorsOf({ definition }: MadeApi, endsAt: string | null, nowMs: number): ApiErrors {
  if (endsAt !== null && Date.parse(endsAt) <= nowMs) return refusedWith(EXPIRED_VERSION)
  const { plugins, routes } = definition.spec as ApiSpec
  return errorsFor(
    [plugins, ...routes.map((route) => route.plugins)].flatMap((each): Plugins[] =>
      each === undefined ? [] : [each],
    ),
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
        idOf(key, right) === id
          ? right.at('allowed_urls').items.map((each) => each.at('url').text)
          : [],
      ),
  )
  return [...new Set(paths)]
}
