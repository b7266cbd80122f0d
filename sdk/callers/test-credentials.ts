import type { PluginServices } from '#gateway/request/phases/plugin.ts'
import type { Claims } from '#shared/callers/claims.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'

/** The credentials of a Consumer, by type. */
type Credentials = NonNullable<ConsumerSpec['credentials']>

/** Who sends the request of a test case. At least one member is not null. */
export type TestCaller = {
  readonly consumer: {
    readonly name: string
    /** Those that it has so far. */
    readonly credentials: Credentials
    /** A random text for its key or password. It is the same in all requests of this process. */
    readonly secret: string
  } | null
  /** They override the claims that a plugin would choose. */
  readonly claims: Claims | null
}

/** The request of a test case, before it is sent. */
export type TestRequest = {
  readonly caller: TestCaller
  readonly clientAddress: string
  readonly method: string
  /** Scheme and authority: `https://shop.example`. */
  readonly origin: string
  readonly path: string
  /** Without the question mark. */
  readonly query: string
  /** By lower-case name. */
  readonly headers: Record<string, string>
  readonly body: string
  /** The time of the gateway, in milliseconds since 1970. */
  readonly nowMs: number
  /** Those of the test's gateway. */
  readonly services: PluginServices
  /** Returns the value that a Secret has in the test, or null. */
  readonly getSecret: (name: string) => string | null
  /** Adds a key or token to the first of these locations that is set. Default: the header Authorization, where it gets the scheme Bearer. */
  readonly addToken: (
    token: string,
    location: {
      readonly header?: string | false | undefined
      readonly query?: string | undefined
      readonly cookie?: string | undefined
    },
  ) => void
  /** Gives the Consumer further credentials, only in the gateway of this test. */
  readonly addCredentials: (credentials: Credentials) => void
}

/**
 * How an authenticator supports `as` of `raftway test`. It creates a credential that only the gateway of that test accepts, so the plugin
 * runs its usual checks. Export it as `testCredentials` from the module in `load.testCredentials`.
 */
export type TestCredentials<Options> = {
  /** Adds a credential of the caller to the request. False: the plugin cannot identify such a caller. */
  authenticate(request: TestRequest, options: Options): boolean
  /** Returns options that also accept these credentials. Default: the options stay. */
  trust?(options: Options): Options
  /** Responds in place of the plugin's identity service. `caller` is null in a case without `as`. Null: the URL is not that of the service. */
  respond?(
    call: { readonly url: string; readonly caller: TestCaller | null; readonly nowMs: number },
    options: Options,
  ): {
    readonly status: number
    readonly headers?: Readonly<Record<string, string>>
    readonly body?: string
  } | null
}
