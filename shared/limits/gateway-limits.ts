// Limits of gateways, and of what they send to nodes. Import them from limits.ts.

const KIB = 1024
const MIB = 1024 * KIB

export const REPORT_MS = 5_000
export const QUARANTINED_MAX = 1_000
/** Targets that a gateway reports as failing. */
export const FAILING_TARGETS_MAX = 100
/** Gateways that a node remembers. Of the disconnected ones, it first forgets the longest silent. */
export const GATEWAYS_MAX = 10_000
/** How long a disconnected gateway is remembered. `--forget-gateways-after` changes it. */
export const GATEWAY_FORGOTTEN_MS = 3_600_000
export const GATEWAY_FORGOTTEN_MS_MIN = 1_000
export const GATEWAY_FORGOTTEN_MS_MAX = 30 * 86_400_000
/**
 * Gateway processes whose last usage report is remembered, so that a repeated report counts once. Each start of a
 * gateway is a new process.
 */
export const USAGE_SOURCES_MAX = 2 * GATEWAYS_MAX
/** Shortest time between two publications of a node's gateways to the other nodes. */
export const GATEWAYS_PUBLISH_MS_MIN = 10
/** If a node publishes nothing for this long, its gateways count as disconnected. */
export const GATEWAYS_NODE_SILENT_MS = 15_000
/** How long a write that waits for gateways asks other nodes for theirs. */
export const GATEWAYS_ASK_MS_MAX = 1_000
export const ROLLOUTS_WAITING_MAX = 10_000
/** Longest reason for a quarantined definition. */
export const QUARANTINE_REASON_CHARS_MAX = 1_024
/** Candidates that `explain` lists beside the match. */
export const EXPLAIN_CANDIDATES_MAX = 20
/** Names that we compare with a misspelt one before giving up. */
export const SUGGESTION_NAMES_MAX = 1_000
export const WORKERS_MAX = 64
/** Control-plane URLs of one gateway. */
export const CONTROL_URLS_MAX = 64
/** Default for the longest request target. A longer one gets 414. */
export const TARGET_LINE_BYTES_MAX = 8 * KIB
export const TARGET_LINE_BYTES_BOUND_MAX = 64 * KIB
/** Default for the largest request head. A larger one gets 431. */
export const HEAD_BYTES_MAX = 32 * KIB
export const HEAD_BYTES_BOUND_MAX = 256 * KIB
/** Default for the most fields of a request head. More get 431. */
export const HEAD_FIELDS_MAX = 128
export const HEAD_FIELDS_BOUND_MAX = 1_000
/** Default for the largest response head of an upstream. A larger one becomes 502. */
export const RESPONSE_HEAD_BYTES_MAX = 256 * KIB
export const RESPONSE_HEAD_BYTES_BOUND_MAX = 4 * MIB
export const RESPONSE_HEAD_FIELDS_MAX = 1_000
export const RESPONSE_HEAD_FIELDS_BOUND_MAX = 10_000
/** Longest method name. The longest registered one has 17 letters. */
export const METHOD_BYTES_MAX = 32
/** A Content-Length with this many digits is still an exact number. */
export const CONTENT_LENGTH_DIGITS_MAX = 15
/** Hexadecimal digits of a chunk size, including leading zeros. 12 digits allow 256 TiB. */
export const CHUNK_SIZE_DIGITS_MAX = 12
/** Extensions of one chunk, which we read and drop. */
export const CHUNK_LINE_BYTES_MAX = 256
/** Trailer fields of a chunked body. */
export const TRAILER_BYTES_MAX = 8 * KIB
export const CONNECT_MS_DEFAULT = 3_000
export const FIRST_BYTE_MS_DEFAULT = 30_000
export const UPSTREAM_IDLE_MS_DEFAULT = 60_000
export const KEEP_ALIVE_MS_DEFAULT = 60_000
export const CONNECTION_AGE_MS_DEFAULT = 300_000
export const CONNECTIONS_PER_TARGET_DEFAULT = 256
export const RETRIES_DEFAULT = 1
/** Longest message to an MCP server that the gateway reads, to see whether it may be sent again. */
export const MCP_READ_BYTES_MAX = 1 * MIB
/** Longest `server/discover` message that counts for no limit and no quota. */
export const MCP_FREE_BYTES_MAX = 16 * 1_024
/** Combinations of route, MCP method and tool with metrics of their own, in each worker. The rest is counted as `other`. */
export const MCP_SERIES_MAX = 500
/** Longest method or name from an MCP message in an access record. The rest is cut off. */
export const MCP_NAME_CHARS_MAX = 256
export const DRAIN_MS_DEFAULT = 30_000
/** Routes and upstreams with metrics of their own in one worker. Further ones share a series. */
export const ROUTE_SERIES_MAX = 1_000
export const UPSTREAM_SERIES_MAX = 500
/** Room for a route id or upstream key. A multiple of 8. */
export const SERIES_NAME_BYTES_MAX = 80
/** Shortest time between two clean-ups of series, when all are used up. */
export const SERIES_FORGET_MS = 1_000
/**
 * How often workers otherwise look for series of removed names, and in how many looks in a row a name must be missing.
 */
export const SERIES_LOOK_MS = 60_000
export const SERIES_GONE_LOOKS = 5
/** Longest text in one field of an access record. The rest is cut off. */
export const RECORD_TEXT_CHARS_MAX = 2_048
/** Access records are sent in batches of this size, or after this time. */
export const RECORD_BATCH_BYTES = 256 * KIB
export const RECORD_BATCH_MS = 100
/** Unwritten access records of one worker. Beyond this, records are dropped and counted. */
export const RECORD_BYTES_WAITING_MAX = 1 * MIB
/** How long a stopping gateway waits for a blocked access log. */
export const RECORD_CLOSE_MS_MAX = 2_000
/** Delay before writing again to an output that is not ready. */
export const RECORD_RETRY_MS = 50
export const RECORD_FILES_KEPT_MAX = 1_000
export const RECORD_FILES_KEPT_DEFAULT = 5
export const RECORD_FILE_BYTES_MIN = 64 * KIB
/** Records for analytics and Sinks leave a worker in blocks of this size, or after this time. */
export const RECORD_BLOCK_BYTES = 256 * KIB
export const RECORD_BLOCK_MS = 1_000
/** Blocks of one worker that the supervisor has not taken. Beyond this, records are dropped and counted. */
export const RECORD_BLOCK_BYTES_WAITING_MAX = 4 * MIB
/** A batch of access records for a node or a Sink: compressed, uncompressed, and how many records. */
export const RECORDS_BODY_BYTES_MAX = 4 * MIB
export const RECORDS_PLAIN_BYTES_MAX = 8 * MIB
export const RECORDS_PER_BATCH_MAX = 100_000
/** Uncompressed bytes after which a batch is closed, and the longest time until then. */
export const RECORDS_BATCH_BYTES = 2 * MIB
export const RECORDS_BATCH_MS = 250
/** What may wait in memory for one destination. Then it goes to the disk. */
export const DELIVERY_MEMORY_BYTES_MAX = 8 * MIB
export const DELIVERY_MEMORY_MS_MAX = 5_000
/** Pause after a failed attempt. It doubles with each failure. */
export const DELIVERY_PAUSE_MS_MIN = 250
export const DELIVERY_PAUSE_MS_MAX = 30_000
/** How long a stopping gateway tries to deliver what is in memory. */
export const DELIVERY_CLOSE_MS_MAX = 2_000
/** Shortest time between two log lines about lost records of one destination. */
export const DELIVERY_LOG_MS = 60_000
/** How long a node may take to store a batch. */
export const DELIVERY_RESPONSE_MS_MAX = 10_000
/** How long a gateway waits before it asks nodes without analytics again. */
export const ANALYTICS_ASK_MS = 60_000
/** The same if one of them did not respond. */
export const ANALYTICS_RETRY_MS = 2_000
/** Disk space for records that are not delivered, over all destinations. */
export const RECORDS_DISK_MIB_DEFAULT = 1_024
export const RECORDS_DISK_MIB_MAX = 1_048_576
/** Stored records are deleted in files of this size. */
export const RECORDS_SEGMENT_BYTES = 4 * MIB
/** Trace spans of one worker that wait for export. Beyond this, spans are dropped and counted. */
export const SPANS_WAITING_MAX = 4_096
export const SPANS_PER_EXPORT_MAX = 512
/** How long spans are gathered before an export, and how long the collector may take to respond. */
export const TRACE_EXPORT_MS = 1_000
export const TRACE_EXPORT_MS_MAX = 5_000
/** How often the key for TLS session tickets changes. The previous key stays valid for the same time. */
export const TICKET_KEY_MS = 12 * 3_600_000
/** Largest ClientHello. Post-quantum keys take 2 KiB of it. */
export const CLIENT_HELLO_BYTES_MAX = 16 * KIB
export const TLS_HANDSHAKE_MS_MAX = 10_000
export const RECORD_FORMAT_CHARS_MAX = 4_096
export const CHECK_INTERVAL_MS_MIN = 50
export const CHECK_INTERVAL_MS_DEFAULT = 10_000
export const CHECK_TIMEOUT_MS_DEFAULT = 2_000
/** Bytes that a health check reads of a response body before it ends the check. */
export const CHECK_RESPONSE_BYTES_MAX = 64 * KIB
export const CHECK_STATUSES_MAX = 32
export const CHECKS_IN_ROW_MAX = 100
export const UNHEALTHY_AFTER_DEFAULT = 3
export const HEALTHY_AFTER_DEFAULT = 2
export const FAILURES_IN_ROW_MAX = 1_000
export const FAILURES_IN_ROW_DEFAULT = 5
export const EJECT_MS_DEFAULT = 30_000
export const EJECT_LONGEST_MS_DEFAULT = 300_000
export const EJECT_PERCENT_DEFAULT = 50
export const PANIC_PERCENT_DEFAULT = 10
export const RETRY_STATUSES_MAX = 32
export const RETRIES_PER_SECOND_MAX = 100_000
export const RETRIES_PER_SECOND_DEFAULT = 10
/** Retries that an upstream's budget can save up. */
export const RETRY_TOKENS_MAX = 100_000
export const BREAKER_FAILURE_PERCENT_DEFAULT = 50
export const BREAKER_REQUESTS_MAX = 1_000_000
export const BREAKER_REQUESTS_DEFAULT = 20
export const BREAKER_WINDOW_MS_MIN = 100
export const BREAKER_WINDOW_MS_DEFAULT = 10_000
export const BREAKER_OPEN_MS_DEFAULT = 5_000
export const BREAKER_LONGEST_OPEN_MS_DEFAULT = 60_000
export const BREAKER_PROBES_MAX = 100
export const BREAKER_PROBES_DEFAULT = 1
export const COOKIE_NAME_CHARS_MAX = 128
export const STICKY_SECONDS_MAX = 31_536_000
export const SPLIT_BRANCHES_MAX = 32
/** Mirrored requests in progress, from one worker to one upstream. Further requests are not mirrored, and counted. */
export const MIRRORS_UNDER_WAY_MAX = 128
/** Body bytes buffered for a mirror that is slower than the target. Beyond this, the mirrored request is aborted. */
export const MIRROR_WAITING_BYTES_MAX = 256 * KIB
/** Shortest polling interval that a definition can set for discovery. */
export const DISCOVERY_MS_MIN = 50
export const DISCOVERY_HTTP_MS_DEFAULT = 10_000
export const DISCOVERY_FILE_MS_DEFAULT = 1_000
export const DISCOVERY_TIMEOUT_MS_DEFAULT = 5_000
/** Largest response or file that lists targets. */
export const DISCOVERY_BYTES_MAX = 4 * MIB
/** Delay after a failed discovery: the first one, and the longest. */
export const DISCOVERY_RETRY_MS_MIN = 250
export const DISCOVERY_RETRY_MS_MAX = 30_000
/** How many times in a row a source must return no targets before we accept that. */
export const DISCOVERY_EMPTY_CONFIRMED = 3
export const JSON_PATH_CHARS_MAX = 256
export const DNS_TTL_MS_MIN_DEFAULT = 1_000
/** Longest time a DNS record is cached, whatever its TTL. */
export const DNS_TTL_MS_MAX = 86_400_000
/** How long a negative DNS response is cached if the zone does not say. */
export const DNS_NEGATIVE_MS_DEFAULT = 5_000
/** CNAME records followed within one response. */
export const DNS_CHAIN_MAX = 16
export const DNS_MESSAGE_BYTES_MAX = 1_232
export const DNS_SERVERS_MAX = 3
export const DNS_SEARCH_MAX = 32
export const DNS_NDOTS_MAX = 15
export const DNS_TIMEOUT_SECONDS_MAX = 30
export const DNS_ATTEMPTS_MAX = 5
/** How long the hosts file is cached. */
export const HOSTS_FILE_MS = 5_000
/** Steps in which a slow-starting target reaches its full share. */
export const SLOW_START_STEPS = 10
/** With up to this many targets, each request scans all of them. Larger groups are kept sorted. */
export const TARGETS_LOOKED_THROUGH_MAX = 16
/** How long the status port waits for a worker's report on its targets. */
export const TARGETS_ASK_MS_MAX = 1_000
/** Targets that a worker reports one by one. The rest are summed up. */
export const TARGETS_SHOWN_MAX = 2_000
/** Targets with series of their own in `GET /metrics`. */
export const TARGET_SERIES_MAX = 500
/**
 * How long a stopping gateway leaves idle connections open: at most this long, and at most 1/DRAIN_QUIET_SHARE of its
 * drain time.
 */
export const DRAIN_QUIET_MS_MAX = 1_000
export const DRAIN_QUIET_SHARE = 20
/** Clients learn that their connections will close after 1/DRAIN_TELL_SHARE of that time. */
export const DRAIN_TELL_SHARE = 10
/** How long a client has to receive its last response after the drain time. */
export const DRAIN_LAST_REPLY_MS = 1_000
/** How long a worker may take beyond the drain time before it is terminated. */
export const DRAIN_GRACE_MS = 3_000
export const STATUS_HEAD_BYTES_MAX = 8 * KIB
export const REQUEST_ID_CHARS_MAX = 128
/** Gateways that a request may pass, by its Via header. More are a loop. */
export const GATEWAY_HOPS_MAX = 10
/**
 * Requests that wait for a connection to one target of one worker, or for the first discovery. Beyond this, 503
 * UPSTREAM_BUSY.
 */
export const CALLS_WAITING_PER_TARGET_MAX = 1_024
/** How long a client may take to send a request head. This and the next limits are defaults. */
export const CLIENT_HEAD_MS_MAX = 30_000
/** How long a client may stall: send nothing that the gateway waits for, or receive nothing. */
export const CLIENT_IDLE_MS_MAX = 60_000
/**
 * Lowest average rate of a request body, in bytes per second over the time above. A slower client counts as stalled.
 */
export const CLIENT_BODY_RATE_MIN = 128
export const CLIENT_BODY_RATE_BOUND_MAX = 1 * MIB
export const CLIENT_KEEP_ALIVE_MS = 75_000
/** How much longer a connection stays open than the client was told. */
export const KEEP_ALIVE_MARGIN_MS = 1_000
/** How long we keep reading from a refused connection. Otherwise a reset could destroy the last response. */
export const CLIENT_LINGER_MS = 1_000
/** How long a client that is still sending may continue. Many clients read only after they have sent everything. */
export const CLIENT_LINGER_MS_MAX = 30_000
/** How long a client may wait after closing its sending side. We cannot tell it from a client that is gone. */
export const CLIENT_HALF_CLOSED_MS = 3_000
/** Unread request body that we drain after an early response, so that the connection can be reused. */
export const CLIENT_DROPPED_BYTES_MAX = 256 * KIB
export const CLIENT_REQUESTS_PER_CONNECTION_MAX = 100_000
export const CLIENT_REQUESTS_BOUND_MAX = 1_000_000_000
/** Client connections of one gateway, over all workers. Further connections are closed at once. */
export const CLIENT_CONNECTIONS_MAX = 32_768
/** Connections from one client address to one worker. Clients behind one NAT share this limit. */
export const CLIENT_CONNECTIONS_PER_ADDRESS_MAX = 8_192
export const CLIENT_CONNECTIONS_BOUND_MAX = 1_000_000
/** Host names of one Stream. */
export const HOSTS_PER_STREAM_MAX = 256
/** Streams on one port. */
export const STREAMS_PER_PORT_MAX = 1_000
/** Open Stream connections of one worker. */
export const STREAM_CONNECTIONS_MAX = 16_384
export const STREAM_IDLE_MS_DEFAULT = 3_600_000
/** TLS records that a ClientHello may span. */
export const CLIENT_HELLO_RECORDS_MAX = 64
/** How long a client may take to send its ClientHello, if Streams are chosen by name. */
export const CLIENT_HELLO_MS_MAX = 5_000
/** How often to retry ports that could not be opened. */
export const STREAM_RETRY_MS = 1_000
/** Port ranges that a gateway may open for Streams. */
export const STREAM_PORT_RANGES_MAX = 64
/** Streams with metrics of their own in one worker. */
export const STREAM_SERIES_MAX = 200
/** Trusted networks of one gateway. */
export const TRUSTED_NETWORKS_MAX = 256
/** Host names accepted on a port without credentials. */
export const OWN_HOSTS_MAX = 256
/** Addresses that we check in X-Forwarded-For or Forwarded, starting from the last. */
export const FORWARDED_HOPS_MAX = 32
/** A PROXY header of version 1, with its line end (PROXY protocol 2.1). */
export const PROXY_LINE_BYTES_MAX = 107
/** A PROXY header of version 2, with its extensions. */
export const PROXY_HEADER_BYTES_MAX = 4 * KIB
/** How long a client may take to send its PROXY header. */
export const PROXY_HEADER_MS_MAX = 5_000
/** Concurrent requests on one HTTP/2 connection. Further ones are refused, and the client may retry them. */
export const HTTP2_STREAMS_MAX = 128
/**
 * Largest HTTP/2 head in HPACK's measure. A larger one resets its stream. It is above HEAD_BYTES_MAX, so that a slightly
 * oversized head still gets a 431.
 */
export const HTTP2_HEAD_BYTES_MAX = 64 * KIB
/** The first flow-control window of an HTTP/2 stream. */
export const HTTP2_STREAM_WINDOW_BYTES = 128 * KIB
/** The window of a stream grows up to this size while its data comes fast and is passed on fast. */
export const HTTP2_STREAM_WINDOW_BYTES_MAX = 16 * MIB
/** The same for a response of a target. It is smaller, because a client that stops reading leaves that much in memory. */
export const HTTP2_TARGET_WINDOW_BYTES_MAX = 1 * MIB
/** The flow-control window of an HTTP/2 connection. It grows with the windows of its streams. */
export const HTTP2_CONNECTION_WINDOW_BYTES = 1 * MIB
/** Response bytes that wait for one HTTP/2 client. Beyond this, its new streams are refused, and it may retry them. */
export const HTTP2_UNSENT_BYTES_MAX = 32 * MIB
/** Received bytes that wait for slow targets or clients, in all HTTP/2 connections of a worker together. */
export const HTTP2_UNREAD_BYTES_MAX = 128 * MIB
/** How much useless work one HTTP/2 connection may cause at once, and then per second. See AbuseBudget. */
export const HTTP2_ABUSE_BUDGET_MAX = 1_000
export const HTTP2_ABUSE_BUDGET_PER_SECOND = 100
/** Cost of a stream that is refused, or reset before its response is complete. A ping or settings frame costs 1. */
export const HTTP2_RESET_COST = 5
/** Concurrent requests on one HTTP/2 connection to a target, if it allows as many. */
export const HTTP2_TARGET_STREAMS_MAX = 256
/** How long to remember that a target chose HTTP/1.1 in the TLS handshake. */
export const PROTOCOL_LEARNT_MS = 600_000
/**
 * How much of a sent body is kept until the response begins. If the target closes the connection unread, we can send it
 * again.
 */
export const REPLAY_BYTES_MAX = 64 * KIB
/** Longest gRPC timeout that a timer can hold. Longer ones are ignored. */
export const GRPC_TIMEOUT_MS_MAX = 2 ** 31 - 1
/** Body pieces up to this size are combined into one write with the head or other pieces. */
export const SMALL_PIECE_BYTES_MAX = 4 * KIB
/** Text combined into one write. */
export const GATHERED_CHARS_MAX = 16 * KIB
/** Sockets written in one batch. The bound keeps the first from waiting long. */
export const GATHERED_WRITES_MAX = 64
/** Memory that a worker keeps for later writes of large pieces. */
export const SPARE_WRITE_BYTES_MAX = 8 * MIB
/** Size of one read from a client. */
export const READ_BYTES = 64 * KIB
/** Size of one read from a target. A response that needs a second read waits for a turn of the event loop. */
export const TARGET_READ_BYTES = 128 * KIB
/** Deadlines of connections pass up to this late. */
export const DEADLINE_STEP_MS = 20
/** How often long requests check whether their route still exists, if the config has changed. */
export const ROUTE_CHECK_MS = 250
/** Default for how long a request may continue after its route is removed. */
export const ROUTE_DRAIN_MS_DEFAULT = 30_000
/** How often a tunnel checks for inactivity. */
export const TUNNEL_CHECK_MS = 2_000
/** How long a tunnel may be inactive. */
export const TUNNEL_IDLE_MS_MAX = 3_600_000
/** Largest value for the body limit of a route. */
export const BODY_BYTES_BOUND_MAX = Number.MAX_SAFE_INTEGER
/** All certificates in one definition, as PEM. */
export const CERTIFICATES_CHARS_MAX = 256 * KIB
export const FILE_PATH_CHARS_MAX = 4_096
/** Age at which files of client certificates are read again, when a new connection is made. */
export const CLIENT_CERTIFICATE_MS = 60_000
/** How long we wait for a target's `100 Continue` before we send one to the client ourselves. */
export const CONTINUE_MS = 100
/** Interim responses (1xx) before the final one. */
export const INTERIM_RESPONSES_MAX = 32
/** How often a request is sent again because the reused connection was already closed. */
export const REPLAYS_MAX = 2
/** How long a request may wait for a connection to its target. Beyond this, 503 UPSTREAM_BUSY. */
export const CALL_WAIT_MS_MAX = 10_000
export const WATCH_RECONNECT_MS_MIN = 50
export const WATCH_RECONNECT_MS_MAX = 2_000
/** Longest retry delay while every node refuses this gateway's credentials. Only people can fix that. */
export const WATCH_REFUSED_MS_MAX = 30_000
/** How long a node may send nothing before the gateway leaves it. Nodes send a bookmark every BOOKMARK_MS. */
export const WATCH_SILENCE_MS_MAX = 25_000
/** How long a gateway waits for a TCP connection to a node. */
export const WATCH_CONNECT_MS_MAX = 3_000
/**
 * How long it then waits for the TLS handshake. When a fleet starts, hundreds wait in the node's backlog. If they left
 * before their turn, the node would spend all its time on handshakes with nobody.
 */
export const WATCH_HANDSHAKE_MS_MAX = 20_000
export const REPORT_RESPONSE_MS_MAX = 5_000
/** Shortest time between two saves of the config. A new config is on disk after this time at the latest. */
export const LAST_GOOD_SAVE_MS = 50
/** A last-good file up to this size is rewritten for each change. For a larger one, changes go into a separate file. */
export const LAST_GOOD_SMALL_BYTES = 1 * MIB
/** Changes in the separate file before the last-good file is rewritten. */
export const LAST_GOOD_CHANGES_BYTES_MAX = 8 * MIB
export const WORKER_RESTART_MS_MIN = 50
export const WORKER_RESTART_MS_MAX = 5_000
export const DEFINITIONS_POLL_MS = 2_000
/** Delay after the first file change, so that files written together are read together. */
export const DEFINITIONS_SETTLE_MS = 50
/** Definitions of one gateway: a million Consumers, and everything else. */
export const DEFINITIONS_MAX = 2_000_000
/** Memory of the HTTP cache, in MiB. `--cache-memory-mib` changes it. */
export const CACHE_MEMORY_MIB_DEFAULT = 128
export const CACHE_MEMORY_MIB_MAX = 32_768
/** Room on disk for larger responses, in MiB. `--cache-disk-mib` changes it. */
export const CACHE_DISK_MIB_DEFAULT = 1_024
export const CACHE_DISK_MIB_MAX = 16_777_216
/** Largest response body that the cache keeps in memory. */
export const CACHED_IN_MEMORY_BYTES_MAX = 64 * KIB
/**
 * How long requests for a URL do not wait for each other after one got a response that cannot be stored.
 */
export const NOT_STORED_MS = 10_000
