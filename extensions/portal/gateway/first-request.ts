// Builds the curl commands with which a developer tries a key.
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import { effectivePlugins, findApi, matchRoute } from '#shared/routing/table.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import type { PublicationSpec } from '../publication.ts'
import { quote, quoteWithVariable, renderCommand } from './code-block.ts'
import { html, type Content } from './html.ts'
import type { Visit } from './page.ts'
import { listPublications, mergeRules } from './publications.ts'
import { findDocumentedPath, resolveAccess } from './published.ts'
import { listSampleRequests, type SampleRequest } from './sample-requests.ts'

/** APIs for which a page shows a command. */
const COMMANDS_MAX = 3

type KeyPlace = { readonly in: 'header' | 'query' | 'cookie' | 'basic'; readonly name: string }
type Call = { readonly sample: SampleRequest; readonly url: URL; readonly key: KeyPlace }
type Samples = { readonly basePath: string; readonly requests: readonly SampleRequest[] }

/** Parsing a large document takes tens of milliseconds. */
const SAMPLES = new WeakMap<PublicationSpec, Samples>()

/** Shows a command for each of the first APIs that these Plans allow. Without `secret`, it reads the key from `API_KEY`. */
export function renderFirstRequests(
  visit: Visit,
  plans: readonly string[],
  {
    secret,
    countMax = COMMANDS_MAX,
  }: { readonly secret?: string; readonly countMax?: number } = {},
): readonly Content[] {
  return listPublications(visit)
    .values()
    .flatMap(({ name, spec }) => {
      const call = findCall(visit, spec, mergeRules(visit, plans, spec.api))
      if (call === null) return []
      const { summary, guessed } = call.sample
      const caption = html`<a href="${visit.base}apis/${name}">${spec.title}</a
        >${summary && ` · ${summary}`}`
      return [
        html`${renderCommand(caption, formatCommand(call, secret))}
        ${guessed.length > 0 && html`<p class="muted">Replace the sample value of ${guessed.join(', ')} with your own.</p>`}`,
      ]
    })
    .take(countMax)
    .toArray()
}

/** The best request that the gateway routes to the API, that needs a key, and that the rules allow. */
function findCall(visit: Visit, spec: PublicationSpec, rules: readonly AccessRule[]): Call | null {
  if (rules.length === 0) return null
  const { table } = visit.services.current
  const own = findOwnOrigin(visit)
  const access = resolveAccess(
    { ...visit, options: { ...visit.options, url: visit.options.url ?? own } },
    spec,
  )
  if (access.origin === null) return null
  const { basePath, requests } = loadSamples(spec)
  const base = access.toPublicPath(basePath)
  // Without a document, only the routes tell which paths exist.
  const paths = (findApi(table, spec.api)?.routes ?? [])
    .filter(({ traits }) => traits.match === 'prefix' || traits.match === 'exact')
    .map(({ path }) => path)
  const bare = (spec.url === undefined ? paths : [`${base}/`, base]).map((path): SampleRequest => ({
    method: 'GET',
    path,
    query: [],
    headers: [],
    guessed: [],
  }))
  const candidates =
    spec.openapi === undefined
      ? bare
      : requests.map((each) => ({ ...each, path: base + each.path }))
  for (const sample of candidates) {
    const url = URL.parse((access.origin || own) + sample.path)
    if (url === null) continue
    for (const [name, value] of sample.query) url.searchParams.append(name, value)
    const route = findRoute(visit, sample, url)
    const isOwn = route?.api === spec.api
    // Another gateway or a proxy may serve `url`.
    if (!isOwn && spec.url === undefined) continue
    const key = isOwn && spec.keyHeader === undefined ? findKeyPlace(visit, route) : access.key
    const isAllowed = rules.some(
      ({ methods, routes }) =>
        (methods?.includes(sample.method) ?? true) &&
        (routes?.some((path) => (isOwn ? path === route.path : url.pathname.startsWith(path))) ??
          true),
    )
    if (key !== null && isAllowed) return { sample, url, key }
  }
  return null
}

function loadSamples(spec: PublicationSpec): Samples {
  const known = SAMPLES.get(spec)
  if (known !== undefined) return known
  const root = JSON.parse(spec.openapi ?? '{}') as Record<string, unknown> // The Publication was validated.
  const samples = { basePath: findDocumentedPath(root), requests: listSampleRequests(root) }
  SAMPLES.set(spec, samples)
  return samples
}

/** A proxy that is not trusted may end TLS, so `url` of the portal is more reliable than the request. */
function findOwnOrigin({ context: { exchange }, options }: Visit): string {
  const url = URL.parse(options.url ?? '')
  if (url?.hostname === exchange.host) return url.origin
  const requested = URL.parse(`${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`)
  return (requested ?? url)?.origin ?? 'http://localhost'
}

function findRoute({ services }: Visit, { method, headers }: SampleRequest, url: URL) {
  return matchRoute(services.current.table, {
    method,
    host: url.hostname,
    path: url.pathname,
    query: url.search.slice(1),
    header: (wanted) => headers.find(([name]) => name.toLowerCase() === wanted)?.[1],
  })
}

function findKeyPlace({ services }: Visit, route: CompiledRoute): KeyPlace | null {
  const options = effectivePlugins(services.current.table.defaults, route)?.['key-auth']
  if (!options) return null
  const { header = 'X-Api-Key', query, cookie, basic } = options
  const [name] = [header].flat()
  if (typeof name === 'string') return { in: 'header', name }
  // URLs end up in logs, so the query comes last.
  if (basic === true) return { in: 'basic', name: '' }
  if (cookie !== undefined) return { in: 'cookie', name: cookie }
  return typeof query === 'string' ? { in: 'query', name: query } : null
}

function formatCommand({ sample, url, key }: Call, secret: string | undefined): string {
  const withKey = (before: string, after = ''): string =>
    secret === undefined
      ? quoteWithVariable(before, `$API_KEY${after}`)
      : quote(before + secret + after)
  const isKey = (name: string): boolean => name.toLowerCase() === key.name.toLowerCase()
  // The document may list the key as a parameter.
  if (key.in === 'query') url.searchParams.delete(key.name)
  const address =
    key.in === 'query'
      ? withKey(`${url.href}${url.search === '' ? '?' : '&'}${encodeURIComponent(key.name)}=`)
      : quote(url.href)
  const lines = [
    `curl ${address}`,
    key.in === 'header' &&
      `-H ${withKey(`${key.name}: ${isKey('Authorization') ? 'Bearer ' : ''}`)}`,
    key.in === 'cookie' && `-b ${withKey(`${key.name}=`)}`,
    key.in === 'basic' && `-u ${withKey('', ':')}`,
    // With `@` at its start, curl would read the argument from a file.
    ...sample.headers
      .filter(([name]) => /^\w[\w-]*$/.test(name) && !isKey(name))
      .map(([name, value]) => `-H ${quote(`${name}: ${value}`)}`),
    sample.body !== undefined && `-H 'Content-Type: application/json'`,
    sample.body !== undefined && `-d ${quote(sample.body)}`,
  ]
  return lines.filter(Boolean).join(' \\\n  ')
}
