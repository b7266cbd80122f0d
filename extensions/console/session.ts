import type { Request } from 'express'
import type { Session } from './session-protocol.ts'
import type { Caller } from '#control-plane/access/caller.ts'
import { describeCaller, identifyCaller } from '#control-plane/api/caller-info.ts'
import { signOutWrite } from './signed-session.ts'
import {
  type Call,
  type IncomingCall,
  localCall,
  rawCall,
  readInput,
  runOnLeader,
} from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { sendResponse } from '#control-plane/api/response.ts'
import { assertOwnPage, deliverSession, sessionCookies, readSession } from './session-cookie.ts'
import { CONSOLE } from './contracts.ts'
import { stateOf } from './state.ts'
import { verifyCaller } from '#control-plane/api/verify-caller.ts'

/** Calls with which the console signs in and out. */
export const SESSION_CALLS: readonly Call[] = [
  localCall(CONSOLE.getSession, async ({ api, request }) =>
    shownSession(api, await identifyVisitor(api, request)),
  ),
  rawCall(CONSOLE.signIn, signIn),
  rawCall(CONSOLE.signOut, signOut),
]

async function signIn(call: IncomingCall<typeof CONSOLE.signIn>): Promise<void> {
  const { api, request, response } = call
  assertOwnPage(request)
  const { token } = await readInput(call)
  const { caller } = await api.authenticator.admitToken(request, token.trim())
  await verifyCaller(api, request)
  const session = stateOf(api).sessions.beginForToken(caller.name)
  const to = { request, response, identity: api.plane.identity, isSecure: isSecure(request) }
  const key = session === null ? undefined : deliverSession(session, to)
  const body = { ...shownSession(api, { caller, reason: null }), key }
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body })
}

async function signOut(call: IncomingCall<typeof CONSOLE.signOut>): Promise<void> {
  const { api, request, response } = call
  assertOwnPage(request)
  const { plane } = api
  const { caller } = await identifyVisitor(api, request)
  if (caller?.session !== undefined) {
    const write = signOutWrite(caller.name, caller.session)
    const answer = await runOnLeader(call, async () => void (await plane.node.write(write)))
    if (answer.status >= 300) return sendResponse(response, answer)
    await plane.node.waitForRevision(answer.revision, api.bounds.catchUpMs)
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

async function identifyVisitor(api: ApiContext, request: Request): Promise<Visitor> {
  const { caller, refusal } = await identifyCaller(api, request)
  const isFirst = refusal?.code === 'UNAUTHENTICATED' && !hasSession(api, request)
  return { caller, reason: isFirst ? null : (refusal?.message ?? null) }
}

function hasSession(api: ApiContext, request: Request): boolean {
  try {
    return readSession(request, api.plane.identity) !== null
  } catch {
    return true // A session exists, but not for this page.
  }
}

function shownSession(api: ApiContext, { caller, reason }: Visitor): Session {
  const { clusterName, openId } = stateOf(api)
  const id = caller === null ? '' : (api.plane.identity?.clusterId.slice(0, 8) ?? '')
  return {
    clusterName: clusterName ?? `Cluster ${id}`.trim(),
    ...describeCaller(api, caller),
    reason,
    openId: openId?.host ?? null,
  }
}
