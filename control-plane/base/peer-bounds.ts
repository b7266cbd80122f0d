// Bounds on the peers of a node: the other members, the links and calls between them, and gateways.

/** How long a peer may take to connect and send its hello, and how large the hello may be. */
export const PEER_HELLO_MS_MAX = 3_000
/** Incoming links of one node. Beyond this, the oldest link without proven membership is closed. */
export const PEER_CONNECTIONS_MAX = 256
/** Unanswered calls: of this node in total, and of each link. */
export const PEER_CALLS_MAX = 1_024
/** How often links and API connections are checked against the certificates that opened them. */
export const LINK_SWEEP_MS = 1_000
/** Shortest time between two log lines about refused peers, so that unauthenticated peers cannot fill the log. */
export const REFUSAL_LOG_MS = 1_000
/** Members of a cluster. @limit Cluster and admin API */
export const MEMBERS_MAX = 15
export const FORM_CALL_MS_MAX = 1_000
/** Addresses that a fresh node contacts: its join list, and nodes that it discovers through them. */
export const FORM_CONTACTS_MAX = 64
export const FORM_LOG_MS = 5_000
/** How long a leader tries to transfer leadership before it reports failure or stops anyway. */
export const TRANSFER_MS_MAX = 2_000
/** How long another node may take to respond to a membership call. */
export const MEMBER_CALL_MS_MAX = 5_000
/** How long a disconnected gateway is remembered. `--forget-gateways-after` changes it. */
export const GATEWAY_FORGOTTEN_MS = 3_600_000
