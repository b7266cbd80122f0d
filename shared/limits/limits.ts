import { assert } from '../assert.ts'
import { SERIES_NAME_BYTES_MAX, WATCH_SILENCE_MS_MAX } from './gateway-limits.ts'

export * from './fleet-limits.ts'
export * from './gateway-limits.ts'
export * from './heap-limits.ts'
export * from './node-limits.ts'
export * from './sink-limits.ts'
export * from './token-limits.ts'

// All limits of the project that are not options. Sizes are in bytes unless the name says otherwise.

const KIB = 1024
const MIB = 1024 * KIB

// Definitions

export const NAME_CHARS_MAX = 63
export const LABELS_MAX = 64
export const LABEL_CHARS_MAX = 63
export const HOSTS_PER_API_MAX = 256
export const HOST_CHARS_MAX = 253
export const ROUTES_PER_API_MAX = 1_000
export const PATH_CHARS_MAX = 1_024
/** Calls from Api to Api that one request may pass. */
export const API_CALLS_MAX = 8
/** Hosts for which a routing table caches the lookup. */
export const HOST_MEMO_MAX = 10_000
/** Distinct settings that routes of an Api share in memory. */
export const SHARED_TRAITS_MAX = 256
export const REGEX_CHARS_MAX = 512
/**
 * Size of a regular expression with its repetitions expanded. Matching takes up to this many steps for each character
 * of a path.
 */
export const REGEX_SIZE_MAX = 2_000
/** Total size of all regular expressions of an Api. Compiling this much takes a second. */
export const REGEX_SIZE_PER_API_MAX = 100_000
export const METHODS_PER_ROUTE_MAX = 16
export const PREDICATES_PER_ROUTE_MAX = 16
export const PREDICATE_CHARS_MAX = 1_024
/** Query parameters of one kind that `rewrite` edits. */
export const EDITED_PARAMETERS_MAX = 100
/** Size of `rewrite.regex`, counted like REGEX_SIZE_MAX. To find groups takes twenty times as long as to match. */
export const REWRITE_REGEX_SIZE_MAX = 300
/**
 * Characters of a path times the size of the expression that rewrites it. A longer path gets 414. This much holds a worker for
 * 50 ms at worst. Paths of up to REWRITTEN_PATH_CHARS_MIN characters always pass.
 */
export const REWRITE_STEPS_MAX = 300_000
export const REWRITTEN_PATH_CHARS_MIN = 500
/** The longest address that `rewrite` makes. A longer one gets 414. */
export const ADDRESS_CHARS_MAX = 64 * KIB
export const TARGETS_PER_UPSTREAM_MAX = 1_000
export const TARGET_WEIGHT_MAX = 10_000
export const URL_CHARS_MAX = 2_048
export const TIMEOUT_MS_MAX = 3_600_000
export const RETRIES_MAX = 10
export const CONNECTIONS_PER_TARGET_MAX = 10_000
export const PRIORITY_MAX = 1_000_000
/** Largest definition, as JSON. */
export const DEFINITION_BYTES_MAX = 1 * MIB

export const DESCRIPTION_CHARS_MAX = 1_024

// Consumers, plans and plugins

export const ROLE_CHARS_MAX = 128
export const ROLES_MAX = 256
export const METADATA_MAX = 64
export const METADATA_CHARS_MAX = 1_024
export const PLANS_PER_CONSUMER_MAX = 32
/** Credentials of one type on a Consumer. */
export const CREDENTIALS_PER_CONSUMER_MAX = 64
export const USERNAME_CHARS_MAX = 256
export const SUBJECT_CHARS_MAX = 512
export const REFERERS_MAX = 1_000
export const NETWORKS_PER_LIST_MAX = 10_000
export const ACCESS_RULES_MAX = 1_000
/** Rate limits of one Consumer, Plan or route. */
export const LIMITS_PER_OWNER_MAX = 32
export const LIMIT_MAX = 1_000_000_000
export const LIMIT_WINDOW_MS_MAX = 31 * 24 * 3_600_000
/** Most that one request can count. */
export const LIMIT_COST_MAX = 1_000_000
/** Parts of the key by which a limit counts. */
export const LIMIT_KEY_PARTS_MAX = 4
/** Consumers that a limit can exempt by name. Use a role or label for more. */
export const EXEMPT_CONSUMERS_MAX = 1_000
export const QUOTA_PERIOD_MS_MIN = 1_000
export const QUOTA_PERIOD_MS_MAX = 366 * 24 * 3_600_000
/** A quota period or a backup that starts later than this after a node's own time comes from a wrong clock. */
export const CLOCK_SKEW_MS_MAX = 60_000
export const QUOTA_ALERTS_MAX = 16
/** Longest name of a quota, with its Api and a credential. User names are the longest credentials. */
export const USAGE_ID_CHARS_MAX = 2 * NAME_CHARS_MAX + 2 + USERNAME_CHARS_MAX
/** Quotas in one usage report of a gateway. */
export const USAGE_COUNTS_MAX = 5_000
/** Counts that a leader combines into one command. */
export const USAGE_COUNTS_GATHERED_MAX = 20_000
/** How long a leader gathers usage reports before it proposes them together. */
export const USAGE_GATHER_MS = 100
/** How often a leader looks for unused counts, and how many owners it checks each time. */
export const USAGE_CHECK_MS = 5_000
export const USAGE_HOLDERS_CHECKED_MAX = 1_000
/** Most that one request can take from a quota. */
export const QUOTA_COST_MAX = 1_000_000
/** Quotas that a worker tracks, at 80 bytes each. Beyond this, the least recently used ones are dropped. */
export const QUOTA_ENTRIES_MAX = 262_144
/** How often a worker reports usage. */
export const USAGE_REPORT_MS = 100
/** How often a worker asks for the total of an active quota. */
export const USAGE_ASK_MS = 500
/** How long a quota stays active after its last request. */
export const USAGE_KEPT_MS = 60_000
/** Active quotas whose totals a worker asks for. With more, it asks for the most recently used. */
export const QUOTAS_WATCHED_MAX = 4_096
/** How long to wait for the response to a usage report before sending it again. */
export const USAGE_RESPONSE_MS_MAX = 5_000
export const USAGE_RETRY_MS_MIN = 100
export const USAGE_RETRY_MS_MAX = 2_000
/** How long a stopping gateway may take to send its last usage report. */
export const USAGE_FLUSH_MS_MAX = 3_000
/** Unsent alerts of one node. Beyond this, alerts are dropped, and a log line says so. */
export const ALERTS_WAITING_MAX = 1_000
export const ALERT_TRIES_MAX = 4
export const ALERT_RESPONSE_MS_MAX = 5_000
/** Longest Retry-After that callers get. */
export const RETRY_AFTER_SECONDS_MAX = 31 * 86_400
/** Limits that apply to one request: those of its route, its Consumer and its Plans. */
export const LIMITS_PER_REQUEST_MAX = 64
/** Rate-limit counters that the workers of a gateway share, at 41 bytes each. */
export const LIMIT_COUNTERS_DEFAULT = 262_144
export const LIMIT_COUNTERS_MIN = 64
export const LIMIT_COUNTERS_MAX = 16_777_216
/** Counts of one worker that are released when their request ends. */
export const HOLDS_PER_WORKER_MAX = 32_768
/** Valid credentials that a worker remembers, with their client address. */
export const GOOD_CREDENTIALS_MAX = 10_000
/** Failed logins that an address may make, and the time after which it has all of them again. */
export const FAILED_CREDENTIALS_DEFAULT = 20
export const FAILED_CREDENTIALS_MS = 60_000
/** How often a worker measures its event-loop delay. */
export const LATENESS_LOOK_MS = 20
/** The share of requests to shed changes in steps: their number, and how many each check goes up or down. */
export const SHED_STEPS = 40
export const SHED_STEP_UP = 4
export const SHED_STEP_DOWN = 1
/** How long to wait for a lock: first this many spins, then this many milliseconds. */
export const LOCK_SPINS_MAX = 1_000
export const LOCK_WAITS_MAX = 100
export const GIVE_BACK_TRIES_MAX = 10
/** Keys in one exchange of shared counts. */
export const COUNTS_MAX = 10_000
/** How often gateways and nodes exchange the counts of shared limits. */
export const COUNTS_MS = 100
/** Counts without a response after this time are sent again. A node that was only slow then has them twice. */
export const COUNTS_RESPONSE_MS_MAX = 5_000
/** How often a gateway asks a new cluster for the seed of shared keys. */
export const COUNTS_SEED_MS = 500
/** If a gateway does not ask for this long, it gets no more counts. */
export const COUNTS_FORGOTTEN_MS = 10_000
/** Counters in one question to the gateways: those of one Consumer. */
export const COUNTERS_READ_MAX = 1_000
/**
 * How long a node waits for its gateways' readings, and how long for another node, which waits for its own gateways.
 */
export const READINGS_MS_MAX = 1_000
export const READINGS_NODE_MS_MAX = 1_250
/** Unanswered questions of one node. */
export const READINGS_WAITING_MAX = 100
export const READING_ID_CHARS_MAX = 36
/** Concurrent requests in a `concurrency-limit`. */
export const CONCURRENT_MAX = 100_000
export const CONCURRENT_WAITING_MAX = 10_000
export const CONCURRENT_WAIT_MS_MAX = 60_000
/** How often a waiting request checks whether one in another worker has ended. */
export const CONCURRENT_LOOK_MS = 10
/** Recently used API keys that a worker remembers. A multiple of 2. */
export const KNOWN_KEYS_MAX = 16_384
/** Longest API key. Longer ones are refused without a lookup. */
export const API_KEY_CHARS_MAX = 512
/** Default for how long a rotated key stays valid beside the new one. */
export const KEY_OVERLAP_SECONDS_DEFAULT = 86_400
/** Longest lifetime that a call can give a key, new or rotated. */
export const KEY_SECONDS_MAX = 10 * 366 * 86_400
export const PASSWORD_CHARS_MIN = 8
export const PASSWORD_CHARS_MAX = 1_024
/** Calls that wait for a password hash. Further calls are refused. */
export const PASSWORDS_WAITING_MAX = 64

// Access and secrets

/** Nodes or gateways that can enrol with one counted token. Its definition lists all of them. */
export const TOKEN_USES_MAX = 1_000
/** Names or name patterns of one token. */
export const TOKEN_NAMES_MAX = 100
/** Longest token. Longer ones are refused without a lookup. */
export const TOKEN_CHARS_MAX = 512
/** Longest secret, such as the private key of a certificate. */
export const SECRET_CHARS_MAX = 64 * KIB
/** The largest secret in UTF-8, sealed and encoded as base64. */
export const SEALED_CHARS_MAX = 3 * SECRET_CHARS_MAX * 2
/** A certificate with its chain, or the authorities of clients, as PEM. */
export const CERTIFICATE_CHARS_MAX = 256 * KIB
export const HOSTS_PER_CERTIFICATE_MAX = 256
export const OCSP_CHARS_MAX = 16 * KIB
/** Keys in one seal-key file. */
export const SEAL_KEYS_MAX = 32
/** Failed logins that one client address may make at once, and then per second. */
export const ATTEMPTS_BURST = 20
export const ATTEMPTS_PER_SECOND = 1
/** Client addresses whose failed logins are remembered. The longest inactive one is forgotten first. */
export const ATTEMPT_ADDRESSES_MAX = 10_000
/** How long a node may catch up before it refuses a token that it does not know. */
export const TOKEN_CATCH_UP_MS_MAX = 1_000
/** How often open streams are checked for expired tokens. */
export const STREAM_EXPIRY_CHECK_MS = 250
/** Definitions named in one audit line. */
export const AUDIT_NAMES_MAX = 20

// Writes and the admin API

export const OPERATIONS_PER_TRANSACTION_MAX = 20_000
export const MESSAGE_CHARS_MAX = 1_024
export const IDEMPOTENCY_KEY_CHARS_MAX = 128
/**
 * Largest request body of the admin API: for calls that write many definitions, and for all others. Larger ones are
 * refused unread.
 */
export const API_BODY_BYTES_MAX = 16 * MIB
export const API_CALL_BODY_BYTES_MAX = 3 * MIB
export const API_HEAD_BYTES_MAX = 32 * KIB
export const PAGE_ITEMS_DEFAULT = 100
export const PAGE_ITEMS_MAX = 1_000
/** Issues reported for one request. Validation stops there. */
export const ISSUES_MAX = 100
export const WAIT_APPLIED_MS_DEFAULT = 5_000
export const WAIT_APPLIED_MS_MAX = 120_000
/** Results kept for repeated idempotency keys. The oldest are dropped first. */
export const IDEMPOTENCY_KEYS_MAX = 10_000
/** Operations in all of these results together, so that large transactions do not fill the memory. */
export const IDEMPOTENCY_RESULTS_MAX = 200_000
/** Largest YAML body. Parsing YAML takes a hundred times as long as JSON, so larger bodies must be JSON. */
export const YAML_BODY_BYTES_MAX = 128 * KIB
/** How long parsing one may take, and how many bodies may wait. */
export const YAML_BODY_MS_MAX = 10_000
export const YAML_BODIES_WAITING_MAX = 16
export const BODY_DEPTH_MAX = 100
/** Members of one list or object in a body. No call needs more. */
export const BODY_MEMBERS_MAX = 32_768
export const AUTHOR_CHARS_MAX = 128
export const LABEL_FILTERS_MAX = 16
export const EXPLAIN_HEADERS_MAX = 64
/** Open connections of one node's admin API. Further ones are closed at once. */
export const API_CONNECTIONS_MAX = 20_000
/** Open connections without an authenticated request. Beyond this, the oldest one is closed. */
export const API_STRANGERS_MAX = 1_024
/** Pipelined requests of one connection. A client that sends more is disconnected. */
export const API_PIPELINE_MAX = 32
export const API_HEADERS_MS_MAX = 10_000
/** How long a body may take to arrive. It gets more time while it arrives at this rate. */
export const API_BODY_GRACE_MS = 60_000
export const API_BODY_BYTES_PER_SECOND_MIN = 16 * KIB
/** All request bodies in progress: of authenticated callers, and of others. */
export const API_BODIES_BYTES_MAX = 256 * MIB
export const API_LOCAL_BODIES_BYTES_MAX = 32 * MIB
/** How long a client may receive nothing of its response before it is disconnected. */
export const RESPONSE_STALL_MS_MAX = 60_000
/** How long we discard what a refused client still sends, so that it can read the error. */
export const API_LINGER_MS_MAX = 2_000
/** Largest head and body on the fast path. Larger requests go through the web framework. */
export const API_FAST_HEAD_BYTES_MAX = 4 * KIB
export const API_FAST_BODY_BYTES_MAX = 64 * KIB
export const API_CLOSE_MS_MAX = 5_000
/** How long a stopping node asks its callers to connect elsewhere before it stops accepting connections. */
export const API_DRAIN_MS = 50
export const READ_BARRIER_MS_MAX = 5_000
/** Connections to the leader for forwarded calls. */
export const FORWARD_CONNECTIONS_MAX = 256
export const FORWARD_CONNECT_MS_MAX = 3_000
export const FORWARD_MS_MAX = 30_000
/** How often a refused call checks whether there is a new leader. */
export const FORWARD_LOOK_MS = 2
export const FORWARD_RETRY_MS_MIN = 10
export const FORWARD_RETRY_MS_MAX = 100

// Consensus

/** Largest log entry: the largest body, and the command around it. */
export const ENTRY_BYTES_MAX = API_BODY_BYTES_MAX + 64 * KIB
/** Largest frame between nodes: the largest entry, and the message around it. */
export const FRAME_BYTES_MAX = ENTRY_BYTES_MAX + 1 * MIB
/** Entries in one append message. Heartbeats must still get through on a slow link. */
export const APPEND_BYTES_MAX = 1 * MIB
export const COMMITTED_BYTES_MAX = 16 * MIB
/** Uncommitted proposals. Beyond this, writes are refused with OVERLOADED. */
export const UNCOMMITTED_BYTES_MAX = 64 * MIB
/** Entries proposed at once. Larger batches would block the core for too long. */
export const PROPOSALS_PER_BATCH_MAX = 1_024
export const INFLIGHT_MESSAGES_MAX = 256
export const INFLIGHT_BYTES_MAX = 64 * MIB
export const TICK_MS_DEFAULT = 20
export const HEARTBEAT_MS_DEFAULT = 60
export const ELECTION_MS_DEFAULT = 300
/** Highest rate at which stored data is read to find damage. */
export const SCRUB_BYTES_PER_SECOND_DEFAULT = 2 * MIB
/** Pause between two passes. */
export const SCRUB_REST_MS_DEFAULT = 600_000
/** Pause between two passes while there is damage that could not be healed. */
export const SCRUB_RETRY_MS = 60_000
/** Size of one read. */
export const SCRUB_PIECE_BYTES = 256 * KIB
export const LOG_ENTRIES_RETAINED = 5_000
/** Newest log entries kept in memory, for followers that keep up and for applying. */
export const LOG_ENTRIES_IN_MEMORY = 256
export const LOG_BYTES_RETAINED = 64 * MIB
/** Size of one log file. A larger entry gets a file of its own size. */
export const LOG_SEGMENT_BYTES = 4 * MIB
/** How much of the log is kept for a connected member that is still catching up. */
export const LOG_ENTRIES_FOR_MEMBERS_MAX = 100_000
export const LOG_BYTES_FOR_MEMBERS_MAX = 128 * MIB
export const MEMBERS_MAX = 15

// Names

export const DNS_QUERY_MS_MAX = 1_000
export const DNS_TRIES = 2

// History and watch

export const HISTORY_REVISIONS_MIN = 10_000
export const HISTORY_HOURS_MIN = 24
/** Size of the history on disk. Beyond this, only HISTORY_REVISIONS_MIN revisions are guaranteed. */
export const HISTORY_BYTES_MAX = 128 * MIB
export const BOOKMARK_MS = 10_000
/** Bytes queued for one watcher before it is disconnected with a reason. */
export const WATCHER_QUEUE_BYTES_MAX = 16 * MIB
export const WATCHERS_MAX = 10_000

/** Rules that give people roles in the console. */
export const OPENID_ROLES_MAX = 100

/** Open live streams of the console on one node. A browser has one for all its tabs. */
export const LIVE_STREAMS_MAX = 200
/** Encoded changes in memory, so that a short reconnect needs no disk. */
export const RECENT_CHANGES_BYTES_MAX = 512 * KIB
/** Characters of cached definition texts: enough for all writes in progress between log, watchers and disk. */
export const DEFINITION_TEXTS_CHARS_KEPT = 1 * MIB
export const WATCH_LINE_BYTES_MAX = 64 * MIB
/** How long a watcher may receive nothing of its snapshot before it is disconnected. */
export const WATCHER_STALL_MS_MAX = 30_000
/** Cached text of all snapshots that watchers read. */
export const SNAPSHOT_TEXT_BYTES_MAX = 64 * MIB
/** Cached text of changes while several watchers catch up. */
export const REPLAY_TEXT_BYTES_MAX = 16 * MIB
/** Revisions read from disk at once for that: some milliseconds of work. */
export const REPLAY_REVISIONS = 64

/** How long a member may be away before we warn. A planned restart is shorter. */
export const AWAY_MS_MAX = 30_000

// Command line

/** How many times a command tries the list of control URLs. */
export const CLIENT_ROUNDS_MAX = 3
export const CLIENT_CONNECT_MS = 2_000
/** How long an unused connection is kept. Nodes keep it longer. */
export const CLIENT_IDLE_MS = 4_000
/** After this time without a response, check whether the node is alive, if there is another one to try. */
export const CLIENT_DOUBT_MS = 1_000
/** Longest wait for a response, beyond what the command itself waits for. */
export const CLIENT_REQUEST_MS = 30_000
/** Delay between two rounds, and before a watch reconnects. */
export const CLIENT_RETRY_MS = 500
export const CLIENT_RESPONSE_BYTES_MAX = 1_024 * MIB
/** One file of definitions, or standard input. */
export const INPUT_BYTES_MAX = 256 * MIB
/** Rows of one import. */
export const IMPORT_ROWS_MAX = 1_000_000
/** Consumers in one transaction of an import, and roughly their bytes. */
export const IMPORT_BATCH_ROWS = 1_000
export const IMPORT_BATCH_BYTES = 4 * MIB
/** Concurrent transactions of an import. */
export const IMPORT_BATCHES_AT_ONCE = 2
/** Depth of folders below a folder given with `-f`. */
export const INPUT_DEPTH_MAX = 32
/** Differing lines between two texts. Beyond this, a diff shows the whole old text, then the whole new one. */
export const DIFF_EDITS_MAX = 2_000
export const DEV_NODES_MAX = 7
export const DEV_GATEWAYS_MAX = 16

// A follower must miss several heartbeats, not just one late packet, before it campaigns.
assert(ELECTION_MS_DEFAULT >= 5 * HEARTBEAT_MS_DEFAULT, 'an election timeout spans five heartbeats')
assert(HEARTBEAT_MS_DEFAULT >= TICK_MS_DEFAULT, 'a heartbeat is at least one tick')
assert(FRAME_BYTES_MAX > ENTRY_BYTES_MAX, 'a frame can hold the largest entry')
assert(ENTRY_BYTES_MAX > API_BODY_BYTES_MAX, 'an entry can hold the largest body')
assert(UNCOMMITTED_BYTES_MAX > ENTRY_BYTES_MAX, 'the largest entry can be proposed')
assert(API_BODY_BYTES_MAX > DEFINITION_BYTES_MAX, 'a body can hold the largest definition')
assert(SERIES_NAME_BYTES_MAX > NAME_CHARS_MAX + 'Upstream/'.length, 'a series can have any key')
assert(SERIES_NAME_BYTES_MAX % 8 === 0, 'numbers lie where they can be read')
assert(WATCH_SILENCE_MS_MAX > 2 * BOOKMARK_MS, 'one late bookmark does not end a watch')
