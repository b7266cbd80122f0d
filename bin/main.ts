import { readFileSync } from 'node:fs'
import { hasOneWorker, restartLight } from '#cli/start/one-worker.ts'
import { makeFilesPrivate } from '#cli/start/umask.ts'

/** npm's lifecycle events that mean npm runs this command directly. */
const RUN_BY_NPM = new Set(['npx', 'start'])

/** How often to check that npm still runs, and that an idle command still waits. */
const POLL_MS = 200

/** How long a stopped gateway with one worker may still write its output. */
const EXIT_MS = 100

const argv = process.argv.slice(2)
const isOneWorker = await hasOneWorker(argv, process.env)
if (isOneWorker) restartLight()
followParent()
// Everything that a command writes may hold secrets: data, keys, logs. So files are private by default.
makeFilesPrivate()
// These load only now, because a restart would load them twice.
await import('./modules.ts')
const { runCommandLine } = await import('#cli/run.ts')
const { ownTerminal } = await import('#cli/terminal.ts')
// Many timers and threads do not keep the process alive. If a command waited only for one of them, it would end silently in the middle.
const stayAlive = (): void => void setTimeout(() => {}, POLL_MS)
process.on('beforeExit', stayAlive)
process.exitCode = await runCommandLine(argv, ownTerminal())
process.off('beforeExit', stayAlive)
// No thread ends with a single worker, so a timer or a socket of a plugin would keep the process running. So would one
// of a TypeScript file with definitions.
if (isOneWorker || argv.some((word) => /\.m?ts$/.test(word)))
  setTimeout(() => process.exit(), EXIT_MS).unref()

/**
 * Ends this process when the process that started it ends, so that stopping or killing the outer one is enough.
 *
 * The launcher and `raftway dev` request this with RAFTWAY_PARENT=ipc. When their IPC channel closes, they are gone.
 *
 * npm (`npx raftway`, `npm start`) runs a shell that runs this process. A signal to npm ends only that shell, so a lost
 * shell counts as SIGTERM. If npm is gone while the shell remains, npm was killed.
 */
function followParent(): void {
  if (process.env['RAFTWAY_PARENT'] === 'ipc' && process.channel !== undefined) {
    process.on('disconnect', () => process.exit(1))
    // The listener must not keep a finished command alive.
    process.channel.unref()
  } else if (RUN_BY_NPM.has(process.env['npm_lifecycle_event'] ?? '')) {
    followNpm()
  }
  delete process.env['RAFTWAY_PARENT']
}

function followNpm(): void {
  const shell = process.ppid
  const npm = readParentPid(shell)
  const timer = setInterval(() => {
    if (process.ppid !== shell) {
      clearInterval(timer)
      process.kill(process.pid, 'SIGTERM')
    } else if (npm !== null && readParentPid(shell) !== npm) {
      process.kill(process.pid, 'SIGKILL')
    }
  }, POLL_MS)
  timer.unref()
}

/** Returns the parent of another process, or null without /proc. */
function readParentPid(pid: number): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    // The format is `PID (NAME) STATE PPID`. NAME may contain spaces and brackets.
    const [, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return Number(parent)
  } catch {
    return null
  }
}
