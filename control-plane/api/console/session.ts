import type { Request, Response } from 'express'
import { isRaftwayError } from '../../../shared/errors.ts'
import { TOKEN_CHARS_MAX } from '../../../shared/limits.ts'
import type { Caller } from '../../access/caller.ts'
import { missingRight, type Right } from '../../access/rights.ts'
import { signOutWrite } from '../../access/signed-session.ts'
import { withBody } from '../bodies/body.ts'
import { parseBody } from '../bodies/body-syntax.ts'
import { Query } from '../bodies/query.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Envelope } from '../definitions/envelope.ts'
import { runOnLeader } from '../definitions/writes.ts'
import { sendResponse } from '../response.ts'
import { assertOwnPage, deliverSession, sessionCookies, sessionOf } from './session-cookie.ts'

/** Calls with which the console signs in and out. */
export const SESSION_CALLS: readonly Call[] = [
  {
    path: '/v1/session',
    methods: {
      get: { need: 'open', handle: getSession },
      post: { need: 'open', handle: signIn },
      delete: { need: 'open', handle: signOut },
    },
  },
]

/** The rights that decide what the console offers. */
const SHOWN_RIGHTS: readonly Exclude<Right, 'follow' | 'report'>[] = [
  'read',
  'write',
  'replace',
  'rollback',
  'operate',
]

async function getSession(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  const { caller, reason } = await whoCalls(api, request)
  send(api, response, { caller, reason })
}

async function signIn(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  assertOwnPage(request)
  const body = await withBody(api, request, ({ bytes, syntax }) => parseBody(bytes, syntax))
  const envelope = new Envelope(body, ['token'])
  const token = envelope.requiredText('token', TOKEN_CHARS_MAX)
  envelope.finish('INVALID_REQUEST')
  const { caller } = await api.authenticator.admitToken(request, token.trim())
  const session = api.authenticator.beginTokenSession(caller.name)
  const to = { request, response, identity: api.plane.identity, isSecure: isSecure(request) }
  send(api, response, {
    caller,
    reason: null,
    ...(session && { key: deliverSession(session, to) }),
  })
}

async function signOut(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  assertOwnPage(request)
  const { plane } = api
  const { caller } = await whoCalls(api, request)
  if (caller?.session !== undefined) {
    const write = signOutWrite(caller.name, caller.session)
    const answer = await runOnLeader(api, request, async () => {
      await plane.write(write)
      return { status: 200, revision: plane.state.revision, body: {} }
    })
    if (answer.status >= 300) return sendResponse(response, answer)
    await plane.waitForRevision(answer.revision, api.bounds.catchUpMs)
  }
  response.setHeader('Raftway-Revision', plane.state.revision)
  response.setHeader('Set-Cookie', sessionCookies(plane.identity, null, isSecure(request)))
  response.statusCode = 204
  response.end()
}

function isSecure({ headers }: Request): boolean {
  return headers.origin?.startsWith('https:') === true
}

type Session = {
  /** Null if the caller has to sign in. */
  readonly caller: Caller | null
  /** Why an earlier session ended, or why there can be none. */
  readonly reason: string | null
  /** The key of a session that has just begun. */
  readonly key?: string
}

async function whoCalls(api: ApiContext, request: Request): Promise<Session> {
  try {
    const { caller } = await api.authenticator.admit(request, { right: 'discover' })
    return { caller, reason: null }
  } catch (error) {
    if (!isRaftwayError(error)) throw error
    const isFirst = isRaftwayError(error, 'UNAUTHENTICATED') && !hasSession(api, request)
    return { caller: null, reason: isFirst ? null : error.message }
  }
}

function hasSession(api: ApiContext, request: Request): boolean {
  try {
    return sessionOf(request, api.plane.identity) !== null
  } catch {
    return true // There is one, but not for this page.
  }
}

function send(api: ApiContext, response: Response, { caller, reason, key }: Session): void {
  const { plane, version, openId } = api
  const body = {
    node: plane.self.name,
    version,
    caller:
      caller === null
        ? null
        : {
            name: caller.name,
            via: caller.via,
            role: caller.role,
            rights: SHOWN_RIGHTS.filter((right) => missingRight(caller, { right }) === null),
          },
    reason,
    key,
    openId: openId?.host ?? null,
  }
  sendResponse(response, { status: 200, revision: plane.state.revision, body })
}
