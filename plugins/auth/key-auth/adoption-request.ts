import type { Adoption } from '../../../shared/protocols/adoption-protocol.ts'

/** What the old gateway is asked about a key, and what the cluster gets to know of it. */
export type AdoptionRequest = {
  readonly adoption: Adoption
  /** `adopt.url`, with the key in its query if the client sent it there. */
  readonly target: string
  /** The header with the key, as the client sent it. */
  readonly headers: Readonly<Record<string, string>>
}

/**
 * adopted: this gateway knows the key now. refused: the old gateway does not accept it. unavailable: that could not be found
 * out, or not be stored.
 */
export type AdoptionOutcome = 'adopted' | 'refused' | 'unavailable'
