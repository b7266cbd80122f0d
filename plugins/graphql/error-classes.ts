import type { ResponseError } from 'raftway/plugin'

/** Servers put the class of an error into `extensions.code`, or into one of the other two. */
const CODE = /"(?:code|classification|errorType)"\s*:\s*"([\w-]+)"/g

/** The codes for errors of the caller, with their HTTP statuses. */
const CALLERS_CODES = [
  [/UNAUTHENTICATED|UNAUTHORIZED|NOT_AUTHENTICATED|JWT/i, 401],
  [/FORBIDDEN|DENIED|NOT_AUTHORIZED|permission/i, 403],
  [/RATE.?LIMIT|THROTTLED|TOO_MANY/i, 429],
  [/BAD.?(USER|REQUEST)|VALIDATION|PARSE|SYNTAX|INVALID|PERSISTED|OPERATION|constraint/i, 400],
  [/NOT.?FOUND/i, 404],
] as const
const SERVERS_CODE = /INTERNAL|UNAVAILABLE|DOWNSTREAM|SUBREQUEST|unexpected/i
/** Only an error that occurs while a field is resolved has a path (GraphQL 7.1.2). */
const PATH = /"path"\s*:\s*\[\s*"/
const INVALID_QUERY =
  /"locations"\s*:\s*\[\s*\{|"message"\s*:\s*"(?:Syntax|Cannot query|Unknown (?:op|arg|type|frag)|Variable |Must provide|Validation|PersistedQuery)/i
/** graphql-js checks some arguments only during execution, such as a variable that has a default and is set to null. */
const INVALID_ARGUMENT = /"message"\s*:\s*"Argument \\"/
/** A resolver has returned nothing, without failing. Clients cause that with an unknown id, or with a subscription over plain HTTP. */
const NO_VALUE =
  /"message"\s*:\s*"(?:Cannot return null for non-null|Subscription field must return)/

const NO_DATA = 'the GraphQL response has errors and no data'

/**
 * Decides whose fault a response with errors and no data is. `data: null` does not tell: some servers send it for an invalid query too.
 * `text` may be truncated, and may contain several results.
 */
export function classifyErrors(text: string): ResponseError {
  const codes = Array.from(text.matchAll(CODE), ([, code = '']) => code)
  const status = CALLERS_CODES.find(([pattern]) => codes.some((code) => pattern.test(code)))?.[1]
  if (status !== undefined) return { status, reason: `${NO_DATA}: the target refused the request` }
  const hasPath = PATH.test(text)
  if ((hasPath ? INVALID_ARGUMENT : INVALID_QUERY).test(text))
    return { status: 400, reason: `${NO_DATA}: the query is invalid` }
  const isServers = hasPath || codes.some((code) => SERVERS_CODE.test(code))
  return { status: 500, reason: NO_DATA, mayBeClients: !isServers || NO_VALUE.test(text) }
}
