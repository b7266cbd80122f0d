import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import {
  findCommand,
  describeGroups,
  helpPath,
  loadCommands,
  type CommandTree,
} from './parse/command-tree.ts'
import type { Command, Terminal } from '#shared/registry/command.ts'
import { EXIT, toExitCode, type ExitCode } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure, InvalidInput, UsageError } from './command/failures.ts'
import { withoutOverruled } from './contexts/precedence.ts'
import { usePlugins, withoutPluginsOption } from './parse/plugins-option.ts'
import { readPlainLine } from './parse/plain-line.ts'
import { CONFIG_OPTION, findFlag } from './parse/config-option.ts'
import { refuseUnknownVariables, withoutServiceVariables } from './parse/variables.ts'
import { exitCodeOfEnd } from './start/run-until-stopped.ts'
import { VERSION } from '#shared/base/version.ts'

/** Used by the scripts of `raftway completion`. */
const COMPLETE = '--get-completions'

/** Runs one command line (without node and script) and returns its exit code. Failures are printed, never thrown. */
export async function runCommandLine(
  words: readonly string[],
  terminal: Terminal,
): Promise<ExitCode> {
  const dashes = words.includes('--') ? words.indexOf('--') : words.length
  let commands: readonly Command[]
  try {
    await usePlugins(words.slice(0, dashes))
    const isCompleting = words[0] === COMPLETE && words.length > 2
    commands = await (isCompleting ? loadCommands(words[1]) : loadCommands(words[0], words[1]))
  } catch (error) {
    // The user's own plugins may fail to load.
    return report(error, '', terminal)
  }
  const tree: CommandTree = { commands, groups: describeGroups(commands), version: VERSION }
  // The words after `--` may belong to another program.
  const runsProgram = findCommand(words, tree)?.usage.includes('[-- ') === true
  const argv = runsProgram ? words.slice(0, dashes) : words
  if (argv[0] === COMPLETE) {
    // Loaded on demand, because completion needs the schemas of all kinds.
    const { completeWords } = await import('./parse/complete.ts')
    const words = await completeWords(argv.slice(1), commands, terminal.env)
    terminal.out(words.map((word) => `${word}\n`).join(''))
    return EXIT.ok
  }
  try {
    const env = withoutServiceVariables(withoutOverruled(argv, terminal.env))
    const rest = withoutPluginsOption(argv)
    const command = findCommand(rest, tree)
    const line = {
      argv: command?.options['plugins'] === undefined ? rest : argv,
      env,
      ...(runsProgram && { program: words.slice(dashes + 1) }),
    }
    const file = findFlag(argv, 'config')
    if (file === undefined || command?.options['config'] !== CONFIG_OPTION.config)
      return await parseAndRun(line, tree, terminal)
    const { withConfigFile } = await import('./parse/config-file.ts')
    const configured = await withConfigFile(file, command, line)
    return await parseAndRun({ ...line, argv: configured.argv }, tree, terminal).catch(
      (error: unknown) => {
        throw configured.locate(error)
      },
    )
  } catch (error) {
    return report(error, helpPath(argv, tree), terminal)
  }
}

async function parseAndRun(
  line: {
    readonly argv: readonly string[]
    readonly env: Terminal['env']
    readonly program?: readonly string[]
  },
  tree: CommandTree,
  terminal: Terminal,
): Promise<ExitCode> {
  const requested =
    readPlainLine(line.argv, line.env, tree.commands) ??
    (await (await import('./parse/parser.ts')).parseArguments(line, tree))
  if ('text' in requested) {
    terminal.out(requested.text)
    return EXIT.ok
  }
  await refuseUnknownVariables(line.env, requested.command, requested.args)
  return requested.command.run({ ...requested.args, '--': line.program }, terminal)
}

function report(error: unknown, path: string, terminal: Terminal): ExitCode {
  if (error instanceof UsageError) {
    terminal.log(`${error.message}\nSee: raftway ${path === '' ? '' : `${path} `}--help`)
    return EXIT.usage
  }
  if (error instanceof InvalidInput) {
    for (const issue of error.issues) terminal.log(placed(issue))
    terminal.log(error.message)
    return EXIT.invalid
  }
  if (error instanceof ApiProblem) {
    terminal.log(`${error.code}: ${error.message}`)
    for (const issue of error.issues) {
      // Skip an issue that only repeats the line above.
      const isRepeated =
        issue.path === '' ? error.message.endsWith(issue.message) : issue.message === error.message
      if (!isRepeated) terminal.log(`  ${placed({ ...issue, place: '' })}`)
    }
    return toExitCode(error)
  }
  if (error instanceof CommandFailure) {
    terminal.log(error.message)
    return error.exitCode
  }
  // Users look up the code, and programs match on it.
  const usual = isRaftwayError(error) ? `${error.code}: ${error.message}` : describeError(error)
  terminal.log(closedPort(error) ?? usual)
  if (terminal.env['RAFTWAY_DEBUG'] !== undefined && error instanceof Error) {
    terminal.log(error.stack ?? '')
  }
  return exitCodeOfEnd(error)
}

function placed(issue: {
  readonly place: string
  readonly path: string
  readonly message: string
}): string {
  return [issue.place, issue.path, issue.message].filter((part) => part !== '').join(': ')
}

/** Remedies for a port that cannot be opened, by system error code. */
const REMEDIES: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another process is using it. Stop that process, or choose another port',
  EADDRNOTAVAIL: 'this machine does not have this address. Listen on one of its own, or on 0.0.0.0',
  EACCES: 'permission denied. Choose a port above 1023, or give the process CAP_NET_BIND_SERVICE',
}

/**
 * Explains why a port cannot be opened, with the remedy. Returns null for all other errors. In a gateway, the system's error is the
 * cause of the gateway's own.
 */
export function closedPort(error: unknown): string | null {
  const system = error instanceof Error && error.cause instanceof Error ? error.cause : error
  if (!(system instanceof Error) || !('code' in system)) return null
  if (!('syscall' in system) || system.syscall !== 'listen') return null
  const cure = REMEDIES[String(system.code)]
  if (cure === undefined) return null
  const place =
    'port' in system && 'address' in system
      ? `${String(system.address)}:${String(system.port)}`
      : ''
  const what = place === '' || system !== error ? describeError(error) : `cannot listen on ${place}`
  return `${what}: ${cure}`
}
