// `npm run docs` writes this file from the schemas.
import type { PluginSettings } from '../plugins.ts'
import type { TextOrFile } from '../text.ts'

export interface BuiltInSpecs {
  /** A named group of targets that APIs send requests to. */
  readonly Upstream: UpstreamFields
  /** Plugins and errors that apply to every API unless it overrides them. */
  readonly Defaults: DefaultsFields
  /** Hosts and routes that gateways serve, and where their requests go. */
  readonly Api: ApiFields
  /** An HTTP or HTTPS port that gateways open and close without a restart. */
  readonly Listener: ListenerFields
  /** A TCP port, or TLS names on it, whose connections are forwarded unchanged. */
  readonly Stream: StreamFields
  /** The permissions and limits of the Consumers that have it. */
  readonly Plan: PlanFields
  /** A caller of APIs, and its credentials. */
  readonly Consumer: ConsumerFields
  /** A value that is sealed before it is stored, and never shown. */
  readonly Secret: SecretFields
  /** A TLS certificate for the https port of gateways, and its client certificate requirements. */
  readonly Certificate: CertificateFields
  /** The permissions of a bearer token; created by `raftway token create`. */
  readonly Token: TokenFields
  /** A token or certificate that is refused from now on. */
  readonly Revocation: RevocationFields
  /** An entry in the catalog of developer portals: an API and its OpenAPI document. */
  readonly Publication: PublicationFields
  /** Where gateways send a record of each request: a database, a log system, a bucket. */
  readonly Sink: SinkFields
  /** A URL that is notified of events: rejected callers, failing targets and nodes, changes. */
  readonly Webhook: WebhookFields
}

type UpstreamTargetsFields = {
  /** Scheme, host and port, such as http://10.0.0.7:9001, or tcp://10.0.0.7:5432 for Streams. No path, query or credentials. Or a Unix socket below a folder of `--allow-sockets`, such as unix:/run/app.sock. */
  readonly url: TextOrFile
  /** The share of requests, relative to the other targets. Default 1. 0: no requests. */
  readonly weight?: number | undefined
  /** It gets requests only when the other targets fail. Default false. */
  readonly backup?: boolean | undefined
  /** Its availability zone. Gateways with the same `--zone` prefer it. */
  readonly zone?: TextOrFile | undefined
}

type UpstreamDiscoverDnsFields = {
  /** The name to look up, with the hosts file and resolv.conf of the gateway. */
  readonly name: TextOrFile
  /** address (default): A and AAAA records. srv: SRV records, with ports and weights. */
  readonly type?: "address" | "srv" | undefined
  /** A DNS server to use instead of those in resolv.conf. */
  readonly server?: TextOrFile | undefined
  /** Default any. */
  readonly family?: "any" | "ipv4" | "ipv6" | undefined
  /** The minimum time between two lookups, even if the TTL is shorter. A failed connection causes an earlier one. Default 1000. */
  readonly ttlMsMin?: number | undefined
}

type UpstreamDiscoverHttpFields = {
  /** A URL that responds to GET with 200 and JSON. */
  readonly url: TextOrFile
  /** The path of the list in the JSON, such as data.nodes. Default: the JSON is the list. */
  readonly list?: TextOrFile | undefined
  /** The field with the host. Default host. An item may also be text: host:port. For Consul, an empty Service.Address falls back to Node.Address. */
  readonly hostField?: TextOrFile | undefined
  /** The field with the port. Default port. */
  readonly portField?: TextOrFile | undefined
  /** The field with the weight. Default weight. Items without it have weight 1. */
  readonly weightField?: TextOrFile | undefined
  /** The time between two requests. Default 10000. */
  readonly intervalMs?: number | undefined
  /** Default 5000. */
  readonly timeoutMs?: number | undefined
}

type UpstreamDiscoverFileFields = {
  /** A JSON file on the gateway, below a folder of `--allow-files`. */
  readonly path: TextOrFile
  /** The path of the list in the JSON, such as data.nodes. Default: the JSON is the list. */
  readonly list?: TextOrFile | undefined
  /** The field with the host. Default host. An item may also be text: host:port. For Consul, an empty Service.Address falls back to Node.Address. */
  readonly hostField?: TextOrFile | undefined
  /** The field with the port. Default port. */
  readonly portField?: TextOrFile | undefined
  /** The field with the weight. Default weight. Items without it have weight 1. */
  readonly weightField?: TextOrFile | undefined
  /** How often the file is read. Default 1000. */
  readonly intervalMs?: number | undefined
}

type UpstreamDiscoverFields = {
  /** The scheme of the targets. Default http. */
  readonly scheme?: "http" | "https" | undefined
  /** The port of targets that were found without one. Default: the port of the scheme. */
  readonly port?: number | undefined
  /** Find targets by DNS. */
  readonly dns?: UpstreamDiscoverDnsFields | undefined
  /** Find targets in JSON from a URL. */
  readonly http?: UpstreamDiscoverHttpFields | undefined
  /** Find targets in a JSON file on the gateway. */
  readonly file?: UpstreamDiscoverFileFields | undefined
  /** Use the ready pods of a Kubernetes Service, from its EndpointSlices. */
  readonly kubernetes?: {
    /** The namespace of the Service. */
    readonly namespace: TextOrFile
    /** The name of the Service. */
    readonly service: TextOrFile
    /** The name of a port of the Service. Default: the unnamed port, or the only one. */
    readonly port?: TextOrFile | undefined
  } | undefined
  /** The ready sidecars of this service, over mutual TLS. Its `callers` must list the group of this gateway. The defaults of the upstream become `balance: latency`, passive health checks, 3 retries and 1024 connections. */
  readonly group?: TextOrFile | undefined
}

type UpstreamStickyFields = {
  /** Remember the target in a cookie. */
  readonly cookie?: {
    readonly name: TextOrFile
    /** Default /. */
    readonly path?: TextOrFile | undefined
    /** How long the client keeps the cookie. Default: until the browser closes. */
    readonly seconds?: number | undefined
    /** The SameSite attribute. Pages of other sites send the cookie only with none, which requires https. Default lax. */
    readonly sameSite?: "lax" | "strict" | "none" | undefined
  } | undefined
  /** For clients without cookies: the header that identifies the target. Clients send it back unchanged. `Mcp-Session-Id` keeps MCP sessions with their server, as `mcp: true` does. */
  readonly header?: TextOrFile | undefined
}

type UpstreamTimeoutsFields = {
  /** The connection timeout. Default 3000. */
  readonly connectMs?: number | undefined
  /** The timeout for the head of the response. Default 30000, or the deadline of a gRPC call if that is longer. */
  readonly firstByteMs?: number | undefined
  /** The longest pause within a body. Default 60000, or the deadline of a gRPC call if that is longer. */
  readonly idleMs?: number | undefined
  /** The timeout for the response, including all retries. Default: no limit. */
  readonly requestMs?: number | undefined
}

type UpstreamRetriesFields = {
  /** How often a failed request is retried, on another target if possible. If a target may have seen the request, it is retried only if its method is idempotent and no body was sent. With 0, not even after a reused connection was found closed. Default 1, or with backups the number of other targets. */
  readonly attempts: number
  /** Also retry after these status codes, if the method is idempotent. Default none. */
  readonly statuses?: ReadonlyArray<number> | undefined
  /** Retry if an attempt has no response after this time. Not once a body was sent. Default: firstByteMs ends an attempt, without a retry. */
  readonly perTryMs?: number | undefined
  /** Wait before retries. Omitted: retry immediately. */
  readonly backoff?: {
    /** The longest wait before the first retry, chosen at random. It doubles with each retry. */
    readonly baseMs: number
    /** The longest wait before any retry. Default ten times baseMs. */
    readonly maxMs?: number | undefined
  } | undefined
  /** Limits retries to a share of all requests. Omitted: no limit other than `attempts`. */
  readonly budget?: {
    /** Retries per hundred requests. */
    readonly percent: number
    /** Retries per second that are always allowed. Default 10. */
    readonly perSecond?: number | undefined
  } | undefined
}

type UpstreamBreakerFields = {
  /** Open the breaker when this share of requests fails: no response, or 5xx or its equivalent, such as the gRPC status UNAVAILABLE. Default 50. */
  readonly failurePercent?: number | undefined
  /** The breaker stays closed with fewer requests than this in the window. Default 20. */
  readonly requestsMin?: number | undefined
  /** The length of the window. Default 10000. */
  readonly windowMs?: number | undefined
  /** How long the breaker stays open. Requests get 503 UPSTREAM_OPEN. Default 5000. */
  readonly openMs?: number | undefined
  /** Each failed probe doubles openMs, up to this. Default 60000, or openMs if that is more. */
  readonly openMsMax?: number | undefined
  /** How many requests test the upstream after that. The breaker closes if all succeed. Default 1. */
  readonly probes?: number | undefined
}

type UpstreamKeepAliveFields = {
  /** The maximum number of connections from one worker to one target. Default 256. */
  readonly connectionsMax?: number | undefined
  /** How long an unused connection is kept, unless the target is known to close it earlier. Default 60000. */
  readonly idleMs?: number | undefined
  /** The maximum age of a connection, so that DNS changes take effect. Requests in flight complete first. Default 300000. */
  readonly maxAgeMs?: number | undefined
}

type UpstreamHealthActiveFields = {
  /** http (default): GET with an expected status. tcp: a connection opens. grpc: grpc.health.v1.Health/Check. */
  readonly type?: "http" | "tcp" | "grpc" | undefined
  /** The path of an http check. Default /. */
  readonly path?: TextOrFile | undefined
  /** The Host of an http or grpc check. Default: the name in `hostHeader`, or else the host of the target. */
  readonly host?: TextOrFile | undefined
  /** Status codes of a healthy target, for http checks. Default: 200 to 399. */
  readonly statuses?: ReadonlyArray<number> | undefined
  /** The service name of a grpc check. Default: the whole server. */
  readonly service?: TextOrFile | undefined
  /** Default: the port of the target. */
  readonly port?: number | undefined
  /** The time between two checks of a target. Each worker runs its own checks. Default 10000. */
  readonly intervalMs?: number | undefined
  /** The timeout of one check. Default 2000. */
  readonly timeoutMs?: number | undefined
  /** A target gets no requests after this many failed checks in a row. Default 3. */
  readonly unhealthyAfter?: number | undefined
  /** It gets requests again after this many successful checks in a row. Default 2. */
  readonly healthyAfter?: number | undefined
}

type UpstreamHealthPassiveFields = {
  /** Eject a target after this many failures in a row: no response, a malformed one, or 5xx or its equivalent, such as the gRPC status UNAVAILABLE. Default 5. */
  readonly failuresInRow?: number | undefined
  /** How long the target is ejected. The time doubles with each further ejection. Default 30000. */
  readonly ejectMs?: number | undefined
  /** The maximum ejection time. Default 300000, or ejectMs if that is more. */
  readonly ejectMsMax?: number | undefined
  /** The largest share of targets that may be ejected at the same time, unless a healthy backup can replace them. Default 50. */
  readonly ejectPercentMax?: number | undefined
}

type UpstreamHealthFields = {
  /** Active checks: the gateway sends its own requests to targets. Omitted: no checks. */
  readonly active?: UpstreamHealthActiveFields | undefined
  /** Passive checks: eject targets whose responses to clients fail. Omitted: targets are never ejected, unless there is a backup and no active check. */
  readonly passive?: UpstreamHealthPassiveFields | undefined
  /** If a smaller share of the targets than this is healthy, all of them get requests, because the checks are probably wrong. 0: never; requests then get 503 UPSTREAM_UNHEALTHY if no target is healthy. Default 10. */
  readonly panicPercent?: number | undefined
  /** A new or recovered target gets its full share of requests only after this time. Default: immediately. */
  readonly slowStartMs?: number | undefined
}

type UpstreamTlsFields = {
  /** Authorities that may sign the certificates of targets, as PEM. Default: those of the gateway’s system. */
  readonly ca?: TextOrFile | undefined
  /** The host name to request (SNI), which the certificate must cover. Default: the host of the URL. */
  readonly serverName?: TextOrFile | undefined
  /** Verify the certificates of targets. Default true. Use false only for tests. */
  readonly verify?: boolean | undefined
  /** The client certificate of the gateway. Either a Secret with the chain and the private key as PEM, or files on each gateway, below a folder of `--allow-files`. After a renewal, requests use the new certificate within a second. */
  readonly clientCertificate?: {
    /** The certificate and its intermediate certificates, as PEM. */
    readonly certFile: TextOrFile
    /** Its private key, as PEM. */
    readonly keyFile: TextOrFile
  } | {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** DNS names or URIs, such as a SPIFFE ID. The certificate of a target must have one of them. `serverName` is then only the SNI. */
  readonly subjectAltNames?: ReadonlyArray<TextOrFile> | undefined
}

type UpstreamFields = {
  /** Where requests go. Required unless there is `discover`. With `discover`, they are used while nothing is found, and backups also when the found ones fail. */
  readonly targets?: ReadonlyArray<UpstreamTargetsFields> | undefined
  /** An API with `internal: true`, instead of targets: requests continue with its routes, without using the network. Only in APIs. No other field is allowed with it. */
  readonly api?: TextOrFile | undefined
  /** Find targets with exactly one provider, and follow changes. */
  readonly discover?: UpstreamDiscoverFields | undefined
  /** How the next target is chosen. Default round-robin. */
  readonly balance?: "round-robin" | "least-connections" | "ip-hash" | "hash" | "random-two-choices" | "latency" | undefined
  /** A gateway with `--zone` prefers the targets in that zone, unless `balance` is a hash. Default true. */
  readonly preferZone?: boolean | undefined
  /** For `balance: hash`: requests with the same value go to the same target. Default {client: true}. */
  readonly hashOn?: {
    /** Name of a request header. */
    readonly header?: TextOrFile | undefined
    /** Name of a cookie. */
    readonly cookie?: TextOrFile | undefined
    /** Name of a query parameter. */
    readonly query?: TextOrFile | undefined
    /** The path. */
    readonly path?: true | undefined
    /** The address of the client. */
    readonly client?: true | undefined
  } | undefined
  /** The targets are MCP servers (Model Context Protocol). Sessions stay with their target, calls that change nothing are sent again after a failure, and streams stay open. Also sets `hostHeader: target`, unless it is set. Default false. */
  readonly mcp?: boolean | undefined
  /** Sends each client to the same target, as long as that is healthy. */
  readonly sticky?: UpstreamStickyFields | undefined
  /** The protocol of the targets. http2: gRPC needs it; with http URLs, targets must accept HTTP/2 without TLS. auto: with https URLs the target chooses, else HTTP/1.1. Default http1. */
  readonly protocol?: "http1" | "http2" | "auto" | undefined
  /** How long the gateway waits for targets. */
  readonly timeouts?: UpstreamTimeoutsFields | undefined
  /** When a failed request is retried. */
  readonly retries?: UpstreamRetriesFields | undefined
  /** Refuses requests for a while when too many fail. Omitted: never. */
  readonly breaker?: UpstreamBreakerFields | undefined
  /** How connections to targets are reused. */
  readonly keepAlive?: UpstreamKeepAliveFields | undefined
  /** How to find out which targets are healthy. Omitted: all get requests. */
  readonly health?: UpstreamHealthFields | undefined
  /** For https targets. Omitted: their certificates are verified with the authorities of the gateway’s system. */
  readonly tls?: UpstreamTlsFields | undefined
  /** Send the client’s address in a PROXY header. Each request then needs a connection of its own. For APIs; a Stream has its own field. Default none. */
  readonly proxyProtocol?: "none" | "v1" | "v2" | undefined
  /** The Host header for targets. client (default): as the client sent it. target: the host of the target’s URL. Or a name, such as legacy.internal (`=client` for a host that has the name client); health checks send it too. TLS certificates are checked against the URL, or `tls.serverName`. */
  readonly hostHeader?: TextOrFile | undefined
  /** translate (default): `Location`, `Content-Location`, `Link`, `Refresh` and cookies from a target refer to what the client called, not the target: scheme and host, and the path if the route replaces a `prefix`. absolute: only whole addresses are translated, not paths alone and no cookies, as nginx does. keep: they are forwarded unchanged. */
  readonly redirects?: "translate" | "absolute" | "keep" | undefined
  /** Attributes for every cookie that a target sets. */
  readonly cookieFlags?: {
    /** Adds `Secure`. */
    readonly secure?: boolean | undefined
    /** Adds `HttpOnly`. */
    readonly httpOnly?: boolean | undefined
    /** Sets `SameSite`, replacing the value of the target. */
    readonly sameSite?: "strict" | "lax" | "none" | undefined
  } | undefined
  /** Refuse malformed responses with 502: line ends without CR, a space before a colon, folded lines, a repeated length. Default false: the gateway corrects them. */
  readonly strict?: boolean | undefined
  /** The maximum size of a response head. Default 262144. */
  readonly headBytesMax?: number | undefined
  /** The maximum number of headers in a response. Default 1000. */
  readonly headFieldsMax?: number | undefined
  /** Which clients get interim responses such as 103. Default http2, because many HTTP/1.1 clients mistake them for the final response. */
  readonly earlyHints?: "http2" | "all" | undefined
  /** Send targets a Via header. Default true. nginx does not compress responses to such requests, unless `gzip_proxied` is set. */
  readonly via?: boolean | undefined
}

type DefaultsErrorsFields = {
  /** Every error has this format. Omitted: the client chooses, and the default is JSON. */
  readonly format?: "json" | "xml" | "csv" | "html" | undefined
  /** Headers added to errors that do not already have them: {"Access-Control-Allow-Origin": "*"}. */
  readonly headers?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Error bodies by format. They may contain {{code}}, {{message}}, {{status}}, {{request_id}}, {{base_url}}, {{https_url}}, {{signup_url}}, {{contact_url}} and the variables of `data`. Values are escaped for the format, and quoted in JSON and CSV if they are not in quotation marks (except for the status in JSON). Unknown variables are left unchanged. */
  readonly templates?: {
    readonly json?: TextOrFile | undefined
    readonly xml?: TextOrFile | undefined
    readonly csv?: TextOrFile | undefined
    readonly html?: TextOrFile | undefined
  } | undefined
  /** Your own variables, and values for signup_url and contact_url. A value may contain variables. `cache_control` sets the Cache-Control of errors. */
  readonly data?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Replace the status of a code: {"API_KEY_MISSING": 403}. */
  readonly statuses?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: number
  } | undefined
  /** Rename a code for clients: {"API_KEY_MISSING": "NO_KEY"}. Access records keep the original code. */
  readonly codes?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: TextOrFile
  } | undefined
  /** Replace the message of a code. It may contain {{variables}}. */
  readonly messages?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: TextOrFile
  } | undefined
  /** HTML pages by code. They replace `templates.html`. */
  readonly pages?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: TextOrFile
  } | undefined
}

type DefaultsFields = {
  /** Plugins by name, for every API except `internal` ones. An API or a route can replace a plugin, or disable it with false. `headers` and `roles` are merged with theirs. */
  readonly plugins?: PluginSettings<never> | undefined
  /** How errors of the gateway look to clients of APIs without `errors`, and to those whose request matches no API. */
  readonly errors?: DefaultsErrorsFields | undefined
  /** The gateway groups that may receive Secrets, Consumers and Plans without `groups`. ["*"] suits a cluster with one team. Only an admin may change it. Omitted: [default]. */
  readonly credentialGroups?: ReadonlyArray<TextOrFile> | undefined
  /** The unit in which prices and budgets are written, such as EUR or credits. It labels amounts, and converts none. Default USD. */
  readonly currency?: TextOrFile | undefined
}

type ApiRoutesRewriteQueryFields = {
  /** Replaces all parameters with this name. Values are plain text with variables. A parameter whose variables are all empty is not sent. */
  readonly set?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Set only if there is no header with this name. */
  readonly default?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Replaces all parameters with this name, only if there is one. */
  readonly replace?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Not forwarded. Applied first. `*`: all parameters of the client. */
  readonly remove?: ReadonlyArray<TextOrFile> | undefined
}

type ApiRoutesRewriteFields = {
  /** Replaces the matched part of the path. `Location` and cookies of the target are translated back. */
  readonly prefix?: TextOrFile | undefined
  /** An expression (RE2). `to` replaces its first match in the path. The query is not searched. A path without a match is left unchanged. */
  readonly regex?: TextOrFile | undefined
  /** The new path: `/new/$1` with groups of `regex`, or `/users?id={{path.id}}` with a parameter of a template path. Also {{query.NAME}}, {{header.NAME}}, {{client.address}}, {{consumer.name}}, {{consumer.labels.NAME}}, {{claims.NAME}} and {{request.id}}. Values are percent-encoded. Parameters after "?" replace those of the client with the same name; the others follow. */
  readonly to?: TextOrFile | undefined
  /** Changes query parameters. All others are kept. */
  readonly query?: ApiRoutesRewriteQueryFields | undefined
  /** The method for the target. WebSocket handshakes keep theirs. */
  readonly method?: TextOrFile | undefined
}

type ApiRoutesSplitBranchesWhenFields = {
  readonly headers?: {
    readonly [name: string]: TextOrFile | {
      /** The value begins with this text. */
      readonly prefix: TextOrFile
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: TextOrFile
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
  readonly cookies?: {
    readonly [name: string]: TextOrFile | {
      /** The value begins with this text. */
      readonly prefix: TextOrFile
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: TextOrFile
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
}

type ApiRoutesSplitFields = {
  readonly branches: ReadonlyArray<{
    /** The name of an Upstream, or its spec. */
    readonly upstream: TextOrFile | UpstreamFields
    /** The share of requests, relative to the other branches. Default 1, or 0 with `when`. */
    readonly weight?: number | undefined
    /** Requests that match all of these conditions use this branch, regardless of the weights. */
    readonly when?: ApiRoutesSplitBranchesWhenFields | undefined
  }>
  /** Requests with the same value take the same branch. Omitted: the branch is random for each request, or chosen by the address of the client if a branch has `mcp: true`. */
  readonly on?: {
    /** Name of a request header. */
    readonly header?: TextOrFile | undefined
    /** Name of a cookie. */
    readonly cookie?: TextOrFile | undefined
    /** Name of a query parameter. */
    readonly query?: TextOrFile | undefined
    /** The path. */
    readonly path?: true | undefined
    /** The address of the client. */
    readonly client?: true | undefined
  } | undefined
}

type ApiRoutesFields = {
  /** Depends on `match`: `/pets/` (prefix), `/pets/{id}/toys` (template), `^/v[0-9]+/` (regex, RE2 syntax). The query is ignored. Unreserved characters are decoded first: `/%61` is `/a`. */
  readonly path: TextOrFile
  /** prefix (default): whole segments, so /pets matches /pets and /pets/1 but not /petshop. text-prefix: any path that begins with this text. exact: the whole path. template: {name} is one segment, {name*} the rest. regex: anywhere in the path, unless anchored. */
  readonly match?: "prefix" | "text-prefix" | "exact" | "template" | "regex" | undefined
  /** Omitted: every method. */
  readonly methods?: ReadonlyArray<TextOrFile> | undefined
  /** Whether GET in `methods` also matches HEAD. Omitted: true. */
  readonly implicitHead?: boolean | undefined
  /** All of these headers must match: exact text, {prefix}, {regex} or {present}. */
  readonly headers?: {
    readonly [name: string]: TextOrFile | {
      /** The value begins with this text. */
      readonly prefix: TextOrFile
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: TextOrFile
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
  /** All of these query parameters must match. If one is repeated, any of its values may match. `*` stands for the whole query. */
  readonly query?: {
    readonly [name: string]: TextOrFile | {
      /** The value begins with this text. */
      readonly prefix: TextOrFile
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: TextOrFile
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
  /** If two routes are equally specific, the higher priority wins. Default 0. */
  readonly priority?: number | undefined
  /** Replaces the `callers` of the API for this route. The API must have `callers` too. */
  readonly callers?: ReadonlyArray<TextOrFile> | undefined
  /** Changes the address and the method for the target. Omitted: both are unchanged. */
  readonly rewrite?: ApiRoutesRewriteFields | undefined
  /** Replaces the setting of the API for this route. */
  readonly upstream?: TextOrFile | UpstreamFields | undefined
  /** Splits requests between several upstreams, by weight or by headers and cookies. For canary releases. */
  readonly split?: ApiRoutesSplitFields | undefined
  /** Sends a copy of requests to another upstream, or to each one in a list. Their responses are dropped. */
  readonly mirror?: {
    /** The name of an Upstream, or its spec. */
    readonly upstream: TextOrFile | UpstreamFields
    /** The share of requests that are copied. Default 100. */
    readonly percent?: number | undefined
  } | ReadonlyArray<{
    /** The name of an Upstream, or its spec. */
    readonly upstream: TextOrFile | UpstreamFields
    /** The share of requests that are copied. Default 100. */
    readonly percent?: number | undefined
  }> | undefined
  /** Replaces the setting of the API for this route. */
  readonly records?: {
    /** The share of requests that get an access record. 0: none, 1: all. */
    readonly sample: number
  } | undefined
  /** Replaces the setting of the API for this route. */
  readonly ambiguousPaths?: "refuse" | "count" | "allow" | undefined
  /** allow: forward paths with `.` and `..` segments unchanged if they cannot resolve outside this route, as S3 keys require. Default refuse: 400 BAD_REQUEST. */
  readonly dotSegments?: "refuse" | "allow" | undefined
  /** The largest request body. A larger one gets 413 BODY_TOO_LARGE. Omitted: any size. */
  readonly bodyBytesMax?: number | undefined
  /** Replaces the timeouts of the upstream for this route. */
  readonly timeouts?: {
    /** The timeout for the response, including all retries. */
    readonly requestMs?: number | undefined
    /** The timeout for the head of the response. */
    readonly firstByteMs?: number | undefined
    /** The longest pause within a body. */
    readonly idleMs?: number | undefined
  } | undefined
  /** Plugins by name. They replace those of the API and of Defaults with the same name. false disables a plugin. */
  readonly plugins?: PluginSettings<false> | undefined
}

type ApiVersionFields = {
  /** The value that selects this version, such as `v2` or `2026-07-01`. */
  readonly value: TextOrFile
  /** The header that specifies the version. */
  readonly header?: TextOrFile | undefined
  /** The query parameter that specifies the version. */
  readonly query?: TextOrFile | undefined
  /** true: this API also gets requests that specify no version. */
  readonly default?: boolean | undefined
}

type ApiFields = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** The services that may call this API, by their gateway groups. ["*"]: every service. []: none. The API is then served on the mesh port of its gateways, and on no other port. */
  readonly callers?: ReadonlyArray<TextOrFile> | undefined
  /** true: no request from outside reaches this API. Only other APIs do, through `upstream: {api: NAME}`. Default false. */
  readonly internal?: boolean | undefined
  /** Host names. `.example.com` is example.com and everything below it, `*.example.com` only what is below. Omitted: any host. */
  readonly hosts?: ReadonlyArray<TextOrFile> | undefined
  /** Serve this API only on these ports of a gateway: those of Listeners, --http or --https. Omitted: all ports. */
  readonly ports?: ReadonlyArray<number> | undefined
  /** Paths and conditions. The most specific route wins, regardless of their order. */
  readonly routes: ReadonlyArray<ApiRoutesFields>
  /** Makes this API one of several versions that share hosts and paths. Each version is an API with settings of its own. Every route gets the condition. */
  readonly version?: ApiVersionFields | undefined
  /** The name of an Upstream, or its spec. Required unless every route has its own. */
  readonly upstream?: TextOrFile | UpstreamFields | undefined
  /** redirect: send requests without TLS to https. Default optional. */
  readonly https?: "optional" | "redirect" | undefined
  /** What to do with a request to another route if a target could read its path as that of a protected route here: `//admin`, `/Admin`, `/admin%2Fx`. refuse (default): 400 AMBIGUOUS_PATH. count: forward it, and count it in a metric. allow: forward it. */
  readonly ambiguousPaths?: "refuse" | "count" | "allow" | undefined
  /** Which requests get access records. Omitted: the options of the gateway decide. */
  readonly records?: {
    /** The share of requests that get an access record. 0: none, 1: all. */
    readonly sample: number
  } | undefined
  /** Plugins by name. They replace those of Defaults with the same name, and a route can replace them. false disables a plugin. */
  readonly plugins?: PluginSettings<false> | undefined
  /** How errors of the gateway look to clients. Replaces `errors` of Defaults. */
  readonly errors?: DefaultsErrorsFields | undefined
}

type ListenerFields = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** The TCP port that gateways open. Their option --listener-ports must allow it. */
  readonly port: number
  /** https: terminate TLS with the Certificates of the group. */
  readonly protocol: "http" | "https"
  /** Host patterns that must not share a connection: `a.example.com`, `*.example.com` for any depth, or `*`. A request gets 421 if the most specific pattern for its host is not the one for the server name (SNI) of its connection. Hosts that match no pattern are routed normally. */
  readonly serverNames?: ReadonlyArray<"*" | TextOrFile> | undefined
}

type StreamFields = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** The TCP port that gateways open. Their option --stream-ports must allow it. With `sni`, it may be the port of an https Listener. */
  readonly port: number
  /** Host names that TLS clients request (SNI): `.example.com` is example.com and everything below it, `*.example.com` only what is below. Nothing is decrypted. Omitted: all connections that no other Stream of the port takes. */
  readonly sni?: ReadonlyArray<TextOrFile> | undefined
  /** The name of an Upstream, or its spec. Connections are plain TCP to the host and port of a target. */
  readonly upstream?: TextOrFile | UpstreamFields | undefined
  /** In place of `upstream`: splits connections between several upstreams, at random by weight. */
  readonly split?: {
    readonly branches: ReadonlyArray<{
      /** The name of an Upstream, or its spec. Omitted: the connections of this branch are closed. */
      readonly upstream?: TextOrFile | UpstreamFields | undefined
      /** The share of connections, relative to the other branches. Default 1. */
      readonly weight?: number | undefined
    }>
  } | undefined
  /** Send targets a PROXY header first. Default none. */
  readonly proxyProtocol?: "none" | "v1" | "v2" | undefined
  /** Only accept connections of trusted proxies, with a PROXY header. The same for all Streams of a port. Default false. */
  readonly acceptProxyProtocol?: boolean | undefined
  /** Close a connection when both sides are idle for this long. Default 3600000. */
  readonly idleMs?: number | undefined
  /** Concurrent connections in one worker of a gateway. Default 16384. */
  readonly connectionsMax?: number | undefined
}

type PlanLimitsFields = {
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

type PlanQuotasFields = {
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

type PlanFields = {
  /** If several Plans have a limit of the same name, the highest priority wins, then the first by name. Default 0. */
  readonly priority?: number | undefined
  /** The gateway groups that may receive it. ["*"]: all groups. []: none. Omitted: `credentialGroups` of Defaults, or [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** APIs and routes that Consumers with this Plan may call. The rules of all their Plans add up. Omitted: everything. */
  readonly access?: ReadonlyArray<{
    readonly api: TextOrFile
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<TextOrFile> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<TextOrFile> | undefined
  }> | undefined
  /** How often Consumers with this Plan may call. */
  readonly limits?: ReadonlyArray<PlanLimitsFields> | undefined
  /** true: these `limits` replace all limits of routes, whatever their names. Default false: only those with the same name. */
  readonly replaceLimits?: boolean | undefined
  /** How much Consumers with this Plan may use in a period. */
  readonly quotas?: ReadonlyArray<PlanQuotasFields> | undefined
  /** Added to those of the Consumer. */
  readonly roles?: ReadonlyArray<TextOrFile> | undefined
  /** A free-form note. */
  readonly description?: TextOrFile | undefined
}

type ConsumerCredentialsKeysFields = {
  /** Name of the key, unique within the Consumer. */
  readonly name: TextOrFile
  /** HMAC-SHA256 of the key, in hex. The key itself is not stored. */
  readonly hash: TextOrFile | {
    readonly redacted: TextOrFile
  }
  /** The first characters of the key, for display. */
  readonly prefix?: TextOrFile | undefined
  /** The last characters of the key, for display. */
  readonly lastFour?: TextOrFile | undefined
  /** The only APIs that accept the key. The Plans of the Consumer must allow them too. Omitted: all that the Consumer may call. */
  readonly apis?: ReadonlyArray<TextOrFile> | undefined
  /** Default true. */
  readonly enabled?: boolean | undefined
  readonly createdAt?: TextOrFile | undefined
  /** When the key expires. Omitted: never. */
  readonly expiresAt?: TextOrFile | undefined
}

type ConsumerCredentialsFields = {
  readonly keys?: ReadonlyArray<ConsumerCredentialsKeysFields> | undefined
  /** User names and passwords for `basic-auth`. */
  readonly basic?: ReadonlyArray<{
    readonly username: TextOrFile
    /** argon2id of the password, as a PHC string. */
    readonly hash: TextOrFile | {
      readonly redacted: TextOrFile
    }
  }> | undefined
  /** Secrets for signed requests (`hmac`). */
  readonly hmac?: ReadonlyArray<{
    readonly keyId: TextOrFile
    /** The secret that the Consumer signs with. */
    readonly secret: TextOrFile | {
      readonly sealed: TextOrFile
    } | {
      readonly redacted: TextOrFile
    }
  }> | undefined
  /** Client certificates for `mtls`. */
  readonly certificates?: ReadonlyArray<{
    /** SHA-256 of the certificate, in hex. */
    readonly fingerprint: TextOrFile
  }> | undefined
  /** Tokens with one of these subjects belong to the Consumer. */
  readonly subjects?: ReadonlyArray<{
    /** Omitted: any. */
    readonly issuer?: TextOrFile | undefined
    readonly subject: TextOrFile
  }> | undefined
}

type ConsumerFields = {
  /** false refuses all requests of the Consumer. Omitted: unchanged, or true for a new Consumer. */
  readonly enabled?: boolean | undefined
  /** When the Consumer expires. Omitted: never. */
  readonly expiresAt?: TextOrFile | undefined
  /** The email address is verified. `key-auth` can require that. Default false. */
  readonly emailVerified?: boolean | undefined
  /** Names of Plans. */
  readonly plans?: ReadonlyArray<TextOrFile> | undefined
  /** The gateway groups in which it is valid. ["*"]: all groups. []: none. Omitted: those of its Plans, else `credentialGroups` of Defaults, or [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** Roles of the Consumer, for the plugin `roles`. */
  readonly roles?: ReadonlyArray<TextOrFile> | undefined
  /** Values that you can send to targets in headers. */
  readonly metadata?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** They replace those with the same name in its Plans and in routes. */
  readonly limits?: ReadonlyArray<PlanLimitsFields> | undefined
  /** true: these `limits` replace all limits of routes, whatever their names. Default false: only those with the same name. */
  readonly replaceLimits?: boolean | undefined
  /** They replace those with the same name in its Plans and in routes. */
  readonly quotas?: ReadonlyArray<PlanQuotasFields> | undefined
  /** Where the Consumer may call from. Omitted: anywhere. */
  readonly allow?: {
    /** Addresses and networks that the Consumer may call from. Omitted: any. */
    readonly ips?: ReadonlyArray<TextOrFile> | undefined
    /** Pages that the Consumer may call from, as in `referer-allow`: https://*.example.com/*. */
    readonly referers?: ReadonlyArray<TextOrFile> | undefined
  } | undefined
  /** The credentials that identify the Consumer. Commands such as `raftway key create` write them. */
  readonly credentials?: ConsumerCredentialsFields | undefined
  /** A free-form note. */
  readonly description?: TextOrFile | undefined
}

type SecretFromFields = {
  /** A secret in Vault or OpenBao. */
  readonly vault?: {
    /** The name of a store in `--secret-stores` of the nodes. */
    readonly store: TextOrFile
    /** The path in its KV 2 engine, without the mount and `data/`. */
    readonly path: TextOrFile
    /** The field with the value. */
    readonly field: TextOrFile
  } | undefined
  /** A file in the folder that `--secret-stores` names. A final newline is removed. */
  readonly file?: TextOrFile | undefined
  /** An environment variable of the nodes. */
  readonly env?: TextOrFile | undefined
}

type SecretFields = {
  /** The secret text. It is encrypted before it is stored, and shown only as {"redacted": "…"}. You can write the redacted form back to keep the value. */
  readonly value?: TextOrFile | {
    readonly sealed: TextOrFile
  } | {
    readonly redacted: TextOrFile
  } | undefined
  /** In place of `value`: the leader reads it from a store, and follows changes. */
  readonly from?: SecretFromFields | undefined
  /** The gateway groups that may receive it. ["*"]: all groups. []: none. Omitted: `credentialGroups` of Defaults, or [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** The only hosts that may get the value, or a token that the gateway obtains or signs with it. []: it never leaves a gateway. Omitted: any host that a definition specifies. */
  readonly hosts?: ReadonlyArray<TextOrFile> | undefined
  /** Definitions that may use the Secret even if their author may not write Secrets. Needs `hosts`. Omitted: none. */
  readonly usableBy?: {
    /** Default: every kind. */
    readonly kinds?: ReadonlyArray<"Api" | "Defaults" | "Certificate" | "Upstream" | "Stream" | "Sink" | "Webhook"> | undefined
    /** Labels that the definition must have. Default none. */
    readonly labels?: {
      readonly [name: string]: TextOrFile
    } | undefined
  } | undefined
  /** A free-form note. */
  readonly description?: TextOrFile | undefined
}

type CertificateAcmeDnsFields = {
  /** The leader posts `{"fqdn", "value"}` to URL/present to create a TXT record, and to URL/cleanup to delete it. */
  readonly url: TextOrFile
  /** A Secret with the whole Authorization header. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How long a new record takes to reach all name servers of the zone. Default 60. */
  readonly propagationSeconds?: number | undefined
}

type CertificateAcmeFields = {
  /** Confirms that you agree to the terms of service of the authority. */
  readonly agreeTerms: boolean
  /** The directory URL of the authority. Default https://acme-v02.api.letsencrypt.org/directory. */
  readonly directory?: TextOrFile | undefined
  /** CA certificates that verify a private `directory`, as PEM. Default: those of Node. */
  readonly trust?: TextOrFile | undefined
  /** A contact address for the account. */
  readonly email?: TextOrFile | undefined
  /** A certificate profile of the authority, such as `shortlived`. */
  readonly profile?: TextOrFile | undefined
  /** ECDSA P-256, or RSA with 2048 bits. Default ecdsa. */
  readonly keyType?: "ecdsa" | "rsa" | undefined
  /** How the authority validates the hosts: on port 80, on port 443, or by a DNS record. Default dns-01 with `dns`, otherwise http-01. */
  readonly challenge?: "http-01" | "tls-alpn-01" | "dns-01" | undefined
  /** The webhook that creates DNS records for dns-01. */
  readonly dns?: CertificateAcmeDnsFields | undefined
  /** External account binding, for authorities that require an account with them. */
  readonly externalAccount?: {
    /** The key id from the authority. */
    readonly keyId: TextOrFile
    /** A Secret with the HMAC key, in base64url. */
    readonly key: {
      /** Name of a Secret. */
      readonly secret: TextOrFile
    }
  } | undefined
}

type CertificateFromFields = {
  /** A secret in Vault or OpenBao. */
  readonly vault?: {
    /** The name of a store in `--secret-stores` of the nodes. */
    readonly store: TextOrFile
    /** The path in its KV 2 engine, without the mount and `data/`. */
    readonly path: TextOrFile
    /** A field with both, as PEM. Omitted: the fields `certificate` and `key`. */
    readonly field?: TextOrFile | undefined
  } | undefined
  /** A PEM file with both, or a folder with tls.crt and tls.key, in the folder that `--secret-stores` names. */
  readonly file?: TextOrFile | undefined
  /** An environment variable of the nodes with both, as PEM. */
  readonly env?: TextOrFile | undefined
}

type CertificateFields = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** Host names that use this certificate. Required with `acme` and `from`. Omitted: those in the certificate. */
  readonly hosts?: ReadonlyArray<TextOrFile> | undefined
  /** Use this certificate, and apply its `clients`, only on these ports of a gateway. Omitted: all ports. */
  readonly ports?: ReadonlyArray<number> | undefined
  /** The certificate, followed by its intermediate certificates, as PEM. */
  readonly certificate?: TextOrFile | undefined
  /** Its private key as PEM. Sealed before it is stored, never shown. */
  readonly key?: TextOrFile | {
    readonly sealed: TextOrFile
  } | {
    readonly redacted: TextOrFile
  } | undefined
  /** In place of `certificate` and `key`: the cluster orders and renews the certificate. */
  readonly acme?: CertificateAcmeFields | undefined
  /** In place of `certificate` and `key`: the leader reads both from a store, and follows changes. */
  readonly from?: CertificateFromFields | undefined
  /** Also use it for clients that send no host name, or a host without a certificate. */
  readonly default?: boolean | undefined
  /** The oldest TLS version. Default 1.2. */
  readonly minVersion?: "1.2" | "1.3" | undefined
  /** An OCSP response to staple, as DER in base64. */
  readonly ocsp?: TextOrFile | undefined
  /** Omitted: clients are not asked for certificates. */
  readonly clients?: {
    /** ask: clients may present a certificate from these authorities. require: they must. */
    readonly mode: "ask" | "require"
    /** The authorities whose certificates clients may present, as PEM. */
    readonly authorities: TextOrFile
  } | undefined
}

type TokenFields = {
  /** admin: everything. editor: read, and write everything except Tokens and Revocations. viewer: read. gateway: watch and report. node: enrol a node. */
  readonly role: "admin" | "editor" | "viewer" | "gateway" | "node"
  /** SHA-256 of the secret part of the token, in hex. */
  readonly hash: TextOrFile
  /** The last characters of the secret, to help identify the token. */
  readonly lastFour?: TextOrFile | undefined
  /** When the token expires. Omitted: never. */
  readonly expiresAt?: TextOrFile | undefined
  /** editor: the only kinds that it may write. viewer: the only kinds that it may read. */
  readonly kinds?: ReadonlyArray<TextOrFile> | undefined
  /** For editor and viewer: limits the token to some definitions. Omitted: all. */
  readonly scope?: {
    /** editor: it writes, sees and prunes only definitions with these labels. viewer: it sees only those. */
    readonly labels: {
      readonly [name: string]: TextOrFile
    }
    /** editor: the only hosts, or paths on them, that its APIs, Streams and Certificates are for: `example.com`, `*.example.com`, `example.com/shop/`. Omitted: any. */
    readonly hosts?: ReadonlyArray<TextOrFile> | undefined
  } | undefined
  /** gateway: the groups that it may join; omitted: [default]. editor: the only groups whose definitions it may write; omitted: all. */
  readonly groups?: ReadonlyArray<TextOrFile> | undefined
  /** editor: the only destinations that its definitions may connect to: `shop.internal`, `*.shop.internal:8443`, `10.1.0.0/16`. Omitted: any. */
  readonly targets?: ReadonlyArray<TextOrFile> | undefined
  /** For node and gateway: names that may join with the token, such as gw1 or edge-*. Omitted: the first one that joins. */
  readonly names?: ReadonlyArray<TextOrFile> | undefined
  /** For node and gateway: how many may join with the token. Omitted: one, or every gateway in `names`. */
  readonly maxUses?: number | undefined
  /** Written by nodes: who joined with the token, and the SHA-256 of their key. */
  readonly enrolled?: ReadonlyArray<{
    readonly name: TextOrFile
    readonly key: TextOrFile
    /** The gateway was forgotten, so other tokens may use its name. */
    readonly forgotten?: true | undefined
  }> | undefined
  /** A free-form note. */
  readonly description?: TextOrFile | undefined
}

type RevocationFields = {
  /** The name of a token, or "bootstrap". */
  readonly token?: TextOrFile | undefined
  /** Serial number or SHA-256 fingerprint of a certificate, in lower-case hex. */
  readonly certificate?: TextOrFile | undefined
  /** The name of a node. All its certificates are refused. */
  readonly node?: TextOrFile | undefined
  /** The name of a gateway. All its certificates are refused. */
  readonly gateway?: TextOrFile | undefined
  /** A user who signed in to the console with OpenID, such as ada@example.com. Sessions that are older than this Revocation end. */
  readonly login?: TextOrFile | undefined
  /** Written by nodes: the console sessions that one token or login has signed out of. */
  readonly sessions?: ReadonlyArray<{
    readonly id: TextOrFile
    /** When the session expires, in milliseconds since 1970. */
    readonly untilMs: number
  }> | undefined
  readonly reason?: TextOrFile | undefined
}

type PublicationFields = {
  /** The API. Only a token that may write it may publish it. */
  readonly api: TextOrFile
  /** The name of the API in the catalog. */
  readonly title: TextOrFile
  /** One or two sentences, as plain text. */
  readonly summary?: TextOrFile | undefined
  /** The public base URL, to which the paths of the document are appended. Default: derived from the hosts and routes of the API. Set it if the gateways of the portal do not serve the API. */
  readonly url?: TextOrFile | undefined
  /** The header in which the reference and the sample commands send the key. false: the security schemes of the document apply. Default: as in `key-auth` of the API, or X-Api-Key if the gateways of the portal do not serve the API. */
  readonly keyHeader?: TextOrFile | false | undefined
  /** An OpenAPI 3 document for the reference page, as JSON or YAML. In a file, write `{file: PATH}`. It keeps its descriptions. The public address replaces its `servers`. */
  readonly openapi?: TextOrFile | undefined
}

type SinkHttpTlsFields = {
  /** Authorities that may sign the certificates of targets, as PEM. Default: those of the gateway’s system. */
  readonly ca?: TextOrFile | undefined
  /** The host name to request (SNI), which the certificate must cover. Default: the host of the URL. */
  readonly serverName?: TextOrFile | undefined
  /** Verify the certificates of targets. Default true. Use false only for tests. */
  readonly verify?: boolean | undefined
  /** The client certificate of the gateway: files on each gateway, below a folder of `--allow-files`. Renewed files are read automatically. */
  readonly clientCertificate?: {
    /** The certificate and its intermediate certificates, as PEM. */
    readonly certFile: TextOrFile
    /** Its private key, as PEM. */
    readonly keyFile: TextOrFile
  } | undefined
}

type SinkHttpFields = {
  /** Where batches are posted, as JSON lines. */
  readonly url: TextOrFile
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Another header to send the Secret in, such as X-Api-Key. Default Authorization. */
  readonly authorizationHeader?: TextOrFile | undefined
  /** How to compress bodies (Content-Encoding). Default none. */
  readonly compression?: "none" | "gzip" | "zstd" | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkHttpTlsFields | undefined
}

type SinkKafkaFields = {
  /** Some brokers of the cluster. The others are discovered from them. */
  readonly brokers: ReadonlyArray<TextOrFile>
  /** It must exist, unless the brokers create topics. */
  readonly topic: TextOrFile
  /** The field whose value is the key. Records with equal keys go to the same partition. Omitted: no key. */
  readonly key?: "time" | "gateway" | "requestId" | "traceId" | "client" | "consumer" | "credential" | "method" | "scheme" | "host" | "path" | "query" | "protocol" | "status" | "grpcStatus" | "outcome" | "code" | "reason" | "revision" | "api" | "route" | "upstream" | "target" | "attempts" | "requestBytes" | "responseBytes" | "durationMs" | "upstreamMs" | "wouldRefuse" | "rollout" | "referer" | "userAgent" | "group" | "cache" | "notStored" | "graphqlOperation" | "graphqlCost" | "graphqlErrors" | "operation" | "model" | "providerModel" | "team" | "inputTokens" | "outputTokens" | "firstTokenMs" | "cost" | "missingPrice" | "callerService" | "calledService" | "stream" | undefined
  /** Default zstd. */
  readonly compression?: "none" | "gzip" | "zstd" | undefined
  /** Omitted: no login. */
  readonly username?: TextOrFile | undefined
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How to log in (SASL). Default scram-sha-512. */
  readonly mechanism?: "plain" | "scram-sha-256" | "scram-sha-512" | undefined
  /** How to verify the server. Omitted: TLS, with the authorities of the gateway’s system. false: not encrypted. */
  readonly tls?: SinkHttpTlsFields | false | undefined
}

type SinkClickhouseFields = {
  /** The HTTP interface, such as https://clickhouse:8443. */
  readonly url: TextOrFile
  /** Its columns are named like the fields of records. */
  readonly table: TextOrFile
  /** Create the table if it does not exist, and add missing columns. Default false. */
  readonly createTable?: boolean | undefined
  /** Omitted: no login. */
  readonly username?: TextOrFile | undefined
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkHttpTlsFields | undefined
}

type SinkOpensearchFields = {
  /** OpenSearch or Elasticsearch, such as https://search:9200. */
  readonly url: TextOrFile
  /** An index or data stream. `{date}` becomes the day of the record, in UTC: access-{date} → access-2026.01.31. */
  readonly index: TextOrFile
  /** Omitted: no login. */
  readonly username?: TextOrFile | undefined
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkHttpTlsFields | undefined
}

type SinkPostgresFields = {
  /** postgres://USER@HOST:PORT/DATABASE. The port is 5432 unless you specify one. */
  readonly url: TextOrFile
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Its columns are named like the fields of records, and `id`. */
  readonly table: TextOrFile
  /** Create the table if it does not exist, and add missing columns. Default false. */
  readonly createTable?: boolean | undefined
  /** How to verify the server. Omitted: TLS, with the authorities of the gateway’s system. false: not encrypted. */
  readonly tls?: SinkHttpTlsFields | false | undefined
}

type SinkS3Fields = {
  /** It must exist. */
  readonly bucket: TextOrFile
  /** Often us-east-1 for stores other than Amazon S3. */
  readonly region: TextOrFile
  /** The URL of an S3-compatible store, such as MinIO. Omitted: Amazon S3. */
  readonly endpoint?: TextOrFile | undefined
  /** The key prefix of all files, such as `raftway/`. Default none. */
  readonly prefix?: TextOrFile | undefined
  /** Omitted: the gateway’s own credentials: AWS_ variables, or the role of its machine. Required with `endpoint`. */
  readonly accessKeyId?: TextOrFile | undefined
  /** A Secret with the secret access key. */
  readonly secretAccessKey?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkHttpTlsFields | undefined
}

type SinkOtlpFields = {
  /** Where a collector accepts logs over HTTP, such as http://collector:4318/v1/logs. */
  readonly url: TextOrFile
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Another header to send the Secret in, such as X-Api-Key. Default Authorization. */
  readonly authorizationHeader?: TextOrFile | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkHttpTlsFields | undefined
}

type SinkOnlyFields = {
  /** Requests to these APIs. */
  readonly apis?: ReadonlyArray<TextOrFile> | undefined
  /** Requests to APIs with all these labels. */
  readonly labels?: {
    readonly [name: string]: TextOrFile
  } | undefined
  /** Requests that ended with one of these: 5xx, 404. */
  readonly statuses?: ReadonlyArray<"1xx" | "2xx" | "3xx" | "4xx" | "5xx" | number> | undefined
  /** Requests with one of these outcomes. `failed` includes errors sent with status 200. */
  readonly outcomes?: ReadonlyArray<"ok" | "refused" | "failed" | "cancelled"> | undefined
}

type SinkFields = {
  /** Any HTTP server: JSON lines in POST requests. */
  readonly http?: SinkHttpFields | undefined
  /** A topic: a message for each record. */
  readonly kafka?: SinkKafkaFields | undefined
  /** A ClickHouse table. */
  readonly clickhouse?: SinkClickhouseFields | undefined
  /** An OpenSearch or Elasticsearch index. */
  readonly opensearch?: SinkOpensearchFields | undefined
  /** A PostgreSQL table. */
  readonly postgres?: SinkPostgresFields | undefined
  /** A bucket: a Parquet file for each batch. */
  readonly s3?: SinkS3Fields | undefined
  /** A syslog server: an RFC 5424 message for each record. */
  readonly syslog?: {
    /** tls://HOST:PORT, tcp://HOST:PORT or udp://HOST:PORT. Only TLS and TCP detect that a server is unavailable. */
    readonly url: TextOrFile
    /** Default 16 (local0). */
    readonly facility?: number | undefined
    /** How to verify the server, and which certificate to present to it. */
    readonly tls?: SinkHttpTlsFields | undefined
  } | undefined
  /** OpenTelemetry: a log record for each record. */
  readonly otlp?: SinkOtlpFields | undefined
  /** Which records are sent: those that match every field here. Omitted: all. */
  readonly only?: SinkOnlyFields | undefined
  /** Fields that are not sent, such as client and userAgent. */
  readonly without?: ReadonlyArray<"gateway" | "requestId" | "traceId" | "client" | "consumer" | "credential" | "method" | "scheme" | "host" | "path" | "query" | "protocol" | "status" | "grpcStatus" | "outcome" | "code" | "reason" | "revision" | "api" | "route" | "upstream" | "target" | "attempts" | "requestBytes" | "responseBytes" | "durationMs" | "upstreamMs" | "wouldRefuse" | "rollout" | "referer" | "userAgent" | "group" | "cache" | "notStored" | "graphqlOperation" | "graphqlCost" | "graphqlErrors" | "operation" | "model" | "providerModel" | "team" | "inputTokens" | "outputTokens" | "firstTokenMs" | "cost" | "missingPrice" | "callerService" | "calledService" | "stream"> | undefined
  /** A batch is sent as soon as it has reached one of these. */
  readonly batch?: {
    /** Default 5000; for s3 50000. */
    readonly recordsMax?: number | undefined
    /** Size as JSON lines. Default 4 MiB; for s3 16 MiB. */
    readonly bytesMax?: number | undefined
    /** How long a gateway collects records. Default 2; for s3 300. */
    readonly secondsMax?: number | undefined
  } | undefined
  /** A free-form note. */
  readonly description?: TextOrFile | undefined
}

type WebhookFields = {
  /** Where events are posted: by each gateway, at most once per second, and by nodes. */
  readonly url: TextOrFile
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: TextOrFile
  } | undefined
  /** Events to report. target-…, breaker-…, certificate-expires and counters-full come from gateways; auth-failed, key-expired, access-denied and over-… from requests; the others from the cluster. */
  readonly events: ReadonlyArray<"auth-failed" | "key-expired" | "access-denied" | "over-rate-limit" | "over-quota" | "target-down" | "target-up" | "breaker-open" | "breaker-closed" | "certificate-expires" | "quota" | "counters-full" | "leader-changed" | "member-lost" | "member-back" | "gateway-behind" | "gateway-gone" | "gateway-back" | "definition-changed" | "rollout-changed" | "certificate-renewed" | "certificate-failed" | "secret-rotated" | "secret-failed" | "portal-sign-up" | "portal-request" | "portal-approved" | "portal-rejected" | "backup-failed">
  /** Only events of requests to these APIs. Omitted: all APIs. */
  readonly apis?: ReadonlyArray<TextOrFile> | undefined
  /** A free-form note. */
  readonly description?: TextOrFile | undefined
}
