import type { ServerResponse } from 'node:http'
import { AssertionError } from '#shared/base/assert.ts'
import {
  describeError,
  ERROR_CODES,
  isRaftwayError,
  levelOfFailure,
  RaftwayError,
  type ErrorCode,
  type Issue,
} from '#shared/base/errors.ts'
import type { ErrorSpec } from '#shared/base/traffic-errors.ts'
import type { Logger } from '#shared/base/logger.ts'

/** Retry-After in seconds. An election has ended by then. */
const RETRY_AFTER_SECONDS = '1'

/** `application/problem+json` (RFC 9457) with a stable code and all issues. */
export type Problem = {
  readonly type: string
  readonly title: string
  readonly status: number
  readonly detail: string
  readonly code: ErrorCode
  readonly issues: readonly Issue[]
  readonly [member: string]: unknown
}

/**
 * The problem document for an error. Any error that is not a RaftwayError becomes INTERNAL, and its text is not shown.
 */
export function toProblem(error: unknown): Problem {
  if (!isRaftwayError(error)) {
    return problem('INTERNAL', 'Internal error; see the log of the node.', [], {})
  }
  return problem(error.code, error.message, error.issues, error.extra)
}

/** Sends the problem document for `error`. Closes the connection if the headers were already sent. */
export function sendProblem(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy()
    return
  }
  const document = toProblem(error)
  const text = JSON.stringify(document)
  response.statusCode = document.status
  response.setHeader('Content-Type', 'application/problem+json; charset=utf-8')
  response.setHeader('Content-Length', Buffer.byteLength(text))
  response.removeHeader('ETag')
  if (document.status === 401) response.setHeader('WWW-Authenticate', 'Bearer realm="raftway"')
  if (document.status === 429) {
    const { retryAfterSeconds: seconds } = document
    response.setHeader('Retry-After', typeof seconds === 'number' ? seconds : RETRY_AFTER_SECONDS)
  }
  if (document.status === 503 && ERROR_CODES[document.code].retry !== 'never') {
    response.setHeader('Retry-After', RETRY_AFTER_SECONDS)
  }
  response.end(text)
}

/** Converts errors of the web framework to RaftwayErrors. */
export function asApiError(error: unknown): unknown {
  const isUndecodable = error instanceof URIError || statusForError(error) === 400
  if (!isUndecodable || isRaftwayError(error)) return error
  return new RaftwayError('INVALID_REQUEST', 'The path is not percent-encoded UTF-8.', {
    cause: error,
    issues: [{ path: 'path', message: 'is not percent-encoded UTF-8' }],
  })
}

/** Logs server errors, but not client errors. */
export function logFailure(logger: Logger, call: string, error: unknown): void {
  if (!isRaftwayError(error)) {
    const stack = error instanceof Error ? error.stack : undefined
    logger.error({ call, error: describeError(error), stack }, 'a call failed')
  } else if (blameOf(error.code) === 'raftway') {
    const fields = { call, code: error.code, error: error.message }
    logger[levelOfFailure(error)](fields, 'a call was refused')
  }
  // A violated invariant ends the process, after the client has received its response.
  if (error instanceof AssertionError) {
    setImmediate(() => {
      throw error
    })
  }
}

function problem(
  code: ErrorCode,
  detail: string,
  issues: readonly Issue[],
  extra: Readonly<Record<string, unknown>>,
): Problem {
  const { status, title } = ERROR_CODES[code]
  return { ...extra, type: `urn:raftway:error:${code}`, title, status, detail, code, issues }
}

function blameOf(code: ErrorCode): ErrorSpec['blame'] {
  return ERROR_CODES[code].blame
}

function statusForError(error: unknown): unknown {
  return error instanceof Error && 'status' in error ? error.status : undefined
}
