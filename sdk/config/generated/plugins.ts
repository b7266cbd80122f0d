// `npm run docs` writes this file from the schemas.
import type { TextOrFile } from '../text.ts'

export interface BuiltInPlugins {
  /** Tells browsers which pages of other origins may send requests, and answers their preflight requests. */
  readonly cors: CorsFields
  /** Rejects requests for a few hours before an API is retired, so that its users notice in time. */
  readonly brownout: {
    /** When requests are refused with 410 SCHEDULED_BROWNOUT. If several overlap, the first applies. */
    readonly periods: ReadonlyArray<{
      readonly from: TextOrFile
      /** The time at which requests are allowed again. */
      readonly until: TextOrFile
      /** The error message, such as the address of the new API. */
      readonly message?: TextOrFile | undefined
    }>
  }
  /** Refuses requests without TLS, or redirects them to https. */
  readonly "require-https": {
    /** error (default): 400 HTTPS_REQUIRED, with the https URL. redirect: 301 for GET and HEAD, 308 for other methods. */
    readonly action?: "error" | "redirect" | undefined
    /** Only callers without credentials, or with credentials created from then on, must use https. Omitted: everyone. */
    readonly from?: TextOrFile | undefined
  }
  /** Refuses clients by their User-Agent. */
  readonly "bot-deny": BotDenyFields
  /** Refuses requests from certain addresses or countries. */
  readonly "ip-deny": IpDenyFields
  /** Allows requests from certain addresses or countries only. */
  readonly "ip-allow": IpAllowFields
  /** Allows requests from certain pages only. */
  readonly "referer-allow": RefererAllowFields
  /** Tells clients without a token where to log in (RFC 9728), as MCP clients require. `jwt` or `oauth2-introspection` checks the tokens. One API of the host needs a route for /.well-known/oauth-protected-resource. */
  readonly "oauth-resource": {
    /** URLs of the issuers whose tokens are accepted. Clients send users there to log in. */
    readonly authorizationServers: ReadonlyArray<TextOrFile>
    /** Scopes that clients should request. */
    readonly scopes?: ReadonlyArray<TextOrFile> | undefined
    /** The resource path for metadata requests without a path. Default /. */
    readonly path?: TextOrFile | undefined
  }
  /** Makes a route an MCP server whose tools are the operations of an OpenAPI document. */
  readonly "mcp-from-openapi": McpFromOpenapiFields
  /** Authenticates the gateway to the target: with an OAuth token, an AWS signature, or a JWT about the caller. */
  readonly "upstream-auth": UpstreamAuthFields
  /** Sets how several authentication plugins work together, and what the target learns about the client. */
  readonly authentication: AuthenticationFields
  /** Authenticates clients by an API key. */
  readonly "key-auth": KeyAuthFields
  /** Authenticates clients by user name and password. */
  readonly "basic-auth": BasicAuthFields
  /** Authenticates clients by a signature with a shared secret. */
  readonly hmac: HmacFields
  /** Authenticates clients by their TLS certificate. */
  readonly mtls: MtlsFields
  /** Authenticates clients by a signed token (JWT). */
  readonly jwt: JwtFields
  /** Authenticates clients by a token that an authorization server validates. */
  readonly "oauth2-introspection": Oauth2IntrospectionFields
  /** Sends users to an OpenID provider to log in, and keeps their session in a cookie. */
  readonly oidc: OidcFields
  /** Asks an outside service, such as oauth2-proxy or a firewall, whether each request may pass. */
  readonly "forward-auth": ForwardAuthFields
  /** Allows clients with certain roles. */
  readonly roles: RolesFields
  /** Allows or refuses clients by the labels of their Consumer. */
  readonly acl: AclFields
  /** Translates gRPC-Web calls from browsers to gRPC. Pages of other origins may call only if the route has `cors`. */
  readonly "grpc-web": {
    readonly [name: string]: never
  }
  /** Responds with the limits and quotas of the client, and what is left of them. */
  readonly usage: {
    readonly [name: string]: never
  }
  /** Limits the size of request bodies. */
  readonly "size-limit": SizeLimitFields
  /** Limits the number of concurrent requests. */
  readonly "concurrency-limit": ConcurrencyLimitFields
  /** Limits how often clients may send requests. */
  readonly "rate-limit": RateLimitFields
  /** Counts requests against quotas of Consumers, across the whole cluster. */
  readonly quota: QuotaFields
  /** Rejects requests that do not conform to an OpenAPI document or a JSON Schema. */
  readonly validate: ValidateFields
  /** Controls who may see and call which tools of MCP servers. Needs `mcp: true` in the upstream, or `mcp-from-openapi`. */
  readonly "mcp-tools": McpToolsFields
  /** Buffers the whole request body, so that the target gets Content-Length. Some targets cannot read a body without it. */
  readonly buffer: {
    /** A larger body gets 413 BODY_TOO_LARGE, and the request never reaches the target. */
    readonly bytesMax: number
    /** stream: a body that is larger, or that has no Content-Length, is forwarded as it arrives. So are all bodies while a worker holds 64 MiB of them. Default refuse. */
    readonly larger?: "refuse" | "stream" | undefined
  }
  /** Responds instead of the target, after all checks: with a fixed response, a redirect or a mock. */
  readonly reply: ReplyFields
  /** Serves model APIs in the formats of OpenAI and Anthropic: counts tokens, adds the provider’s key, and fails over. */
  readonly model: ModelFields
  /** Limits the depth and cost of GraphQL queries, and controls who may query what. */
  readonly graphql: GraphqlFields
  /** Rewrites bodies with a template: from JSON, XML or forms to any of them. */
  readonly transform: TransformFields
  /** Sets, adds and removes headers of requests and responses. */
  readonly headers: HeadersFields
  /** Tells clients that an API or a route is deprecated, and when it will be retired. */
  readonly deprecation: DeprecationFields
  /** Runs your JavaScript on requests and responses. */
  readonly script: ScriptFields
  /** Translates REST requests with JSON to gRPC calls, by their `google.api.http` rules. */
  readonly "grpc-json": GrpcJsonFields
  /** Exchanges the name and an API key of a Consumer for a short-lived JWT (OAuth client credentials). `jwt` checks the tokens. */
  readonly "oauth-server": OauthServerFields
  /** Serves a developer portal, where people find APIs, sign up and manage their keys. */
  readonly portal: PortalFields
  /** Serves static files from a folder of the gateway. */
  readonly files: FilesFields
  /** Caches responses and serves them, as their headers allow (RFC 9111). */
  readonly cache: CacheFields
  /** Compresses responses with zstd, brotli or gzip, depending on what the client accepts. */
  readonly compress: {
    /** Content types to compress, such as text/* or application/*+json. Omitted: text, JSON, XML, JavaScript, WebAssembly and SVG. */
    readonly types?: ReadonlyArray<TextOrFile> | undefined
    /** Smaller bodies are not compressed. Default 1000. */
    readonly bytesMin?: number | undefined
  }
}

type CorsFields = {
  /** Exact (https://app.example.com), with `*` for any text without "/" (https://*.example.com), or {regex} in RE2 syntax for the whole origin in lower case. "*": every origin, without credentials. */
  readonly origins: ReadonlyArray<TextOrFile | {
    readonly regex: TextOrFile
  }>
  /** Methods that pages may use. "*": any. Omitted: GET, HEAD, POST, PUT, PATCH and DELETE. */
  readonly methods?: ReadonlyArray<TextOrFile> | undefined
  /** Headers that pages may send. Omitted: any. */
  readonly headers?: ReadonlyArray<TextOrFile> | undefined
  /** Response headers that pages may read, in addition to those that the target exposes or the gateway sets. */
  readonly exposed?: ReadonlyArray<TextOrFile> | undefined
  /** true: pages may read only the headers in `exposed`. Default false. */
  readonly exposedOnly?: boolean | undefined
  /** Pages may send cookies and certificates. Default false. */
  readonly credentials?: boolean | undefined
  /** How long browsers may cache a preflight response. Omitted: their default. */
  readonly maxAgeSeconds?: number | undefined
  /** Pages from public networks may call this API in a private network. Default false. */
  readonly privateNetwork?: boolean | undefined
  /** What to do with requests from other origins. pass (default): the browser hides the response from the page. deny: 403 ORIGIN_DENIED. */
  readonly others?: "pass" | "deny" | undefined
}

type BotDenyFields = {
  /** Text that the User-Agent contains, in any letter case, or {regex} in RE2 syntax: `(?i)^curl/`. */
  readonly deny: ReadonlyArray<TextOrFile | {
    readonly regex: TextOrFile
  }>
  /** These may call. Checked before `deny`. */
  readonly allow?: ReadonlyArray<TextOrFile | {
    readonly regex: TextOrFile
  }> | undefined
  /** What to do with requests that have no User-Agent. Default allow. */
  readonly missing?: "allow" | "deny" | undefined
  /** Default 403. */
  readonly status?: number | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type IpDenyFields = {
  /** Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that they report is used. */
  readonly networks?: ReadonlyArray<TextOrFile> | undefined
  /** Countries, such as DE, by the database of `gateway start --country-database`. `unknown` stands for addresses without a country, such as private ones. Without a database, requests are refused. */
  readonly countries?: ReadonlyArray<TextOrFile> | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type IpAllowFields = {
  /** Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that they report is used. */
  readonly networks?: ReadonlyArray<TextOrFile> | undefined
  /** Countries, such as DE, by the database of `gateway start --country-database`. `unknown` stands for addresses without a country, such as private ones. Without a database, requests are refused. */
  readonly countries?: ReadonlyArray<TextOrFile> | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
  /** true: a Raftway gateway with an allowed address may send requests for any client, so all who write its definitions have access. Default false: a request through a gateway is allowed only if that gateway is a trusted proxy and reports an allowed client. */
  readonly trustGateways?: boolean | undefined
}

type RefererAllowFields = {
  /** Pages that may call, compared with Referer: https://*.example.com/*. `*` is any text within the host or within the path. Letter case does not matter. If Referer does not match, Origin may. */
  readonly referers: ReadonlyArray<TextOrFile>
  /** What to do with requests without Referer and Origin. Default deny. */
  readonly missing?: "deny" | "allow" | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type McpFromOpenapiFields = {
  /** An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. For the command line: {file: PATH}. */
  readonly openapi: TextOrFile
  /** The operations that become tools, each by its `operationId` or as `POST /pets`. `*` at the end matches any text, as in `GET *`. Default: the operations that only read. */
  readonly tools?: ReadonlyArray<TextOrFile> | undefined
  /** What clients of the gateway write before the document's paths. Default: the path of its first server. */
  readonly basePath?: TextOrFile | undefined
  /** Tells models how to use the tools. Clients receive it when they connect. */
  readonly instructions?: TextOrFile | undefined
  /** A larger response is truncated, and the model is told so. Default 100000. */
  readonly responseBytesMax?: number | undefined
  /** How long a tool call may take in total. Default 50000. */
  readonly timeoutMs?: number | undefined
}

type UpstreamAuthOauthFields = {
  /** The token endpoint of the issuer. */
  readonly tokenUrl: TextOrFile
  /** The client id of the gateway at the issuer. */
  readonly clientId: TextOrFile
  readonly clientSecret: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  }
  /** How the gateway sends its secret: in Authorization (basic, default) or in the form (post). */
  readonly clientAuth?: "basic" | "post" | undefined
  /** The scopes to request. */
  readonly scopes?: ReadonlyArray<TextOrFile> | undefined
  /** The form field `audience`. */
  readonly audience?: TextOrFile | undefined
  /** The form field `resource` (RFC 8707). */
  readonly resource?: TextOrFile | undefined
  /** Exchanges the caller’s token for one for the target (RFC 8693). Default false: the client credentials grant. */
  readonly exchange?: boolean | {
    /** The request header with the caller’s token. Default Authorization. */
    readonly header?: TextOrFile | undefined
    /** Default urn:ietf:params:oauth:token-type:access_token. */
    readonly subjectTokenType?: TextOrFile | undefined
  } | undefined
  /** More form fields, such as `requested_token_type`, or `connector_id` for Dex. */
  readonly form?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** The header for the token. Default Authorization, with Bearer. Other headers get only the token. */
  readonly header?: TextOrFile | undefined
  /** The certificate authorities of the token endpoint, as PEM. Default: those of the system. */
  readonly ca?: TextOrFile | undefined
  /** For each call to the token endpoint. Default 5000. */
  readonly timeoutMs?: number | undefined
}

type UpstreamAuthAwsFields = {
  /** The signing name of the service, such as execute-api, lambda, bedrock or s3. */
  readonly service: TextOrFile
  /** Such as eu-central-1. */
  readonly region: TextOrFile
  /** As text, or from a Secret. Omitted: the gateway’s own credentials, which sign only for the hosts in its `--aws-hosts`. */
  readonly accessKeyId?: TextOrFile | {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Required with `accessKeyId`. If the Secret has `hosts`, it signs only for them. */
  readonly secretAccessKey?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** For temporary credentials. */
  readonly sessionToken?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** The largest request body. The gateway buffers the body to sign it, except for s3. Default 32 MiB. */
  readonly bodyBytesMax?: number | undefined
}

type UpstreamAuthJwtFields = {
  /** A Secret with a private key as PEM: RSA, P-256, P-384, P-521 or Ed25519. More keys may follow it. They are only published. */
  readonly key: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  }
  /** Texts are templates, as in `headers`. A claim whose variables are all empty is omitted. `sub` defaults to the name of the Consumer, or else to `ISSUER#SUBJECT` of the caller’s token. */
  readonly claims?: {
    readonly [name: string]: TextOrFile | number | boolean | ReadonlyArray<TextOrFile>
  } | undefined
  /** The lifetime of a token. Default 60. */
  readonly seconds?: number | undefined
  /** The header for the token. Default Authorization, with Bearer. Other headers get only the token. */
  readonly header?: TextOrFile | undefined
}

type UpstreamAuthFields = {
  /** Sends an access token from an OAuth issuer. */
  readonly oauth?: UpstreamAuthOauthFields | undefined
  /** Signs requests with AWS Signature Version 4. */
  readonly aws?: UpstreamAuthAwsFields | undefined
  /** Sends a JWT about the caller, signed by the gateway. */
  readonly jwt?: UpstreamAuthJwtFields | undefined
  /** Credentials by the name of an Upstream, for the providers of `model` and the branches of a split. The options above apply only to the route’s own upstream, unless it is listed here. */
  readonly upstreams?: {
    readonly [name: string]: {
      /** Sends an access token from an OAuth issuer. */
      readonly oauth?: UpstreamAuthOauthFields | undefined
      /** Signs requests with AWS Signature Version 4. */
      readonly aws?: UpstreamAuthAwsFields | undefined
      /** Sends a JWT about the caller, signed by the gateway. */
      readonly jwt?: UpstreamAuthJwtFields | undefined
    }
  } | undefined
  /** A GET whose path ends with this returns the public keys of `jwt`, without authentication. false: they are not published. Default /.well-known/jwks.json. */
  readonly jwksPath?: false | TextOrFile | undefined
}

type AuthenticationHeadersFields = {
  /** Header for the name of the Consumer. */
  readonly consumer?: TextOrFile | undefined
  /** Header for the name of the credential. */
  readonly credential?: TextOrFile | undefined
  /** Header for the roles. */
  readonly roles?: TextOrFile | undefined
  /** Header names, by label name. */
  readonly labels?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Header names, by metadata name. */
  readonly metadata?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Header names, by claim name. */
  readonly claims?: {
    readonly [name: string]: TextOrFile
  } | undefined
}

type AuthenticationFields = {
  /** any (default): one plugin must identify the caller. all: every plugin must, and all must identify the same Consumer. Without a Consumer, issuer and subject must be the same in each token. none: credentials are optional, but invalid ones are rejected. */
  readonly require?: "any" | "all" | "none" | undefined
  /** With `require: all`: compare this claim, such as email, instead of issuer and subject. For users with tokens from two issuers. Both issuers must verify the claim. false: compare nothing. For the key of a program and the token of its user; the first plugin identifies the caller. */
  readonly agreeOn?: TextOrFile | false | undefined
  /** Callers without credentials are accepted as this Consumer. */
  readonly anonymous?: TextOrFile | undefined
  /** How many invalid credentials one address may send: `limit` in each window. Then it gets 429 TOO_MANY_ATTEMPTS, unless it sends credentials that worked from there before. Default 20 per minute. false: no limit. */
  readonly attempts?: false | {
    /** Failed attempts allowed in one window. */
    readonly limit: number
    /** The length of the window. */
    readonly windowMs: number
  } | undefined
  /** Headers that identify the caller to the target: `consumer` (default X-Consumer-Name), `credential` (its name, default X-Consumer-Credential), `roles` (separated by commas, default X-Consumer-Roles), and individual labels, metadata and claims. Clients cannot send these headers themselves. */
  readonly headers?: AuthenticationHeadersFields | undefined
}

type KeyAuthAdoptFields = {
  /** A URL on the old gateway that responds with 2xx to a valid key, and with 401 or 403 to an invalid one. */
  readonly url: TextOrFile
  /** A regular expression (RE2) that the whole key must match. Make it exact, such as `[0-9a-f]{32}`: the old gateway may accept other spellings of a key that is disabled here. Default `[A-Za-z0-9_-]+`. */
  readonly pattern?: TextOrFile | undefined
  /** After this time, the old gateway is no longer queried. */
  readonly until: TextOrFile
  /** Plans for the Consumers of adopted keys. Default none. */
  readonly plans?: ReadonlyArray<TextOrFile> | undefined
}

type KeyAuthFields = {
  /** The header with the key, or a list of headers: the first one with a key is used. "Bearer " may precede the key. Default X-Api-Key. false: no header. */
  readonly header?: TextOrFile | ReadonlyArray<TextOrFile> | false | undefined
  /** The query parameter with the key. Default none, because URLs end up in logs and histories. */
  readonly query?: TextOrFile | false | undefined
  /** The cookie with the key. Default none. */
  readonly cookie?: TextOrFile | undefined
  /** Accept the key as the user name or password of basic authentication, and send a Basic challenge. Default false. */
  readonly basic?: boolean | undefined
  /** true: only Consumers with `emailVerified` may call. Others get 403 API_KEY_UNVERIFIED. {from}: only keys created from then on need it. Default false. */
  readonly emailVerified?: boolean | {
    readonly from: TextOrFile
  } | undefined
  /** Adopts keys from an old gateway. An unknown key is sent there once, with GET. If the response is 2xx, the key gets a Consumer of its own, with the labels of the API. */
  readonly adopt?: KeyAuthAdoptFields | undefined
  /** Forward the key to the target. Default false. */
  readonly keep?: boolean | undefined
}

type BasicAuthFields = {
  /** The name that browsers show when they ask for the password. Default "api". */
  readonly realm?: TextOrFile | undefined
  /** A Secret with an htpasswd file. Only its users are accepted, and no Consumers. The target gets the user name as X-Consumer-Credential. Formats: `$apr1$`, `$1$`, bcrypt up to cost 14, `$5$` and `$6$` below a million rounds, `{SHA}`, `{SSHA}` and `{PLAIN}`. */
  readonly htpasswd?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Forward the password to the target. Default false. */
  readonly keep?: boolean | undefined
}

type HmacFields = {
  /** rfc9421: Signature-Input and Signature. draft-cavage: `Authorization: Signature keyId="…",…`. Default both. */
  readonly forms?: ReadonlyArray<"rfc9421" | "draft-cavage"> | undefined
  /** Algorithms that are accepted. Default all three. */
  readonly algorithms?: ReadonlyArray<"hmac-sha256" | "hmac-sha384" | "hmac-sha512"> | undefined
  /** What a signature must cover at least. @target-uri and (request-target) cover several of them. @query counts only if the request has a query. Default @method, @path and @query. */
  readonly components?: ReadonlyArray<TextOrFile> | undefined
  /** The maximum age of a signature. Default 300. */
  readonly maxAgeSeconds?: number | undefined
  /** How far a client's clock may be ahead. Default 60. */
  readonly skewSeconds?: number | undefined
  /** checked (default): each worker accepts a nonce once. required: every signature needs a nonce, so only rfc9421 works. */
  readonly nonce?: "checked" | "required" | undefined
  /** checked (default): if Content-Digest or Digest is signed, the body must match it. required: every body must be signed. */
  readonly digest?: "checked" | "required" | undefined
  /** For draft-cavage: a header that clients may use instead of Date, such as X-Aux-Date. */
  readonly dateHeader?: TextOrFile | undefined
  /** Forward the signature to the target. Default false. */
  readonly keep?: boolean | undefined
}

type MtlsRulesFields = {
  /** The field of the certificate: its common name, whole subject (`CN=a,O=b`, in the order of the certificate), or one of its alternative names. */
  readonly field: "common-name" | "subject" | "dns" | "uri" | "email"
  readonly value: TextOrFile | {
    readonly regex: TextOrFile
  }
  /** The Consumer with this certificate. Omitted: the Consumer whose name is the value. */
  readonly consumer?: TextOrFile | undefined
}

type MtlsProxiesFields = {
  /** Proxies that may report the certificate of a client. */
  readonly networks: ReadonlyArray<TextOrFile>
  /** The header with the certificate. Default X-Client-Cert, for xfcc X-Forwarded-Client-Cert. */
  readonly header?: TextOrFile | undefined
  /** certificate (default): PEM with % escapes, or DER in base64 (RFC 9440). xfcc: the format of Envoy. If it has several certificates, the last one is used. */
  readonly form?: "certificate" | "xfcc" | undefined
}

type MtlsFields = {
  /** The authorities that issue the certificates of this API’s clients, as PEM. Required for `rules`. Omitted: only certificates that a Consumer lists by fingerprint, or that `proxies` report, are accepted. */
  readonly authorities?: TextOrFile | undefined
  /** Find the Consumer by a field of the certificate, if no Consumer lists its fingerprint. The first rule that matches counts. */
  readonly rules?: ReadonlyArray<MtlsRulesFields> | undefined
  /** In place of Consumers: accept every certificate of `authorities` if this expression matches a part of its subject. The subject is written as in RFC 4514 and nginx, last part first: `CN=a,O=b`. Such a caller has the claims `sub`, `iss`, `certificate` (PEM with % escapes) and `verify` (always SUCCESS). */
  readonly subjects?: {
    readonly regex: TextOrFile
  } | undefined
  /** Proxies that terminate TLS in front of this gateway. They must verify the certificate, and remove the header if a client sends it. The gateway ignores and removes the header from any other source. */
  readonly proxies?: MtlsProxiesFields | undefined
  /** Forward the header of the proxy to the target. Default false. */
  readonly keep?: boolean | undefined
}

type JwtKeysFields = {
  readonly pem: TextOrFile
  /** Use this key only for tokens with this `kid`. */
  readonly kid?: TextOrFile | undefined
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<TextOrFile> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: TextOrFile | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: TextOrFile | undefined
}

type JwtKeysFields2 = {
  readonly jwk: {
    readonly [name: string]: unknown
  }
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<TextOrFile> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: TextOrFile | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: TextOrFile | undefined
}

type JwtKeysFields3 = {
  /** Name of a Secret. */
  readonly secret: TextOrFile
  /** How the Secret is encoded. It should have at least 32 bytes. Default utf8. */
  readonly encoding?: "utf8" | "base64" | "hex" | undefined
  /** Use this key only for tokens with this `kid`. */
  readonly kid?: TextOrFile | undefined
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<TextOrFile> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: TextOrFile | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: TextOrFile | undefined
}

type JwtKeysFields4 = {
  /** The URL of a key set. Default: the one in the metadata of `issuer`. */
  readonly jwks?: TextOrFile | undefined
  /** Authorities that may sign the certificate of the issuer, as PEM. Default: those of the gateway’s system. */
  readonly ca?: TextOrFile | undefined
  /** A bearer token to send when fetching the metadata and the keys. Default none. */
  readonly token?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How long fetched keys are used before they are fetched again. Default 600. */
  readonly cacheSeconds?: number | undefined
  /** How long old keys are used if fetching fails. Default 86400. */
  readonly staleSeconds?: number | undefined
  /** Default 5000. */
  readonly timeoutMs?: number | undefined
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<TextOrFile> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: TextOrFile | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: TextOrFile | undefined
}

type JwtScopesFields = {
  /** The claim with the scopes. Default scope, or scp. */
  readonly claim?: TextOrFile | undefined
  /** Scopes that the token needs. */
  readonly required?: ReadonlyArray<TextOrFile> | undefined
  /** The Plan for each scope, in addition to those of the Consumer. Without `default`, tokens with none of these scopes are refused. */
  readonly plans?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Replaces `plans` for the tokens of an issuer. For issuers that use the same scope names. */
  readonly plansByIssuer?: {
    readonly [name: string]: {
      readonly [name: string]: TextOrFile
    }
  } | undefined
  /** The Plan for tokens with none of these scopes. */
  readonly default?: TextOrFile | undefined
  /** For tokens that have scopes, but none of `plans`. default (default): they get `default`. refuse: they get 403. */
  readonly others?: "default" | "refuse" | undefined
}

type JwtConsumerFields = {
  /** The claim that identifies the Consumer. Default sub. */
  readonly claim?: TextOrFile | undefined
  /** subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is the Consumer’s name. */
  readonly by?: "subject" | "name" | undefined
  /** Refuse tokens that belong to no Consumer. Default true. */
  readonly required?: boolean | undefined
}

type JwtFields = {
  /** The header with the token, which may have "Bearer " before it. Omitted: Authorization, and only with "Bearer ". false: no header. */
  readonly header?: TextOrFile | false | undefined
  /** The query parameter with the token. Default none, because URLs end up in logs and histories. */
  readonly query?: TextOrFile | undefined
  /** The cookie with the token. Default none. */
  readonly cookie?: TextOrFile | undefined
  /** Forward the token to the target. Default false. */
  readonly keep?: boolean | undefined
  /** Keys that verify tokens: {pem}, {jwk}, {secret} (only for HS algorithms), {jwks} (the URL of a key set) or {issuer} (OpenID discovery). Default: the keys of each of `issuers`, by discovery. */
  readonly keys?: ReadonlyArray<JwtKeysFields | JwtKeysFields2 | JwtKeysFields3 | JwtKeysFields4> | undefined
  /** Algorithms that are accepted. Default: all that fit the key. */
  readonly algorithms?: ReadonlyArray<"HS256" | "HS384" | "HS512" | "RS256" | "RS384" | "RS512" | "PS256" | "PS384" | "PS512" | "ES256" | "ES384" | "ES512" | "EdDSA" | "Ed25519"> | undefined
  /** `iss` must be one of these. Default: any. */
  readonly issuers?: ReadonlyArray<TextOrFile> | undefined
  /** `aud` must contain one of these. Default: any. */
  readonly audiences?: ReadonlyArray<TextOrFile> | undefined
  /** Also accept tokens of these types, such as `id`. By default a token is refused if `token_use`, `token_type` or `typ` indicates that it is not an access token. */
  readonly otherTypes?: ReadonlyArray<TextOrFile> | undefined
  /** Accept tokens that are bound to a key (`cnf`) without checking the binding, because the target checks it. Default false: such a token is accepted only with the client certificate that it is bound to. */
  readonly allowBound?: boolean | undefined
  /** Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of its values must match. */
  readonly claims?: {
    readonly [name: string]: TextOrFile | number | boolean | ReadonlyArray<TextOrFile | number | boolean> | {
      readonly present: true
    }
  } | undefined
  /** The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, `email` does not count for `claims`, `consumer` and `agreeOn`. */
  readonly trustEmail?: boolean | undefined
  readonly scopes?: JwtScopesFields | undefined
  /** How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted. */
  readonly consumer?: JwtConsumerFields | undefined
  /** How far clocks may differ. Default 30. */
  readonly skewSeconds?: number | undefined
  /** The maximum age of a token. It then needs `iat`. */
  readonly maxAgeSeconds?: number | undefined
  /** Refuse tokens that are valid for longer than this, from now. They then need `exp`. */
  readonly expiresWithinSeconds?: number | undefined
  /** Refuse tokens without `exp`. Default true. */
  readonly requireExpiry?: boolean | undefined
  /** The `typ` that tokens must have, such as at+jwt. Default: any that access tokens may have. */
  readonly type?: TextOrFile | undefined
  /** Refuse tokens with one of these `jti`. */
  readonly revoked?: ReadonlyArray<TextOrFile> | undefined
}

type Oauth2IntrospectionFields = {
  /** The header with the token, which may have "Bearer " before it. Omitted: Authorization, and only with "Bearer ". false: no header. */
  readonly header?: TextOrFile | false | undefined
  /** The query parameter with the token. Default none, because URLs end up in logs and histories. */
  readonly query?: TextOrFile | undefined
  /** The cookie with the token. Default none. */
  readonly cookie?: TextOrFile | undefined
  /** Forward the token to the target. Default false. */
  readonly keep?: boolean | undefined
  /** The introspection endpoint. */
  readonly url: TextOrFile
  /** The client id of the gateway at the authorization server. */
  readonly clientId: TextOrFile
  readonly clientSecret: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  }
  /** How the gateway sends its secret: in Authorization (basic, default) or in the form (post). */
  readonly clientAuth?: "basic" | "post" | undefined
  /** `iss` of the response must be one of these. Default: any. */
  readonly issuers?: ReadonlyArray<TextOrFile> | undefined
  /** `aud` must contain one of these. Default: any. */
  readonly audiences?: ReadonlyArray<TextOrFile> | undefined
  /** Refuse a token if the response has no `token_type`. Some servers mark refresh tokens only by omitting it. Default false. */
  readonly requireTokenType?: boolean | undefined
  /** Also accept tokens of these types, such as `id`. By default a token is refused if `token_use`, `token_type` or `typ` indicates that it is not an access token. */
  readonly otherTypes?: ReadonlyArray<TextOrFile> | undefined
  /** Accept tokens that are bound to a key (`cnf`) without checking the binding, because the target checks it. Default false: such a token is accepted only with the client certificate that it is bound to. */
  readonly allowBound?: boolean | undefined
  /** Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of its values must match. */
  readonly claims?: {
    readonly [name: string]: TextOrFile | number | boolean | ReadonlyArray<TextOrFile | number | boolean> | {
      readonly present: true
    }
  } | undefined
  /** The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, `email` does not count for `claims`, `consumer` and `agreeOn`. */
  readonly trustEmail?: boolean | undefined
  readonly scopes?: JwtScopesFields | undefined
  /** How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted. */
  readonly consumer?: JwtConsumerFields | undefined
  /** How far clocks may differ. Default 30. */
  readonly skewSeconds?: number | undefined
  /** Default 3000. */
  readonly timeoutMs?: number | undefined
  /** How long a response is cached, at most until `exp`. A revoked token still works for this time. Default 60. */
  readonly cacheSeconds?: number | undefined
  /** How long the gateway remembers that a token is not active. Default 5. */
  readonly negativeSeconds?: number | undefined
  /** How much longer a cached token works while the server does not respond. Default 0: 503 immediately. */
  readonly staleSeconds?: number | undefined
}

type OidcFields = {
  /** The URL of the provider, without /.well-known/openid-configuration. */
  readonly issuer: TextOrFile
  /** Authorities that may sign the certificate of the issuer, as PEM. Default: those of the gateway’s system. */
  readonly ca?: TextOrFile | undefined
  readonly clientId: TextOrFile
  /** Omitted: the gateway is a public client with PKCE. */
  readonly clientSecret?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How the gateway sends its secret: in Authorization (basic, default) or in the form (post). */
  readonly clientAuth?: "basic" | "post" | undefined
  /** Encrypts the session cookies. At least 32 characters. Changing it ends all sessions. */
  readonly sessionSecret: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  }
  /** The path that the provider redirects users back to. It must belong to a route with this plugin. Register it at the provider, with scheme and host. */
  readonly callbackPath: TextOrFile
  /** Requests to this path log the user out, on all gateways. Default none. */
  readonly logoutPath?: TextOrFile | undefined
  /** Where users are redirected after logout. Default /. */
  readonly afterLogout?: TextOrFile | undefined
  /** Scheme and host as clients see them. Default: those of the request. */
  readonly baseUrl?: TextOrFile | undefined
  /** Scopes to request in addition to openid. Default none. */
  readonly requestScopes?: ReadonlyArray<TextOrFile> | undefined
  /** Add the claims of the provider’s UserInfo endpoint to those of the ID token. Default true. */
  readonly userInfo?: boolean | undefined
  /** Name of the session cookie. Default raftway-session. */
  readonly cookie?: TextOrFile | undefined
  /** A session ends this long after the login. Default 28800. */
  readonly sessionSeconds?: number | undefined
  /** The timeout for requests to the provider. Default 5000. */
  readonly timeoutMs?: number | undefined
  /** Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of its values must match. */
  readonly claims?: {
    readonly [name: string]: TextOrFile | number | boolean | ReadonlyArray<TextOrFile | number | boolean> | {
      readonly present: true
    }
  } | undefined
  /** The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, `email` does not count for `claims`, `consumer` and `agreeOn`. */
  readonly trustEmail?: boolean | undefined
  readonly scopes?: JwtScopesFields | undefined
  /** How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted. */
  readonly consumer?: JwtConsumerFields | undefined
  /** How far clocks may differ. Default 30. */
  readonly skewSeconds?: number | undefined
}

type ForwardAuthFields = {
  /** The service. It gets a request for this URL, with X-Forwarded-Method, -Proto, -Host, -Uri and -For. */
  readonly url: TextOrFile
  /** A template that is appended to the path or query of `url`, such as `?host={{request.host}}`. Values are percent-encoded, except for {{request.uri}} and {{request.path}} before the query. */
  readonly urlSuffix?: TextOrFile | undefined
  /** The method for the service. Default GET, or with `bodyBytesMax` that of the client. */
  readonly method?: TextOrFile | undefined
  /** Send the request body too, such as to a firewall. The service is then asked after authentication and limits. A larger body gets 413 BODY_TOO_LARGE, and a gRPC or Connect stream 415. Default: no body is sent. */
  readonly bodyBytesMax?: number | undefined
  /** Headers of a 2xx response that the target and later plugins get. Clients cannot send these headers themselves. */
  readonly copyHeaders?: ReadonlyArray<TextOrFile> | undefined
  /** The only headers of the client that the service gets. Default: all, except those about proxies, conditions, ranges, encodings, caching and tracing. */
  readonly sendHeaders?: ReadonlyArray<TextOrFile> | undefined
  /** Templates of headers for the service, such as `X-Original-URI: "{{request.uri}}"`. They replace other headers of the same name. An empty value removes the header. */
  readonly setHeaders?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** How long a 2xx response also applies to requests for which the service would get exactly the same data. Default 0. */
  readonly cacheSeconds?: number | undefined
  /** The header of a 2xx response that identifies the caller, for limits, roles and analytics. Default none: the service is asked after the other authentication plugins, and identifies nobody. */
  readonly identityHeader?: TextOrFile | undefined
  /** How to find the Consumer for the value of `identityHeader`. The issuer is `url` without its query. Default: by subject, and a caller without a Consumer is accepted. */
  readonly consumer?: {
    /** subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is the Consumer’s name. */
    readonly by?: "subject" | "name" | undefined
    /** Refuse tokens that belong to no Consumer. Default true. */
    readonly required?: boolean | undefined
  } | undefined
  /** Redirect to this URL if the service responds with 401, unless the client accepts application/json. A template, such as `/oauth2/start?rd={{request.uri}}`. Default none: the client gets the 401. */
  readonly loginUrl?: TextOrFile | undefined
  /** For the whole response. Default 5000. */
  readonly timeoutMs?: number | undefined
  /** Authorities that may sign the certificate of the service, as PEM. Default: those of the gateway’s system. */
  readonly ca?: TextOrFile | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type RolesFields = {
  /** The caller needs all of these roles. */
  readonly all?: ReadonlyArray<TextOrFile> | undefined
  /** The caller needs one of these roles. With a list of lists: one role of each list. */
  readonly any?: ReadonlyArray<TextOrFile> | ReadonlyArray<ReadonlyArray<TextOrFile>> | undefined
  /** In a route. append (default): the roles of the API are also required. override: only these. */
  readonly mode?: "append" | "override" | undefined
}

type AclFields = {
  /** Only Consumers that match one of these rules may call. Omitted: all that `deny` does not reject. */
  readonly allow?: ReadonlyArray<{
    readonly label: TextOrFile
    /** The label must have one of these values. Omitted: any value. */
    readonly values?: ReadonlyArray<TextOrFile> | undefined
  }> | undefined
  /** Consumers that match one of these rules may not call. Checked before `allow`. */
  readonly deny?: ReadonlyArray<{
    readonly label: TextOrFile
    /** The label must have one of these values. Omitted: any value. */
    readonly values?: ReadonlyArray<TextOrFile> | undefined
  }> | undefined
}

type SizeLimitFields = {
  /** The largest body. A larger one gets 413 BODY_TOO_LARGE. */
  readonly bytes: number
  /** Limits for individual Consumers, by name. */
  readonly consumers?: {
    readonly [name: string]: number
  } | undefined
  /** Refuse bodies without Content-Length: 411 LENGTH_REQUIRED. Default false. */
  readonly requireLength?: boolean | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type ConcurrencyLimitFields = {
  /** Concurrent requests, across all worker threads of a gateway. */
  readonly limit: number
  /** Which requests are counted together: those to the same upstream (default), route or API. */
  readonly by?: "upstream" | "route" | "api" | undefined
  /** Requests that may wait in each worker thread, first in, first out. Default 0. */
  readonly queue?: number | undefined
  /** Maximum time that a request waits. Default 1,000. */
  readonly waitMs?: number | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type RateLimitLimitsFields = {
  /** Name of the limit. A limit of a Consumer or Plan replaces the route’s limit with the same name. */
  readonly name: TextOrFile
  /** How many requests are allowed in one window. With concurrency: how many at a time. */
  readonly limit?: number | undefined
  /** What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left. */
  readonly count?: "requests" | "tokens" | "input-tokens" | "output-tokens" | "cost" | "query-cost" | undefined
  /** Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests. */
  readonly models?: ReadonlyArray<TextOrFile> | undefined
  /** Instead of `limit`: removes the limit with this name. */
  readonly unlimited?: true | undefined
  /** The length of the window. */
  readonly windowMs?: number | undefined
  /** sliding-window (default): counts the last `windowMs`. fixed-window: starts at 0 in each window. token-bucket: `limit` tokens are refilled in each window, and up to `burst` can be saved. concurrency: counts requests at a time, without a window. */
  readonly algorithm?: "sliding-window" | "fixed-window" | "token-bucket" | "concurrency" | undefined
  /** For token-bucket: the largest burst of requests. Default `limit`. */
  readonly burst?: number | undefined
  /** What requests are counted by: consumer (default), key, ip (for IPv6 the /64), route, api, model, {label} of the Consumer, {header}, {claim} (`realm_access.tenant` for a nested one), or several of them. */
  readonly by?: "consumer" | "key" | "ip" | "route" | "api" | "model" | {
    readonly label: TextOrFile
  } | {
    readonly header: TextOrFile
  } | {
    readonly claim: TextOrFile
  } | ReadonlyArray<"consumer" | "key" | "ip" | "route" | "api" | "model" | {
    readonly label: TextOrFile
  } | {
    readonly header: TextOrFile
  } | {
    readonly claim: TextOrFile
  }> | undefined
  /** For requests without the value that `by` specifies. ip (default): count them by address. skip: do not limit them. */
  readonly absent?: "ip" | "skip" | undefined
  /** skip: do not limit identified callers. Default count. */
  readonly authenticated?: "count" | "skip" | undefined
  /** How much one request counts. Default 1. */
  readonly cost?: number | {
    /** The request header with the cost, a whole number. */
    readonly header: TextOrFile
    /** The maximum cost. Larger numbers are capped at this value. */
    readonly max: number
    /** The cost without a valid header. Default 1. */
    readonly default?: number | undefined
  } | undefined
  /** Limits with the same name and bucket share one count, even across APIs. Default: one count for each API, or for the route if the limit is the route’s own. */
  readonly bucket?: TextOrFile | undefined
  /** Where requests are counted: in each worker, in each gateway (default), or in the cluster. For the cluster, concurrency needs an external store of limits. */
  readonly scope?: "worker" | "gateway" | "cluster" | undefined
  /** If counting fails: open (default) lets requests pass, closed refuses them. */
  readonly onFailure?: "open" | "closed" | undefined
  /** In Consumers and Plans: applies only to these requests. Omitted: to all. */
  readonly only?: ReadonlyArray<{
    readonly api: TextOrFile
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<TextOrFile> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<TextOrFile> | undefined
  }> | undefined
  /** Callers exempt from this limit: those in any of these lists. */
  readonly exempt?: {
    readonly consumers?: ReadonlyArray<TextOrFile> | undefined
    readonly networks?: ReadonlyArray<TextOrFile> | undefined
    readonly roles?: ReadonlyArray<TextOrFile> | undefined
    /** Consumers with any of these labels. */
    readonly labels?: {
      readonly [name: string]: TextOrFile
    } | undefined
  } | undefined
  /** X-RateLimit-* headers show this limit. Default: the one with the least left. */
  readonly shown?: boolean | undefined
}

type RateLimitFields = {
  /** The allowed request rates. All limits must allow a request. */
  readonly limits?: ReadonlyArray<RateLimitLimitsFields> | undefined
  /** Headers that report the remaining limit. ratelimit (default): RateLimit and RateLimit-Policy. x-ratelimit: X-RateLimit-Limit, -Remaining and -Reset. */
  readonly headers?: "ratelimit" | "x-ratelimit" | "both" | "none" | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type QuotaQuotasFields = {
  /** Name of the quota. If several have the same name, the Consumer’s wins, then the Plan’s, then the route’s. */
  readonly name: TextOrFile
  /** How much may be used in one period. */
  readonly limit: number
  /** What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left. */
  readonly count?: "requests" | "tokens" | "input-tokens" | "output-tokens" | "cost" | "query-cost" | undefined
  /** Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests. */
  readonly models?: ReadonlyArray<TextOrFile> | undefined
  /** Calendar periods begin at midnight, weeks on Monday. forever: the quota is never renewed, only reset or topped up manually. */
  readonly period?: "hour" | "day" | "week" | "month" | "year" | "forever" | undefined
  /** The time zone of the calendar, in minutes east of UTC. Default 0. */
  readonly utcOffsetMinutes?: number | undefined
  /** Instead of `period`: a period of this length begins with the first use. */
  readonly everyMs?: number | undefined
  /** consumer (default): one count for each Consumer. key: one for each of its keys. {label}: Consumers with the same value of this label share one. */
  readonly by?: "consumer" | "key" | {
    readonly label: TextOrFile
  } | undefined
  /** refuse (default): requests beyond the quota get 429. count: they pass and are counted. */
  readonly onExceeded?: "refuse" | "count" | undefined
  /** In Consumers and Plans: applies only to these requests. Omitted: to all. */
  readonly only?: ReadonlyArray<{
    readonly api: TextOrFile
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<TextOrFile> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<TextOrFile> | undefined
  }> | undefined
  /** Sends an alert when this share of the quota is used, once in each period. */
  readonly alerts?: {
    readonly percents: ReadonlyArray<number>
    /** Where to post alerts, in addition to the subscribers to the event `quota`. */
    readonly url?: TextOrFile | undefined
  } | undefined
}

type QuotaFields = {
  /** Quotas for every Consumer, in addition to its own and those of its Plans. */
  readonly quotas?: ReadonlyArray<QuotaQuotasFields> | undefined
  /** How much one request uses of quotas that count requests. Default 1. 0: requests are free. */
  readonly cost?: number | undefined
  /** Send X-Quota-Limit, X-Quota-Remaining and X-Quota-Reset (seconds), for the quota with the least left. Default true. */
  readonly headers?: boolean | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type ValidateFields = {
  /** An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. Requests must conform to it. For the command line: {file: PATH}. */
  readonly openapi?: TextOrFile | undefined
  /** JSON Schema (2020-12) of the body, which must be JSON. Without it, bodies are not checked. */
  readonly body?: unknown
  /** JSON Schema of an object with the query parameters. Numbers and lists are parsed from their text. */
  readonly query?: unknown
  /** JSON Schema of an object with the headers. Their names are case-insensitive. */
  readonly headers?: unknown
  /** Check `format`, such as date-time, uri or int32. Default true. */
  readonly formats?: boolean | undefined
  /** The largest body that is checked. A larger one gets 413 BODY_TOO_LARGE. The limit on the work for one body grows with it. Default 1 MiB, and 16 MiB for multipart forms and plain text. */
  readonly bodyBytesMax?: number | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type McpToolsFields = {
  /** Who may see and call which tools: callers that are in any of the lists `consumers`, `roles` and `plans`, or everyone if there is none. A tool that no rule allows is hidden, and cannot be called. */
  readonly allow: ReadonlyArray<{
    /** Names of tools, as the server spells them. `orders_*`: all that begin with `orders_`. */
    readonly tools: ReadonlyArray<TextOrFile>
    readonly consumers?: ReadonlyArray<TextOrFile> | undefined
    readonly roles?: ReadonlyArray<TextOrFile> | undefined
    readonly plans?: ReadonlyArray<TextOrFile> | undefined
  }>
  /** How often tools may be called, in addition to `rate-limit`. Tools of one entry count together. */
  readonly limits?: ReadonlyArray<{
    /** Names of tools, as the server spells them. `orders_*`: all that begin with `orders_`. */
    readonly tools: ReadonlyArray<TextOrFile>
    readonly limits: ReadonlyArray<RateLimitLimitsFields>
  }> | undefined
}

type ReplyFields = {
  /** Default 200. With `redirect`: 301, 302, 303, 307 (default) or 308. */
  readonly status?: number | undefined
  /** Values may contain variables, as in the plugin `headers`, but no Secrets. */
  readonly headers?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** The text of the body. Values of variables are escaped for the Content-Type in `headers`. Without that header it is JSON, HTML, XML or plain text, depending on how the text begins. */
  readonly body?: TextOrFile | undefined
  /** Where to redirect the client: a path, or a URL with http or https. Values of variables are percent-encoded. `https://new.example{{request.uri}}` keeps path and query, with the changes of `rewrite`. {{request.origin}} is the scheme and host that the client called. `https://{{request.host}}:8443` keeps only the host name, and {{request.scheme}} the scheme. */
  readonly redirect?: TextOrFile | undefined
  /** An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. The gateway responds with its examples, as a mock of the API. For the command line: {file: PATH}. */
  readonly openapi?: TextOrFile | undefined
}

type ModelProvidersFields = {
  /** Name of the Upstream with the provider’s targets. */
  readonly upstream: TextOrFile
  /** The path prefix before /chat/completions, /messages and similar paths. Default /v1. */
  readonly path?: TextOrFile | undefined
  /** The provider’s API key. Omitted: it gets none. */
  readonly key?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** The header for `key`, such as api-key for Azure. Default: Authorization with Bearer for calls in OpenAI’s formats, X-Api-Key for Anthropic’s. */
  readonly keyHeader?: TextOrFile | undefined
  /** false: do not add `stream_options` to streamed calls, for a provider that rejects it. Tokens are estimated if it then reports no usage. Default true. */
  readonly streamOptions?: boolean | undefined
  /** Providers with the same account accept each other’s response ids, reasoning and files, so a conversation can fail over between them. Default: the name of the provider. */
  readonly account?: TextOrFile | undefined
  /** The only format that the provider supports. Calls in the other one skip it: the gateway does not translate. Omitted: both. */
  readonly format?: "openai" | "anthropic" | undefined
}

type ModelPricesTiersFields = {
  /** The price of a million input tokens. */
  readonly input: number
  /** The price of a million output tokens. Default 0, but a budget requires it, except for embeddings. */
  readonly output?: number | undefined
  /** For input tokens that the provider read from its cache. Default `input`. */
  readonly cacheRead?: number | undefined
  /** For input tokens that the provider wrote to its cache. Default `input`. */
  readonly cacheWrite?: number | undefined
  /** For input tokens that Anthropic caches for an hour. Default `cacheWrite`. */
  readonly cacheWriteHour?: number | undefined
}

type ModelPricesFields = {
  /** The price of a million input tokens. */
  readonly input: number
  /** The price of a million output tokens. Default 0, but a budget requires it, except for embeddings. */
  readonly output?: number | undefined
  /** For input tokens that the provider read from its cache. Default `input`. */
  readonly cacheRead?: number | undefined
  /** For input tokens that the provider wrote to its cache. Default `input`. */
  readonly cacheWrite?: number | undefined
  /** For input tokens that Anthropic caches for an hour. Default `cacheWrite`. */
  readonly cacheWriteHour?: number | undefined
  /** The price of a thousand web searches. */
  readonly webSearch?: number | undefined
  /** The prices of tokens by `service_tier` or `speed` of a call, such as priority, flex or fast. */
  readonly tiers?: {
    readonly [name: string]: ModelPricesTiersFields
  } | undefined
}

type ModelFields = {
  /** The API key for the route’s upstream. It replaces the caller’s. */
  readonly key?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** The header for `key`, such as api-key for Azure. Default: Authorization with Bearer for calls in OpenAI’s formats, X-Api-Key for Anthropic’s. */
  readonly keyHeader?: TextOrFile | undefined
  /** false: do not add `stream_options` to streamed calls, for a provider that rejects it. Tokens are estimated if it then reports no usage. Default true. */
  readonly streamOptions?: boolean | undefined
  /** Providers by name, for `models`. */
  readonly providers?: {
    readonly [name: string]: ModelProvidersFields
  } | undefined
  /** The names that clients may send, and who serves each. The first in a list gets the call. If it returns 429 or 5xx, or does not respond, the next takes over. Omitted: all names go to the route’s upstream as they are. */
  readonly models?: {
    readonly [name: string]: ReadonlyArray<{
      /** One of `providers`. Default: the route’s upstream. */
      readonly provider?: TextOrFile | undefined
      /** The provider’s name of the model. Default: the name that the client sent. */
      readonly model?: TextOrFile | undefined
    }>
  } | undefined
  /** Prices for `cost` in access records and for limits and quotas with `count: cost`, in `currency` of Defaults. The provider’s name of the model is looked up first, then the client’s, then both without a date. */
  readonly prices?: {
    readonly [name: string]: ModelPricesFields
  } | undefined
  /** Headers of clients that providers get, in addition to those of the official clients, such as Anthropic-Version. All others are removed. */
  readonly forwardHeaders?: ReadonlyArray<TextOrFile> | undefined
  /** The label of Consumers that access records show as `team`. Default team. */
  readonly teamLabel?: TextOrFile | undefined
  /** The largest request body. The gateway holds it until the call ends. Default 32 MiB. */
  readonly bodyBytesMax?: number | undefined
}

type GraphqlRulesFields = {
  /** Applies to these Consumers. */
  readonly consumers?: ReadonlyArray<TextOrFile> | undefined
  /** Applies to callers with one of these roles. */
  readonly roles?: ReadonlyArray<TextOrFile> | undefined
  /** Applies to callers with one of these Plans. */
  readonly plans?: ReadonlyArray<TextOrFile> | undefined
  /** Levels of fields in an operation: `{ a { b } }` has 2. Default: no limit. */
  readonly depthMax?: number | undefined
  /** Aliases in a request, counted for each use of a fragment. Default: no limit. */
  readonly aliasesMax?: number | undefined
  /** Cost of a request. A field costs 1, plus the cost of its subfields times its page size. Each item of a list of scalars costs 1. Default: no limit. */
  readonly costMax?: number | undefined
  /** Whether `__schema`, `__type` and `_service` may be queried. Default true. */
  readonly introspection?: boolean | undefined
  /** The allowed types of operations. Default: all. */
  readonly operations?: ReadonlyArray<"query" | "mutation" | "subscription"> | undefined
  /** The allowed operations, by name. Requires `persistedQueries`. Default: all. */
  readonly operationNames?: ReadonlyArray<TextOrFile> | undefined
  /** Fields that must not be selected, as `Type.field` or `Type.*`. Without `schema`, the field is denied on every type. */
  readonly deniedFields?: ReadonlyArray<TextOrFile> | undefined
  /** The only fields that may be selected, in the same form. Requires `schema`. */
  readonly allowedFields?: ReadonlyArray<TextOrFile> | undefined
}

type GraphqlFields = {
  /** Levels of fields in an operation: `{ a { b } }` has 2. Default: no limit. */
  readonly depthMax?: number | undefined
  /** Aliases in a request, counted for each use of a fragment. Default: no limit. */
  readonly aliasesMax?: number | undefined
  /** Cost of a request. A field costs 1, plus the cost of its subfields times its page size. Each item of a list of scalars costs 1. Default: no limit. */
  readonly costMax?: number | undefined
  /** Whether `__schema`, `__type` and `_service` may be queried. Default true. */
  readonly introspection?: boolean | undefined
  /** The allowed types of operations. Default: all. */
  readonly operations?: ReadonlyArray<"query" | "mutation" | "subscription"> | undefined
  /** The allowed operations, by name. Requires `persistedQueries`. Default: all. */
  readonly operationNames?: ReadonlyArray<TextOrFile> | undefined
  /** Fields that must not be selected, as `Type.field` or `Type.*`. Without `schema`, the field is denied on every type. */
  readonly deniedFields?: ReadonlyArray<TextOrFile> | undefined
  /** The only fields that may be selected, in the same form. Requires `schema`. */
  readonly allowedFields?: ReadonlyArray<TextOrFile> | undefined
  /** Settings for some callers. The first rule that matches the caller applies, and its settings replace those above. */
  readonly rules?: ReadonlyArray<GraphqlRulesFields> | undefined
  /** Lexical tokens in all queries of a request. Default 10,000. */
  readonly tokensMax?: number | undefined
  /** Operations in a batch. 0 refuses batches. Default 10. */
  readonly batchMax?: number | undefined
  /** The arguments that contain a page size. `page.size` is a member of an input object. Default: first, last, limit. */
  readonly sizeArguments?: ReadonlyArray<TextOrFile> | undefined
  /** Size of a request body or a WebSocket message, without files. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** Size of a multipart request with files, which the gateway holds in memory. Default: uploads are refused. */
  readonly uploadBytesMax?: number | undefined
  /** The only queries that may run, by id. Clients send the id, the SHA-256 hash or the exact text. Default: any query may run. */
  readonly persistedQueries?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** The target's schema in SDL. It determines the types for `deniedFields` and `allowedFields`. Queries are not validated against it. */
  readonly schema?: TextOrFile | undefined
}

type TransformFields = {
  /** Changes request bodies that are JSON, XML or forms. Others are forwarded unchanged. */
  readonly request?: {
    /** The new body. {{.name}} is a field of the old one, {{range .items}} … {{end}} a loop, {{if .name}} … {{else}} … {{end}} a condition. The guide "Change what passes" describes the rest. Values are escaped for `contentType`. */
    readonly template: TextOrFile
    /** Content type of the new body. Default application/json. */
    readonly contentType?: TextOrFile | undefined
  } | undefined
  /** The same for responses of the target with a status of 200 to 299. */
  readonly response?: {
    /** The new body. {{.name}} is a field of the old one, {{range .items}} … {{end}} a loop, {{if .name}} … {{else}} … {{end}} a condition. The guide "Change what passes" describes the rest. Values are escaped for `contentType`. */
    readonly template: TextOrFile
    /** Content type of the new body. Default application/json. */
    readonly contentType?: TextOrFile | undefined
  } | undefined
  /** The largest body that is read. A larger request gets 413 BODY_TOO_LARGE, a larger response 502 RESPONSE_TOO_LARGE. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** Read only response bodies with these content types, such as application/json. Others are streamed unchanged, as event streams always are. */
  readonly responseTypes?: ReadonlyArray<TextOrFile> | undefined
}

type HeadersRequestFields = {
  /** Replaces all headers with this name. */
  readonly set?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Added to any existing headers with this name. */
  readonly add?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Set only if there is no header with this name. */
  readonly default?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Replaces all headers with this name, only if there is one. */
  readonly replace?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Not forwarded. Applied first. */
  readonly remove?: ReadonlyArray<TextOrFile> | undefined
}

type HeadersFields = {
  /** Headers for the target. Values may contain {{client.address}}, {{consumer.name}}, {{consumer.labels.NAME}}, {{claims.NAME}}, {{claims}} (all of them, as JSON in base64url), {{header.NAME}}, {{query.NAME}}, {{path.NAME}}, {{request.id}}, {{request.method}}, {{request.scheme}}, {{request.host}} (without port), {{request.origin}} (scheme and host), {{request.path}}, {{request.uri}} (path and query) and {{secret.NAME}}. A header whose variables are all empty is not sent. */
  readonly request?: HeadersRequestFields | undefined
  /** Headers for the client, including on responses from the gateway itself. No {{secret.NAME}}. */
  readonly response?: HeadersRequestFields | undefined
  /** Like `response`, but only for statuses below 400. Applied after `response`. */
  readonly success?: HeadersRequestFields | undefined
}

type DeprecationFields = {
  /** When it was or will be deprecated. Sent as `Deprecation` (RFC 9745). */
  readonly since?: TextOrFile | undefined
  /** When it will be retired. Sent as `Sunset` (RFC 8594). */
  readonly sunset?: TextOrFile | undefined
  /** A page that explains what to use instead. Sent as `Link` with `rel="deprecation"`. */
  readonly link?: TextOrFile | undefined
  /** true: from `sunset` on, requests get 410 GONE. Default: they are served. */
  readonly refuse?: boolean | undefined
}

type ScriptFields = {
  /** JavaScript with functions named request, requestHead, requestBody, responseHead, responseBody or done. It runs in a sandbox, with time and memory limits. */
  readonly source: TextOrFile
  /** The largest body that is read. A larger request gets 413 BODY_TOO_LARGE, a larger response 502 RESPONSE_TOO_LARGE. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** Read only response bodies with these content types, such as application/json. Others are streamed unchanged, as event streams always are. */
  readonly responseTypes?: ReadonlyArray<TextOrFile> | undefined
}

type GrpcJsonFields = {
  /** A FileDescriptorSet with all its imports, as base64. For the command line: {file: PATH}, the output of protoc or buf. */
  readonly descriptors: TextOrFile
  /** The full names of the services that REST clients may call, such as library.v1.Library. Default: all in `descriptors`. */
  readonly services?: ReadonlyArray<TextOrFile> | undefined
  /** Responses contain the fields that have their default value, such as 0 or an empty list. Default false. */
  readonly emitDefaults?: boolean | undefined
  /** The largest request body, and the largest message of a response. Larger ones get 413 BODY_TOO_LARGE and 502 RESPONSE_TOO_LARGE. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
}

type OauthServerFields = {
  /** The `iss` of the tokens: a URL with the scheme, host and port at which clients reach this API. Only an admin may add or change it. */
  readonly issuer: TextOrFile
  /** The `aud` of the tokens. A client may ask for some of them with `resource` or `audience`. Otherwise it gets all. */
  readonly audiences: ReadonlyArray<TextOrFile>
  /** How long a token is valid. Default 900. */
  readonly lifetimeSeconds?: number | undefined
}

type PortalPlansFields = {
  /** Name of a Plan. */
  readonly name: TextOrFile
  /** Shown to developers. Default: the name. */
  readonly title?: TextOrFile | undefined
  /** Markdown that tells developers what the Plan includes. */
  readonly description?: TextOrFile | undefined
  /** `open` (default): anyone may choose it. `approval`: an operator must approve each request. `hidden`: only operators assign it. */
  readonly access?: "open" | "approval" | "hidden" | undefined
  /** Markdown that developers must accept. */
  readonly terms?: TextOrFile | undefined
}

type PortalMailTemplatesFields = {
  /** Variables: `title`, `url`, `code`, `link`, `minutes`. */
  readonly code?: {
    readonly subject?: TextOrFile | undefined
    /** Plain text. */
    readonly text?: TextOrFile | undefined
  } | undefined
  /** Variables: `title`, `url`, `plan`. */
  readonly welcome?: {
    readonly subject?: TextOrFile | undefined
    /** Plain text. */
    readonly text?: TextOrFile | undefined
  } | undefined
  /** Variables: `title`, `url`, `plan`. */
  readonly approved?: {
    readonly subject?: TextOrFile | undefined
    /** Plain text. */
    readonly text?: TextOrFile | undefined
  } | undefined
  /** Variables: `title`, `url`, `plan`. */
  readonly rejected?: {
    readonly subject?: TextOrFile | undefined
    /** Plain text. */
    readonly text?: TextOrFile | undefined
  } | undefined
  /** Variables: `title`, `url`, `key`, `date`. */
  readonly keyExpiring?: {
    readonly subject?: TextOrFile | undefined
    /** Plain text. */
    readonly text?: TextOrFile | undefined
  } | undefined
  /** Variables: `title`, `url`, `quota`, `percent`, `limit`, `renewal`. */
  readonly quota?: {
    readonly subject?: TextOrFile | undefined
    /** Plain text. */
    readonly text?: TextOrFile | undefined
  } | undefined
}

type PortalMailFields = {
  /** The mail server, which the nodes connect to: `smtp://` (STARTTLS, default port 587) or `smtps://` (465). An http URL gets each mail as JSON instead. */
  readonly url: TextOrFile
  /** The sender. */
  readonly from: TextOrFile
  /** The user at the mail server. */
  readonly user?: TextOrFile | undefined
  /** Its password. It is sent only over TLS. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Authorities that may sign the certificate of the mail server, as PEM. Default: those of the system. */
  readonly ca?: TextOrFile | undefined
  /** Replaces the texts of mails. */
  readonly templates?: PortalMailTemplatesFields | undefined
}

type PortalLimitsFields = {
  /** Codes that one IPv4 address or IPv6 /56 network may request. Default 10. */
  readonly codesPerClientHour?: number | undefined
  /** Codes for one mailbox. Per day, it gets four times as many. Default 5. */
  readonly codesPerMailboxHour?: number | undefined
  /** After this many codes for one domain, only its existing accounts get codes. Default 300. */
  readonly codesPerDomainDay?: number | undefined
  /** After this many codes, only existing accounts get codes. Default 2000. */
  readonly codesPerDay?: number | undefined
  /** New accounts. 0 closes the sign-up. Default 500. */
  readonly signUpsPerDay?: number | undefined
  /** Changes by one developer. Revoking a key is always possible. Default 30. */
  readonly changesPerAccountDay?: number | undefined
}

type PortalFields = {
  /** Shown on every page, and in mails. */
  readonly title: TextOrFile
  /** The public address of the portal, for links in mails. Omitted: mails contain no links. */
  readonly url?: TextOrFile | undefined
  /** A `data:image/` URL, or a path on the same host. Pages load nothing from other hosts. */
  readonly logo?: TextOrFile | undefined
  /** The colors of the pages. */
  readonly colors?: {
    /** Of links and buttons. The dark theme uses a lighter shade of it. Default `#1f56c9`. */
    readonly accent?: TextOrFile | undefined
    /** Of the top bar, whose text is black or white to match. Default: the background of the page. */
    readonly header?: TextOrFile | undefined
  } | undefined
  /** Your own pages, such as a guide or a privacy notice. */
  readonly pages?: ReadonlyArray<{
    /** The page is served at `pages/NAME`. */
    readonly name: TextOrFile
    /** Its heading, and its entry in the navigation. */
    readonly title: TextOrFile
    /** Markdown. HTML in it is shown as text. */
    readonly text: TextOrFile
  }> | undefined
  /** The Plans of the portal. A name alone is an open Plan. Each Plan that is not hidden must have an `access` list in its own definition. */
  readonly plans: ReadonlyArray<TextOrFile | PortalPlansFields>
  /** Selects the Publications that the portal shows. Default: all. */
  readonly catalog?: {
    /** Only Publications with all of these labels. */
    readonly labels: {
      readonly [name: string]: TextOrFile
    }
  } | undefined
  /** How the leader sends mail. */
  readonly mail: PortalMailFields
  /** Offers a login with OpenID. The route `openid` below the portal must have the plugin `oidc`. */
  readonly openid?: {
    /** The name of the provider on the login page. */
    readonly title: TextOrFile
    /** Accept the claim `email` without `email_verified`. Only for a provider whose users cannot choose their address. */
    readonly trustEmail?: boolean | undefined
  } | undefined
  /** The keys that developers create. */
  readonly keys?: {
    /** Valid keys per developer. Default 5. */
    readonly max?: number | undefined
    /** Omitted: keys never expire. */
    readonly lifetimeDays?: number | undefined
    /** How long a rotated key stays valid. Default 24. */
    readonly graceHours?: number | undefined
  } | undefined
  /** Limits against abuse, for all gateways together. */
  readonly limits?: PortalLimitsFields | undefined
  /** Accepts the sign-up form of API Umbrella at `api-umbrella/v1/users`. Needs `url`. */
  readonly apiUmbrella?: {
    /** One of `plans`, which these developers get. */
    readonly plan: TextOrFile
  } | undefined
}

type FilesFields = {
  /** The name of a folder, as in `gateway start --files NAME=DIR`. */
  readonly root: TextOrFile
  /** The file to serve for a folder, or a list of files to try in order. Default index.html. With an empty list, folders count as missing. */
  readonly index?: TextOrFile | ReadonlyArray<TextOrFile> | undefined
  /** Extensions to try if no file matches: with [html], /about serves about.html. */
  readonly extensions?: ReadonlyArray<TextOrFile> | undefined
  /** The file to serve, with status 200, if no file matches: /index.html for a single-page application. */
  readonly fallback?: TextOrFile | undefined
  /** Forward a request to the upstream if no file matches, or if its method is not GET or HEAD. Default false. */
  readonly fallthrough?: boolean | undefined
  /** Headers for files only, such as Cache-Control. With `fallthrough`, the plugin `headers` would also add them to responses of the upstream. */
  readonly headers?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Serve FILE.br, FILE.zst or FILE.gz in place of FILE to clients that accept it. Default true. */
  readonly precompressed?: boolean | undefined
}

type CacheFields = {
  /** How long a response without caching headers is fresh. It applies to `statuses`, or to 200, 203 and 204. Default 0: such a response is not stored. Ignored on routes with `graphql`. */
  readonly defaultSeconds?: number | undefined
  /** Store only responses with these status codes. Omitted: any status, if the response allows it. */
  readonly statuses?: ReadonlyArray<number> | undefined
  /** Store only responses with these content types, such as image/* or application/json. Omitted: any type. */
  readonly types?: ReadonlyArray<TextOrFile> | undefined
  /** Request methods that may be served from the cache. A request with a body always reaches the target. Default GET and HEAD. */
  readonly methods?: ReadonlyArray<"GET" | "HEAD" | "POST"> | undefined
  /** Templates, such as "{{header.x-tenant}}". Requests share a response only if all values are equal, in addition to method, host and URL. */
  readonly key?: ReadonlyArray<TextOrFile> | undefined
  /** A response with a larger body is forwarded, but not stored. Default 10 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** How long an expired response may still be served while the target fails. A response can override this with stale-if-error, must-revalidate or s-maxage. Default 0. */
  readonly staleIfErrorSeconds?: number | undefined
  /** If the target receives the identity of the caller, each caller has separate entries, unless the response is marked public or s-maxage. false: only Vary decides. Default true. */
  readonly perCaller?: boolean | undefined
}
