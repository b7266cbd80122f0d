import { closeSync, openSync, readlinkSync, realpathSync } from 'node:fs'
import type { Socket } from 'node:net'
import { basename, dirname, join, resolve } from 'node:path'
import type { SocketRules } from '../addresses/denied-targets.ts'

/** The socket in a gateway's data directory. A request on it replaces the process. */
export const RELOAD_SOCKET = 'reload.sock'
/** Linux: opens a file of any type without using it. Node has no constant for it. */
const O_PATH = 0o10_000_000

/**
 * Calls `connect` with a path for the socket, which is valid only during the call. Returns the reason instead if the socket is
 * denied. `path` must be absolute and normalized. Throws the system's error for an allowed path that does not exist.
 *
 * A symbolic link may only lead to a socket in or below its own folder. Otherwise an application could link to the socket of another
 * team, and get around the `targets` of its Team.
 */
export function connectIfAllowed(
  path: string,
  rules: SocketRules | undefined,
  connect: (path: string) => Socket,
): Socket | string {
  const expected = rules === undefined ? null : belowFolder(path, rules.folders)
  if (rules === undefined || expected === null)
    return `${path} is outside the folders whose sockets definitions may use: start the gateway with --allow-sockets FOLDER`
  return withPinned(expected, (real, pinned) => {
    if (!real.startsWith(join(dirname(expected), '/')))
      return `${path} leads out of its folder by a symbolic link: specify the real path of the socket`
    if (basename(real) === RELOAD_SOCKET || belowFolder(real, [rules.dataDir]) !== null)
      return `${path} belongs to a gateway: use a socket outside the data directory, and with another name than ${RELOAD_SOCKET}`
    return connect(pinned).once('error', (error) => {
      error.message = error.message.replace(pinned, path)
    })
  })
}

/** Returns the path with its folder resolved, or null if it is in none. A folder may be a link, as /var/run is. */
function belowFolder(path: string, folders: readonly string[]): string | null {
  for (const folder of folders) {
    const real = realFolder(folder)
    const prefix = [join(resolve(folder), '/'), join(real, '/')].find((each) =>
      path.startsWith(each),
    )
    if (prefix !== undefined) return join(real, path.slice(prefix.length))
  }
  return null
}

function realFolder(folder: string): string {
  try {
    return realpathSync.native(folder)
  } catch {
    // The application may create it later.
    return resolve(folder)
  }
}

/** On Linux, `pinned` refers to the very file that was checked, even if its name is replaced by a link in the meantime. */
function withPinned<T>(path: string, use: (real: string, pinned: string) => T): T {
  if (process.platform !== 'linux') {
    const real = realpathSync.native(path)
    return use(real, real)
  }
  const descriptor = openSync(path, O_PATH)
  try {
    const pinned = `/proc/self/fd/${descriptor}`
    return use(readlinkSync(pinned).replace(/ \(deleted\)$/, ''), pinned)
  } finally {
    closeSync(descriptor)
  }
}
