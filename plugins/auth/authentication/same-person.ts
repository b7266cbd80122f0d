import { errorReply, type Identity, type Reply } from '../../../gateway/plugin.ts'
import type { Claims } from '../../../shared/callers/claims.ts'
import { verifiedClaimAt } from '../tokens/claim-values.ts'

const OTHER_CONSUMER = errorReply('CREDENTIALS_INVALID.several')
const NO_CONSUMER = errorReply('CREDENTIALS_INVALID.consumer-and-none')
const OTHER_SUBJECT = errorReply('CREDENTIALS_INVALID.subject')

type Trust = Parameters<typeof verifiedClaimAt>[2]

/** Returns the refusal if two credentials of a request belong to different people, else null. */
export type Compare = (a: Identity, b: Identity) => Reply | null

/**
 * Two credentials belong to the same person if they have the same Consumer. Without Consumers, the issuer and subject of both tokens
 * must be equal. `claim` specifies a claim to compare instead, even within one Consumer. False: any two may be combined.
 */
export function comparePeople(claim: string | false | undefined, trust: Trust): Compare {
  if (claim === false) return () => null
  const wanted = claim === undefined ? ['iss', 'sub'] : [claim]
  const otherToken =
    claim === undefined ? OTHER_SUBJECT : errorReply('CREDENTIALS_INVALID.other-claim', { claim })
  return (a, b) => {
    // Compare names: each lookup may return a new object.
    if (a.consumer?.name !== b.consumer?.name) {
      return a.consumer === null || b.consumer === null ? NO_CONSUMER : OTHER_CONSUMER
    }
    // Keys and passwords have no claims, so the Consumer is enough.
    const isToken = a.claims !== null && b.claims !== null
    if (a.consumer !== null && (claim === undefined || !isToken)) return null
    return wanted.every((each) => isEqual(a.claims, b.claims, each, trust)) ? null : otherToken
  }
}

/** A claim that is missing, empty or not a plain value matches nothing. */
function isEqual(a: Claims | null, b: Claims | null, claim: string, trust: Trust): boolean {
  if (a === null || b === null) return false
  const value = verifiedClaimAt(a, claim, trust)
  const isName = (typeof value === 'string' && value !== '') || typeof value === 'number'
  return isName && value === verifiedClaimAt(b, claim, trust)
}
