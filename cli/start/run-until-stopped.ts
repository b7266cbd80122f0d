import { flushCompileCache } from 'node:module'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { describeError, ERROR_CODES, isRaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { EXIT, toExitCode, type ExitCode } from '#shared/registry/exit-codes.ts'
import { tuneSmallHeap } from './one-worker.ts'

/** A server that runs until it is stopped, or exits on its own with a reason. */
export type RunningServer = {
  /** `signal` is the name of the signal that stops it, if any. */
  stop(signal: unknown): Promise<void>
  /** Whether only a restart helps. */
  readonly isStuck?: () => boolean
  readonly ended?: Promise<unknown>
  /** Resolves when it is no longer needed: another process has taken over, or its application has ended. */
  readonly finished?: Promise<void>
}

/**
 * Starts a server, runs it until SIGINT, SIGTERM or `finished`, and stops it: exit code 0.
 *
 * If it exits on its own, it is stopped too: exit code 1, or 7 if the cluster has removed or refused the node. A second signal ends
 * the process at once. A signal during the start takes effect after it. Throws if the start fails.
 */
export async function runUntilStopped(
  terminal: Pick<Terminal, 'captureStop' | 'env'>,
  logger: Logger,
  start: () => Promise<RunningServer>,
): Promise<ExitCode> {
  const stop = terminal.captureStop()
  const requested = new Promise<null>((resolve) => {
    stop.addEventListener('abort', () => resolve(null), { once: true })
  })
  const running = await start()
  // It never rejects.
  void notifySystemd('--ready', terminal.env, logger)
  // Otherwise compiled code would be saved only when the process exits, perhaps after months.
  flushCompileCache()
  tuneSmallHeap()
  const ended = running.ended?.then((reason) => ({ reason }))
  const finished = running.finished?.then(() => null)
  const watchdog = feedWatchdog(running, terminal.env, logger)
  const outcome = await Promise.race([requested, ended ?? requested, finished ?? requested])
  // After a reload, this process must not hide a hang of the new one.
  clearInterval(watchdog)
  if (outcome === null) logger.info({}, 'stopping')
  else logger.error(toLogFields(outcome.reason), 'stopped unexpectedly')
  try {
    await running.stop(stop.reason)
    logger.info({}, 'stopped')
    return outcome === null ? EXIT.ok : exitCodeOfEnd(outcome.reason)
  } catch (error) {
    logger.error({ error: describeError(error) }, 'stopped, but not cleanly')
    return EXIT.error
  }
}

/** For systemd's `WatchdogSec`. It ignores WATCHDOG_PID, which still refers to the first process after a reload. */
function feedWatchdog(running: RunningServer, env: Terminal['env'], logger: Logger) {
  const timeoutMs = Number(env['WATCHDOG_USEC']) / 1_000
  if (!(timeoutMs > 0)) return undefined
  const feed = (): void => {
    // It never rejects.
    if (running.isStuck?.() !== true) void notifySystemd('WATCHDOG=1', env, logger)
  }
  feed()
  return setInterval(feed, timeoutMs / 3).unref()
}

function toLogFields(reason: unknown): object {
  return {
    reason: describeError(reason),
    ...(isRaftwayError(reason) ? { code: reason.code } : {}),
  }
}

/**
 * Returns the exit code for a server that ended by itself. A node that its cluster refuses must not be restarted
 * unchanged, so service managers need a distinct code.
 */
export function exitCodeOfEnd(reason: unknown): ExitCode {
  if (!isRaftwayError(reason, 'MEMBER_REMOVED', 'JOIN_REFUSED', 'TOKEN_USED_UP', 'FORBIDDEN'))
    return EXIT.error
  return toExitCode({ code: reason.code, status: ERROR_CODES[reason.code].status })
}

/**
 * Sends the service manager an option of `systemd-notify`, if it expects that (systemd's `Type=notify`). Node has no Unix datagram
 * sockets, so that program sends the message. If it is missing, the service manager would keep waiting, so the reason is
 * logged.
 */
export async function notifySystemd(
  option: string,
  env: Terminal['env'],
  logger: Pick<Logger, 'error'>,
): Promise<void> {
  if ((env['NOTIFY_SOCKET'] ?? '') === '') return
  await promisify(execFile)('systemd-notify', [option]).catch((error: unknown) =>
    logger.error({ error: describeError(error) }, 'cannot notify systemd'),
  )
}
