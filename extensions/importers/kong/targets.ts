import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { RETRIES_MAX, TIMEOUT_MS_MAX } from '#shared/base/bounds.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { Fields, textAt, splitNames } from './read/fields.ts'
import type { KongConfig, KongService } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'
import { upstreamFields, formatUrl } from './upstreams.ts'

/** Where the requests of a service go. */
export type ServiceTarget = {
  /** Without `hostHeader`, which its routes decide. */
  readonly upstream: UpstreamSpec
  /** The Host that targets get, unless a route keeps that of the client. */
  readonly hostHeader: string
  /** A name for the Upstream, if it becomes a definition. */
  readonly name: string
  /** It has a name in the source config, too. */
  readonly isNamed: boolean
  /** The path before every path, without a trailing slash. */
  readonly base: string
  /** Whether the path of the service ends with a slash. */
  readonly hasFinalSlash: boolean
}

const SECURE = /^(https|grpcs|wss|tls)/

/** Default values of Kong that differ from ours are written out. */
const KONG_MS = 60_000
const KONG_RETRIES = 5
const [OUR_CONNECT_MS, OUR_FIRST_BYTE_MS, OUR_IDLE_MS, OUR_RETRIES] = [3_000, 30_000, 60_000, 1]

/** Returns where a service sends its requests, or why that cannot be expressed. */
export function convertTarget(
  service: KongService,
  config: KongConfig,
  remarks: Remarks,
): ServiceTarget | { readonly fault: string } {
  const fields = new Fields(service)
  const address = readAddress(fields, config.isDeck)
  const scheme = SECURE.test(address.protocol) ? 'https' : 'http'
  const common = commonFields(fields, address, config, remarks)
  const [missing] = fields.missing
  if (missing !== undefined) return { fault: `${missing} is not set` }
  const base = address.path.replace(/\/+$/, '')
  const place = { base, hasFinalSlash: address.path.endsWith('/') }
  const named = config.upstreams.find(
    ({ value }) => textAt(value, 'name').toLowerCase() === address.host.toLowerCase(),
  )
  if (named !== undefined) {
    const found = upstreamFields(named, config, { scheme, remarks })
    if ('fault' in found) return found
    const { hostHeader, ...rest } = found
    const name = String(named.value['name'])
    return { upstream: { ...rest, ...common }, hostHeader, name, isNamed: true, ...place }
  }
  const url = formatUrl(scheme, address.host, address.port)
  if (url === null) return { fault: `"${address.host}:${address.port}" is not a valid address` }
  const upstream = { targets: [{ url }], ...common }
  return { upstream, hostHeader: 'target', name: address.host, isNamed: false, ...place }
}

type Address = {
  readonly protocol: string
  readonly host: string
  readonly port: number
  readonly path: string
}

/** In Kong, `url` wins over the single fields. In decK, they win over `url`. Neither takes a query from it. */
function readAddress(fields: Fields, isDeck: boolean): Address {
  const text = fields.text('url')
  const url = text === undefined ? null : URL.parse(text)
  const single = {
    protocol: fields.text('protocol'),
    host: fields.text('host'),
    port: fields.number('port'),
    path: fields.text('path'),
  }
  if (url === null) {
    const { protocol = 'http', host = '', port = 80, path = '/' } = single
    return { protocol, host, port, path }
  }
  const protocol = url.protocol.slice(0, -1)
  const port = Number(url.port) || (SECURE.test(protocol) ? 443 : 80)
  const whole = { protocol, host: url.hostname, port, path: url.pathname }
  if (!isDeck) return whole
  return {
    // `protocol: ws` often stands beside an http url. Both mean the same.
    protocol: single.protocol ?? whole.protocol,
    host: single.host ?? whole.host,
    port: single.port ?? whole.port,
    path: single.path ?? whole.path,
  }
}

function commonFields(
  fields: Fields,
  address: Address,
  config: KongConfig,
  remarks: Remarks,
): Partial<UpstreamSpec> {
  const { place } = fields
  const retries = fields.number('retries') ?? KONG_RETRIES
  if (retries > RETRIES_MAX) remarks.note(`${place}: at most ${RETRIES_MAX} retries are supported`)
  const attempts = Math.min(retries, RETRIES_MAX)
  const tls = SECURE.test(address.protocol) ? convertTls(fields, config, remarks) : {}
  return {
    ...(address.protocol.startsWith('grpc') && { protocol: 'http2' as const }),
    ...convertTimeouts(fields),
    ...(attempts !== OUR_RETRIES && { retries: { attempts } }),
    ...tls,
    // Kong passes `Location` on as the target sent it.
    redirects: 'keep',
  }
}

function convertTimeouts(fields: Fields): Pick<UpstreamSpec, 'timeouts'> {
  const ms = (name: string): number =>
    Math.min(Math.max(fields.number(name) ?? KONG_MS, 1), TIMEOUT_MS_MAX)
  const [connectMs, readMs, writeMs] = [
    ms('connect_timeout'),
    ms('read_timeout'),
    ms('write_timeout'),
  ]
  const idleMs = Math.max(readMs, writeMs)
  const timeouts = {
    ...(connectMs !== OUR_CONNECT_MS && { connect: formatDuration(connectMs) }),
    ...(readMs !== OUR_FIRST_BYTE_MS && { firstByte: formatDuration(readMs) }),
    ...(idleMs !== OUR_IDLE_MS && { idle: formatDuration(idleMs) }),
  }
  return Object.keys(timeouts).length === 0 ? {} : { timeouts }
}

/** By default Kong does not verify certificates. Raftway does. */
function convertTls(
  fields: Fields,
  config: KongConfig,
  remarks: Remarks,
): Pick<UpstreamSpec, 'tls'> {
  fields.ignore('tls_verify_depth', 'tls_sans')
  if (fields.flag('tls_verify') !== true) {
    remarks.note(
      `${fields.place}: the certificate of the target is now verified; \`tls: {verify: false}\` in its upstream disables this`,
    )
  }
  if (
    fields.texts('client_certificate').length > 0 ||
    fields.group('client_certificate').names.length > 0
  ) {
    remarks.lost(
      `${fields.place}.client_certificate`,
      'the certificate for the target; put it on the gateways, and specify the files in `tls.clientCertificate`',
    )
  }
  const wanted = fields.texts('ca_certificates')
  const authorities = config.authorities.filter(({ value }) => wanted.includes(String(value['id'])))
  const ca = authorities.map(({ value }) => String(value['cert']).trim()).join('\n')
  return ca === '' ? {} : { tls: { ca: `${ca}\n` } }
}

/** The fields of a service that the importer supports. */
export const SERVICE_FIELDS = splitNames(`
  id name url protocol host port path retries enabled tags routes plugins filter_chains created_at updated_at ws_id
  connect_timeout read_timeout write_timeout tls_verify tls_verify_depth tls_sans client_certificate ca_certificates
`)
