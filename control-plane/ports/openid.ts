/** The OpenID provider for console logins, in addition to tokens. */
export type OpenIdOptions = {
  /** The URL of the provider, without /.well-known/openid-configuration. */
  readonly issuer: string
  readonly clientId: string
  /** Null: a public client. */
  readonly clientSecret: string | null
  /** The first matching rule determines the role. A null `claim` matches every user. */
  readonly roles: readonly {
    readonly claim: string | null
    readonly value: string
    readonly role: 'admin' | 'editor' | 'viewer'
  }[]
}
