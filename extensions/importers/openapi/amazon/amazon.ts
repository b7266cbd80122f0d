import { asObject, type JsonObject } from '#shared/text/json.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { ImportInput } from '../../source.ts'
import { parseAddress, buildUpstream, type Address } from '../address.ts'
import { convertSecurity, type Fault, type Plugins, type Scheme } from '../checks.ts'
import { followed, schemeAt, type ApiDocument, type Operation } from '../document.ts'
import { routePath, type RoutePath } from '../route-path.ts'
import type { DocumentReader, ConvertedOperation } from '../served.ts'
import { toList, pathOfServer, toText } from '../servers.ts'

const PREFIX = 'x-amazon-apigateway-'

/** Extensions that are read here, or that refuse no request. */
const KNOWN: ReadonlySet<string> = new Set(
  [
    'any-method',
    'binary-media-types',
    'cors',
    'documentation',
    'endpoint-configuration',
    'gateway-responses',
    'importexport-version',
    'integration',
    'integrations',
    'minimum-compression-size',
    'request-validators',
    'tag-value',
  ].map((name) => PREFIX + name),
)

/** Whether a document configures Amazon's API Gateway. */
export function isForAmazon(root: JsonObject, operations: readonly Operation[]): boolean {
  return [root, ...operations.map(({ value }) => value)]
    .flatMap((holder) => Object.keys(holder))
    .some((name) => name.startsWith(PREFIX))
}

/** Reads a document of Amazon's API Gateway, which authenticates callers and specifies the targets. */
export function readAmazon(
  document: ApiDocument,
  operations: readonly Operation[],
  input: ImportInput,
): DocumentReader {
  const { root, placeOf } = document
  const base = pathOfServer(document)
  const ofAll = strangeExtensions(root, placeOf)
  const losses: Fault[] = [...ofAll]

  function served(operation: Operation): readonly ConvertedOperation[] {
    const { method, place, value } = operation
    const path = routePath(base, operation.path)
    if (path === null) return []
    const lost = (faults: readonly Fault[], refusedFor: string): readonly ConvertedOperation[] => {
      losses.push(...faults)
      return [{ path, method, upstream: null, plugins: {}, refusedFor }]
    }
    if (operation.isLost === true) return lost([], place)
    const own = strangeExtensions(value, (name) => `${place}.${name}`)
    const [strange] = [...ofAll, ...own]
    if (strange !== undefined) return lost(own, strange.place)
    const checks = convertSecurity(document, operation, (name) => amazonScheme(document, name))
    if (!checks.ok) return lost(checks.faults, checks.faults.at(-1)?.place ?? place)
    losses.push(...checks.faults)
    const name = `${PREFIX}integration`
    const given = followed(value[name], document, input) ?? {}
    const integration = convertIntegration(given, path, method, `${place}.${name}`)
    if ('text' in integration) return lost([integration], integration.place)
    const { address, rewrite } = integration
    const upstream = buildUpstream(address, {
      timeouts: { request: formatDuration(integration.timeoutMs) },
    })
    return [{ path, method, upstream, rewrite, plugins: checks.plugins }]
  }

  return { served: operations.flatMap(served), plugins: convertCors(root), losses, notes: [] }
}

function strangeExtensions(
  holder: JsonObject,
  placeOf: (name: string) => string,
): readonly Fault[] {
  return Object.keys(holder)
    .filter((name) => name.startsWith(PREFIX) && !KNOWN.has(name))
    .map((name) => ({
      place: placeOf(name),
      text: 'may have rejected requests, and is not imported',
    }))
}

function convertCors(root: JsonObject): Plugins {
  const cors = asObject(root[`${PREFIX}cors`])
  const list = (name: string): readonly string[] => toList(cors[name]).map(String)
  const origins = list('allowOrigins')
  if (origins.length === 0) return {}
  const methods = list('allowMethods').filter((method) => method !== '*')
  const headers = list('allowHeaders').filter((name) => name !== '*')
  const exposed = list('exposeHeaders')
  const maxAge = cors['maxAge']
  return {
    cors: {
      origins,
      ...(methods.length > 0 && { methods: methods.map((method) => method.toUpperCase()) }),
      ...(headers.length > 0 && { headers }),
      ...(exposed.length > 0 && { exposed, exposedOnly: true }),
      ...(cors['allowCredentials'] === true && { credentials: true }),
      ...(typeof maxAge === 'number' && { maxAge: formatDuration(maxAge * 1_000) }),
    },
  }
}

/** Returns what a security scheme required at Amazon's API Gateway. */
function amazonScheme(document: ApiDocument, name: string): Scheme {
  const { scheme, place } = schemeAt(document, name)
  const authorizer = asObject(scheme['x-amazon-apigateway-authorizer'])
  if (toText(authorizer['type']).toLowerCase() === 'jwt') {
    const { issuer, audience } = asObject(authorizer['jwtConfiguration'])
    const audiences = toList(audience).map(String)
    const source = toText(authorizer['identitySource']).toLowerCase()
    const isUsual = source === '' || source === '$request.header.authorization'
    if (typeof issuer === 'string' && audiences.length > 0 && isUsual) {
      const jwks = `${issuer.replace(/\/$/, '')}/.well-known/jwks.json`
      return { type: 'token', token: { issuer, jwks, audiences, places: {} } }
    }
  }
  const isKey = scheme['type'] === 'apiKey' && toText(scheme['name']).toLowerCase() === 'x-api-key'
  const isPlain = !Object.keys(scheme).some((field) => field.startsWith('x-amazon-'))
  if (isKey && isPlain) return { type: 'key', in: 'header', name: 'x-api-key' }
  return {
    type: 'unknown',
    place,
    text: 'callers were checked by a service that Raftway cannot query',
  }
}

type Integration = {
  readonly address: Address
  readonly rewrite: JsonObject
  readonly timeoutMs: number
}

const TIMEOUT_MS = 29_000

/** Returns the target URL of an operation, with its path parameters, or the reason why there is none. `own` is the operation's method. */
function convertIntegration(
  given: JsonObject,
  path: RoutePath,
  own: string | null,
  place: string,
): Integration | Fault {
  const type = toText(given['type']).toLowerCase()
  if (type !== 'http_proxy') {
    const text =
      type === ''
        ? 'there is no integration'
        : `an integration of type ${type} is not an HTTP target`
    return { place, text }
  }
  if (Object.keys(asObject(given['responseParameters'])).length > 0) {
    const text = 'may remove headers of responses, and is not imported: write the plugin `headers`'
    return { place: `${place}.responseParameters`, text }
  }
  const uri = toText(given['uri'])
  const parameters = mapParameters(asObject(given['requestParameters']), path)
  if (parameters === null) {
    return {
      place: `${place}.requestParameters`,
      text: 'changes requests in a way that is not imported',
    }
  }
  // A route variable cannot appear in a URL while it is parsed.
  const names: string[] = []
  const parsed = uri.replaceAll(/\{([^{}$]+)\}/g, (variable, name: string) => {
    const as = parameters.get(name)
    return as === undefined ? variable : `~${names.push(as) - 1}~`
  })
  const address = parseAddress(parsed)
  if (address === null || /~\d+~/.test(address.origin) || path.match === 'regex') {
    const text = `${uri} is not a usable target address. Write the real one into the document`
    return { place: `${place}.uri`, text }
  }
  const query = address.query === '' ? '' : `?${address.query}`
  const to = `${address.wholePath}${query}`.replaceAll(
    /~(\d+)~/g,
    (_, at: string) => `{{path.${names[Number(at)] ?? ''}}}`,
  )
  const method = toText(given['httpMethod']).toUpperCase()
  const isOther = !['', 'ANY', 'HEAD', own].includes(method)
  const timeoutMs = Number(given['timeoutInMillis'] ?? TIMEOUT_MS)
  return { address, rewrite: { to, ...(isOther && { method }) }, timeoutMs }
}

/** The names of parameters in the URL, with those in the path of the route. Null: other parts of requests change, too. */
function mapParameters(mapping: JsonObject, { parameters }: RoutePath): Map<string, string> | null {
  const own = new Map(parameters.map(({ name, as }) => [name, as]))
  const found = new Map(own)
  for (const [to, from] of Object.entries(mapping)) {
    const [, name] = /^integration\.request\.path\.(.+)$/.exec(to) ?? []
    const [, source] = /^method\.request\.path\.(.+)$/.exec(toText(from)) ?? []
    const as = own.get(source ?? '')
    if (name !== undefined && as !== undefined) found.set(name, as)
    // Queries and headers pass anyway.
    else if (!isSameElsewhere(to, toText(from))) return null
  }
  return found
}

function isSameElsewhere(to: string, from: string): boolean {
  const [, target] = /^integration\.request\.((?:querystring|header)\..+)$/.exec(to) ?? []
  return target !== undefined && from === `method.request.${target}`
}
