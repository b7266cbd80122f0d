import type { TargetGuard } from '#shared/net/target-guard.ts'
import { unreachable } from '#shared/base/assert.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { probeGrpc } from './grpc-probe.ts'
import type { Probe } from './health-checks.ts'
import { probeHttp } from './http-probe.ts'
import type { CheckRequest } from './probe-session.ts'
import { connectPlain } from '../connections/dial.ts'
import { NO_SECRETS } from '../connections/target-tls.ts'

/** Returns the probe that checks targets according to their settings. */
export function targetProbe(guard: TargetGuard, secrets = NO_SECRETS): Probe {
  return (target, check, signal) => probeTarget({ guard, secrets, target, check, signal })
}

async function probeTarget(asked: CheckRequest): Promise<string | null> {
  const { check, signal } = asked
  try {
    switch (check.type) {
      case 'http':
        return await probeHttp(asked)
      case 'tcp':
        return await probeTcp(asked)
      case 'grpc':
        return await probeGrpc(asked)
      default:
        return unreachable(check.type)
    }
  } catch (error) {
    if (signal.aborted) return 'no response in time'
    if (isRaftwayError(error)) return error.message
    // System messages contain the address, which is known. The code is enough.
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    return code === '' ? 'the check failed' : code
  }
}

function probeTcp({ guard, target, check, signal }: CheckRequest): Promise<string | null> {
  const { promise, resolve, reject } = Promise.withResolvers<string | null>()
  const socket = connectPlain({ ...target, port: check.port ?? target.port }, guard, { signal })
  socket.on('error', reject)
  socket.on('connect', () => {
    socket.destroy()
    resolve(null)
  })
  return promise
}
