import type { SealedSecret } from '#shared/definitions/secrets/secret-values.ts'

/** A proof of control over a host, which gateways present to a certificate authority. */
export type Challenge = { readonly token: string } & (
  | { readonly type: 'http-01'; readonly response: string }
  | {
      readonly type: 'tls-alpn-01'
      readonly serverName: string
      readonly certificate: string
      readonly key: SealedSecret
    }
)

declare module '#shared/definitions/managed-status.ts' {
  interface IssuerStatus {
    readonly challenges: readonly Challenge[] | undefined
  }
}
