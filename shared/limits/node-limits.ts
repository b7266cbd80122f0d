// Limits of nodes, and of what they send each other. Import them from limits.ts.

const KIB = 1024
const MIB = 1024 * KIB

// Backup

/** How often a node with --backup-to makes a backup, and how many it keeps. */
export const BACKUP_EVERY_MS_DEFAULT = 3_600_000
export const BACKUP_EVERY_MS_MAX = 7 * 24 * 3_600_000
export const BACKUPS_KEPT_DEFAULT = 48
export const BACKUPS_KEPT_MAX = 10_000
/** Concurrent backups of one node. Each one delays the removal of deleted data. */
export const BACKUPS_MAX = 2
/** How long a client may receive nothing of its backup before it is disconnected. */
export const BACKUP_STALL_MS_MAX = 30_000
/**
 * How far the revisions of a restored or recovered cluster begin above those of its source. The lost cluster cannot
 * have used more since, at 10,000 writes/s for a day.
 */
export const REVISION_BUMP = 1_000_000_000

// Events of the fleet

/** How often the leader looks for them, and how many looks in a row must find a member or gateway silent. */
export const FLEET_LOOK_MS = 500
export const FLEET_LOOKS_LOST = 10
/** A gateway is behind if it lacks the revision of this many looks ago. */
export const FLEET_LOOKS_BEHIND = 20
/** Events that wait for Webhooks. Beyond this, the oldest are dropped and counted. */
export const FLEET_EVENTS_WAITING_MAX = 500
/** Changes of the config in one call of a Webhook, and definitions named in one of them. */
export const FLEET_CHANGES_MAX = 20
export const FLEET_CHANGES_NAMED_MAX = 50
/** The longest pause before a failed call is repeated. */
export const FLEET_RETRY_MS_MAX = 60_000

// Disk

/** Free disk space that a node reserves. Below it, new writes are refused. Below half of it, nothing is written. */
export const DISK_RESERVE_BYTES_DEFAULT = 64 * MIB
/** How old the measured free space may be, and how often it is measured without writes. */
export const DISK_LOOK_MS = 5
export const DISK_POLL_MS = 250
/** Revisions whose config hash is remembered, so that members at different revisions can be compared. */
export const RECENT_HASHES_MAX = 4_096

// Healing

/** How long a copy of the state may take to arrive. Nothing is applied meanwhile. */
export const HEAL_MS_MAX = 60_000
/** How long a follower waits for members it has not heard from before it accepts the leader's copy. */
export const HEAL_GRACE_MS = 3_000
/** Delay between two attempts to heal. */
export const HEAL_REST_MS = 1_000

// Peer links

/** Bytes queued for one peer. Beyond this, messages are dropped; consensus repeats those that matter. */
export const PEER_QUEUE_BYTES_MAX = 64 * MIB
export const PEER_RECONNECT_MS_MIN = 50
export const PEER_RECONNECT_MS_MAX = 2_000
/** Attempts to reach a member at the address in the log, before its own announced address is tried. */
export const PEER_ATTEMPTS_BY_LOG = 4
export const SNAPSHOT_CHUNK_BYTES = 256 * KIB
/** Largest record in a snapshot: a change with the definition it replaced, or the result of the largest transaction. */
export const SNAPSHOT_RECORD_BYTES_MAX = 32 * MIB
/** With this many Consumers, a node keeps an image of them for its next start. Fewer load quickly without one. */
export const CONSUMERS_IN_IMAGE_MIN = 10_000
/** How often the age of the image is checked, and how old it must be to be replaced. */
export const IMAGE_CHECK_MS = 5_000
export const IMAGE_REST_MS = 10 * 60_000
/** Changes that a start applies to an image. With more, loading all Consumers is faster. */
export const IMAGE_CHANGES_MAX = 200_000
/** Definitions of one kind with a file each. For a larger kind, many share a file. */
export const DEFINITION_FILES_OF_A_KIND_MAX = 10_000
/** Pause between two rounds of definition files. Each sync delays those of the log on the same disk. */
export const DEFINITION_FILES_PAUSE_MS = 250
/** While changes arrive, the writer pauses after each file for this many times as long as writing it took. */
export const DEFINITION_FILES_REST = 100
/** All such pauses of one round together. */
export const DEFINITION_FILES_REST_MS_MAX = 600_000
/** How long a stopping node may write files. */
export const DEFINITION_FILES_CLOSE_MS = 2_000
export const DEFINITION_FILES_RETRY_MS_MIN = 100
export const DEFINITION_FILES_RETRY_MS_MAX = 10_000
/** Chunks of an incoming snapshot that wait for the disk. Beyond this, its link is paused. */
export const SNAPSHOT_QUEUE_BYTES_MAX = 1 * MIB
/** Concurrent incoming snapshots. */
export const PEER_SNAPSHOTS_MAX = 4
/** How long a peer may take to connect and say hello, and how large the hello may be. */
export const PEER_HELLO_MS_MAX = 3_000
export const PEER_HELLO_BYTES_MAX = 8 * KIB
/** Largest frame of a caller that has not proven that it belongs to the cluster. */
export const PEER_STRANGER_BYTES_MAX = 256 * KIB
/** Incoming links of one node. Beyond this, the oldest link without proven membership is closed. */
export const PEER_CONNECTIONS_MAX = 256
/** How often each side of a link sends something, at least. A link that is silent for PEER_SILENT_MS_MAX is dead. */
export const PEER_PING_MS = 1_000
/** While one frame of a leader takes longer than this to arrive, each such period counts as a heartbeat. */
export const PEER_SLOW_FRAME_MS = 50
/** How long a new commit index waits for entries to travel with. */
export const COMMIT_NEWS_HELD_MS = 2
/** After a forwarded write, the commit index does not wait for this long. */
export const COMMIT_NEWS_HURRY_MS = 200
export const PEER_SILENT_MS_MAX = 5_000
/** How long one frame may take to arrive. Otherwise a corrupt length could make us wait forever. */
export const PEER_FRAME_MS_MAX = 30_000
/** Unanswered calls: of this node in total, and of each link. */
export const PEER_CALLS_MAX = 1_024
export const PEER_CALL_IDLE_MS_MAX = 10_000

/** How often links and API connections are checked against the certificates that opened them. */
export const LINK_SWEEP_MS = 1_000
/** Shortest time between two log lines about refused peers, so that strangers cannot fill the log. */
export const REFUSAL_LOG_MS = 1_000

// Certificates

/** How far certificates are backdated, because the clocks of machines differ. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000
/** How often a certificate is checked for renewal. */
export const CERTIFICATE_CHECK_MS = 1_000
export const CERTIFICATE_LIFETIME_MS_DEFAULT = 30 * 24 * 3_600_000
export const GATEWAY_CERTIFICATE_LIFETIME_MS_DEFAULT = 24 * 3_600_000
/** Names and addresses in one certificate. */
export const CERTIFICATE_HOSTS_MAX = 32
/** How long a new node looks for a member that enrols it before it exits. */
export const ENROL_MS_MAX = 60_000
export const ENROL_CALL_MS_MAX = 10_000
export const ENROL_RETRY_MS = 500
/** How long a node may take to send its authority's certificate, and how large the response may be. */
export const AUTHORITY_RESPONSE_MS_MAX = 5_000
export const AUTHORITY_CONNECT_MS_MAX = 2_000
export const AUTHORITY_RESPONSE_BYTES_MAX = 64 * KIB
/** How often the API's own certificate files are checked for changes. */
export const API_PAIR_POLL_MS = 2_000
/** Delay between two rounds of asking members for the cluster authority. */
export const AUTHORITY_RETRY_MS = 1_000

// Forming and joining a cluster

export const FORM_POLL_MS = 100
export const FORM_CALL_MS_MAX = 1_000
export const FORM_JOIN_MS_MAX = 10_000
export const FORM_RETRY_MS_MAX = 5_000
/** If not every founder responds to a proposal in this time, it is dropped and the node asks others. */
export const FORM_PROPOSAL_MS_MAX = 10_000
/** Addresses that a fresh node contacts: its join list, and nodes that it learns of there. */
export const FORM_CONTACTS_MAX = 64
export const FORM_LOG_MS = 5_000

// Members

/** How often a node checks that the cluster knows its addresses, and that it knows the cluster's. */
export const PEER_DISCOVERY_MS = 500
/** How long a leader tries to transfer leadership before it reports failure or stops anyway. */
export const TRANSFER_MS_MAX = 2_000
/** How long another node may take to respond to a membership call. */
export const MEMBER_CALL_MS_MAX = 5_000

/** How often a leader looks for dead members to remove, at least. */
export const DEAD_CHECK_MS_MAX = 1_000
/**
 * Range of `--remove-dead-after`. Below it, a reboot would remove a member. Above it, nobody would remember the
 * setting.
 */
export const REMOVE_DEAD_MS_MIN = 60_000
export const REMOVE_DEAD_MS_MAX = 30 * 86_400_000
export const REMOVE_DEAD_VOTERS_DEFAULT = 3
