import { readRoot } from '#sdk/openapi/document.ts'
import type { DocumentCheck } from '#shared/registry/plugin.ts'
import { sizeOfJson } from '#sdk/content/json-size.ts'

/** Arrays and objects in the OpenAPI document of a Publication. @limit Developer portal */
const SHOWN_OPENAPI_LISTS_MAX = 400_000

/** Checks only the syntax and the version of an OpenAPI document. That is enough for one that is shown to people, and routes no requests. */
export const checkDocument: DocumentCheck = function* ({ value }) {
  if (typeof value !== 'string') return []
  const bound = `${SHOWN_OPENAPI_LISTS_MAX} lists and objects (SHOWN_OPENAPI_LISTS_MAX)`
  if (sizeOfJson(Buffer.from(value)).lists > SHOWN_OPENAPI_LISTS_MAX)
    return [{ path: '', message: `has more than ${bound}` }]
  const read = yield* readRoot(value)
  return read.ok ? [] : read.issues
}
