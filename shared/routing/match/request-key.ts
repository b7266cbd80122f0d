import { unreachable } from '../../base/assert.ts'
import type { KeySourceSpec } from '../../schemas/key-source.ts'
import { cookieValue } from '../../text/cookies.ts'
import { queryValues } from './query-parameters.ts'
import type { KeySource, RequestView } from '../types.ts'

/** Compiles a key source. Returns null for the client's address, which every request has. */
export function compileKeySource(spec: KeySourceSpec | undefined): KeySource | null {
  if (spec?.header !== undefined) return { type: 'header', name: spec.header.toLowerCase() }
  if (spec?.cookie !== undefined) return { type: 'cookie', name: spec.cookie }
  if (spec?.query !== undefined) return { type: 'query', name: spec.query }
  return spec?.path === undefined ? null : { type: 'path', name: '' }
}

/** Returns the part of a request that a key source selects, or undefined if it is missing. */
export function extractRequestKey(source: KeySource, request: RequestView): string | undefined {
  switch (source.type) {
    case 'header':
      return request.header(source.name)
    case 'cookie':
      return cookieValue(request.header('cookie'), source.name)
    case 'query':
      return queryValues(request.query, source.name)[0]
    case 'path':
      return request.path
    default:
      return unreachable(source.type)
  }
}
