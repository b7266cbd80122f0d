import type { JsonObject } from '../../../../shared/text/json.ts'
import type { ImportInput } from '../../source.ts'
import { upstreamOf } from '../address.ts'
import { checksOf, type Fault, type Plugins } from '../checks.ts'
import { followed, type ApiDocument, type Operation } from '../document.ts'
import { routePath } from '../route-path.ts'
import type { Reading, Served } from '../served.ts'
import { listOf, membersOf, pathOfServer } from '../servers.ts'
import { integrationOf } from './integration.ts'
import { amazonScheme } from './schemes.ts'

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
): Reading {
  const { root, placeOf } = document
  const base = pathOfServer(document)
  const ofAll = strangeExtensions(root, placeOf)
  const losses: Fault[] = [...ofAll]

  function served(operation: Operation): readonly Served[] {
    const { method, place, value } = operation
    const path = routePath(base, operation.path)
    if (path === null) return []
    const lost = (faults: readonly Fault[], refusedFor: string): readonly Served[] => {
      losses.push(...faults)
      return [{ path, method, upstream: null, plugins: {}, refusedFor }]
    }
    if (operation.isLost === true) return lost([], place)
    const own = strangeExtensions(value, (name) => `${place}.${name}`)
    const [strange] = [...ofAll, ...own]
    if (strange !== undefined) return lost(own, strange.place)
    const checks = checksOf(
      value['security'] ?? root['security'],
      value['security'] === undefined ? placeOf('security') : `${place}.security`,
      (name) => amazonScheme(document, name),
    )
    if (!checks.ok) return lost(checks.faults, checks.faults.at(-1)?.place ?? place)
    losses.push(...checks.faults)
    const name = `${PREFIX}integration`
    const given = followed(value[name], document, input) ?? {}
    const integration = integrationOf(given, path, method, `${place}.${name}`)
    if ('text' in integration) return lost([integration], integration.place)
    const { address, rewrite } = integration
    const upstream = upstreamOf(address, { timeouts: { requestMs: integration.timeoutMs } })
    return [{ path, method, upstream, rewrite, plugins: checks.plugins }]
  }

  return { served: operations.flatMap(served), plugins: corsOf(root), losses, notes: [] }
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

function corsOf(root: JsonObject): Plugins {
  const cors = membersOf(root[`${PREFIX}cors`])
  const list = (name: string): readonly string[] => listOf(cors[name]).map(String)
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
      ...(typeof maxAge === 'number' && { maxAgeSeconds: maxAge }),
    },
  }
}
