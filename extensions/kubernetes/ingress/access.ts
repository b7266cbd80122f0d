import { formatAddress, parseAddress } from '#shared/addresses/ip-address.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { Fault } from '../translate/output.ts'
import type { Annotations } from './annotations.ts'
import { requestHeader, type HeaderEdit } from './headers.ts'
import { readSnippet, type Snippet } from './snippets.ts'
import { expand, expandUrl, invalid, variablesIn, type Variables } from './variables.ts'

/** Who may send requests. Secrets and ConfigMaps are `NAMESPACE/NAME`. */
export type Access = {
  readonly allowed: readonly string[] | undefined
  readonly denied: readonly string[] | undefined
  readonly basic: BasicLogin | undefined
  readonly external: ExternalLogin | undefined
  readonly clients: ClientRules | undefined
}

/** `auth-type: basic`. */
export type BasicLogin = {
  readonly secret: string
  /** Each key of the Secret is a user. */
  readonly isMap: boolean
  readonly realm: string | undefined
}

/** `auth-url`. */
export type ExternalLogin = {
  /** Of `forward-auth`, without `setHeaders`. */
  readonly options: { readonly copyHeaders: readonly string[] | undefined }
  /** Headers for the service. */
  readonly edits: readonly HeaderEdit[]
  /** A ConfigMap with more of them. */
  readonly headerMap: string | undefined
}

/** `auth-tls-secret`. */
export type ClientRules = {
  readonly secret: string
  readonly isOptional: boolean
  /** An expression that the subject must contain. */
  readonly subject: string | undefined
  readonly passesCertificate: boolean
}

/** What the annotations about access need to know. */
type AccessContext = {
  readonly fixed: Variables
  readonly variables: Variables
  /** The configuration-snippet. */
  readonly snippet: Snippet | undefined
}

/** Reads the annotations that restrict access. */
export function readAccess(read: Annotations, given: AccessContext): Access {
  const allowed = [
    readNetworks(read, 'allowlist-source-range'),
    readNetworks(read, 'whitelist-source-range'),
  ]
  const access = {
    allowed: allowed[0] ?? allowed[1],
    denied: readNetworks(read, 'denylist-source-range'),
    basic: readBasic(read),
    external: readExternal(read, given),
    clients: readClients(read),
  }
  const checks = [access.allowed ?? access.denied, access.basic, access.external].filter(Boolean)
  if (read.matching('satisfy', /^(?:all|any)$/, '"all" or "any"') === 'any' && checks.length > 1)
    read.note('satisfy', 'is not supported with "any": clients must pass all checks')
  if (read.flag('enable-global-auth') === true && access.external === undefined)
    read.reject(
      'enable-global-auth',
      'needs the ConfigMap of ingress-nginx, which Raftway does not read: set auth-url',
    )
  // Otherwise the client could send these headers itself.
  if (given.snippet?.authHeaders.length && access.external === undefined)
    read.reject('configuration-snippet', 'contains auth_request_set, which needs auth-url')
  if (given.snippet?.userHeader !== undefined && access.basic === undefined)
    read.reject('configuration-snippet', 'contains $remote_user, which needs auth-type')
  rejectModSecurity(read)
  return access
}

/** Reads addresses and networks. As in ingress-nginx, `10.0.0.5/24` is the network 10.0.0.0/24. */
export function readNetworks(read: Annotations, name: string): readonly string[] | undefined {
  return read.list(name)?.map((text) => {
    const [, start = '', length] = /^([\d.]+|[\da-f:]+)\/(\d+)$/i.exec(text) ?? []
    const address = parseAddress(start)
    if (address === null) return text
    const kept = (at: number): number => Math.min(8, Math.max(0, Number(length) - 8 * at))
    return `${formatAddress(address.map((byte, at) => byte & ~(0xff >> kept(at))))}/${length}`
  })
}

function readBasic(read: Annotations): BasicLogin | undefined {
  if (read.matching('auth-type', /^basic$/, '"basic": digest is not supported') === undefined)
    return undefined
  if (read.text('auth-secret') === undefined) read.reject('auth-type', 'needs auth-secret')
  const secret = read.reference('auth-secret')
  const type = read.matching('auth-secret-type', /^auth-(?:file|map)$/, '"auth-file" or "auth-map"')
  const realm = read.matching(
    'auth-realm',
    /^[ !#-[\]-~]{1,128}$/,
    'up to 128 ASCII characters without quotes',
  )
  return secret === undefined ? undefined : { secret, isMap: type === 'auth-map', realm }
}

function readExternal(read: Annotations, { fixed, variables, snippet }: AccessContext) {
  const url = read.translated('auth-url', (text) => buildServiceUrl(text, fixed, variables))
  if (url === undefined) return undefined
  const method = read.matching('auth-method', /^[A-Z]+$/, 'a method, such as GET')
  const copied = [read.list('auth-response-headers') ?? [], snippet?.authHeaders ?? []].flat()
  const unique = [...new Map(copied.map((name) => [name.toLowerCase(), name])).values()]
  const redirect = read.template('auth-request-redirect', variables)
  const headers = {
    'X-Original-URL': ORIGINAL_URL,
    'X-Original-Method': '{{request.method}}',
    'X-Auth-Request-Redirect': redirect ?? '{{request.uri}}',
    ...(method && { 'X-Original-URI': '{{request.uri}}', 'X-Scheme': '{{request.scheme}}' }),
  }
  const own = readSnippet(read, 'auth-snippet', variables)
  if (own?.authHeaders.length) read.reject('auth-snippet', 'must not contain auth_request_set')
  return {
    options: {
      ...url,
      method,
      copyHeaders: unique.length === 0 ? undefined : unique,
      loginUrl: readLoginUrl(read, variables),
    },
    edits: [
      ...(snippet?.inputEdits ?? []),
      ...Object.entries(headers).map(([name, value]) => requestHeader(name, value)),
      ...(own?.edits.filter(({ of }) => of === 'request') ?? []),
    ],
    headerMap: read.reference('auth-proxy-set-headers'),
  }
}

const ORIGINAL_URL = '{{request.origin}}{{request.uri}}'

/** The host has only `fixed` variables: a client must not choose who authenticates it. */
function buildServiceUrl(text: string, fixed: Variables, variables: Variables): object | Fault {
  // The service gets credentials, so a client without TLS must not turn it off.
  const expanded = expand(text.replace(/^\$scheme:/, 'https:'), variables)
  if (expanded instanceof Fault) return expanded
  const [, url = '', urlSuffix] = /^(.*?)(\{\{.*)?$/s.exec(expanded) ?? []
  const isInHost = !/^\w+:\/\/[^/?]+[/?]/.test(url) && !urlSuffix?.startsWith('{{request.uri}}')
  if (urlSuffix === undefined || !isInHost) return { url, urlSuffix }
  const name = variablesIn(text).find((each) => each !== 'scheme' && fixed(each) === undefined)
  return invalid(`cannot use $${name} in the host, which clients could then choose`)
}

function readLoginUrl(read: Annotations, variables: Variables): string | undefined {
  const parameter = read.matching('auth-signin-redirect-param', /^[\w-]+$/, 'a name') ?? 'rd'
  const url = read.translated('auth-signin', (text) => expandUrl(text, variables))
  if (url === undefined || new RegExp(`[?&]${parameter}=`).test(url)) return url
  return `${url}${url.includes('?') ? '&' : '?'}${parameter}=${ORIGINAL_URL}`
}

function readClients(read: Annotations): ClientRules | undefined {
  if (read.text('auth-tls-secret') === undefined) return undefined
  const modes = /^(?:on|off|optional|optional_no_ca)$/
  const mode = read.matching('auth-tls-verify-client', modes, 'on, off, optional or optional_no_ca')
  if (mode === 'optional_no_ca')
    read.note(
      'auth-tls-verify-client',
      'works like "optional": the backend never gets a certificate of another authority',
    )
  const subject = read.translated('auth-tls-match-cn', (regex) => {
    const compiled = compileRegex(regex)
    return compiled.ok ? regex : invalid(compiled.reason)
  })
  const passesCertificate = read.flag('auth-tls-pass-certificate-to-upstream') === true
  const secret =
    mode === 'off' && subject === undefined ? undefined : read.reference('auth-tls-secret')
  const isOptional = mode?.startsWith('optional') === true && subject === undefined
  return secret === undefined ? undefined : { secret, isOptional, subject, passesCertificate }
}

/** The variables that describe a verified client certificate. */
export const CLIENT_VARIABLES: ReadonlyMap<string, string> = new Map([
  ['ssl_client_verify', '{{claims.verify}}'],
  ['ssl_client_s_dn', '{{claims.sub}}'],
  ['ssl_client_i_dn', '{{claims.iss}}'],
  ['ssl_client_escaped_cert', '{{claims.certificate}}'],
])

/** The headers from which backends and auth-url learn about the client certificate. They replace those that the client sent. */
export function clientHeaders({ passesCertificate }: ClientRules): readonly HeaderEdit[] {
  return [
    requestHeader('ssl-client-verify', '{{claims.verify}}'),
    requestHeader('ssl-client-subject-dn', '{{claims.sub}}'),
    requestHeader('ssl-client-issuer-dn', '{{claims.iss}}'),
    requestHeader('ssl-client-cert', passesCertificate ? '{{claims.certificate}}' : ''),
  ]
}

/** Whether ModSecurity blocks requests may depend on the ConfigMap of ingress-nginx, so only an explicit "off" is safe. */
function rejectModSecurity(read: Annotations): void {
  const [isEnabled, hasCoreRules] = [
    read.flag('enable-modsecurity'),
    read.flag('enable-owasp-core-rules'),
  ]
  const rules = read.text('modsecurity-snippet')
  const engines = Array.from((rules ?? '').matchAll(/(?:SecRuleEngine\s+|ruleEngine=)(\w+)/gi))
  const isPassive =
    engines.length > 0 && engines.every(([, mode = '']) => /^(?:off|detectiononly)$/i.test(mode))
  const blocksNothing = isPassive && /^\s*SecRuleEngine\s/im.test(rules ?? '')
  const name = isEnabled
    ? 'enable-modsecurity'
    : hasCoreRules
      ? 'enable-owasp-core-rules'
      : rules && 'modsecurity-snippet'
  if (isEnabled === false || !name) return
  if (blocksNothing) read.note(name, 'is not supported, and has no effect')
  else
    read.reject(
      name,
      'is not supported, and may restrict access: remove it, or put a web application firewall in front',
    )
}
