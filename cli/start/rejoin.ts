import type { Server } from '#control-plane/main.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import type { RunningServer } from './run-until-stopped.ts'

/**
 * For `--rejoin`: starts the node a second time if it finds that it was removed while it was down. That start sets its
 * data aside. A node that is removed while it runs ends as usual, or `cluster remove` would have no effect.
 */
export function restartIfRemovedEarlier(
  first: Server,
  start: () => Promise<Server>,
): RunningServer {
  let current: Promise<Server | null> = Promise.resolve(first)
  let isStopping = false
  const ended = first.ended.then(async (reason) => {
    if (isStopping || first.hasSeenLeader() || !isRaftwayError(reason, 'MEMBER_REMOVED'))
      return reason
    const second = first.stop().then(start)
    current = second.catch(() => null)
    return second.then(
      (server) => server.ended,
      (error: unknown) => error,
    )
  })
  return {
    ended,
    async stop() {
      isStopping = true
      await (await current)?.stop()
    },
  }
}
