// Bounds that several parts must agree on. Any other bound is declared next to the code that uses it.

/** Length of a definition's name. @limit Definitions */
export const NAME_CHARS_MAX = 63
/** Labels on one definition. @limit Definitions */
export const LABELS_MAX = 64
/** Length of a label's name or value. @limit Definitions */
export const LABEL_CHARS_MAX = 63
/** Hosts of one API. @limit Routing */
export const HOSTS_PER_API_MAX = 256
export const HOST_CHARS_MAX = 253
/** Routes of one API. @limit Routing */
export const ROUTES_PER_API_MAX = 1_000
/** Length of a route's path. @limit Routing */
export const PATH_CHARS_MAX = 1_024
/** Internal APIs that one request may pass through. @limit Routing */
export const API_CALLS_MAX = 8
/** Length of a regular expression. @limit Routing */
export const REGEX_CHARS_MAX = 512
/** Total size of the regular expressions of one API. @limit Routing */
export const REGEX_SIZE_PER_API_MAX = 100_000
/** Length of a text that a value of a request is compared with. */
export const PREDICATE_CHARS_MAX = 1_024
/** Size of `rewrite.regex`, measured like REGEX_SIZE_MAX. Capturing groups takes twenty times as long as matching. @limit Routing */
export const REWRITE_REGEX_SIZE_MAX = 300
/** Targets of one upstream. @limit Upstreams */
export const TARGETS_PER_UPSTREAM_MAX = 1_000
/** Weight of a target. @limit Upstreams */
export const TARGET_WEIGHT_MAX = 10_000
/** Length of a URL in a definition. @limit Definitions */
export const URL_CHARS_MAX = 2_048
/** Longest timeout that a definition can set. @limit Definitions */
export const TIMEOUT_MS_MAX = 3_600_000
/** Retries of one request. @limit Upstreams */
export const RETRIES_MAX = 10
export const PRIORITY_MAX = 1_000_000
/** Size of one definition as JSON. @limit Definitions */
export const DEFINITION_BYTES_MAX = 1024 * 1024
/** Length of a description. @limit Definitions */
export const DESCRIPTION_CHARS_MAX = 1_024
export const ROLE_CHARS_MAX = 128
/** Roles in one list. @limit Consumers and rate limits */
export const ROLES_MAX = 256
/** Metadata entries of one Consumer. @limit Consumers and rate limits */
export const METADATA_MAX = 64
export const METADATA_CHARS_MAX = 1_024
/** Plans of one Consumer. @limit Consumers and rate limits */
export const PLANS_PER_CONSUMER_MAX = 32
/** Credentials of one type on one Consumer. @limit Consumers and rate limits */
export const CREDENTIALS_PER_CONSUMER_MAX = 64
export const USERNAME_CHARS_MAX = 256
/** Length of the subject of a token or a certificate. */
export const SUBJECT_CHARS_MAX = 512
/** Patterns in a list of allowed referers. */
export const REFERERS_MAX = 1_000
/** Rate limits or quotas of one Consumer, Plan or route. @limit Consumers and rate limits */
export const LIMITS_PER_OWNER_MAX = 32
/** Highest value of a rate limit. @limit Consumers and rate limits */
export const LIMIT_MAX = 1_000_000_000
/** Highest value of a limit or quota with `count: cost`. Sums of billionths are exact up to here. @limit Consumers and rate limits */
export const FRACTIONAL_LIMIT_MAX = 9_000_000
/** Longest window of a rate limit. @limit Consumers and rate limits */
export const LIMIT_WINDOW_MS_MAX = 31 * 24 * 3_600_000
/** Consumers that a limit can exempt by name. Use a role or a label for more. @limit Consumers and rate limits */
export const EXEMPT_CONSUMERS_MAX = 1_000
export const QUOTA_PERIOD_MS_MIN = 1_000
/** Longest quota period. @limit Consumers and rate limits */
export const QUOTA_PERIOD_MS_MAX = 366 * 24 * 3_600_000
/** A quota period or backup that starts more than this far ahead of a node's own time indicates a wrong clock. */
export const CLOCK_SKEW_MS_MAX = 60_000
/** Default clock skew tolerance for the times in a token. */
export const SKEW_SECONDS_DEFAULT = 30
/** Quotas in one usage report of a gateway. */
export const USAGE_COUNTS_MAX = 5_000
/** How often gateways and nodes exchange the counts of shared limits. */
export const COUNTS_MS = 100
/** A gateway that does not request counts for this long stops receiving them. */
export const COUNTS_FORGOTTEN_MS = 10_000
/** Length of an API key. Longer keys are rejected without a lookup. @limit Authentication */
export const API_KEY_CHARS_MAX = 512
/** Nodes or gateways that can enrol with one counted token. Its definition lists all of them. */
export const TOKEN_USES_MAX = 1_000
/** Longest token. Longer ones are refused without a lookup. */
export const TOKEN_CHARS_MAX = 512
/** Length of a secret value, such as the private key of a certificate. @limit Definitions */
export const SECRET_CHARS_MAX = 64 * 1024
/** Length of a certificate chain or a list of authorities, as PEM. @limit Definitions */
export const CERTIFICATE_CHARS_MAX = 256 * 1024
/** Keys in one seal-key file. */
export const SEAL_KEYS_MAX = 32
/** Operations in one transaction. @limit Cluster and admin API */
export const OPERATIONS_PER_TRANSACTION_MAX = 20_000
/** Body size of an admin call that writes many definitions. @limit Cluster and admin API */
export const API_BODY_BYTES_MAX = 16 * 1024 * 1024
/** Items on one page of a list. @limit Cluster and admin API */
export const PAGE_ITEMS_MAX = 1_000
/** Issues reported for one call. Validation stops at this number. @limit Cluster and admin API */
export const ISSUES_MAX = 100
/** Longest timeout of `?wait=applied`. @limit Cluster and admin API */
export const WAIT_APPLIED_MS_MAX = 120_000
/** Nesting depth of a JSON value. */
export const BODY_DEPTH_MAX = 100
export const WATCH_LINE_BYTES_MAX = 64 * 1024 * 1024
/** How long a member may be unavailable before we warn. A planned restart is shorter. */
export const AWAY_MS_MAX = 30_000
/** How many times a command tries the list of control URLs. */
export const CLIENT_ROUNDS_MAX = 3
/** Delay between two rounds, and before a watch reconnects. */
export const CLIENT_RETRY_MS = 500
/**
 * How far the revisions of a restored or recovered cluster begin above those of its source. The lost cluster cannot
 * have used more since, at 10,000 writes/s for a day.
 */
export const REVISION_BUMP = 1_000_000_000
/** How far certificates are backdated, because the clocks of machines differ. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000
/** How often a certificate is checked for renewal. */
export const CERTIFICATE_CHECK_MS = 1_000
/** The longest name of a model. */
export const MODEL_NAME_CHARS_MAX = 256
/** Longest line that a gateway writes on the connection of its watch. Longer reports are sent with POST. */
export const LINK_LINE_BYTES_MAX = 64 * 1024
/** Headers in one list of `headers`. @limit Other plugins */
export const EDITED_HEADERS_MAX = 100
/** Highest `bodyBytesMax` of `script` and `transform`. @limit Other plugins */
export const READ_BODY_BYTES_MAX = 4 * 1_024 * 1_024
export const EVENTS_WAITING_MAX = 1_000
export const REPORT_MS = 5_000
export const QUARANTINED_MAX = 1_000
/** Custom plugins that a gateway lists in its report. */
export const REPORTED_PLUGINS_MAX = 256
/** Targets that a gateway reports to the nodes. Failing ones come first. */
export const FAILING_TARGETS_MAX = 100
/** Pairs of API and plugin whose time a gateway reports to the nodes. The busiest come first. */
export const PLUGIN_LOADS_MAX = 20
/**
 * Gateways that a node remembers. Disconnected gateways are evicted first, starting with the longest silent.
 * @limit Cluster and admin API
 */
export const GATEWAYS_MAX = 10_000
/** Longest reason for a quarantined definition. */
export const QUARANTINE_REASON_CHARS_MAX = 1_024
/** Candidates that `explain` lists in addition to the match. */
export const EXPLAIN_CANDIDATES_MAX = 20
/** Names that we compare with a misspelt one before giving up. */
export const SUGGESTION_NAMES_MAX = 1_000
/** Worker threads of one gateway. @limit Cluster and admin API */
export const WORKERS_MAX = 64
/** Default size limit of the request target. A longer one gets 414. @limit Clients */
export const TARGET_LINE_BYTES_MAX = 8 * 1024
/** Default size limit of a request head. A larger one gets 431. @limit Clients */
export const HEAD_BYTES_MAX = 32 * 1024
/** Default limit on the header fields of a request. More get 431. @limit Clients */
export const HEAD_FIELDS_MAX = 128
/** Default limit on the concurrent requests of one HTTP/2 connection. Further streams are refused, and the client may retry them. @limit Clients */
export const HTTP2_STREAMS_MAX = 128
/** Longest method name. The longest registered one has 17 letters. */
export const METHOD_BYTES_MAX = 32
/** A Content-Length with this many digits is still an exact number. */
export const CONTENT_LENGTH_DIGITS_MAX = 15
export const CONNECT_MS_DEFAULT = 3_000
/** Length of a text field in an access record. Longer values are truncated. @limit Access records and metrics */
export const RECORD_TEXT_CHARS_MAX = 2_048
export const RECORDS_PER_BATCH_MAX = 100_000
/** Open Stream connections of one worker. @limit Clients */
export const STREAM_CONNECTIONS_MAX = 16_384
/** Host names accepted on a port without credentials. */
export const OWN_HOSTS_MAX = 256
/** Largest value for the body limit of a route. */
export const BODY_BYTES_BOUND_MAX = Number.MAX_SAFE_INTEGER
/** All certificates in one definition, as PEM. */
export const CERTIFICATES_CHARS_MAX = 256 * 1024
/** Definitions that a gateway holds, including Consumers. @limit Definitions */
export const DEFINITIONS_MAX = 2_000_000
