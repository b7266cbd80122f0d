import { randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { RaftwayError, type Issue } from '../../../shared/errors.ts'
import {
  AUTHOR_CHARS_MAX,
  IDEMPOTENCY_KEY_CHARS_MAX,
  WAIT_APPLIED_MS_DEFAULT,
} from '../../limits.ts'
import { WAIT_APPLIED_MS_MAX } from '../../../shared/limits.ts'
import { Query } from '../bodies/query.ts'

/** The parts of a request that contain the options. */
type Head = Pick<IncomingMessage, 'url' | 'headers'>

/** Options that every write accepts in its query and headers. */
export type WriteOptions = {
  /** The client's key, or a generated one. A repeated attempt with the same key is applied only once. */
  readonly key: string
  /** The author that the client claims; null if it names none. */
  readonly author: string | null
  readonly dryRun: boolean
  /** How long to wait for gateways, in milliseconds; null does not wait. */
  readonly waitMs: number | null
}

/**
 * A precondition for one definition. Null: none. `absent`: it must not exist. `present`: it must exist. A number: its
 * current revision.
 */
export type Guard = null | 'absent' | 'present' | number

const KNOWN = ['wait', 'timeoutMs', 'dryRun'] as const

/** Reads the options of a write. Throws INVALID_REQUEST with all issues. */
export function readWriteOptions(request: Head): WriteOptions {
  const query = new Query(request.url ?? '', KNOWN)
  const wait = query.oneOf('wait', ['applied'])
  const timeoutMs = query.integer('timeoutMs', { min: 0, max: WAIT_APPLIED_MS_MAX })
  const dryRun = query.flag('dryRun')
  const key = header(request, 'Idempotency-Key', IDEMPOTENCY_KEY_CHARS_MAX, query)
  const author = header(request, 'Raftway-Author', AUTHOR_CHARS_MAX, query)
  query.finish()
  return {
    key: key ?? randomUUID(),
    author,
    dryRun,
    waitMs: wait === undefined ? null : (timeoutMs ?? WAIT_APPLIED_MS_DEFAULT),
  }
}

/** The URL for the leader. The node that received the call waits for the gateways itself. */
export function forwardedTarget(request: Head, options: WriteOptions): string {
  const url = request.url ?? ''
  const at = url.indexOf('?')
  const path = at === -1 ? url : url.slice(0, at)
  return options.dryRun ? `${path}?dryRun=true` : path
}

/** Reads `If-Match` and `If-None-Match` (RFC 9110 13.1). Throws INVALID_REQUEST for invalid values. */
export function readGuard(request: Head): Guard {
  const ifMatch = request.headers['if-match']
  const ifNoneMatch = request.headers['if-none-match']
  if (ifMatch === undefined && ifNoneMatch === undefined) return null
  if (ifMatch !== undefined && ifNoneMatch !== undefined) {
    throw badHeader('If-Match', 'cannot be combined with If-None-Match')
  }
  if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.trim() === '*') return 'absent'
    throw badHeader('If-None-Match', 'must be * on a write')
  }
  const text = ifMatch?.trim() ?? ''
  if (text === '*') return 'present'
  const revision = /^"(\d{1,15})"$/.exec(text)?.[1]
  if (revision === undefined) {
    throw badHeader('If-Match', 'must be one revision in double quotes, such as "42", or *')
  }
  return Number(revision)
}

/** INVALID_REQUEST for one header. */
function badHeader(name: string, message: string): RaftwayError {
  const issues: Issue[] = [{ path: name, message }]
  return new RaftwayError('INVALID_REQUEST', `The header ${name} ${message}.`, { issues })
}

function header(request: Head, name: string, charsMax: number, query: Query): string | null {
  const given = request.headers[name.toLowerCase()]
  if (given === undefined) return null
  const text = (Array.isArray(given) ? given.join(', ') : given).trim()
  if (text.length === 0 || text.length > charsMax) {
    query.issue(name, `must have 1 to ${charsMax} characters`)
  } else if (!/^[\x20-\x7e\x80-\xff]+$/.test(text)) {
    query.issue(name, 'must not have control characters')
  }
  return text
}
