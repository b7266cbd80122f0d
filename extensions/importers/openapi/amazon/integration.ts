import type { JsonObject } from '../../../../shared/text/json.ts'
import { addressOf, type Address } from '../address.ts'
import type { Fault } from '../checks.ts'
import type { RoutePath } from '../route-path.ts'
import { membersOf, textOf } from '../servers.ts'

type Integration = {
  readonly address: Address
  readonly rewrite: JsonObject
  readonly timeoutMs: number
}

const TIMEOUT_MS = 29_000

/** Returns the target URL of an operation, with its path parameters, or the reason why there is none. `own` is the operation's method. */
export function integrationOf(
  given: JsonObject,
  path: RoutePath,
  own: string | null,
  place: string,
): Integration | Fault {
  const type = textOf(given['type']).toLowerCase()
  if (type !== 'http_proxy') {
    const text =
      type === ''
        ? 'there is no integration'
        : `an integration of type ${type} is not an HTTP target`
    return { place, text }
  }
  if (Object.keys(membersOf(given['responseParameters'])).length > 0) {
    const text = 'may remove headers of responses, and is not imported: write the plugin `headers`'
    return { place: `${place}.responseParameters`, text }
  }
  const uri = textOf(given['uri'])
  const parameters = parametersOf(membersOf(given['requestParameters']), path)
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
  const address = addressOf(parsed)
  if (address === null || /~\d+~/.test(address.origin) || path.match === 'regex') {
    const text = `${uri} is not a usable target address. Write the real one into the document`
    return { place: `${place}.uri`, text }
  }
  const query = address.query === '' ? '' : `?${address.query}`
  const to = `${address.wholePath}${query}`.replaceAll(
    /~(\d+)~/g,
    (_, at: string) => `{{path.${names[Number(at)] ?? ''}}}`,
  )
  const method = textOf(given['httpMethod']).toUpperCase()
  const isOther = !['', 'ANY', 'HEAD', own].includes(method)
  const timeoutMs = Number(given['timeoutInMillis'] ?? TIMEOUT_MS)
  return { address, rewrite: { to, ...(isOther && { method }) }, timeoutMs }
}

/** The names of parameters in the URL, with those in the path of the route. Null: other parts of requests change, too. */
function parametersOf(mapping: JsonObject, { parameters }: RoutePath): Map<string, string> | null {
  const own = new Map(parameters.map(({ name, as }) => [name, as]))
  const found = new Map(own)
  for (const [to, from] of Object.entries(mapping)) {
    const [, name] = /^integration\.request\.path\.(.+)$/.exec(to) ?? []
    const [, source] = /^method\.request\.path\.(.+)$/.exec(textOf(from)) ?? []
    const as = own.get(source ?? '')
    if (name !== undefined && as !== undefined) found.set(name, as)
    // Queries and headers pass anyway.
    else if (!isSameElsewhere(to, textOf(from))) return null
  }
  return found
}

function isSameElsewhere(to: string, from: string): boolean {
  const [, target] = /^integration\.request\.((?:querystring|header)\..+)$/.exec(to) ?? []
  return target !== undefined && from === `method.request.${target}`
}
