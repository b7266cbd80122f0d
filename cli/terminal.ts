import picocolors from 'picocolors'
import type { Screen, Terminal } from '#shared/registry/command.ts'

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
    log: (message) => progress.log(message),
    progress,
    stdin: process.stdin,
    prompt: async (question) => {
      if (!isTerminal(process.stdin) || !isTerminal(process.stderr) || process.stdin.readableEnded)
        return null
      progress.clear()
      // An empty status keeps the others from overwriting the question.
      return progress.during(
        () => '',
        () => readLine(question),
      )
    },
    promptSecret: async (question) => {
      if (!isTerminal(process.stdin)) return null
      // Loaded on demand, because a gateway does not need readline.
      const { typedSecret } = await import('./typed-secret.ts')
      return typedSecret(question)
    },
    env: process.env,
    cwd: process.cwd(),
    // On a pipe, `isTTY` is undefined instead of false.
    hasColour: isTerminal(process.stdout) && picocolors.isColorSupported,
    captureStop: captureSignals,
    openScreen: (onKey) =>
      isTerminal(process.stdin) && isTerminal(process.stdout) ? openScreen(onKey) : null,
    onHangUp: (onData) => process.on('SIGHUP', onData),
  }
}

async function readLine(question: string): Promise<string> {
  const { createInterface } = await import('node:readline')
  using lines = createInterface({ input: process.stdin, terminal: false })
  process.stderr.write(question)
  for await (const line of lines) return line
  return ''
}

function isTerminal(stream: { readonly isTTY?: boolean }): boolean {
  return stream.isTTY === true
}

function captureSignals(): AbortSignal {
  const stop = new AbortController()
  let firstMs: number | null = null
  const onSignal = (name: NodeJS.Signals): void => {
    if (firstMs === null) {
      firstMs = performance.now()
      stop.abort(name)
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

const ESCAPE = '\u001b['
/** The alternate buffer keeps what was on the screen before. */
const ENTER = `${ESCAPE}?1049h${ESCAPE}?25l`
const LEAVE = `${ESCAPE}?25h${ESCAPE}?1049l`
const HOME = `${ESCAPE}H`
const CLEAR_LINE = `${ESCAPE}K`
const CLEAR_REST = `${ESCAPE}J`

/** Takes over the terminal of this process. See `Terminal.openScreen`. */
function openScreen(onKey: (key: string) => void): Screen {
  const { stdin, stdout } = process
  const onData = (keys: Buffer): void => {
    for (const key of keys.toString()) onKey(key)
  }
  const restore = (): void => void stdout.write(LEAVE)
  stdin.setRawMode(true)
  stdin.on('data', onData)
  stdout.write(ENTER)
  process.once('exit', restore)
  return {
    get size() {
      // Some terminals report 0.
      return { columns: stdout.columns || 80, rows: stdout.rows || 24 }
    },
    show(text) {
      const lines = text.trimEnd().split('\n').slice(0, this.size.rows)
      // Overwriting the old page line by line does not flicker.
      stdout.write(`${HOME}${lines.join(`${CLEAR_LINE}\r\n`)}${CLEAR_LINE}${CLEAR_REST}`)
    },
    close() {
      process.off('exit', restore)
      restore()
      stdin.off('data', onData)
      stdin.setRawMode(false)
      stdin.pause()
    },
  }
}

/** Interval between updates. Shorter waits are not shown. */
const POLL_MS = 1_000

/** For terminals that report no width, or 0. */
const COLUMNS = 80

/** Describes what the command waits for. Errors are ignored. */
type StatusProvider = () => string | Promise<string>

/** The parts of stderr that are used. */
type Stream = {
  write(text: string): unknown
  readonly isTTY?: boolean
  readonly columns?: number
}

type PendingStatus = { readonly describe: StatusProvider; isRefreshing: boolean }

/**
 * Shows what a command waits for. On a terminal, one line is updated every second and cleared at the end. A log gets at
 * most one line.
 */
export class Progress {
  readonly #stream: Stream
  readonly #isLive: boolean
  /** The last one is the innermost, and is shown. */
  readonly #waiting: PendingStatus[] = []
  #timer: NodeJS.Timeout | null = null
  #line = ''
  #hasPrinted = false

  constructor(stream: Stream, env: Readonly<Record<string, string | undefined>> = {}) {
    this.#stream = stream
    this.#isLive = stream.isTTY === true && env['TERM'] !== 'dumb'
  }

  /**
   * Runs `work`, and calls `describe` every second for the text to show. `when` says whether to show it at once or after a
   * second.
   */
  async during<T>(
    describe: StatusProvider,
    work: () => Promise<T>,
    when: 'soon' | 'now' = 'soon',
  ): Promise<T> {
    const waiting = { describe, isRefreshing: false }
    this.#waiting.push(waiting)
    this.#timer ??= setInterval(() => void this.#refresh(), POLL_MS)
    if (when === 'now') void this.#refresh()
    try {
      return await work()
    } finally {
      this.#waiting.splice(this.#waiting.indexOf(waiting), 1)
      if (this.#waiting.length === 0) {
        clearInterval(this.#timer)
        this.#timer = null
      }
      this.clear()
    }
  }

  /** Like `during`, but only on a terminal, and only if nothing else is shown. */
  aside<T>(describe: StatusProvider, work: () => Promise<T>): Promise<T> {
    return this.#isLive && this.#waiting.length === 0 ? this.during(describe, work) : work()
  }

  /** Prints a permanent line above the one being updated. */
  log(message: string): void {
    const line = this.#line
    this.clear()
    this.#stream.write(`${message}\n`)
    this.#rewrite(line)
  }

  /** Clears the line, so that something else can be printed. */
  clear(): void {
    if (this.#line !== '') this.#stream.write('\r\u001b[K')
    this.#line = ''
  }

  async #refresh(): Promise<void> {
    const waiting = this.#waiting.at(-1)
    if (waiting === undefined || waiting.isRefreshing || (this.#hasPrinted && !this.#isLive)) return
    waiting.isRefreshing = true
    try {
      const text = await waiting.describe()
      // The work may have finished meanwhile.
      if (waiting === this.#waiting.at(-1)) this.#show(text)
    } catch {
      // The work reports its own failures.
    } finally {
      waiting.isRefreshing = false
    }
  }

  #show(text: string): void {
    if (this.#isLive) return this.#rewrite(text)
    if (!this.#hasPrinted) this.#stream.write(`${text}\n`)
    this.#hasPrinted = true
  }

  #rewrite(text: string): void {
    if (text === '') return
    // A wrapped line could not be cleared.
    const room = (this.#stream.columns || COLUMNS) - 1
    this.#line = text.length > room ? `${text.slice(0, room - 1)}…` : text
    this.#stream.write(`\r\u001b[K${this.#line}`)
  }
}
