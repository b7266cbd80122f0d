import type { Request } from 'express'
import { NODE, SHOWN_RIGHTS, type Session } from '#shared/api/cluster.ts'
import { isRaftwayError } from '#shared/errors.ts'
import type { Caller } from '../../access/caller.ts'
import { missingRight } from '../../access/rights.ts'
import { signOutWrite } from '../../access/signed-session.ts'
import { type Call, type Incoming, localCall, rawCall, readInput, runOnLeader } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { sendResponse } from '../response.ts'
import { assertOwnPage, deliverSession, sessionCookies, sessionOf } from './session-cookie.ts'

/** Calls with which the console signs in and out. */
export const SESSION_CALLS: readonly Call[] = [
  localCall(NODE.getSession, async ({ api, request }) =>
    shownSession(api, await whoCalls(api, request)),
  ),
  rawCall(NODE.signIn, signIn),
  rawCall(NODE.signOut, signOut),
]

async function signIn(call: Incoming<typeof NODE.signIn>): Promise<void> {
  const { api, request, response } = call
  assertOwnPage(request)
  const { token } = await readInput(call)
  const { caller } = await api.authenticator.admitToken(request, token.trim())
  const session = api.authenticator.beginTokenSession(caller.name)
  const to = { request, response, identity: api.plane.identity, isSecure: isSecure(request) }
  const key = session === null ? undefined : deliverSession(session, to)
  const body = { ...shownSession(api, { caller, reason: null }), key }
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body })
}

async function signOut(call: Incoming<typeof NODE.signOut>): Promise<void> {
  const { api, request, response } = call
  assertOwnPage(request)
  const { plane } = api
  const { caller } = await whoCalls(api, request)
  if (caller?.session !== undefined) {
    const write = signOutWrite(caller.name, caller.session)
    const answer = await runOnLeader(call, async () => void (await plane.write(write)))
    if (answer.status >= 300) return sendResponse(response, answer)
    await plane.waitForRevision(answer.revision, api.bounds.catchUpMs)
  }
  response.setHeader('Set-Cookie', sessionCookies(plane.identity, null, isSecure(request)))
  sendResponse(response, { status: 204, revision: plane.state.revision, body: {} })
}

function isSecure({ headers }: Request): boolean {
  return headers.origin?.startsWith('https:') === true
}

type Visitor = {
  /** Null if the caller has to sign in. */
  readonly caller: Caller | null
  /** Why an earlier session ended, or why there can be none. */
  readonly reason: string | null
}

async function whoCalls(api: ApiContext, request: Request): Promise<Visitor> {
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
    return true // A session exists, but not for this page.
  }
}

function shownSession(api: ApiContext, { caller, reason }: Visitor): Session {
  const { plane, version, openId } = api
  const id = caller === null ? '' : (plane.identity?.clusterId.slice(0, 8) ?? '')
  return {
    clusterName: api.clusterName ?? `Cluster ${id}`.trim(),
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
    openId: openId?.host ?? null,
  }
}
