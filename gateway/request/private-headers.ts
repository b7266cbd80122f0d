import { CALLER_HEADER } from '#shared/definitions/service-identity.ts'
import type { Fields } from '../http/http1/fields.ts'

/** The lower-case names of the request headers that only gateways may set. */
export const PRIVATE_HEADERS: readonly string[] = [CALLER_HEADER.toLowerCase()]

const SIZES = PRIVATE_HEADERS.reduce((sizes, name) => sizes | (1 << name.length), 0)

/** Removes them from a client's request in every spelling, before any route, plugin or target sees it. */
export function removePrivateHeaders(fields: Fields): void {
  if (fields.hasAny(PRIVATE_HEADERS, SIZES))
    fields.keep((at) => !fields.isNamed(at, PRIVATE_HEADERS))
}
