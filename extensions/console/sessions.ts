import { randomUUID } from 'node:crypto'
import { Attempts } from '#control-plane/access/attempts.ts'
import { resolveClientAddress, type AdmittedCaller } from '#control-plane/api/authenticator.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { RequestHead } from '#control-plane/api/request-head.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { readSession } from './session-cookie.ts'
import {
  formatCallerName,
  isEnded,
  markOfToken,
  readSignedSession,
  SESSION_MS,
  signSession,
  type SessionSubject,
  type SignedSession,
} from './signed-session.ts'

/** Starts the sessions of the console on one node, and authenticates those of all nodes. */
export class Sessions {
  readonly #api: ApiContext
  /** Without an OpenID provider, sessions of OpenID logins are invalid. */
  readonly #hasOpenId: boolean
  /** Keyed by caller. Each session can end in a sign-out, which creates a revision. Viewers cannot create revisions in any other way. */
  readonly #signIns = new Attempts({ burst: 100, perSecond: 1 / 60, addressesMax: 10_000 })

  constructor(api: ApiContext, { hasOpenId }: { readonly hasOpenId: boolean }) {
    this.#api = api
    this.#hasOpenId = hasOpenId
  }

  /** Starts a session. Null if the API is open and needs no session. Throws NOT_FORMED or TOO_MANY_ATTEMPTS. */
  begin(subject: SessionSubject): SignedSession | null {
    const { authenticator, clock } = this.#api
    if (authenticator.isOpen) return null
    const [caller, nowMs] = [formatCallerName(subject), clock.monotonic()]
    const retryAfterSeconds = Math.ceil(this.#signIns.waitMs(caller, nowMs) / 1_000)
    if (retryAfterSeconds > 0) {
      const detail = `${caller} has signed in too often. Try again in ${retryAfterSeconds} s.`
      throw new RaftwayError('TOO_MANY_ATTEMPTS', detail, { extra: { retryAfterSeconds } })
    }
    this.#signIns.fail(caller, nowMs)
    const session = { id: randomUUID(), untilMs: Math.round(clock.now()) + SESSION_MS, subject }
    return signSession(session, authenticator.signingSecret())
  }

  /** Like `begin`, for the holder of the token with this name. */
  beginForToken(name: string): SignedSession | null {
    const { authenticator } = this.#api
    if (authenticator.isOpen) return null
    const mark = markOfToken(authenticator.findTokenHash(name) ?? '', authenticator.signingSecret())
    return this.begin({ type: 'token', name, mark })
  }

  /** Returns the user who has signed in, or null if the request has no session. Throws UNAUTHENTICATED or NOT_FORMED. */
  authenticate(request: RequestHead): AdmittedCaller | null {
    const { authenticator, plane, clock } = this.#api
    const signed = readSession(request, plane.identity)
    if (signed === null) return null
    const secret = authenticator.signingSecret()
    const session = readSignedSession(signed, secret)
    const isOver = (): boolean =>
      session === null || isEnded(session, plane.state.view('Revocation'), clock.now())
    if (session === null || isOver()) throw sessionEnded()
    const { subject, ...mark } = session
    const { caller, refusal } = this.#authenticateSubject(request, subject, secret)
    return {
      caller: { ...caller, session: mark },
      vouchedBy: null,
      refusal: () => (isOver() ? 'the session has ended' : (refusal?.() ?? null)),
    }
  }

  /** A token session has the current rights of its token. An OpenID session has the rights of a token with the same role. */
  #authenticateSubject(
    request: RequestHead,
    subject: SessionSubject,
    secret: string,
  ): AdmittedCaller {
    if (subject.type === 'token') {
      const isSameToken = (hash: string): boolean => markOfToken(hash, secret) === subject.mark
      return this.#api.authenticator.authenticateAsToken(request, subject.name, isSameToken)
    }
    if (!this.#hasOpenId) throw sessionEnded()
    const rights = { name: formatCallerName(subject), role: subject.role, kinds: null }
    const caller = { via: 'token', ...rights, address: resolveClientAddress(request) } as const
    return { caller, vouchedBy: null, refusal: null }
  }
}

function sessionEnded(): RaftwayError {
  return new RaftwayError('UNAUTHENTICATED', 'The session has ended. Sign in again.')
}
