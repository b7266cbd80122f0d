import { Readable } from 'node:stream'
import type { Terminal } from '#shared/registry/command.ts'
import { Progress } from '#cli/terminal.ts'
import { runCommandLine } from '#cli/run.ts'

/** The result of a command line: its exit code, and its output. */
export type Ran = { readonly exit: number; readonly out: string; readonly said: string }

/** The simulated environment of a command. */
export type Around = {
  readonly stdin?: string
  /** What a user types at prompts, line by line. */
  readonly typed?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
  readonly stop?: AbortSignal
  /** Width of the terminal for messages. Omitted: messages go to a file. */
  readonly columns?: number
  /** Opens the screen. Omitted: results do not go to a terminal. */
  readonly screen?: Terminal['openScreen']
  /** Receives stdout while the command runs. */
  readonly onOut?: (text: string) => void
  /** Receives stderr while the command runs. */
  readonly onSaid?: (text: string) => void
}

/** A terminal that records its output. */
function keepingTerminal(around: Around = {}): {
  readonly terminal: Terminal
  readonly out: string[]
  readonly said: string[]
} {
  const out: string[] = []
  const said: string[] = []
  const typed = [...(around.typed ?? [])]
  const progress = new Progress({
    write(text: string) {
      said.push(text)
      around.onSaid?.(text)
    },
    isTTY: around.columns !== undefined,
    columns: around.columns ?? 80,
  })
  const terminal: Terminal = {
    out(text) {
      out.push(text)
      around.onOut?.(text)
    },
    log: (message) => progress.log(message),
    progress,
    stdin: Readable.from(around.stdin === undefined ? [] : [Buffer.from(around.stdin)]),
    prompt: async () => typed.shift() ?? null,
    promptSecret: async () => typed.shift() ?? null,
    env: around.env ?? {},
    cwd: around.cwd ?? process.cwd(),
    hasColour: false,
    openScreen: (onKey) => around.screen?.(onKey) ?? null,
    captureStop: () => around.stop ?? new AbortController().signal,
    onHangUp: () => {},
  }
  return { terminal, out, said }
}

/** Runs `raftway ARGV` in this process. */
export async function raftway(argv: readonly string[], around: Around = {}): Promise<Ran> {
  const { terminal, out, said } = keepingTerminal(around)
  const exit = await runCommandLine(argv, terminal)
  return { exit, out: out.join(''), said: said.join('').replace(/\n$/, '') }
}
