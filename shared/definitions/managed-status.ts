import type { SealedSecret } from './secrets/secret-values.ts'

/** Why the leader could not update a managed definition. Times are ISO 8601. */
export type ManagedError = {
  readonly message: string
  readonly since: string
  readonly retryAt?: string | undefined
}

/** What issuers of Certificates add to the status, with `declare module`. */
export interface IssuerStatus {}

/** The leader's notes on a managed definition. */
export type ManagedStatus = Partial<IssuerStatus> & {
  readonly error?: ManagedError | undefined
  /** The contents are not from the source in `from`, so the leader must read it now. */
  readonly isUnread?: true | undefined
  /** The certificate for the hosts that the latest one lacks, because the authority has refused them. */
  readonly previous?:
    | {
        readonly hosts: readonly string[]
        readonly certificate: string
        readonly key: SealedSecret
      }
    | undefined
  /** ISO 8601. */
  readonly renewsAt?: string | undefined
}
