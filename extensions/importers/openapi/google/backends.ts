import { memberOf, type JsonObject } from '../../../../shared/text/json.ts'
import type { ImportInput } from '../../source.ts'
import { addressOf, upstreamOf, type Address } from '../address.ts'
import type { Fault } from '../checks.ts'
import type { ApiDocument, Operation } from '../document.ts'
import type { RoutePath } from '../route-path.ts'
import { withFront } from '../served.ts'
import { membersOf, textOf } from '../servers.ts'

/** Where Google's gateway sends the requests of an operation. */
export type Backend = {
  readonly address: Address
  /** The URL is complete: the request path is not appended. */
  readonly isConstant: boolean
  readonly deadlineMs: number
  /** The gateway presented its own token to the target. */
  readonly hasOwnToken: boolean
}

const DEADLINE_SECONDS = 15
/** The name of the parameters that stand for `*` and `**`. */
const WILDCARD = '_any'
/** Our default timeout for a response head. */
const FIRST_BYTE_MS = 30_000

/** Returns the backend of an operation, or else of the document, or why there is none. */
export function backendOf(
  { root, placeOf }: ApiDocument,
  { target }: ImportInput['options'],
  operation?: Pick<Operation, 'value' | 'place'>,
): Backend | Fault {
  const name = 'x-google-backend'
  const own = operation?.value[name]
  const given = own ?? root[name]
  const place = own === undefined ? placeOf(name) : `${operation?.place}.${name}`
  if (given === undefined) return localBackend(target, placeOf(name))
  const named = memberOf(membersOf(root['x-google-api-management'])['backends'], textOf(given))
  const at =
    typeof given === 'string' ? placeOf(`x-google-api-management.backends.${given}`) : place
  const backend = membersOf(typeof given === 'string' ? named : given)
  const text = textOf(backend['address'])
  // A backend without an address runs next to the gateway.
  const address = addressOf(text || (target ?? ''))
  if (address === null) {
    const why = text === '' ? 'there is no address' : `${text} is not a usable target address`
    return { place: `${at}.address`, text: `${why}. Write the real one into the document` }
  }
  const translation = backend['path_translation'] ?? backend['pathTranslation']
  const isConstant =
    text === ''
      ? false
      : translation === undefined
        ? own !== undefined
        : translation !== 'APPEND_PATH_TO_ADDRESS'
  const deadline = Number(backend['deadline'] ?? 0) || DEADLINE_SECONDS
  return {
    address: { ...address, isHttp2: address.isHttp2 || backend['protocol'] === 'h2' },
    isConstant,
    deadlineMs: Math.ceil(deadline * 1_000),
    hasOwnToken: (backend['disable_auth'] ?? backend['disableAuth']) !== true,
  }
}

/** Without `x-google-backend`, the API runs beside the gateway, at an address that only the command line has. */
function localBackend(target: string | undefined, place: string): Backend | Fault {
  const address = addressOf(target ?? '')
  if (address === null) {
    return {
      place,
      text: 'the document specifies no backend. Specify the address of the API with --target URL',
    }
  }
  const deadlineMs = DEADLINE_SECONDS * 1_000
  return { address, isConstant: false, deadlineMs, hasOwnToken: false }
}

export function upstreamOfBackend({ address, deadlineMs }: Backend): object {
  const isLong = deadlineMs > FIRST_BYTE_MS
  const timeouts = { requestMs: deadlineMs, ...(isLong && { firstByteMs: deadlineMs }) }
  return upstreamOf(address, { timeouts })
}

/** Writes the segments `*` and `**` of a path as parameters. */
export function withWildcards(path: string): string {
  return path.replaceAll(
    /(?<=\/)\*(\*?)(?=\/|$)/g,
    (_, more: string) => `{${WILDCARD}${more === '' ? '' : '=**'}}`,
  )
}

/** The path for the target. With a constant address, parameters of the path go into the query. */
export function rewriteFor(
  { address, isConstant }: Backend,
  path: RoutePath,
): JsonObject | undefined {
  if (!isConstant) return withFront(address.path, path)
  const to = `${address.wholePath}${address.query === '' ? '' : `?${address.query}`}`
  const named = path.parameters.filter(({ name }) => name !== WILDCARD)
  if (named.length === 0) return { to }
  const set = named.map(({ name, as }) => [name, `{{path.${as}}}`])
  return { to, query: { set: Object.fromEntries(set) } }
}
