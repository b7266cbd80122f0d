/**
 * Returns the host in an upstream's `hostHeader`. Null for `client` and `target`, which depend on the request. Hosts with these names
 * are written as `=client` and `=target`.
 */
export function hostNamed(hostHeader: string | undefined): string | null {
  const isRule = hostHeader === undefined || hostHeader === 'client' || hostHeader === 'target'
  return isRule ? null : hostHeader.replace(/^=/, '')
}
