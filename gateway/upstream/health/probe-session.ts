import type { Socket } from 'node:net'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { ActiveCheck } from '#shared/routing/types.ts'
import { writeProxyHeader } from '../../http/proxy-protocol/write-proxy-header.ts'
import { dial, type DialOptions } from '../connections/dial.ts'
import { readSecretPair, targetTls, type TlsSecrets } from '../connections/target-tls.ts'
import type { DialedTarget } from '../connections/transport.ts'

/** One check: the target, its settings and its time limit. */
export type CheckRequest = {
  readonly guard: TargetGuard
  readonly secrets: TlsSecrets
  readonly target: DialedTarget
  readonly check: ActiveCheck
  readonly signal: AbortSignal
}

/** The User-Agent of all checks. */
export const USER_AGENT = 'raftway-health-check'

/** Whether the check goes to another port than requests do. That port may belong to another server. */
export function isOnOtherPort({ target, check }: Pick<CheckRequest, 'target' | 'check'>): boolean {
  return check.port !== null && check.port !== target.port
}

/** Opens a separate connection, so that a busy pool does not look like an unhealthy target. */
export function connect(
  { guard, secrets, target, check }: CheckRequest,
  protocols: DialOptions['protocols'],
): Socket {
  const sent = isOnOtherPort({ target, check }) ? 'none' : check.proxyProtocol
  const socket = dial(
    { ...target, port: check.port ?? target.port },
    {
      guard,
      onread: null,
      session: null,
      tls: target.isTls
        ? (target.transport?.tlsOptions() ??
          targetTls(
            check.tls,
            target.serverName,
            guard,
            readSecretPair(check.tls, target, secrets),
          ))
        : null,
      protocols,
      // The connection belongs to the gateway, not to a client.
      proxyHeader: sent === 'none' ? null : writeProxyHeader(sent, NOBODY),
    },
  )
  socket.allowHalfOpen = false
  return socket
}

const NOBODY = { source: { address: '', port: 0 }, destination: { address: '', port: 0 } }
