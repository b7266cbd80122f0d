// Bounds that keep a large fleet cheap for its nodes. Import them from limits.ts.

/** Longest line that a gateway writes on the connection of its watch. It posts longer reports. */
export const LINK_LINE_BYTES_MAX = 64 * 1024
/** Calls on the connection of one watch that wait for their response. */
export const LINK_CALLS_MAX = 4
/** How long a gateway waits for a first response to its upgrade. Then it asks for a plain watch. */
export const LINK_UPGRADE_MS_MAX = 5_000
/** Gateways that reconnect in a second after their node has gone. Each waits a random time to make it so. */
export const RECONNECTS_PER_SECOND_MAX = 2_500
/** Bytes of shared counts that a node sends to its gateways in a second. Beyond this, it sends them less often. */
export const COUNTS_BYTES_PER_SECOND_MAX = 64 * 1024 * 1024
/** The same for the number of messages. Even the smallest one costs a write, and with TLS a record. */
export const COUNTS_LINES_PER_SECOND_MAX = 6_000
/** Longest time between two rounds of shared counts. */
export const COUNTS_ROUND_MS_MAX = 5_000
/** Counts of past rounds that a node keeps for gateways that poll. */
export const COUNTS_KEPT_MAX = 200_000
/** Reports with used quota that a node passes to the log in a second. Gateways add up their use while they wait. */
export const USAGE_REPORTS_PER_SECOND_MAX = 1_000
/** Counts of usage reports that wait in a node for their turn. */
export const USAGE_COUNTS_WAITING_MAX = 500_000
