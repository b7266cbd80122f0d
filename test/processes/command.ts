import { spawn, type ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../kit/until.ts'

/** The checkout. */
export const ROOT = join(import.meta.dirname, '../..')
/** The command as a checkout runs it: from the TypeScript sources. */
export const SOURCE_LAUNCHER = join(ROOT, 'bin/raftway.js')
const { TEST_BUNDLE } = process.env
/** The command that tests run: from the bundle of `test/kit/bundle.ts`, if this run has one. */
export const LAUNCHER =
  TEST_BUNDLE === undefined ? SOURCE_LAUNCHER : join(TEST_BUNDLE, 'bin/raftway')

/** A process under test with its output. `ended` resolves when it exits. */
export class Command {
  readonly process: ChildProcess
  readonly ended: Promise<{ readonly code: number | null; readonly signal: NodeJS.Signals | null }>
  out = ''
  said = ''

  /** Starts a process group of its own, like a command typed at a terminal. */
  constructor(
    file: string,
    args: readonly string[],
    cwd: string,
    env: NodeJS.ProcessEnv = process.env,
  ) {
    const stdio = ['ignore', 'pipe', 'pipe'] as const
    this.process = spawn(file, args, { cwd, env, stdio: [...stdio], detached: true })
    this.process.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.out += text
    })
    this.process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.said += text
    })
    this.ended = new Promise((resolve, reject) => {
      this.process.once('error', reject)
      this.process.once('close', (code, signal) => resolve({ code, signal }))
    })
  }

  get pid(): number {
    return this.process.pid ?? 0
  }

  /** Signals the whole group, like Ctrl-C. */
  signalGroup(signal: NodeJS.Signals): void {
    process.kill(-this.pid, signal)
  }

  get text(): string {
    return `${this.out}\n${this.said}`
  }

  /** Waits for text in the output. Fails with the whole output if the process ends first, or after the timeout. */
  async says(pattern: RegExp, timeoutMs?: number): Promise<RegExpExecArray> {
    let hasEnded = false
    const onEnd = (): void => {
      hasEnded = true
    }
    void this.ended.then(onEnd, onEnd)
    return until(
      () => `${pattern} in:\n${this.text}`,
      () => {
        const found = pattern.exec(this.out) ?? pattern.exec(this.said)
        if (found === null && hasEnded)
          throw new Error(`it ended without ${pattern}:\n${this.text}`)
        return found
      },
      timeoutMs,
    )
  }
}

/** Runs a command line in a shell to its end. */
export async function paste(
  line: string,
  cwd: string,
): Promise<Command & { readonly code: number | null }> {
  const command = new Command('bash', ['-c', line], cwd)
  const { code } = await command.ended
  return Object.assign(command, { code })
}

/** Runs a command line that must succeed, and returns its output. */
export async function pasteWell(line: string, cwd: string): Promise<string> {
  const { code, out, text } = await paste(line, cwd)
  if (code !== 0) throw new Error(`exit ${code} from: ${line}\n${text}`)
  return out
}

/** Whether the process is gone. A zombie process counts as gone. */
export function isGone(pid: number): boolean {
  try {
    process.kill(pid, 0)
  } catch {
    return true
  }
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    return stat.slice(stat.lastIndexOf(')') + 2).startsWith('Z')
  } catch {
    return process.platform === 'linux'
  }
}
