import type { Variable } from '../../text/value-template.ts'
import { encoded } from '../rewrite/address.ts'
import { rewriteAddress, type WriteVariable } from '../rewrite/address-rewrite.ts'
import { pathValue } from '../compile/template.ts'
import type { CompiledRoute, Explanation, RequestView } from '../types.ts'
import { queryValues } from './query-parameters.ts'

type Explained = Pick<
  NonNullable<Explanation['matched']>,
  'targetPath' | 'targetQuery' | 'targetMethod'
>

/** Returns the address that the target would receive. Variables that only a gateway can resolve are left as written. */
export function explainAddress(route: CompiledRoute, request: RequestView): Explained {
  const { rewrite, rewritePath } = route.traits
  const { method, path, query } = request
  if (rewrite === null) return explained(rewritePath(path), query, null)
  const write = (isWhole: boolean): WriteVariable => {
    return (variable) => {
      const value = valueOf(variable, route, request)
      if (value === undefined || (value === null && isWhole)) return textOf(variable)
      return value === null ? null : encoded(value)
    }
  }
  const rewritten = { rewritePath, rewrite }
  let address = rewriteAddress(rewritten, { path, query }, write(false))
  // A gateway refuses such a request. The name of the missing value is more informative than an address without it.
  if (address === 'no-value') address = rewriteAddress(rewritten, { path, query }, write(true))
  const { path: targetPath, query: targetQuery } =
    typeof address === 'string' ? { path, query } : address
  const isOther = rewrite.method !== null && rewrite.method !== method
  return explained(targetPath, targetQuery, isOther ? rewrite.method : null)
}

function explained(path: string, query: string, method: string | null): Explained {
  return {
    targetPath: path,
    ...(query !== '' && { targetQuery: query }),
    ...(method !== null && { targetMethod: method }),
  }
}

/** Returns the value of a variable. Null: the request has none. Undefined: only a gateway knows it. */
function valueOf(
  { name, of }: Variable,
  { path: template, traits: { match } }: CompiledRoute,
  request: RequestView,
): string | null | undefined {
  switch (name) {
    case 'header':
      return request.header(of.toLowerCase()) ?? null
    case 'query':
      return queryValues(request.query, of)[0] ?? null
    case 'request.method':
      return request.method
    case 'request.path':
      return request.path
    case 'request.uri':
      return request.query === '' ? request.path : `${request.path}?${request.query}`
    case 'path':
      return match === 'template' ? pathValue(template, request.path, of) : null
    default:
      return undefined
  }
}

function textOf({ name, of }: Variable): string {
  return `{{${of === '' ? name : `${name}.${of}`}}}`
}
