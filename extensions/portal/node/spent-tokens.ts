/** Logouts and used ID tokens of one mailbox that are remembered singly. @limit Developer portal */
const SPENT_TOKENS_MAX = 8
const MAILBOXES_MAX = 20_000

/** A session or an ID token. `issuedAt` is in seconds since 1970. */
export type IssuedToken = { readonly id: string; readonly issuedAt: number }

type SpentTokenList = { readonly tokens: readonly IssuedToken[]; readonly upTo: number }

/**
 * The tokens of one portal that must not be accepted again. A full list never makes one valid again: it refuses all tokens that are
 * as old as the one that it drops. So a flood from one mailbox ends only the sessions of that mailbox.
 */
export class SpentTokens {
  /** In the order of their last change. */
  readonly #byMailbox = new Map<string, SpentTokenList>()
  readonly #mailboxesMax: number
  /** Tokens that were issued up to this time count as spent, for all mailboxes. */
  #upTo = -Infinity

  constructor(mailboxesMax = MAILBOXES_MAX) {
    this.#mailboxesMax = mailboxesMax
  }

  has(mailbox: string, { id, issuedAt }: IssuedToken): boolean {
    const { tokens = [], upTo = -Infinity } = this.#byMailbox.get(mailbox) ?? {}
    return issuedAt <= Math.max(upTo, this.#upTo) || tokens.some((each) => each.id === id)
  }

  add(mailbox: string, { id, issuedAt }: IssuedToken): void {
    const { tokens = [], upTo = -Infinity } = this.#byMailbox.get(mailbox) ?? {}
    const newestFirst = [...tokens, { id, issuedAt }].sort((a, b) => b.issuedAt - a.issuedAt)
    this.#byMailbox.delete(mailbox)
    this.#byMailbox.set(mailbox, {
      tokens: newestFirst.slice(0, SPENT_TOKENS_MAX),
      upTo: Math.max(upTo, newestFirst[SPENT_TOKENS_MAX]?.issuedAt ?? -Infinity),
    })
    for (const [oldest, spent] of this.#byMailbox) {
      if (this.#byMailbox.size <= this.#mailboxesMax) return
      this.#byMailbox.delete(oldest)
      this.#upTo = Math.max(this.#upTo, spent.upTo, ...spent.tokens.map((each) => each.issuedAt))
    }
  }
}
