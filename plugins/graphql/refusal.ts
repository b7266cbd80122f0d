import { pluginErrorReply, HttpHeaders, type Reply } from 'raftway/plugin'
import plugin from './plugin.ts'

/** Messages may quote names from a query. */
const MESSAGE_CHARS_MAX = 300
/** A larger batch gets one error, so that a refusal stays small. */
const RESULTS_MAX = 100
const GRAPHQL_TYPE = 'application/graphql-response+json'

/** Ends the check of a request. */
export class Refusal extends Error {
  readonly reply: Reply

  /** `reason` replaces the message in the access record, if the message may quote a value of the client. */
  constructor(code: keyof typeof plugin.errors, text?: string, reason?: string) {
    super(code)
    const reply = pluginErrorReply(plugin, code)
    const message = text?.slice(0, MESSAGE_CHARS_MAX) ?? plugin.errors[code].message
    // The same URL may succeed for another caller, or once its hash is registered.
    const headers = reply.headers.concat({ 'Cache-Control': 'no-store' })
    this.reply = { ...reply, headers, message, reason: reason ?? message, isFormatted: true }
  }
}

/** Refuses a request that is malformed, or that a target could interpret differently. */
export function badRequest(message: string): Refusal {
  return new Refusal('GRAPHQL_BAD_REQUEST', message)
}

/** Returns the result of `check`, or the reply of the Refusal that it throws. */
export function orRefusal<T>(check: () => T): T | Reply {
  try {
    return check()
  } catch (error) {
    if (error instanceof Refusal) return error.reply
    throw error
  }
}

/** Converts an error of the gateway to an entry of `errors`. */
export function graphqlError({ code, message = '' }: Reply): object {
  return { message, extensions: { code } }
}

/**
 * Formats an error of the gateway as a GraphQL response. Apollo Client reads the errors of a 4xx or 5xx only with GRAPHQL_TYPE, and
 * then requires a result for each operation of a batch. `batchSize` is 0 for other requests.
 */
export function asGraphqlResponse(reply: Reply, accept = '', batchSize = 0): Reply {
  const type = accept.includes(GRAPHQL_TYPE) ? GRAPHQL_TYPE : 'application/json'
  const varies = reply.headers.get('vary')?.split(', ').includes('Accept') === true
  const headers = new HttpHeaders({ 'Content-Type': type }).concat(
    reply.headers.omit(['content-type']),
    { Vary: varies ? null : 'Accept' },
  )
  const result = { errors: [graphqlError(reply)] }
  const isList = type === GRAPHQL_TYPE && batchSize > 0 && batchSize <= RESULTS_MAX
  const results = isList ? Array.from({ length: batchSize }, () => result) : result
  const body = Buffer.from(`${JSON.stringify(results)}\n`)
  return { ...reply, headers, body }
}
