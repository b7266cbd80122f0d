import { randomBytes, randomInt } from 'node:crypto'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import type { Action } from '../contracts.ts'
import { CODE_MINUTES, resolveLimits } from '../settings.ts'
import { clientNetwork, WindowCounts } from '../window-counts.ts'
import { renderMail, type Mailer } from './mail.ts'
import type { Mailbox } from './mailbox.ts'
import { Refusal, type Portal } from './portals.ts'

const HOUR_MS = 3_600_000
/** Guesses for one code of eight digits. @limit Developer portal */
const CODE_ATTEMPTS_MAX = 5
const CODES_MAX = 20_000

/** What a code proves. `form`: the developer has filled in the form of API Umbrella. */
export type Claim = {
  readonly mailbox: Mailbox
  readonly form: Extract<Action, { type: 'send-form' }>['details'] | null
}

export type CodeRequest = Claim & {
  readonly client: string
  /** Null if the request needs none. */
  readonly proof: string | null
  readonly hasAccount: boolean
}

type PendingCode = Claim & {
  readonly code: string
  readonly endMs: number
  attempts: number
}

/** Codes for each mailbox. */
type MailboxCounts = { readonly hours: WindowCounts; readonly days: WindowCounts }

/**
 * The codes that one portal sends by mail, and their limits. All of it is in the leader's memory, so a flood writes nothing, and
 * evicts nothing of another portal.
 */
export class Codes {
  readonly #mailer: Mailer
  readonly #now: () => number
  /** By ticket. */
  readonly #pending = new BoundedMap<string, PendingCode>(CODES_MAX)
  readonly #proofs: WindowCounts
  readonly #clients = new WindowCounts(HOUR_MS)
  readonly #sent = newMailboxCounts()
  /** Requests that got no mail. A gateway can invent any number of them, so they must not evict the counts of real mailboxes. */
  readonly #unsent = newMailboxCounts()
  /** Only mails count here, so a flood cannot evict the totals. */
  readonly #totals = new WindowCounts(24 * HOUR_MS)

  /** `now` is monotonic, in milliseconds. `proofs` counts the uses of each proof of work. */
  constructor(mailer: Mailer, proofs: WindowCounts, now: () => number) {
    this.#proofs = proofs
    this.#mailer = mailer
    this.#now = now
  }

  /** Sends a code. Neither the result nor its timing depends on `hasAccount`. Throws a Refusal. */
  async send(
    portal: Portal,
    request: CodeRequest,
  ): Promise<{ readonly ticket: string; readonly isPaused: boolean }> {
    const { mailbox, form, hasAccount } = request
    const limits = resolveLimits(portal.options)
    const nowMs = this.#now()
    this.#admit(portal, request, nowMs)
    const [total, domain] = ['', mailbox.domain]
    const isPaused =
      this.#totals.get(total, nowMs) >= limits.codesPerDay ||
      this.#totals.get(domain, nowMs) >= limits.codesPerDomainDay
    const count = (amount: number): void => {
      const { hours, days } = isPaused && !hasAccount ? this.#unsent : this.#sent
      for (const counts of [hours, days]) counts.add(mailbox.id, nowMs, amount)
      if (!isPaused) for (const key of [total, domain]) this.#totals.add(key, nowMs, amount)
    }
    count(1)
    const ticket = randomBytes(16).toString('base64url')
    if (isPaused && !hasAccount) return { ticket, isPaused }

    const code = String(randomInt(1e8)).padStart(8, '0')
    const { url } = portal.options
    const link = url === undefined ? '' : `${url.replace(/\/?$/, '/')}confirm#${ticket}.${code}`
    this.#pending.set(ticket, {
      mailbox,
      form,
      code,
      endMs: nowMs + CODE_MINUTES * 60_000,
      attempts: 0,
    })
    const sending = this.#mailer.send(
      renderMail(portal, mailbox.address, 'code', { code, link, minutes: CODE_MINUTES }),
    )
    // A flood must not lock out those who have an account. Waiting for their mail would reveal them.
    const outcome = isPaused ? 'sent' : await sending
    if (outcome === 'sent') return { ticket, isPaused }
    this.#pending.delete(ticket)
    if (outcome === 'rejected')
      throw new Refusal(422, 'The mail server does not accept this address. Check its spelling.')
    count(-1)
    throw new Refusal(
      503,
      'We cannot send mail right now, and nothing was saved. Try again in a few minutes.',
    )
  }

  /** Uses up a code. Throws a Refusal. */
  redeem(ticket: string, code: string): Claim {
    const pending = this.#pending.get(ticket)
    const isLive = pending !== undefined && this.#now() < pending.endMs
    // So few guesses reveal nothing by their timing.
    const isRight = isLive && pending.code === code.replaceAll(/[\s-]/g, '')
    if (isRight || (isLive && ++pending.attempts >= CODE_ATTEMPTS_MAX)) this.#pending.delete(ticket)
    if (isRight) return pending
    throw new Refusal(
      400,
      'This code is wrong, has expired or was already used. Check it, or request a new one.',
    )
  }

  #admit({ options }: Portal, { client, mailbox, proof }: CodeRequest, nowMs: number): void {
    const { codesPerClientHour, codesPerMailboxHour } = resolveLimits(options)
    if (this.#clients.add(clientNetwork(client), nowMs) > codesPerClientHour)
      throw new Refusal(
        429,
        'Too many codes were requested from your network. Try again in an hour.',
      )
    if (proof !== null && this.#proofs.add(proof, nowMs) > 1)
      throw new Refusal(400, 'This form was already sent. Reload the page, and try again.')
    const codesIn = (window: keyof MailboxCounts): number =>
      this.#sent[window].get(mailbox.id, nowMs) + this.#unsent[window].get(mailbox.id, nowMs)
    if (codesIn('days') >= 4 * codesPerMailboxHour)
      throw new Refusal(429, 'Too many codes were requested for this address. Try again tomorrow.')
    if (codesIn('hours') >= codesPerMailboxHour)
      throw new Refusal(
        429,
        'Too many codes were requested for this address. Try again in an hour.',
      )
  }
}

function newMailboxCounts(): MailboxCounts {
  return { hours: new WindowCounts(HOUR_MS), days: new WindowCounts(24 * HOUR_MS) }
}
