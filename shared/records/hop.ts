/**
 * The role of a record in a call between services, which the gateways on both sides record. Each call has one record that is `caller`
 * or `service`. The others repeat it.
 */
export type Hop =
  /** By the caller: a route has made the call, or no sidecar has responded. */
  | 'caller'
  /** By the caller: the service counts the call. */
  | 'forwarded'
  /** By the service. */
  | 'service'
  /** By the service: a route of the caller counts the call. */
  | 'routed'
  /** By the service: its application has not responded, and the caller may try another replica. */
  | 'returned'

/** Whether the calling gateway has written a record with this `hop`. */
export function isCallerHop(hop: unknown): boolean {
  return hop === 'caller' || hop === 'forwarded'
}
