import type { PluginSet } from '#shared/registry/schema.ts'
import { collectedBodies } from '../parts/collected-bodies.ts'
import { allowedName } from '../parts/names.ts'
import { UnsupportedError } from './conditions.ts'
import { convertAccessRules } from './read/networks.ts'
import type { Directive } from './read/parse.ts'
import type { Remarks } from '../parts/remarks.ts'
import { bytes, closest, setting, type Scope } from './read/scope.ts'
import type { MapBlock } from './values.ts'
import { same, withoutEmpty } from '../parts/values.ts'

const BODY_BYTES_DEFAULT = 2 ** 20
const EVERYBODY = 'the limit now also counts the requests that its `map` exempts'

type Limits = NonNullable<NonNullable<PluginSet['rate-limit']>['limits']>
type Limit = Limits[number]

/** A `limit_req_zone` or `limit_conn_zone`. */
export type Zone = {
  readonly by: Limit['by'] | null
  readonly rate: string
  /** A `map` gives the key, and exempts some clients. */
  readonly hasExceptions: boolean
  readonly place: string
}

/** What all paths share. */
export type Context = {
  /** The `upstream` blocks by name. */
  readonly blocks: ReadonlyMap<string, Directive>
  readonly zones: ReadonlyMap<string, Zone>
  readonly remarks: Remarks
  /** Reads a file next to the configuration. */
  readonly read: (name: string) => string | undefined
  /** Places of `ssl_verify_client` whose authorities cannot be read. */
  readonly unverified: ReadonlySet<string>
}

/** The plugins that may refuse requests of a path. `nobody`: all are refused. */
export function convertProtection(scope: Scope, context: Context): PluginSet | 'nobody' {
  const rules = closest(scope, 'allow', 'deny')
  const access = convertAccessRules(rules)
  if (access === null)
    throw new UnsupportedError(rules[0]?.place ?? '', 'has an address that cannot be read')
  const satisfy = closest(scope, 'satisfy').at(-1)
  if (access.type === 'nobody' && satisfy?.args[0] !== 'any') return 'nobody'
  const login = convertBasicAuth(scope, context)
  const limits = [...rates(scope, context), ...connections(scope, context)]
  const limited = limits.length > 0 && { 'rate-limit': { limits } }
  if (access.type === 'nobody')
    return login === null ? 'nobody' : { 'basic-auth': login, ...limited }
  if (satisfy?.args[0] === 'any' && login !== null && rules.length > 0) {
    context.remarks.changed(satisfy.place, 'callers need both an allowed address and a password')
  }
  return {
    ...(access.denied.length > 0 && { 'ip-deny': { networks: [...access.denied] } }),
    ...(access.allowed.length > 0 && { 'ip-allow': { networks: [...access.allowed] } }),
    ...(login !== null && { 'basic-auth': login }),
    ...limited,
  }
}

/** Merges the checks of two locations that one request passes. Throws Unsupported if both have other lists of allowed addresses. */
export function bothProtections(first: PluginSet, second: PluginSet, place: string): PluginSet {
  const [allowed, others] = [first['ip-allow'], second['ip-allow']]
  if (allowed !== undefined && others !== undefined && !same(allowed, others)) {
    throw new UnsupportedError(place, 'leads to a location with another list of allowed addresses')
  }
  const [asked, later] = [first['forward-auth'], second['forward-auth']]
  if (asked && later && !same([asked.url, asked.setHeaders], [later.url, later.setHeaders])) {
    throw new UnsupportedError(place, 'leads to a location with another auth_request')
  }
  const copyHeaders = [...new Set([asked, later].flatMap((each) => each?.copyHeaders ?? []))]
  const denied = [first, second].flatMap((plugins) => plugins['ip-deny']?.networks ?? [])
  // nginx counts a request in the first location that has limits.
  return {
    ...second,
    ...first,
    ...(asked && later && { 'forward-auth': { ...asked, ...withoutEmpty({ copyHeaders }) } }),
    ...(denied.length > 0 && { 'ip-deny': { networks: [...new Set(denied)] } }),
  }
}

/** The maximum body size. nginx's default is 1 MiB. */
export function sizeLimit(scope: Scope): PluginSet {
  const text = setting(scope, 'client_max_body_size')
  const size = text === undefined ? BODY_BYTES_DEFAULT : bytes(text)
  return size === 0 ? {} : { 'size-limit': { bytes: size ?? BODY_BYTES_DEFAULT } }
}

/** nginx collects the body of a request before it calls the target, unless `proxy_request_buffering` is off. */
export function requestBuffer(scope: Scope, remarks: Remarks): PluginSet {
  if (setting(scope, 'proxy_request_buffering') === 'off') return {}
  return collectedBodies(remarks)
}

function convertBasicAuth(
  scope: Scope,
  { read, remarks }: Context,
): PluginSet['basic-auth'] | null {
  const realm = setting(scope, 'auth_basic')
  if (realm === undefined || realm === 'off') return null
  const file = closest(scope, 'auth_basic_user_file').at(-1)
  const names = (read(file?.args[0] ?? '') ?? '')
    .split('\n')
    .flatMap((line) => /^\s*([^#:\s][^:]*):/.exec(line)?.[1] ?? [])
  const who = names.length === 0 ? 'each user' : names.join(', ')
  remarks.lost(
    file?.place ?? closest(scope, 'auth_basic').at(-1)?.place ?? '',
    `the password file is not imported, so all callers get 401. Put it into a Secret for \`htpasswd\` of basic-auth, or write a Consumer for ${who}`,
  )
  const isPlain = /^[\x20\x21\x23-\x5b\x5d-\x7e]+$/.test(realm)
  // nginx passes the password on.
  return { ...(isPlain && { realm }), keep: true }
}

/** Reads a zone, with its name. If a `map` yields either the key or an empty string, the zone counts all clients by that key. */
export function readZone(
  { args, place }: Directive,
  maps: ReadonlyMap<string, MapBlock>,
): readonly [string, Zone] {
  const named = args.find((arg) => arg.startsWith('zone='))
  const name = named?.slice('zone='.length).split(':')[0] ?? ''
  const rate = args.find((arg) => arg.startsWith('rate='))?.slice('rate='.length) ?? ''
  const [key = ''] = args
  const map = maps.get(key.replaceAll(/[${}]/g, ''))
  if (map === undefined)
    return [name, { by: convertLimitKey(key), rate, hasExceptions: false, place }]
  const values = new Set([map.other, ...map.lines.map(({ value }) => value)])
  const hasExceptions = values.delete('')
  const [only = ''] = values
  return [
    name,
    { by: values.size === 1 ? convertLimitKey(only) : null, rate, hasExceptions, place },
  ]
}

/** Null: Raftway limits cannot count by this key. */
function convertLimitKey(text: string): Limit['by'] | null {
  if (!text.includes('$')) return 'api'
  const parts = text.match(/\$\{?\w+\}?|[^$]+/g) ?? []
  const keys = parts
    .filter((part) => part.startsWith('$'))
    .map((part) => {
      const variable = part.replaceAll(/[${}]/g, '')
      if (/^(?:binary_)?remote_addr$|^proxy_add_x_forwarded_for$/.test(variable))
        return 'ip' as const
      if (/^(?:server_name|host|http_host)$/.test(variable)) return 'api' as const
      const header = /^http_(\w+)$/.exec(variable)?.[1]
      return header === undefined ? null : { header: header.replaceAll('_', '-') }
    })
  const [only] = keys
  if (keys.includes(null) || keys.length > 4) return null
  return keys.length === 1 ? (only ?? null) : keys.filter((key) => key !== null)
}

function rates(scope: Scope, { zones, remarks }: Context): readonly Limit[] {
  if (setting(scope, 'limit_req_dry_run') === 'on') return []
  return closest(scope, 'limit_req').map(({ args, place }) => {
    const name = args.find((arg) => arg.startsWith('zone='))?.slice('zone='.length) ?? ''
    const burst = Number(args.find((arg) => arg.startsWith('burst='))?.slice('burst='.length) ?? 0)
    const zone = zones.get(name)
    const [, count = '', unit] = /^(\d+)r\/([sm])$/.exec(zone?.rate ?? '') ?? []
    const key = keyFor(count === '' ? null : zone, zone?.place ?? place, remarks)
    if (burst > 0 && !args.includes('nodelay')) {
      remarks.changed(
        place,
        'requests within the burst pass immediately, whereas nginx delayed them. Add nodelay to accept this',
      )
    }
    return {
      name: allowedName(name) || 'requests',
      limit: Number(count),
      window: unit === 's' ? '1s' : '1m',
      algorithm: 'token-bucket',
      burst: burst + 1,
      ...key,
    }
  })
}

function connections(scope: Scope, { zones, remarks }: Context): readonly Limit[] {
  if (setting(scope, 'limit_conn_dry_run') === 'on') return []
  return closest(scope, 'limit_conn').map(({ args: [name = '', count = ''], place }) => {
    const zone = zones.get(name)
    const key = keyFor(/^\d+$/.test(count) ? zone : null, zone?.place ?? place, remarks)
    return {
      name: `${allowedName(name) || 'connections'}-at-once`.slice(0, 63),
      limit: Number(count),
      algorithm: 'concurrency',
      ...key,
    }
  })
}

/** Returns what a limit counts by. Throws Unsupported without a usable zone. */
function keyFor(zone: Zone | null | undefined, place: string, remarks: Remarks): Partial<Limit> {
  if (!zone?.by)
    throw new UnsupportedError(place, 'counts by a key that Raftway limits do not support')
  if (zone.hasExceptions) remarks.changed(place, EVERYBODY)
  return { by: zone.by, ...(typeof zone.by === 'object' && { absent: 'skip' }) }
}
