import type { ImportInput } from '../source.ts'
import { upstreamOf } from './address.ts'
import type { Fault } from './checks.ts'
import type { ApiDocument, Operation } from './document.ts'
import { routePath } from './route-path.ts'
import type { Reading, Served } from './served.ts'
import { isObject, type JsonObject } from '../../../shared/text/json.ts'
import { listOf, otherServers, serverOf } from './servers.ts'

/** Reads a document that describes an API. The API authenticates its own callers, so their credentials are forwarded. */
export function readPlain(
  document: ApiDocument,
  operations: readonly Operation[],
  { options }: Pick<ImportInput, 'options'>,
): Reading {
  const losses: Fault[] = []
  const served = operations.flatMap((operation): Served[] => {
    if (operation.isLost === true) return []
    const { address, fault, path: base } = serverOf(document, operation, options)
    const path = routePath(base, operation.path)
    if (path === null) return []
    const ofKong = kongPlugins(document, operation)
    losses.push(...(fault === null ? [] : [fault]), ...ofKong)
    const upstream = address === null ? null : upstreamOf(address)
    const refusedFor = fault?.place ?? ofKong[0]?.place
    return [{ path, method: operation.method, upstream, plugins: {}, refusedFor }]
  })
  return { served, plugins: {}, losses, notes: notesOn(document, operations) }
}

/** Documents from which decK generates a Kong configuration. Its plugins may reject requests. */
function kongPlugins({ root, placeOf }: ApiDocument, operation: Operation): readonly Fault[] {
  const { item, path, place, value } = operation
  const holders: readonly [JsonObject, string][] = [
    [root, placeOf('')],
    [item, placeOf(`paths.${path}.`)],
    [value, `${place}.`],
  ]
  const text =
    'is for Kong. Run `deck file openapi2kong`, and import its result: raftway import kong'
  return holders.flatMap(([holder, front]) =>
    Object.keys(holder)
      .filter((name) => name.startsWith('x-kong-plugin-'))
      .map((name) => ({ place: front + name, text })),
  )
}

function notesOn(document: ApiDocument, operations: readonly Operation[]): readonly string[] {
  const others = otherServers(document)
  const lists = [document.root, ...operations.map(({ value }) => value)]
  const schemes = lists.flatMap(({ security }) =>
    listOf(security).flatMap((item) => Object.keys(isObject(item) ? item : {})),
  )
  const names = [...new Set(schemes)].join(', ')
  return [
    ...(others.length > 0
      ? [`requests go to the first server. Not used: ${others.join(', ')}`]
      : []),
    ...(names !== ''
      ? [
          `the document does not specify how credentials are checked (${names}), so the API continues to check them. ` +
            'To check them in the gateway, add key-auth, jwt or oidc',
        ]
      : []),
  ]
}
