import { jwtVerify, SignJWT } from 'jose'
import { randomUUID } from 'node:crypto'
import type { ApiContext } from '#control-plane/api/context.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { SESSION_SECONDS } from '../settings.ts'
import { readMailbox, type Mailbox } from './mailbox.ts'
import { Refusal, type Portal } from './portals.ts'
import { SpentTokens, type IssuedToken } from './spent-tokens.ts'

type Session = IssuedToken & { readonly mailbox: Mailbox }

/** Sessions are signed with a key that only nodes have, so they survive a change of the leader. Only the leader remembers logouts. */
export class Sessions {
  readonly #api: ApiContext
  /** By portal. */
  readonly #ended = new Map<string, SpentTokens>()

  constructor(api: ApiContext) {
    this.#api = api
  }

  /** Returns the value of the cookie for a verified address. */
  begin(portal: Portal, { address }: Mailbox): Promise<string> {
    const exp = Math.floor(this.#api.clock.now() / 1_000) + SESSION_SECONDS
    return new SignJWT({ sub: address, aud: portal.id, jti: randomUUID(), exp })
      .setProtectedHeader({ alg: 'HS256' })
      .sign(this.#key())
  }

  /** Throws a Refusal with 401. */
  async read(portal: Portal, text: string): Promise<Session> {
    const checks = {
      audience: portal.id,
      algorithms: ['HS256'],
      currentDate: new Date(this.#api.clock.now()),
    }
    const verified = await jwtVerify(text, this.#key(), checks).catch(() => null)
    const { sub = '', jti: id = '', exp = 0 } = verified?.payload ?? {}
    const mailbox = readMailbox(sub)
    const token = { id, issuedAt: exp - SESSION_SECONDS }
    if (mailbox === null || this.#ended.get(portal.id)?.has(mailbox.id, token))
      throw new Refusal(401, 'Your session has ended. Log in again.')
    return { ...token, mailbox }
  }

  end(portal: Portal, session: Session): void {
    getOrCreate(this.#ended, portal.id, () => new SpentTokens()).add(session.mailbox.id, session)
  }

  #key(): Uint8Array {
    return this.#api.authenticator.keyFor('portal sessions')
  }
}
