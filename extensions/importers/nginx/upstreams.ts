import { basename, dirname } from 'node:path'
import { SOCKET_URL_FORM, parseSocketPath } from '#shared/addresses/socket-url.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { WithLocation } from '../source.ts'
import type { Directive } from './read/parse.ts'
import type { Remarks } from '../parts/remarks.ts'
import { closest, milliseconds, setting, type Scope } from './read/scope.ts'
import { UnsupportedError } from './conditions.ts'
import { hostNamedLike, requestHeaders, type ForTarget } from './headers.ts'
import type { Context } from './protection.ts'
import type { Evaluation } from './values.ts'

/** The prefix of a location, and the path in `proxy_pass` that replaces it. */
type ReplacedPrefix = { readonly from: string; readonly to: string }

/** A route's upstream, and the name that it gets if several routes share it. */
export type NamedUpstream = WithLocation & { readonly name: string; readonly spec: UpstreamSpec }

/** The address in `proxy_pass` or `grpc_pass`, without its path. */
export type Origin = Target & { readonly scheme: string; readonly place: string }

const TIMEOUT_MS_DEFAULT = 60_000

/** Builds the upstream for an address, with all settings of the scope that references it. */
export function upstreamFor(
  { scheme, host, place, prefix: replaced }: Origin,
  scope: Scope,
  run: Evaluation,
  { blocks, read, remarks }: Context,
): NamedUpstream & Pick<ForTarget, 'request'> {
  const isGrpc = scheme.startsWith('grpc')
  const isTls = scheme === 'https' || scheme === 'grpcs'
  const url = isTls ? 'https' : 'http'
  const block = blocks.get(host)
  const isSocket = host.startsWith('unix:')
  const { host: named, request } = requestHeaders(scope, run, remarks)
  const pool =
    block === undefined
      ? { targets: [{ url: isSocket ? socketUrl(host, url, place, remarks) : `${url}://${host}` }] }
      : convertPool(block, url, remarks)
  const own = isSocket ? 'localhost' : host.replace(isTls ? /:443$/ : /:80$/, '')
  const isTarget = block === undefined && (named === undefined || named === own)
  const hostHeader = isTarget ? 'target' : (named ?? hostNamedLike(own))
  const prefix = isGrpc ? 'grpc' : 'proxy'
  const time = (name: string): string => {
    const ms = milliseconds(setting(scope, `${prefix}_${name}_timeout`) ?? '') ?? TIMEOUT_MS_DEFAULT
    return formatDuration(Math.min(3_600_000, Math.max(1, ms)))
  }
  const redirects = convertRedirects(scope, replaced, remarks)
  reportIntercepted(scope, remarks)
  return {
    // A bare address is not a useful name.
    name: isSocket
      ? basename(host, '.sock')
      : /^[\d.]+:|^\[|^localhost:/.test(host)
        ? host
        : host.replace(/:\d+$/, ''),
    request,
    spec: {
      ...pool,
      ...(isGrpc && { protocol: 'http2' }),
      ...(hostHeader !== 'client' && { hostHeader }),
      ...(redirects !== null && { redirects }),
      ...convertCookieFlags(scope, { host, prefix: replaced }, remarks),
      timeouts: { connect: time('connect'), firstByte: time('read'), idle: time('read') },
      ...convertRetries(scope),
      ...(isTls && { tls: convertTls(scope, { read, remarks }, place) }),
    },
  }
}

/** nginx translates only absolute URLs, and none with `off` or with a variable in `proxy_pass`. */
function convertRedirects(
  scope: Scope,
  prefix: ReplacedPrefix | null,
  remarks: Remarks,
): 'absolute' | 'keep' | null {
  const own = ['proxy_redirect', 'proxy_cookie_path', 'proxy_cookie_domain']
    .flatMap((name) => closest(scope, name))
    .filter(({ args: [from, to] }) => to !== undefined && to.split(';')[0] !== from)
  for (const { name, place } of own.filter((each) => each.name === 'proxy_redirect')) {
    remarks.note(
      `${place}: ${name} is ignored. Raftway translates the target's own host and prefix automatically`,
    )
  }
  if (own.length > 0) return null
  if (setting(scope, 'proxy_redirect') === 'off') return 'keep'
  const pass = closest(scope, 'proxy_pass').at(-1)?.args[0] ?? ''
  if (pass.includes('$')) return 'keep'
  return prefix !== null ? 'absolute' : null
}

/** With `proxy_intercept_errors`, another location may take requests that the target refuses. */
function reportIntercepted(scope: Scope, remarks: Remarks): void {
  if (setting(scope, 'proxy_intercept_errors') !== 'on') return
  for (const { args, place } of closest(scope, 'error_page')) {
    const text = 'clients get the errors of the target unchanged'
    if (args.at(-1)?.startsWith('@') === true) remarks.lost(place, text)
    else remarks.changed(place, `${text}, including what this page was hiding`)
  }
}

/** Throws Unsupported if an address still has a placeholder of a template, such as `${APP_HOST}`. */
export function refuseUnset(address: string, place: string): void {
  const name = /\$\{?([A-Z][A-Z\d_]*)\b/.exec(address)?.[1]
  if (name !== undefined)
    throw new UnsupportedError(place, `needs $${name}. Set it, and add --env ${name}`)
}

/** Returns the URL of a target on a Unix socket. Throws Unsupported if there is none. */
function socketUrl(address: string, scheme: string, place: string, remarks: Remarks): string {
  const path = parseSocketPath(address.replaceAll(/\/+/g, '/'))
  if (path === null) throw new UnsupportedError(place, `has a socket that ${SOCKET_URL_FORM}`)
  if (scheme === 'https')
    throw new UnsupportedError(place, 'uses TLS on a Unix socket, which Raftway does not support')
  remarks.note(`${place}: start gateways with --allow-sockets ${dirname(path)}`)
  return `unix:${path}`
}

function convertTls(
  scope: Scope,
  { read, remarks }: Pick<Context, 'read' | 'remarks'>,
  place: string,
): UpstreamSpec['tls'] {
  const isVerified = setting(scope, 'proxy_ssl_verify') === 'on'
  const serverName = setting(scope, 'proxy_ssl_name')
  const [certFile, keyFile] = ['proxy_ssl_certificate', 'proxy_ssl_certificate_key'].map((name) =>
    setting(scope, name),
  )
  if (!isVerified) {
    remarks.note(
      `${place}: the certificate of the target is not verified, as in nginx; see \`tls: {verify: false}\``,
    )
  }
  if (certFile !== undefined && keyFile !== undefined) {
    remarks.note(
      `${place}: gateways read ${certFile} and its key only if --allow-files includes their folder`,
    )
  }
  return {
    ...(isVerified ? convertAuthorities(scope, read) : { verify: false }),
    ...(serverName !== undefined && !serverName.includes('$') && { serverName }),
    ...(certFile !== undefined &&
      keyFile !== undefined && { clientCertificate: { certFile, keyFile } }),
  }
}

/** Gateways trust the system's authorities unless the upstream specifies others. */
function convertAuthorities(scope: Scope, read: Context['read']): UpstreamSpec['tls'] {
  const [file] = closest(scope, 'proxy_ssl_trusted_certificate')
  const path = file?.args[0] ?? ''
  if (file === undefined || /\/(?:ca-certificates\.crt|ca-bundle\.crt|ssl\/cert\.pem)$/.test(path))
    return {}
  const authorities = read(path)
  if (authorities === undefined)
    throw new UnsupportedError(
      file.place,
      `${path} cannot be read, so targets cannot be verified. Allow it with --allow-files`,
    )
  return { ca: authorities }
}

function convertRetries(scope: Scope): Pick<UpstreamSpec, 'retries'> {
  const causes = closest(scope, 'proxy_next_upstream').at(-1)?.args
  const tries = Number(setting(scope, 'proxy_next_upstream_tries') ?? 0)
  if (causes === undefined && tries === 0) return {}
  if (causes?.includes('off') === true || tries === 1) return { retries: { attempts: 0 } }
  const statuses = (causes ?? [])
    .flatMap((cause) => /^http_(5\d\d)$/.exec(cause)?.[1] ?? [])
    .map(Number)
  const attempts = tries === 0 ? 1 : Math.min(10, tries - 1)
  return { retries: { attempts, ...(statuses.length > 0 && { statuses }) } }
}

/** Reads an `upstream` block. */
function convertPool(
  { block, args: [name], place }: Directive,
  scheme: string,
  remarks: Remarks,
): UpstreamSpec {
  const servers = (block ?? []).filter((directive) => directive.name === 'server')
  const active = servers.filter(({ args }) => !args.includes('down'))
  // If all others are down, the backups are the only servers.
  const hasPrimary = active.some(({ args }) => !args.includes('backup'))
  if (active.length === 0) throw new UnsupportedError(place, `has no server that accepts requests`)
  const targets = active.map(({ args: [address = '', ...options], place: at }) => {
    refuseUnset(address, at)
    const weight = Number(parameter(options, 'weight') ?? 1)
    const hasPort = /:\d+$/.test(address)
    // Without a port nginx uses 80, whatever the scheme.
    const url = address.startsWith('unix:')
      ? socketUrl(address, scheme, at, remarks)
      : `${scheme}://${hasPort || scheme === 'http' ? address : `${address}:80`}`
    const backup = hasPrimary && options.includes('backup')
    return { url, ...(weight !== 1 && { weight }), ...(backup && { backup }) }
  })
  return {
    targets,
    ...convertBalance(block ?? [], `upstream ${name}`, remarks),
    ...convertHealth(active),
  }
}

function parameter(options: readonly string[], name: string): string | undefined {
  return options.find((option) => option.startsWith(`${name}=`))?.slice(name.length + 1)
}

function convertBalance(
  block: readonly Directive[],
  who: string,
  remarks: Remarks,
): Pick<UpstreamSpec, 'balance' | 'hashOn'> {
  const names = block.map(({ name }) => name)
  if (names.includes('least_conn')) return { balance: 'least-connections' }
  if (names.includes('least_time')) return { balance: 'latency' }
  if (names.includes('ip_hash')) return { balance: 'ip-hash' }
  if (names.includes('random')) return { balance: 'random-two-choices' }
  const hash = block.find(({ name }) => name === 'hash')
  if (hash === undefined) return {}
  const variable = hash.args[0]?.replaceAll(/[${}]/g, '') ?? ''
  const [, kind = '', name = ''] = /^(http|arg|cookie)_(\w+)$/.exec(variable) ?? []
  if (kind === 'http') return { balance: 'hash', hashOn: { header: name.replaceAll('_', '-') } }
  if (kind === 'arg') return { balance: 'hash', hashOn: { query: name } }
  if (kind === 'cookie') return { balance: 'hash', hashOn: { cookie: name } }
  if (/^(?:request_)?uri$/.test(variable)) return { balance: 'hash', hashOn: { path: true } }
  if (!variable.endsWith('remote_addr')) {
    remarks.note(
      `${hash.place}: ${who} chooses targets by the address of the client, not by ${hash.args[0]}`,
    )
  }
  return { balance: 'hash' }
}

/**
 * nginx ejects a server for 10 seconds after one failure, unless it is the only one. It does not count 5xx responses as failures, but
 * Raftway does. So a single failure ejects a target only if the configuration sets that explicitly.
 */
function convertHealth(servers: readonly Directive[]): Pick<UpstreamSpec, 'health'> {
  if (servers.length < 2) return {}
  const numbers = servers.map(({ args }) => ({
    fails: Number(parameter(args, 'max_fails') ?? 3),
    time: milliseconds(parameter(args, 'fail_timeout') ?? '10s') ?? 10_000,
  }))
  const fails = Math.max(...numbers.map((each) => each.fails))
  if (numbers.every((each) => each.fails === 0)) return {}
  const time = Math.max(1, ...numbers.map((each) => each.time))
  return { health: { passive: { failuresInRow: fails, ejectionTime: formatDuration(time) } } }
}

type Flags = NonNullable<UpstreamSpec['cookieFlags']>

type Target = { readonly host: string; readonly prefix: ReplacedPrefix | null }

const FLAGS: ReadonlyMap<string, Flags> = new Map<string, Flags>([
  ['secure', { secure: true }],
  ['httponly', { httpOnly: true }],
  ['samesite=strict', { sameSite: 'strict' }],
  ['samesite=lax', { sameSite: 'lax' }],
  ['samesite=none', { sameSite: 'none' }],
])
const LAX_TO_STRICT = [undefined, 'none', 'lax', 'strict']

/**
 * Reads `proxy_cookie_flags`, and the flags that users append to the replacement of `proxy_cookie_path` or `proxy_cookie_domain`.
 * Throws Unsupported for a flag that is only known at run time.
 */
function convertCookieFlags(
  scope: Scope,
  target: Target,
  remarks: Remarks,
): Pick<UpstreamSpec, 'cookieFlags'> {
  const directives = ['path', 'domain', 'flags']
    .flatMap((name) => closest(scope, `proxy_cookie_${name}`))
    .filter(({ args }) => args.length > 1)
  const flags: Flags = {}
  for (const directive of directives) {
    const { args, name, place } = directive
    const isForFlags = name === 'proxy_cookie_flags'
    const words = (isForFlags ? args : (args[1] ?? '').split(';')).slice(1)
    if (isForFlags && !/^~\*?\^?(?:\.[*+])?\$?$/.test(args[0] ?? ''))
      remarks.changed(place, `all cookies of the target get these flags, not only ${args[0]}`)
    if (!isForFlags && !isTranslated(directive, target)) {
      remarks.changed(
        place,
        `cookies do not get ${args[1]?.split(';')[0]}: Raftway only translates the host of the target and the prefix of the route`,
      )
    }
    for (const word of words
      .map((each) => each.trim().toLowerCase())
      .filter((each) => each !== '')) {
      if (word.includes('$'))
        throw new UnsupportedError(
          place,
          `has the cookie flag ${word}. Write it without a variable`,
        )
      const flag = FLAGS.get(word)
      if (flag === undefined) remarks.lost(place, `cookies do not get ${word}`)
      const isLaxer =
        flag?.sameSite !== undefined &&
        LAX_TO_STRICT.indexOf(flag.sameSite) < LAX_TO_STRICT.indexOf(flags.sameSite)
      if (!isLaxer) Object.assign(flags, flag)
    }
  }
  return Object.keys(flags).length === 0 ? {} : { cookieFlags: flags }
}

/** Whether the gateway already translates cookies to this path or domain. */
function isTranslated(
  { args: [from = '', replacement = ''], name }: Directive,
  { host, prefix }: Target,
): boolean {
  const [to = ''] = replacement.split(';')
  if (from === to || (/^~\*?\^?\((?:\/?\.[*+])\)\$?$/.test(from) && to === '$1')) return true
  if (name === 'proxy_cookie_path') return from === prefix?.to && to === prefix.from
  return from === host.replace(/:\d+$/, '') && /^\$(?:host|server_name)$/.test(to)
}
