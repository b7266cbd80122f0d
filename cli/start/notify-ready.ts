import { execFile } from 'node:child_process'
import { describeError } from '../../shared/errors.ts'
import type { Logger } from '../../shared/logger.ts'
import type { Terminal } from '../../shared/command/command.ts'

/**
 * Notifies the service manager that this process is ready, if it expects that (systemd's `Type=notify`). Node has no Unix datagram
 * sockets, so `systemd-notify` sends the message. If that program is missing, the service manager would keep waiting, so the reason is
 * logged.
 */
export function notifyReady(env: Terminal['env'], logger: Pick<Logger, 'error'>): void {
  if ((env['NOTIFY_SOCKET'] ?? '') === '') return
  execFile('systemd-notify', ['--ready'], (error) => {
    if (error !== null) logger.error({ error: describeError(error) }, 'cannot notify systemd')
  })
}
