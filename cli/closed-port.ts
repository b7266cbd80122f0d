import { describeError } from '../shared/errors.ts'

/** Remedies for a port that cannot be opened, by system error code. */
const REMEDIES: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another process is using it. Stop that process, or choose another port',
  EADDRNOTAVAIL: 'this machine does not have this address. Listen on one of its own, or on 0.0.0.0',
  EACCES: 'permission denied. Choose a port above 1023, or give the process CAP_NET_BIND_SERVICE',
}

/**
 * Explains why a port cannot be opened, with the remedy. Returns null for all other errors. In a gateway, the system's error is the
 * cause of the gateway's own.
 */
export function closedPort(error: unknown): string | null {
  const system = error instanceof Error && error.cause instanceof Error ? error.cause : error
  if (!(system instanceof Error) || !('code' in system)) return null
  if (!('syscall' in system) || system.syscall !== 'listen') return null
  const cure = REMEDIES[String(system.code)]
  if (cure === undefined) return null
  const place =
    'port' in system && 'address' in system
      ? `${String(system.address)}:${String(system.port)}`
      : ''
  const what = place === '' || system !== error ? describeError(error) : `cannot listen on ${place}`
  return `${what}: ${cure}`
}
