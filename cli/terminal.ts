import picocolors from 'picocolors'
import type { Terminal } from '../shared/command/command.ts'
import { Progress } from './progress.ts'
import { openScreen } from './screen.ts'

/** One Ctrl-C can arrive twice: from the terminal, and again from npm or the launcher. */
const SAME_SIGNAL_MS = 200

/** The streams and signals of this process, as commands use them. */
export function ownTerminal(): Terminal {
  process.stdout.on('error', endQuietly)
  process.stderr.on('error', endQuietly)
  const progress = new Progress(process.stderr, process.env)
  return {
    out: (text) => {
      progress.clear()
      process.stdout.write(text)
    },
    say: (message) => progress.say(message),
    progress,
    stdin: process.stdin,
    askSecret: async (question) => {
      if (!isTerminal(process.stdin)) return null
      // Loaded on demand, because a gateway does not need readline.
      const { typedSecret } = await import('./typed-secret.ts')
      return typedSecret(question)
    },
    env: process.env,
    cwd: process.cwd(),
    // On a pipe, `isTTY` is undefined instead of false.
    hasColour: isTerminal(process.stdout) && picocolors.isColorSupported,
    takeStop: takeSignals,
    openScreen: (onKey) =>
      isTerminal(process.stdin) && isTerminal(process.stdout) ? openScreen(onKey) : null,
    onHangUp: (hear) => process.on('SIGHUP', hear),
  }
}

function isTerminal(stream: { readonly isTTY?: boolean }): boolean {
  return stream.isTTY === true
}

function takeSignals(): AbortSignal {
  const stop = new AbortController()
  let firstMs: number | null = null
  const onSignal = (): void => {
    if (firstMs === null) {
      firstMs = performance.now()
      stop.abort()
    } else if (performance.now() - firstMs > SAME_SIGNAL_MS) {
      process.exit(1)
    }
  }
  process.on('SIGINT', onSignal)
  process.on('SIGTERM', onSignal)
  return stop.signal
}

/** A reader may close the pipe early (`raftway get apis | head -1`). That is not a failure. */
function endQuietly(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE') process.exit(0)
  throw error
}
