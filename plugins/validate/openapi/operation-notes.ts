import { deref, listMedia, listParameters, type OpenApi, type Operation } from 'raftway/openapi'
import type { Issue } from 'raftway/plugin'
import { bodyReaderFor } from '../body-reader.ts'
import { ROOMS } from './parameters.ts'
import type { RequestBodyRules } from './request-body.ts'

const UNREADABLE =
  'is not checked, because it is malformed or its $ref does not resolve within this document'

/** Yields a note for each part of an operation that cannot be checked, or that requests may be unable to match. */
export function* operationNotes(
  { root }: OpenApi,
  operation: Operation,
  body: RequestBodyRules | null,
  uncheckedTypes: readonly unknown[],
): Generator<Issue> {
  const {
    place,
    templates: [template],
    value: { requestBody },
  } = operation
  if (/[?#]/.test(template))
    yield { path: place, message: 'matches no request: remove the query or fragment from its path' }
  if (/[a-z]{2}\{[^{}]*\}$/i.test(template))
    yield {
      path: place,
      message: 'has no slash before its last parameter. If clients send one, write {/NAME}',
    }
  const isUnreadable = (holder: unknown): boolean =>
    listMedia(root, holder).some(([, media]) => media === null)
  for (const [path, parameter] of listParameters(operation, (each) => deref(root, each))) {
    const { name, in: location } = parameter ?? {}
    if (!ROOMS.has(location) || isUnreadable(parameter)) yield { path, message: UNREADABLE }
    else if (location === 'path' && !template.replaceAll('+}', '}').includes(`{${String(name)}}`))
      yield { path, message: 'is not in the path; it is ignored' }
  }
  const path = `${place}.requestBody`
  if (requestBody !== undefined && body === null)
    yield {
      path,
      message: 'must be an object, or the $ref of one in this document; bodies are rejected',
    }
  if (isUnreadable(requestBody)) yield { path, message: `has a media type that ${UNREADABLE}` }
  for (const [type, media] of body?.media ?? []) {
    if (bodyReaderFor({ type, parameters: new Map() }, media) !== null) continue
    const subject = type.includes('*')
      ? 'can be checked only as JSON or a form; other'
      : 'cannot be checked; such'
    const outcome = uncheckedTypes.includes(type)
      ? 'pass unchecked'
      : 'get 415 unless uncheckedTypes lists their type'
    yield { path: `${path}.content.${type}`, message: `${subject} bodies ${outcome}` }
  }
}
