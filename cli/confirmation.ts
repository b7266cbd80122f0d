import { readRisks, type RiskReport } from '#shared/definitions/risks.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { ApiProblem } from './command/failures.ts'
import { printable, printJson } from './command/output.ts'

/** The arguments of a command that decide how the risks of its writes are confirmed. */
export type ConfirmArguments = {
  readonly confirm?: string | undefined
  readonly output?: string
  readonly 'dry-run'?: boolean | undefined
  /** The codes of the risks that were settled for a larger change, of which this write is a part. */
  readonly settledRisks?: readonly string[]
}

/** Makes a write with `--confirm`. If the leader asks for a confirmation, gets it from the user and repeats the write. */
export async function writeConfirmed<T>(
  terminal: Terminal,
  args: ConfirmArguments,
  write: (confirm: string | undefined) => Promise<T>,
): Promise<T> {
  try {
    return await write(args.confirm)
  } catch (error) {
    const report = error instanceof ApiProblem ? readRisks(error.document) : null
    if (report === null || report.confirm === args.confirm) throw error
    if (!report.risks.every(({ code }) => args.settledRisks?.includes(code)))
      await askToConfirm(terminal, args, report)
    return writeConfirmed(terminal, { ...args, confirm: report.confirm }, write)
  }
}

/** Prints risks. Throws ApiProblem with CONFIRMATION_NEEDED, unless a user at the terminal accepts them. */
export async function askToConfirm(
  terminal: Terminal,
  args: ConfirmArguments,
  report: RiskReport,
): Promise<void> {
  for (const { code, message } of report.risks) terminal.log(printable(`${code}: ${message}`))
  const typed = args['dry-run'] === true ? null : await terminal.prompt('Write anyway? [y/N] ')
  if (/^y(es)?$/i.test(typed?.trim() ?? '')) return
  const detail = `the write was not made. If it is intended, repeat the command with --confirm ${printable(report.confirm)}`
  const document = { code: 'CONFIRMATION_NEEDED', status: 409, detail, ...report }
  if (args.output === 'json') printJson(terminal, document)
  throw new ApiProblem({ ...document, document })
}
