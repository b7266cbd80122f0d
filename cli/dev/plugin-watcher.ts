import { execFile } from 'node:child_process'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describeError } from '#shared/base/errors.ts'
import { findEntryPoint } from '#shared/registry/entry-file.ts'
import { asObject } from '#shared/text/json.ts'

/** A recursive `fs.watch` would also watch each file in `node_modules`, and misses changes on some disks. */
const POLL_MS = 300
/** A plugin may never finish loading. */
const CHECK_MS_MAX = 60_000
/** Tests, hidden files and the backups of editors are not part of a plugin. */
const IGNORED = /^[.#]|^node_modules$|~$|\.(test|spec)\.\w+$|\.(md|log)$/

/** Calls `restart` after each edit of the plugins in `folder`, unless they fail to load. Returns when `stop` aborts. Never rejects. */
export async function watchPlugins(
  folder: string,
  parts: {
    /** The result of `markFiles` before the processes started. */
    readonly marks: string
    readonly restart: () => Promise<void>
    readonly log: (text: string) => void
    readonly stop: AbortSignal
  },
): Promise<void> {
  const { restart, log, stop } = parts
  let [loaded, seen] = [parts.marks, parts.marks]
  while (await pause(POLL_MS, true, { signal: stop }).catch(() => false)) {
    const before = seen
    seen = await markFiles(folder)
    // An editor may save in several steps.
    if (seen !== before || seen === loaded) continue
    loaded = seen
    try {
      await checkPlugins(stop)
      log('plugins have changed: restarting the nodes and gateways')
      await restart()
      log('plugins reloaded')
    } catch (error) {
      if (!stop.aborted)
        log(`${describeError(error)}\nThe plugins were not reloaded. Save a fix to try again.`)
    }
  }
}

/** Returns a text that changes whenever a file below `path` does. */
export async function markFiles(path: string): Promise<string> {
  const entries = await readdir(path, { withFileTypes: true }).catch(() => [])
  const marks = entries
    .filter(({ name }) => !IGNORED.test(name))
    .map(async ({ name }) => {
      // A cycle of links ends with ELOOP.
      const found = await stat(join(path, name)).catch(() => null)
      if (found?.isDirectory() === true) return markFiles(join(path, name))
      return `${join(path, name)} ${found?.mtimeMs} ${found?.size}\n`
    })
  return (await Promise.all(marks)).join('')
}

/** Loads the plugins of RAFTWAY_PLUGINS in a new process, because a module cannot be loaded twice. Throws its message. */
async function checkPlugins(signal: AbortSignal): Promise<void> {
  const args = [fileURLToPath(findEntryPoint('main')), 'schema', 'api', 'spec.plugins']
  await promisify(execFile)(process.execPath, args, { signal, timeout: CHECK_MS_MAX }).catch(
    (cause: unknown) => {
      const { stderr } = asObject(cause)
      throw new Error(String(stderr).trim() || 'the plugins did not finish loading', { cause })
    },
  )
}
