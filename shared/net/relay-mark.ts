/**
 * The header of a request that a definition has caused, and that does not identify a real client. `ip-allow` and status ports refuse
 * such requests. Proxies must not remove it (RFC 8586 2).
 */
export const RELAY_MARK = { name: 'cdn-loop', value: 'raftway' } as const
