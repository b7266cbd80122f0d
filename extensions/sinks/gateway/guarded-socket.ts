import { isIP, type Socket } from 'node:net'
import type { TargetGuard } from '#shared/net/target-guard.ts'

/**
 * Closes a connection before anything is sent if `guard` denies its address. For libraries that open their own connections. Call it in
 * the same event loop turn in which the socket starts connecting.
 */
export function guardSocket(
  socket: Socket,
  guard: TargetGuard,
  { host, port }: { readonly host: string; readonly port: number },
): void {
  const check = (address: string): void => {
    try {
      guard.dialOptions(address, port)
    } catch (error) {
      socket.destroy(error instanceof Error ? error : new Error(String(error)))
    }
  }
  if (isIP(host) === 0) socket.on('lookup', (_error, address) => check(address))
  else check(host)
}
