// Limits on callers and on error responses. They belong to limits.ts, and have a file of their own for its size.

/** Groups of roles. A caller needs one role of each. */
export const ROLE_GROUPS_MAX = 16
export const ACL_RULES_MAX = 100
export const ACL_VALUES_MAX = 1_000
export const USER_AGENT_PATTERNS_MAX = 1_000
/** Names of tools in one list, and rules about tools, of `mcp-tools`. */
export const MCP_TOOLS_MAX = 1_000
export const MCP_TOOL_RULES_MAX = 100
export const MCP_TOOL_CHARS_MAX = 256
/** The largest message of an MCP client or server where tools are checked. */
export const MCP_MESSAGE_BYTES_MAX = 4 * 1_024 * 1_024
/** Issuers and scopes that `oauth-resource` names. */
export const OAUTH_SERVERS_MAX = 16
export const OAUTH_SCOPES_MAX = 100
export const CORS_ORIGINS_MAX = 1_000
export const CORS_HEADERS_MAX = 100
/** The largest body that `buffer` gathers; each request under way may take so much memory. */
export const BUFFERED_BYTES_MAX = 64 * 1_024 * 1_024
/** Headers of one kind that `headers` edits, and how long a value with its variables may be. */
export const EDITED_HEADERS_MAX = 100
export const HEADER_TEMPLATE_CHARS_MAX = 4_096
/** A header whose variables make it longer is not sent. */
export const HEADER_VALUE_CHARS_MAX = 64 * 1_024
/** The body of a fixed reply as it is written, and with its variables filled in. */
export const REPLY_BODY_CHARS_MAX = 64 * 1_024
export const REPLY_FILLED_CHARS_MAX = 1_024 * 1_024
/**
 * Lists and objects of an OpenAPI document, its servers and their different paths, and parameters and media types of one
 * operation.
 */
export const OPENAPI_LISTS_MAX = 100_000
export const OPENAPI_SERVERS_MAX = 2_000
export const OPENAPI_BASE_PATHS_MAX = 20
export const OPENAPI_MEDIA_TYPES_MAX = 500
export const OPENAPI_PARAMETERS_MAX = 500
/** Parameters and media types of all operations. Operations may share them, and each counts. */
export const OPENAPI_INPUTS_MAX = 50_000
/** Paths of an OpenAPI document, each counted for every server with another path. A request is compared with these. */
export const OPENAPI_PATHS_MAX = 2_500
/** The largest body that `validate` checks, and the largest form with files. */
export const VALIDATED_BYTES_MAX = 1_024 * 1_024
export const VALIDATED_FORM_BYTES_MAX = 16 * 1_024 * 1_024
/** Levels of a JSON body, its lists and objects, the names in one of them and in all, and parts of a form. */
export const VALIDATED_DEPTH_MAX = 100
export const VALIDATED_LISTS_MAX = 10_000
export const VALIDATED_NAMES_MAX = 10_000
export const VALIDATED_NAMES_IN_ALL_MAX = 50_000
export const VALIDATED_PARTS_MAX = 1_000
/** Issues in one response. */
export const REQUEST_ISSUES_MAX = 20
/**
 * Steps that the check of one value by a JSON Schema may take, and how deeply schemas may be nested in it. A step takes
 * up to 100 ns.
 */
export const SCHEMA_STEPS_MAX = 300_000
export const SCHEMA_DEPTH_MAX = 1_000
/** Values of one `enum`, and members of one `properties`. */
export const SCHEMA_ENTRIES_MAX = 10_000
/** Patterns in one `patternProperties`. */
export const SCHEMA_NAME_PATTERNS_MAX = 250
/** Schemas of a document with an `$id` or an anchor. */
export const SCHEMA_ANCHORS_MAX = 2_000
/** Schemas that the requests of a document need. */
export const SCHEMAS_MAX = 50_000
/** Schemas that check one and the same value, one within the other, counted for each way that leads to them. */
export const SCHEMA_FORMS_MAX = 10_000
/** Total size of the regular expressions in the schemas of a plugin, each counted once. */
export const SCHEMA_REGEX_SIZE_MAX = 20_000
/**
 * Lists, objects and names in all JSON Schemas that stand in a definition as such. Each node and gateway parses them with the
 * definition, in one go. A text with an OpenAPI document has other bounds.
 */
export const SCHEMA_PARTS_MAX = 30_000
/** The text of one `script`. */
export const SCRIPT_CHARS_MAX = 64 * 1_024
/** The highest value of `bytesMin` of `compress`. */
export const COMPRESSED_BYTES_MIN_MAX = 1_024 * 1_024
/** Complete bodies up to this size are compressed at once. Larger ones are streamed through the thread pool. */
export const COMPRESSED_AT_ONCE_BYTES_MAX = 16 * 1_024
/** A streamed body is compressed in blocks of at least this size, unless the target pauses. */
export const CODED_BLOCK_BYTES = 32 * 1_024
/** A response that is decompressed for a client ends if it is larger than this, and also so many times larger than it came. */
export const UNPACKED_BYTES_FREE = 16 * 1_024 * 1_024
export const UNPACKED_RATIO_MAX = 200
/** Templates of `transform`: their length, how deeply blocks nest, and what filling one in may take. */
export const BODY_TEMPLATE_CHARS_MAX = 64 * 1_024
export const BODY_TEMPLATE_DEPTH_MAX = 32
export const BODY_TEMPLATE_STEPS_MAX = 250_000
export const BODY_TEMPLATE_CHARS_OUT_MAX = 4 * 1_024 * 1_024
/** The default and the highest `bodyBytesMax` of `script` and `transform`. */
export const READ_BODY_BYTES_DEFAULT = 1_024 * 1_024
export const READ_BODY_BYTES_MAX = 4 * 1_024 * 1_024
/** Levels and elements of an XML body that `transform` reads. Attributes, and fields of a form, count as elements. */
export const TRANSFORMED_DEPTH_MAX = 100
export const TRANSFORMED_ELEMENTS_MAX = 20_000
export const CORS_AGE_SECONDS_MAX = 86_400
/** Times in the options of `cache`: a year. */
export const CACHE_SECONDS_MAX = 31_536_000
/** Templates in the key of `cache`. */
export const CACHE_KEY_PARTS_MAX = 16
/** The largest body that `cache` stores, and the largest that options may ask for. */
export const CACHED_BODY_BYTES_DEFAULT = 10 * 1_024 * 1_024
export const CACHED_BODY_BYTES_MAX = 1_024 * 1_024 * 1_024
export const PURGE_PREFIX_CHARS_MAX = 1_024
export const PURGE_TAG_CHARS_MAX = 256
/** Purges that the cluster keeps for gateways that were away. One that missed more drops its whole cache. */
export const PURGES_KEPT_MAX = 200
export const PURGES_KEPT_CHARS_MAX = 16 * 1_024
/** Different purges that a worker remembers. What it stored before older ones counts as purged. */
export const PURGES_KNOWN_MAX = 10_000
/** Results that a plugin caches by a text that clients send, such as User-Agent. Longer texts are not cached. */
export const CACHED_DECISIONS_MAX = 1_000
export const CACHED_DECISION_CHARS_MAX = 1_024
/** Client certificates from proxy headers that a plugin caches, and the longest header that it caches. */
export const CERTIFICATE_HEADERS_MAX = 100
export const CERTIFICATE_HEADER_CHARS_MAX = 16 * 1_024
export const CERTIFICATE_RULES_MAX = 1_000
/** Labels and hosts in the scope of one token. Nodes forward them in a header of each call. */
export const TOKEN_SCOPE_BYTES_MAX = 8 * 1_024
/** Hosts that a Secret may be sent to. */
export const SECRET_HOSTS_MAX = 64
export const REALM_CHARS_MAX = 128
/** Planned outages of an Api, and the message during one. */
export const BROWNOUTS_MAX = 100
export const BROWNOUT_MESSAGE_CHARS_MAX = 1_024
/** Cost limits for comparing one password. RFC 9106 recommends 64 MiB and 3 passes where 2 GiB are too much. */
export const ARGON2_MEMORY_KIB_MAX = 256 * 1_024
export const ARGON2_PASSES_MAX = 16
export const ARGON2_LANES_MAX = 16
/** Passwords that a worker compares at once, and those that wait. */
export const PASSWORDS_AT_ONCE_MAX = 2
export const PASSWORDS_WAITING_MAX = 64
/** Correct passwords that a plugin caches. It clears the cache when there are more. */
export const KNOWN_PASSWORDS_MAX = 10_000
/** Signatures that we read of one request, and components that one may cover. */
export const SIGNATURES_MAX = 8
export const SIGNED_COMPONENTS_MAX = 64
export const SIGNATURE_AGE_SECONDS_MAX = 86_400
/** Addresses with failed logins that are counted individually. Beyond this they are counted in groups. */
export const ATTEMPT_ADDRESSES_MAX = 65_536
/**
 * How often we check whether tables of counters are full, and how long a table must have had room before we warn again.
 */
export const COUNTERS_LOOK_MS = 1_000
export const COUNTERS_QUIET_MS = 60_000
/** Nonces that the workers of a gateway remember. Without room for a new nonce, its signature is refused. */
export const NONCES_MAX = 100_000
export const ERROR_TEMPLATE_CHARS_MAX = 64 * 1_024
export const ERROR_DATA_CHARS_MAX = 4_096
export const ERROR_DATA_MAX = 100
/** Nesting depth of variables within values of variables. */
export const ERROR_NESTING_MAX = 4
/** If an error response would be longer, its default form is sent. */
export const ERROR_BODY_CHARS_MAX = 128 * 1_024
/** Nesting depth of elements in an XML template. */
export const XML_DEPTH_MAX = 32

// Consumers in a gateway

/** Records of Consumers: current ones, and replaced ones that a worker may still read. */
export const CONSUMER_RECORDS_MAX = 4_194_304
/** Size of all records together. This reserves only address space; memory is used as Consumers arrive. */
export const CONSUMER_STORE_BYTES_MAX = 4 * 1_024 ** 3
/** Consumers that a worker keeps decompressed. Each takes some 3 KB, and decompressing one takes some 10 µs. */
export const CONSUMERS_UNPACKED_MAX = 4_096

// Limits that a Redis counts

/** If Redis takes longer for a decision, we decide without it. */
export const STORE_RESPONSE_MS_DEFAULT = 100
export const STORE_RESPONSE_MS_MAX = 10_000
/** How long a worker waits for its first Redis connection before it serves. */
export const STORE_OPEN_MS_MAX = 1_000
/** Delay before reconnecting to Redis. It doubles each time, with jitter so that gateways do not return at once. */
export const STORE_RETRY_MS_MIN = 50
export const STORE_RETRY_MS_MAX = 2_000
/** After this time without errors, Redis counts as available again. */
export const STORE_STEADY_MS = 1_000
/** How long Redis counts a request as running without news from its gateway. Gateways renew three times as often. */
export const LEASE_MS = 15_000
export const LEASES_AT_ONCE_MAX = 1_000
/** Keys of an old gateway that a gateway adopts at the same time, and how long each step of that may take. */
export const ADOPTIONS_UNDER_WAY_MAX = 200
export const ADOPTION_MS_MAX = 5_000
/** What the old gateway said about keys: how many answers a gateway remembers, and how long. */
export const ADOPTION_VERDICTS_MAX = 100_000
export const ADOPTION_VERDICT_MS = 60_000
/** Adopted Consumers of a cluster. Gateways cannot create more. */
export const ADOPTED_CONSUMERS_MAX = 200_000
/** How long a caller who asks for its own usage waits for the cluster's counts. */
export const USAGE_TOLD_MS_MAX = 1_000
/** Apis that a Webhook can name. */
export const WEBHOOK_APIS_MAX = 1_000
/**
 * Event types that a worker gathers between two reports, and that wait for a Webhook. Further events are only counted.
 */
export const EVENTS_GATHERED_MAX = 1_000
export const EVENTS_WAITING_MAX = 1_000
/** How long a gateway gathers events before it posts them together. */
export const EVENTS_GATHER_MS = 1_000
/** How long a stopping gateway may take to send its last events. */
export const EVENTS_FLUSH_MS_MAX = 3_000
/** How often a gateway checks its targets and Certificates, if a Webhook subscribes to them. */
export const EVENTS_LOOK_MS = 1_000
/** How long before expiry we warn about a Certificate, and how often. */
export const CERTIFICATE_WARNING_MS = 30 * 86_400_000
export const CERTIFICATE_TOLD_MS = 86_400_000
