import { COUNTS_FORGOTTEN_MS } from '#shared/base/bounds.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { CountSum, type SharedCount } from '#shared/protocols/count-sum.ts'
import type { OwnNotices } from '#shared/protocols/link-protocol.ts'
import type { NodeLink } from './node-link.ts'

/** Counts in one notice. The longest ones still fit into LINK_LINE_BYTES_MAX. */
const NOTICE_COUNTS_MAX = 400
/** How often a gateway without counts notifies the node that it is still listening. */
const RENEW_MS = COUNTS_FORGOTTEN_MS / 4

/** Exchanges shared counts on one link. The node sends the sum of all gateways, so this class subtracts its own part. */
export class LinkedCounts {
  readonly link: NodeLink
  /** The counts of notices that no sum has included yet, by the number of the notice. */
  readonly #sent = new Map<number, readonly SharedCount[]>()
  #notices = 0
  #sentAtMs = Number.NEGATIVE_INFINITY

  /** `onOthers` gets the counts of the other gateways. */
  constructor(link: NodeLink, onOthers: (others: CountsResponse) => void) {
    this.link = link
    link.onCounts = ({ seed, counts }, own) => onOthers({ seed, counts: this.#less(counts, own) })
  }

  /** Whether this gateway must send a notice soon. Otherwise the node stops sending. */
  get isRenewalDue(): boolean {
    return performance.now() - this.#sentAtMs >= RENEW_MS
  }

  /** Sends counts. Without any, it asks for the seed. */
  send(all: readonly SharedCount[]): void {
    this.#sentAtMs = performance.now()
    for (let at = 0; at === 0 || at < all.length; at += NOTICE_COUNTS_MAX) {
      const counts = all.slice(at, at + NOTICE_COUNTS_MAX)
      if (!this.link.notify({ link: 'counts', body: { counts } })) return
      this.#notices++
      if (counts.length > 0) this.#sent.set(this.#notices, counts)
    }
  }

  #less(counts: readonly SharedCount[], [after, through]: OwnNotices): readonly SharedCount[] {
    const own: SharedCount[] = []
    for (const [notice, sent] of this.#sent) {
      if (notice > through) break
      // Earlier notices were in a round that this gateway has missed.
      if (notice > after) own.push(...sent)
      this.#sent.delete(notice)
    }
    if (own.length === 0) return counts
    const sum = new CountSum()
    for (const counted of counts) sum.add(counted)
    for (const counted of own) sum.subtract(counted)
    return sum.drain()
  }
}
