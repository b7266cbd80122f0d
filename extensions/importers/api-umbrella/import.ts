import { targetUrl } from '../parts/network.ts'
import { Remarks } from '../parts/remarks.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { liftDefaults } from '../parts/lift-defaults.ts'
import { Names } from '../parts/names.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import {
  PLACE,
  type ImportedComment,
  type ImportedDefinition,
  type ImportInput,
  type ImportOutput,
} from '../source.ts'
import { readRows } from '#cli/consumers/import/rows.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { buildApi } from './backend.ts'
import { readBackend } from './read-backend.ts'
import type { Prefix } from './routes.ts'
import {
  readOriginal,
  type Backend,
  type Original,
  type Located,
  type Website,
} from './documents.ts'
import { convertErrors } from './errors.ts'
import { withHostRewrites } from './host-redirects.ts'
import { normalizeHost, assignHosts, servedHosts, coversHost, type Entry } from './hosts.ts'
import { convertKeyLocations, convertTimeouts } from './options.ts'
import type { PluginParts } from './plugins.ts'
import { DEFAULT_SETTINGS, inherit } from './settings.ts'
import { umbrellaUser } from './user-rows.ts'
import { Extras } from '../parts/extras.ts'

/** Imports the export of API Umbrella's admin API, or its configuration file. */
export function importApiUmbrella(input: ImportInput): ImportOutput {
  const original = readOriginal(input)
  const remarks = new Remarks()
  const names = new Names()
  const secrets = new Extras()
  const parts: PluginParts = {
    keyLocations: convertKeyLocations(original, remarks),
    secretFor: (value) =>
      secrets.add('Secret', `${value.split(':', 1)[0]}-basic-auth`, {
        value: Buffer.from(value).toString('base64'),
      }),
  }
  const context: Context = { original, input, names, parts, remarks, ...placeEntries(original) }
  const certificates = convertCertificates(original, input, remarks)
  const apis = shareUpstreams(
    withHostRewrites([...backendApis(context), ...websiteApis(context)], context).map((api) =>
      withHostOptions(api, original),
    ),
  )
  const users = convertConsumers(original.users, remarks)
  const comments = [{ path: ['spec', 'value'], text: 'USER:PASSWORD in base64.' }]
  const credentials = secrets.definitions.map((secret) => ({ ...secret, comments }))
  const definitions = [...certificates, ...credentials, ...apis, ...users]
  return {
    definitions: input.options.defaults ? liftDefaults(definitions) : definitions,
    losses: remarks.losses,
    notes: [...remarks.notes, ...collectNotes(original)],
  }
}

type Context = {
  readonly entries: readonly BackendEntry[]
  readonly sites: readonly Site[]
  readonly original: Original
  readonly input: ImportInput
  readonly names: Names
  readonly parts: PluginParts
  readonly remarks: Remarks
}

/** A backend prefix and its location. `at` is its index in `url_matches`. */
type BackendEntry = Entry & {
  readonly backend: Located<Backend>
  readonly target: string
  readonly at: number
}

/** A website on one host. */
type Site = Located<Website> & { readonly host: string }

function placeEntries({ backends, hosts, websites }: Original): Pick<Context, 'entries' | 'sites'> {
  const usual = hosts.find(({ value }) => value.default === true)?.value.hostname
  const all = [...backends, ...websites].map(({ value }) => normalizeHost(value.frontend_host))
  const hostsOf = (value: Backend | Website): ReturnType<typeof servedHosts> =>
    servedHosts(
      normalizeHost(value.frontend_host),
      usual === undefined ? null : normalizeHost(usual),
      all,
    )
  const entries = backends.flatMap((backend, index) => {
    const { value } = backend
    return hostsOf(value).flatMap(({ host, delay }) =>
      (value.url_matches ?? []).map((match, at) => ({
        host,
        prefix: match.frontend_prefix,
        target: match.backend_prefix ?? match.frontend_prefix,
        isExact: match.exact_match === true,
        order: (value.created_order ?? value.sort_order ?? index) + delay,
        backend,
        at,
      })),
    )
  })
  const sites = websites.flatMap((site) =>
    hostsOf(site.value).map(({ host }) => ({ ...site, host })),
  )
  return { entries, sites }
}

function backendApis(context: Context): readonly ImportedDefinition[] {
  const { entries, original, remarks, sites } = context
  const places = assignHosts(
    entries,
    sites.map(({ host }) => host),
  )
  return original.backends.flatMap((backend) => {
    const own = entries.filter((entry) => entry.backend === backend)
    const reached = own.filter((entry) => places.get(entry)?.length !== 0)
    if (own.length > 0 && reached.length === 0) {
      remarks.lost(backend.place, 'an older backend receives all of its requests')
      return []
    }
    for (const { at } of own) {
      if (reached.some((entry) => entry.at === at)) continue
      const text = 'an older backend has the same prefix, and receives its requests'
      remarks.note(`${backend.place}.url_matches.${at}: ${text}`)
    }
    // Prefixes on the same hosts form one API. That is nearly always the whole backend.
    const byHosts = Map.groupBy(reached, (entry) => [...(places.get(entry) ?? [])].sort().join())
    return [...byHosts.values()].flatMap((group) => {
      const [first] = group
      const hosts = first === undefined ? [] : (places.get(first) ?? [])
      return apisOnHosts(backend, group, hosts, context)
    })
  })
}

/** An API for any host has no host list, so named hosts need a separate API. */
function apisOnHosts(
  backend: Located<Backend>,
  entries: readonly BackendEntry[],
  hosts: readonly string[],
  context: Context,
): readonly ImportedDefinition[] {
  const { original, input, names, parts, remarks } = context
  const defaults = inherit(DEFAULT_SETTINGS, original.defaults)
  const read = readBackend(backend, defaults, remarks)
  const prefixes = entries.map((entry): Prefix => ({
    frontend: entry.prefix,
    backend: entry.target,
    isExact: entry.isExact,
    isShared: isShared(entry, context),
  }))
  const { routes, plugins } = buildApi(backend, read, prefixes, { parts, remarks })
  const { errors, lost } = convertErrors(read.settings, input.options.keepErrors)
  for (const member of lost) {
    const place = `${backend.place}.settings.${member}`
    remarks.lost(place, 'is not a supported template; clients get the default message')
  }
  const upstream = buildUpstream(backend, convertTimeouts(original), remarks)
  const named = hosts.filter((host) => host !== '*')
  const lists = [...(hosts.includes('*') ? [null] : []), ...(named.length === 0 ? [] : [named])]
  return lists.map((list): ImportedDefinition => {
    const spec: ApiSpec = { ...(list && { hosts: list }), routes, upstream, plugins, errors }
    const name = names.allocate(backend.value.name ?? '', 'api')
    return { kind: 'Api', name, spec, comments: commentsOn(routes), [PLACE]: backend.place }
  })
}

/** Comments for the routes that set `ambiguousPaths`. */
function commentsOn(routes: ApiSpec['routes']): readonly ImportedComment[] {
  const text =
    'Another backend or website serves the path without its trailing slash. "refuse" would block it.'
  return routes.flatMap(({ ambiguousPaths }, at) =>
    ambiguousPaths === undefined ? [] : [{ path: ['spec', 'routes', at, 'ambiguousPaths'], text }],
  )
}

/**
 * Whether another server serves `/a` where a backend serves `/a/`. If it is the backend's own server, ambiguous spellings must still
 * be rejected, because they would bypass its checks.
 */
function isShared({ backend, host, prefix }: BackendEntry, { entries, sites }: Context): boolean {
  const takers = [
    ...entries.map((entry) => ({ ...entry, servers: listServers(entry.backend.value) })),
    ...sites.map((site) => ({
      ...site,
      prefix: '/',
      servers: [`${site.value.server_host}:${site.value.server_port}`],
    })),
  ].filter(
    (other) =>
      prefix.endsWith('/') &&
      prefix.slice(0, -1).startsWith(other.prefix) &&
      (coversHost(other.host, host) || coversHost(host, other.host)),
  )
  const own = listServers(backend.value)
  return (
    takers.length > 0 &&
    !takers.some(({ servers }) => servers.some((server) => own.includes(server)))
  )
}

function listServers({ servers }: Backend): readonly string[] {
  return (servers ?? []).map(({ host, port }) => `${host}:${port}`)
}

/** Requests that match no API backend go to the website backend. */
function websiteApis({
  entries,
  names,
  original,
  remarks,
  sites,
}: Context): readonly ImportedDefinition[] {
  const wholeHosts = entries.flatMap(({ host, prefix, isExact }) =>
    prefix === '/' && !isExact ? [host] : [],
  )
  return sites.flatMap(({ host, place, value }, at) => {
    // The longest prefix wins. On a tie, the first one wins.
    const isHidden =
      wholeHosts.some((wide) => coversHost(wide, host)) ||
      sites.some(
        ({ host: other }, by) =>
          coversHost(other, host) && (other.length > host.length || (other === host && by < at)),
      )
    if (isHidden) {
      remarks.note(`${place}: a backend or another website receives all of its requests`)
      return []
    }
    const spec: ApiSpec = {
      ...(host === '*' ? {} : { hosts: [host] }),
      routes: [{ path: '/' }],
      upstream: {
        targets: [{ url: targetUrl(value.backend_protocol, value.server_host, value.server_port) }],
        timeouts: convertTimeouts(original),
      },
      plugins: {
        'require-https': { action: 'redirect' },
        headers: {
          response: {
            set: { 'X-Content-Type-Options': 'nosniff' },
            default: { 'X-Frame-Options': 'DENY' },
          },
        },
        cache: { perCaller: false },
      },
    }
    return [{ kind: 'Api', name: names.allocate(`website-${host}`, 'website'), spec }]
  })
}

function collectNotes({ backends, options, websites, users }: Original): readonly string[] {
  const proxies = options.flatMap(({ value }) => value.router?.trusted_proxies ?? [])
  const isTls = backends.filter(({ value }) => value.backend_protocol === 'https')
  return [
    'the admin API also returns unpublished edits; check whether any are pending',
    proxies.length === 0
      ? 'list the load balancer in --trusted-proxies of the gateways, or its requests are treated as http'
      : `start gateways with --trusted-proxies ${proxies.join(',')}`,
    'admins, analytics, the sign-up form and its emails do not carry over. Targets now also receive web analytics cookies',
    ...(isTls.length === 0
      ? []
      : [
          `certificates of targets are now verified: ${isTls.map(({ value }) => value.name ?? value.frontend_host).join(', ')}`,
        ]),
    ...(users.length === 0 && backends.length + websites.length > 0
      ? [
          'there are no users in the export: import them later, or adopt their keys (key-auth.adopt)',
        ]
      : []),
  ]
}

const BALANCES: Readonly<Record<string, UpstreamSpec['balance']>> = {
  least_conn: 'least-connections',
  ip_hash: 'ip-hash',
}

/** `timeouts` are those of the old gateway, which waits longer than this one does by default. */
function buildUpstream(
  { value, place }: Located<Backend>,
  timeouts: UpstreamSpec['timeouts'],
  remarks: Remarks,
): UpstreamSpec {
  const { backend_protocol: scheme, servers, balance_algorithm: balance } = value
  const targets = (servers ?? []).map(({ host, port }) => ({ url: targetUrl(scheme, host, port) }))
  const name = value.backend_host ?? ''
  const isPattern = /^[*.]/.test(name)
  if (isPattern) {
    remarks.lost(
      `${place}.backend_host`,
      'the target gets the Host of the client: parts of it cannot be inserted into another name',
    )
  }
  const strategy = BALANCES[balance ?? '']
  return {
    targets,
    ...(strategy === undefined || targets.length < 2 ? {} : { balance: strategy }),
    ...(name === '' || isPattern ? {} : { hostHeader: name }),
    timeouts,
  }
}

/** Turns users into Consumers, with the code of `raftway consumer import`. */
function convertConsumers(
  users: readonly Located<Readonly<Record<string, unknown>>>[],
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const text = users.map(({ value }) => JSON.stringify(value)).join('\n')
  const { rows, issues, leftOut } = readRows(text, umbrellaUser, 'plain')
  const placeOf = (line: number, path: string): string => {
    const user = users[line - 1]
    const within = user !== undefined && 'user' in user.value ? '.user' : ''
    return `${user?.place ?? 'users'}${within}${path === '' ? '' : `.${path}`}`
  }
  for (const { line, path, message } of issues) {
    remarks.lost(placeOf(line, path), `the user is left out: ${message}`)
  }
  for (const { line, path, message } of leftOut) {
    remarks.changed(placeOf(line, path), message)
  }
  const consumers = rows.map(({ name, spec }): ImportedDefinition => ({
    kind: 'Consumer',
    name,
    spec,
  }))
  const isUnlimited = rows.some(({ spec }) => spec.plans?.includes('unlimited'))
  return isUnlimited
    ? [{ kind: 'Plan', name: 'unlimited', spec: { replaceLimits: true } }, ...consumers]
    : consumers
}

// Converts the host-level and global settings of `api-umbrella.yml`.

/** Returns the Certificates of `hosts`. */
function convertCertificates(
  { hosts }: Original,
  input: Pick<ImportInput, 'read'>,
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const names = new Names()
  const known = new Set<string>()
  return hosts.flatMap(({ place, value }) => {
    const { ssl_cert: file, ssl_cert_key: keyFile } = value
    if (!file) return []
    const [certificate, key] = [input.read(file), input.read(keyFile ?? file)]
    if (certificate === undefined || key === undefined) {
      const text = `${file} and its key cannot be read. Write a Certificate with them`
      remarks.lost(`${place}.ssl_cert`, text)
      return []
    }
    if (known.has(certificate)) return []
    known.add(certificate)
    const spec = { certificate, key, ...(value.default === true && { default: true }) }
    return [{ kind: 'Certificate', name: names.allocate(value.hostname, 'default'), spec }]
  })
}

/** Adds the bans to an API, and `Strict-Transport-Security` if one of its hosts has it. */
function withHostOptions(api: ImportedDefinition, original: Original): ImportedDefinition {
  const spec = api.spec as ApiSpec
  const headers = spec.plugins?.headers || {}
  const hsts = convertHsts(spec.hosts, original)
  const set = hsts === null ? null : { 'Strict-Transport-Security': hsts, ...headers.response?.set }
  const plugins = {
    ...convertBans(original),
    ...spec.plugins,
    ...(set !== null && { headers: { ...headers, response: { ...headers.response, set } } }),
  }
  return { ...api, spec: { ...spec, plugins } }
}

function convertHsts(served: readonly string[] | undefined, { hosts }: Original): string | null {
  const own = hosts.find(({ value }) =>
    served === undefined
      ? value.default === true || value.hostname === '*'
      : served.some((host) => coversHost(normalizeHost(value.hostname), host)),
  )
  return own?.value.http_strict_transport_security || null
}

function convertBans({ options }: Original): PluginSet {
  const networks = options.flatMap(({ value }) => value.ban?.ips ?? [])
  // These are keys of an nginx `map`: `~` starts a regex, and `~*` a case-insensitive one.
  const deny = options
    .flatMap(({ value }) => value.ban?.user_agents ?? [])
    .map((key) => (key.startsWith('~') ? { regex: key.slice(1).replace(/^\*/, '(?i)') } : key))
  return {
    ...(networks.length > 0 && { 'ip-deny': { networks } }),
    ...(deny.length > 0 && { 'bot-deny': { deny } }),
  }
}
