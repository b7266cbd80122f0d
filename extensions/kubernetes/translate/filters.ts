import { formatDuration } from '#shared/text/duration.ts'
import type { Filter, HeaderModifier, NameMatch, Objects, PathModifier, Route } from '../objects.ts'
import { resolveBackend, type Backend } from './backends.ts'
import { Fault, type Output, type Source } from './output.ts'
import { resolvePlugins, type Plugins } from './plugins.ts'

/** The translation of one route for one Gateway. */
export type RouteContext = {
  readonly objects: Objects
  readonly output: Output
  readonly route: Source<Route>
  /** Notes a reference that cannot be resolved, and returns the fault. */
  readonly unresolved: (fault: Fault) => Fault
  /** Notes a rule that cannot be served as it is written. */
  readonly invalid: (fault: Fault) => void
  /** Returns the name of the Upstream, or why its requests must fail. */
  readonly resolveUpstream: (backend: Backend, options: object) => string | Fault
}

/** What the filters of a rule, or of one of its backends, amount to. */
export type Filters = {
  readonly plugins: Plugins
  /** Whether a RoutePlugins, a redirect or a rewrite of the path is among them. */
  readonly mayProtect: boolean
  readonly mirrors: readonly object[]
  readonly path: PathModifier | undefined
  readonly hostname: string | undefined
  readonly redirect: Filter['requestRedirect']
}

/** Reads filters. A fault means that their requests must fail: a filter may never be skipped. A missing mirror is only noted. */
export function readFilters(
  context: RouteContext,
  filters: readonly Filter[] = [],
): Filters | Fault {
  // The values become templates, which could read Secrets.
  if (filters.length > 0 && JSON.stringify(filters).includes('{{'))
    return new Fault(
      'UnsupportedValue',
      'a filter contains "{{": use the plugin `headers` in a RoutePlugins for variables',
    )
  const one = <Field extends keyof Filter>(field: Field): Filter[Field] | undefined =>
    filters.find((each) => each[field] !== undefined)?.[field]
  const [request, response, cors] = [
    one('requestHeaderModifier'),
    one('responseHeaderModifier'),
    one('cors'),
  ]
  const unknown = filters.find(
    (each) => Object.keys(each).length === 1 || each.type === 'ExternalAuth',
  )
  if (unknown !== undefined)
    return new Fault('UnsupportedValue', `the filter ${unknown.type} is not supported`)
  let plugins: Plugins = {
    ...((request ?? response) && {
      headers: {
        request: request && translateEdits(request),
        response: response && translateEdits(response),
      },
    }),
    ...(cors && { cors: translateCors(cors) }),
  }
  const extensions = filters.flatMap(({ extensionRef }) => extensionRef ?? [])
  for (const { group, kind, name } of extensions) {
    const isOurs = group === 'raftway.dev' && kind === 'RoutePlugins'
    const added = isOurs
      ? resolvePlugins(
          context.objects,
          context.output,
          context.route.object.metadata.namespace ?? '',
          name,
        )
      : new Fault(
          'InvalidKind',
          `an ExtensionRef must refer to a RoutePlugins of the group raftway.dev, not to a ${kind}`,
        )
    if (added instanceof Fault) return context.unresolved(added)
    const twice = Object.keys(added).find((plugin) => Object.hasOwn(plugins, plugin))
    if (twice !== undefined)
      return new Fault(
        'IncompatibleFilters',
        `the RoutePlugins ${name} and another filter both set the plugin ${twice}: keep one`,
      )
    plugins = { ...plugins, ...added }
  }
  const [rewrite, redirect] = [one('urlRewrite'), one('requestRedirect')]
  const mirrors = filters.flatMap(({ requestMirror }) =>
    requestMirror ? translateMirror(context, requestMirror) : [],
  )
  return {
    plugins,
    mayProtect: extensions.length > 0 || (redirect ?? rewrite?.path) !== undefined,
    mirrors,
    path: (rewrite ?? redirect)?.path,
    hostname: rewrite?.hostname,
    redirect,
  }
}

/** `rewrite` of a route. `rest`: the part of the route's path that follows the prefix which the filter replaces. */
export function translateRewrite({ path }: Filters, rest: string): object | undefined {
  if (path?.replaceFullPath !== undefined) return { to: path.replaceFullPath || '/' }
  if (path?.replacePrefixMatch === undefined) return undefined
  return { prefix: path.replacePrefixMatch.replace(/\/$/, '') + rest || '/' }
}

/** Options of the plugin `reply` for a redirect. Without a scheme, the port is that of the listener. */
export function translateRedirect(
  redirect: NonNullable<Filters['redirect']>,
  listener: { readonly protocol: string; readonly port: number },
): object {
  const {
    scheme = listener.protocol.toLowerCase(),
    hostname = '{{request.host}}',
    statusCode = 302,
  } = redirect
  const usual = scheme === 'https' ? 443 : 80
  const port = redirect.port ?? (redirect.scheme === undefined ? listener.port : usual)
  return {
    status: statusCode,
    redirect: `${scheme}://${hostname}${port === usual ? '' : `:${port}`}{{request.uri}}`,
  }
}

/** The first entry counts if several have the same name. */
export function byName<T>(
  entries: readonly NameMatch[] | undefined,
  valueOf: (entry: NameMatch) => T,
  nameOf = (name: string) => name.toLowerCase(),
): Record<string, T> | undefined {
  const firsts =
    entries?.filter(
      (entry, at) => entries.findIndex(({ name }) => nameOf(name) === nameOf(entry.name)) === at,
    ) ?? []
  return firsts.length === 0
    ? undefined
    : Object.fromEntries(firsts.map((entry) => [nameOf(entry.name), valueOf(entry)]))
}

function translateEdits({ set, add, remove }: HeaderModifier): object {
  const values = (entries: HeaderModifier['set']) => byName(entries, ({ value }) => value, String)
  return { set: values(set), add: values(add), remove }
}

function translateCors({
  allowOrigins = [],
  allowMethods = [],
  allowHeaders = [],
  exposeHeaders = [],
  allowCredentials,
  maxAge = 5,
}: NonNullable<Filter['cors']>): object {
  const isAny = allowOrigins.includes('*')
  const exposesAll = exposeHeaders.includes('*')
  return {
    // With credentials, browsers need the origin itself. No origin matches the last one.
    origins: isAny
      ? [allowCredentials === true ? { regex: '.+' } : '*']
      : allowOrigins.length > 0
        ? allowOrigins
        : ['https://none.invalid'],
    methods: allowMethods.length > 0 ? allowMethods : ['GET', 'HEAD', 'POST'],
    headers: allowHeaders.includes('*')
      ? undefined
      : allowHeaders.length > 0
        ? allowHeaders
        : ['Accept'],
    exposed: exposesAll || exposeHeaders.length === 0 ? undefined : exposeHeaders,
    exposedOnly: !exposesAll,
    credentials: allowCredentials,
    maxAge: formatDuration(Math.min(maxAge, 86_400) * 1_000),
  }
}

function translateMirror(
  context: RouteContext,
  { backendRef, percent, fraction }: NonNullable<Filter['requestMirror']>,
): readonly object[] {
  const backend = resolveBackend(context.objects, context.route, backendRef)
  const upstream =
    backend instanceof Fault ? context.unresolved(backend) : context.resolveUpstream(backend, {})
  const share =
    fraction === undefined ? percent : (100 * fraction.numerator) / (fraction.denominator ?? 100)
  return upstream instanceof Fault || share === 0 ? [] : [{ upstream, percent: share }]
}
