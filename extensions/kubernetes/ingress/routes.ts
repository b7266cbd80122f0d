import { BoundedMap } from '#shared/base/bounded-map.ts'
import { listDocumentPaths } from '#shared/definitions/embedded/documents.ts'
import { withPart } from '#shared/definitions/embedded/foreign-documents.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { compileApi } from '#shared/routing/compile/compile-api.ts'
import { runToEnd } from '#shared/base/steps.ts'
import type { Objects, Service, ServicePort } from '../objects.ts'
import { Fault, uniqueName, Output } from '../translate/output.ts'
import { addUpstream } from '../translate/upstreams.ts'
import type { IngressPath } from './paths.ts'
import { buildPlugins } from './plugins.ts'
import { addBackendTls } from './references.ts'
import type { Surroundings } from './surroundings.ts'

const CHECKED_MAX = 100_000

/** The members of a route that responds with an error. */
export function errorAction(status: number, code: string, message: string): object {
  // Single braces only: a body is a template.
  const body = JSON.stringify({ error: { code, message } }).replace('}}', '} }')
  return { plugins: { reply: { status, body } } }
}

const CLOSED = errorAction(
  503,
  'UPSTREAM_UNHEALTHY',
  'the path is unavailable: see the events of its Ingress',
)

/** Returns the members of a path's route other than its match. With a fault, that route responds with 503. Null: no such route is valid. */
export function buildAction(
  path: IngressPath,
  canary: IngressPath | undefined,
  around: Surroundings,
): object | null {
  const { output, warn } = around
  const attempt = (withCanary?: IngressPath): object | Fault => {
    // A path that turns out to be invalid must leave no definitions behind.
    const own = new Output()
    const action = openAction(path, withCanary, { ...around, output: own })
    if (action instanceof Fault) return action
    const fault = [buildApi(path, action), ...own.definitions.values()]
      .map(describeFault)
      .find(Boolean)
    if (fault) return new Fault('InvalidSetting', `the path ${path.path} is invalid: ${fault}`)
    for (const [key, definition] of own.definitions) output.definitions.set(key, definition)
    return action
  }
  const split = canary && attempt(canary)
  if (split !== undefined && !(split instanceof Fault)) return split
  const action = attempt()
  if (!(action instanceof Fault)) {
    if (canary && split)
      warn(canary.source, split.reason, `${split.message}. The canary is ignored`)
    return action
  }
  const isClosable = describeFault(buildApi(path, CLOSED)) === ''
  const effect = isClosable ? 'Requests get 503' : 'The path is ignored'
  warn(path.source, action.reason, `${action.message}. ${effect}`)
  return isClosable ? CLOSED : null
}

function openAction(
  path: IngressPath,
  canary: IngressPath | undefined,
  around: Surroundings,
): object | Fault {
  const { settings, rewrite, reply, role } = path
  const closing = [path, ...(canary ? [canary] : [])]
    .flatMap((each) => [each.problem, ...each.settings.problems, ...(each.ofHost?.problems ?? [])])
    .filter((problem) => problem?.closes)
  if (closing[0])
    return new Fault(
      closing[0].reason,
      [...new Set(closing.map((each) => each?.message))].join('; '),
    )
  if (role === 'reply') return { rewrite, plugins: { reply } }
  const plugins = buildPlugins(path, around)
  if (plugins instanceof Fault) return plugins
  const common = {
    rewrite,
    bodyBytesMax: settings.bodyBytesMax,
    plugins: Object.keys(plugins).length > 0 ? plugins : undefined,
  }
  // Redirects often name a Service that does not exist.
  if (plugins['reply']) return common
  const upstream = buildUpstream(path, path, around)
  if (upstream instanceof Fault) return upstream
  if (canary?.settings.canary === undefined) return { ...common, upstream }
  const other = buildUpstream(canary, path, around)
  if (other instanceof Fault) return other
  const { rules, weight, total } = canary.settings.canary
  const branches = [
    ...rules.map(({ when, isCanary }) => ({ upstream: isCanary ? other : upstream, when })),
    { upstream: other, weight },
    { upstream, weight: total - weight },
  ]
  return { ...common, split: { branches, on: settings.cookie && { client: true } } }
}

/** A canary has its own Service and cookie, and the other settings of `main`. */
function buildUpstream(path: IngressPath, main: IngressPath, around: Surroundings): string | Fault {
  const {
    settings: { cookie },
    match,
  } = path
  const found = findBackend(path, around.objects)
  if (found instanceof Fault) return found
  const tls = addBackendTls(main, around)
  if (tls instanceof Fault) return tls
  const usualPath = match.match === 'prefix' ? match.path.replace(/;.*/, '') : '/'
  const sticky = cookie && { cookie: { ...cookie, path: cookie.path ?? usualPath } }
  return addUpstream(around.output, found.service, found.port, {
    tls,
    ...main.settings.upstream,
    sticky,
  })
}

/** Finds the Service and the port of a path. */
export function findBackend(
  { source, backend }: IngressPath,
  objects: Objects,
): { readonly service: Service; readonly port: ServicePort } | Fault {
  const missing = (message: string) => new Fault('BackendNotFound', message)
  if (backend.service === undefined) return missing('a backend must be a Service')
  const { name, port: wanted = {} } = backend.service
  const key = `${source.object.metadata.namespace}/${name}`
  const service = objects.Service.get(key)
  if (service === undefined) return missing(`the Service ${key} does not exist`)
  // Such a name can lead to the Services of other namespaces.
  if (service.spec.type === 'ExternalName')
    return missing(`the Service ${key} has the type ExternalName, which is not supported`)
  const port = service.spec.ports?.find(
    ({ protocol = 'TCP', ...each }) =>
      protocol === 'TCP' && (wanted.name ? each.name === wanted.name : each.port === wanted.number),
  )
  if (port === undefined)
    return missing(`the Service ${key} has no TCP port ${wanted.name ?? wanted.number}`)
  return { service, port }
}

type UncheckedDefinition = { readonly kind: string; readonly name: string; readonly spec: object }

function buildApi({ host, match }: IngressPath, action: object): UncheckedDefinition {
  const spec = { hosts: host === '' ? undefined : [host], routes: [{ ...match, ...action }] }
  return { kind: 'Api', name: 'ingress', spec }
}

/** By a digest of the definition. Validating all paths again after each change would take too long. */
const CHECKED = new BoundedMap<string, string>(CHECKED_MAX)

/** Why nodes would reject a definition. Empty if it is valid. */
function describeFault({ kind, name, spec }: UncheckedDefinition): string {
  const key = uniqueName(kind, spec)
  const known = CHECKED.get(key)
  if (known !== undefined) return known
  const parsed = parseDefinition(withoutDocuments(JSON.parse(JSON.stringify({ kind, name, spec }))))
  const definition = parsed.ok
    ? withRevision(parsed.value, { revision: 1, createdRevision: 1 })
    : null
  const compiled = definition?.kind === 'Api' ? runToEnd(compileApi(definition, undefined)) : null
  const fault = (parsed.ok ? (compiled?.issues ?? []) : parsed.issues)
    .map(({ path, message }) => `${path.replace(/^spec\.(?:routes\.0\.)?/, '')} ${message}`)
    .join('; ')
  CHECKED.set(key, fault)
  return fault
}

/** Replaces the plugins with documents, which were checked with their RoutePlugins. The route of `reply` may have no upstream. */
function withoutDocuments(definition: UncheckedDefinition): unknown {
  return listDocumentPaths(definition.spec).reduce<unknown>((rest, path) => {
    const plugin = path.slice(0, path.indexOf('plugins') + 2)
    return withPart(rest, plugin, plugin.at(-1) === 'reply' && { status: 200 })
  }, definition)
}
