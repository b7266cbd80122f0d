import type { Sealed } from './secrets/secret-values.ts'

/** A proof of control over a host, which gateways present to a certificate authority. */
export type Challenge = { readonly token: string } & (
  | { readonly type: 'http-01'; readonly response: string }
  | {
      readonly type: 'tls-alpn-01'
      readonly serverName: string
      readonly certificate: string
      readonly key: Sealed
    }
)

/** Why the leader could not update a managed definition. Times are ISO 8601. */
export type ManagedError = {
  readonly message: string
  readonly since: string
  readonly retryAt?: string | undefined
}

/** The leader's notes on a managed definition. */
export type ManagedStatus = {
  readonly challenges?: readonly Challenge[] | undefined
  readonly error?: ManagedError | undefined
  /** The contents are not from the source in `from`, so the leader must read it now. */
  readonly isUnread?: true | undefined
  /** The certificate for the hosts that the latest one lacks, because the authority has refused them. */
  readonly previous?:
    | { readonly hosts: readonly string[]; readonly certificate: string; readonly key: Sealed }
    | undefined
  /** ISO 8601. */
  readonly renewsAt?: string | undefined
}
