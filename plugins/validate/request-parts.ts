import type { RequestContext } from '../../gateway/plugin.ts'
import type { RequestParts } from './openapi/parameters.ts'
import { splitForm } from './form-values.ts'

/** Returns the parts of a request as its target gets them: without what earlier plugins have removed. */
export function requestPartsOf({
  exchange,
  outgoing: { query: edited },
}: RequestContext): Omit<RequestParts, 'path'> {
  const query = edited ?? exchange.query
  return {
    query,
    queryValues: rawValues(splitForm(query)),
    header: headersOf(exchange),
    cookies: cookiesOf(exchange.header('cookie')),
  }
}

function rawValues(
  pairs: readonly { readonly name: string; readonly raw: string }[],
): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>()
  for (const { name, raw } of pairs) {
    const known = values.get(name)
    if (known === undefined) values.set(name, [raw])
    else known.push(raw)
  }
  return values
}

/** Returns headers by lower-case name. Many servers read `X_Name` as `X-Name`, so both count. */
function headersOf({ fields }: RequestContext['exchange']): (name: string) => string | undefined {
  let values: Map<string, string> | null = null
  return (name) => {
    if (values === null) {
      values = new Map()
      for (let at = 0; at < fields.count; at++) {
        const key = fields.nameAt(at).toLowerCase().replaceAll('_', '-')
        const before = values.get(key)
        values.set(
          key,
          before === undefined ? fields.valueAt(at) : `${before}, ${fields.valueAt(at)}`,
        )
      }
    }
    return values.get(name.replaceAll('_', '-'))
  }
}

function cookiesOf(header: string | undefined): ReadonlyMap<string, readonly string[]> {
  const pairs = (header ?? '').split(';').flatMap((pair) => {
    const equals = pair.indexOf('=')
    return equals < 0
      ? []
      : [{ name: pair.slice(0, equals).trim(), raw: pair.slice(equals + 1).trim() }]
  })
  return rawValues(pairs)
}
