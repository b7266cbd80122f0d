/** The cookie of a console session has this name, followed by a part of the cluster's id. Gateways remove it. */
export const CONSOLE_COOKIE_PREFIX = 'raftway-console-'

/** The header in which the console sends the key of its session. The cookie is not valid without it. */
export const SESSION_KEY_HEADER = 'raftway-session-key'
