import yargs, { type Argv, type Options } from 'yargs'
import { suggest } from '#shared/text/suggest.ts'
import type { Command, OptionSpec, Terminal } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { findCommand, helpPath, listSubcommands, type CommandTree } from './command-tree.ts'
import { renderHelp } from './help.ts'
import { parseBoolean } from './plain-line.ts'
import { variableOf } from './config-option.ts'

/** The result of parsing a command line. */
export type ParsedLine =
  | {
      readonly type: 'run'
      readonly command: Command
      readonly args: Readonly<Record<string, unknown>>
    }
  | { readonly type: 'print'; readonly text: string }

/** Commands suggested for one unknown word. */
const SUGGESTIONS_MAX = 3
const HELP_FLAGS = ['--help', '-h', '--help-all']

/** Commands of other tools, and what does their job here. */
const GUESSES: Readonly<Record<string, string>> = {
  create: 'apply -f FILE',
  export: 'get all',
  gateways: 'get gateways',
  logs: 'traffic requests',
  publish: 'apply --prune --to URL',
  rollback: 'revert --to REVISION',
  services: 'get services',
  snapshot: 'backup',
  targets: 'get targets',
  watch: 'get all --watch',
  'rollout undo': 'revert REVISION',
}

type Line = { readonly argv: readonly string[]; readonly env: Terminal['env'] }
type Choose = (command: Command, given: Readonly<Record<string, unknown>>) => void

/**
 * Parses a command line (without node and script). RAFTWAY_<NAME> in `env` replaces missing options. Throws UsageError
 * with a suggestion.
 */
export async function parseArguments(line: Line, tree: CommandTree): Promise<ParsedLine> {
  const requested = withoutHelpWord(line.argv)
  const argv = joinValues(withBooleans(requested, findCommand(requested, tree)), tree.commands)
  const options = argv.slice(0, argv.includes('--') ? argv.indexOf('--') : undefined)
  if (options.some((word) => HELP_FLAGS.includes(word)) || options.at(-1) === 'help')
    return { type: 'print', text: renderHelp(argv, tree) }
  // Only records the command, so that nothing runs inside the parser.
  const chosen: { asked: ParsedLine | null } = { asked: null }
  const parser = rootParser(tree, argv)
  addCommands(
    parser,
    { tree, group: '', env: line.env, wanted: findCommand(argv, tree) },
    (command, given) => {
      chosen.asked = { type: 'run', command, args: checkedArguments(command, given) }
    },
  )
  const printed: string[] = []
  await parser.parseAsync(argv, {}, (_error, _given, output) => {
    if (output !== '') printed.push(output)
  })
  return chosen.asked ?? { type: 'print', text: `${printed.join('\n')}\n` }
}

function rootParser(tree: CommandTree, argv: readonly string[]): Argv {
  return yargs()
    .scriptName('raftway')
    .locale('en')
    .parserConfiguration({
      'camel-case-expansion': false,
      'dot-notation': false,
      'boolean-negation': false,
      'parse-numbers': false,
      'parse-positional-numbers': false,
      'greedy-arrays': false,
    })
    .exitProcess(false)
    .showHelpOnFail(false)
    .fail((message: string | null, error: Error | undefined) => {
      if (error instanceof UsageError) throw error
      throw new UsageError(explainRefusal(message ?? error?.message ?? '', argv, tree))
    })
    .strict()
    .help(false)
    .version(tree.version)
    .alias('version', 'v')
    .demandCommand(1, `specify a command: ${listSubcommands(tree, '').join(', ')}`)
}

type Level = {
  readonly tree: CommandTree
  /** The words so far. */
  readonly group: string
  /** The command of the line. */
  readonly wanted: Command | undefined
  readonly env: Terminal['env']
}

/** Adds the commands of a group, or the top-level commands and groups, in the order of the tree. */
function addCommands(parser: Argv, level: Level, choose: Choose): void {
  const { tree } = level
  for (const word of listSubcommands(tree, level.group)) {
    const group = `${level.group} ${word}`.trim()
    const command = tree.commands.find(({ path }) => path === group)
    if (command !== undefined) {
      addCommand(parser, command, level, choose)
      continue
    }
    parser.command(word, '', (inner) => {
      addCommands(inner, { ...level, group }, choose)
      const words = listSubcommands(tree, group).join(', ')
      return inner.demandCommand(1, `specify a subcommand of "${group}": ${words}`)
    })
  }
}

function addCommand(parser: Argv, command: Command, level: Level, choose: Choose): void {
  const depth = command.path.split(' ').length
  const usage = command.usage
    .replace(/ \[-- .*/, '')
    .split(' ')
    .slice(depth - 1)
    .join(' ')
  parser.command(
    usage,
    command.summary,
    (inner) => {
      addCommands(inner, { ...level, group: command.path }, choose)
      // A subcommand would inherit the options.
      if (command !== level.wanted) return inner
      for (const [name, spec] of Object.entries(command.positionals)) {
        inner.positional(name, { type: 'string', describe: spec.describe })
      }
      for (const [name, spec] of Object.entries(command.options)) inner.option(name, forYargs(spec))
      return inner.config(fromEnvironment(command, level.env))
    },
    (given) => {
      const unexpected = given._[depth]
      if (unexpected !== undefined)
        throw new UsageError(unexpectedText(String(unexpected), command))
      choose(command, given)
    },
  )
}

function forYargs(spec: OptionSpec): Options {
  const { type } = spec
  return {
    type: type === 'list' ? 'string' : type === 'share' ? 'number' : type,
    ...(spec.type === 'list' ? { array: true } : {}),
    ...(spec.type === 'boolean' ? {} : { requiresArg: true }),
    ...(spec.alias === undefined ? {} : { alias: spec.alias }),
    ...(spec.default === undefined ? {} : { default: spec.default }),
    ...(spec.choices === undefined ? {} : { choices: spec.choices }),
    ...(spec.required === true ? { demandOption: true } : {}),
  }
}

/** Returns a command's options from the environment: RAFTWAY_DATA_DIR for `--data-dir`. Empty variables are ignored. */
function fromEnvironment(command: Command, env: Terminal['env']): Record<string, unknown> {
  const found: Record<string, unknown> = {}
  for (const [name, spec] of Object.entries(command.options)) {
    const value = env[variableOf(name)]
    if (value === undefined || value === '' || spec.isFlagOnly === true) continue
    found[name] =
      spec.type === 'list'
        ? value.split(',')
        : spec.type === 'boolean'
          ? readBoolean(variableOf(name), value)
          : value
  }
  return found
}

function unexpectedText(word: string, { options, usage }: Command): string {
  if (usage.includes('[-- ')) return `unexpected argument "${word}": put -- before a command to run`
  const cure = 'file' in options ? `: specify a file with -f ${word}` : ''
  return `unexpected argument "${word}"${cure}`
}

/** Checks the parser's result against the specs: no repeated options, and valid numbers. */
function checkedArguments(
  command: Command,
  given: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> {
  const args: Record<string, unknown> = {}
  for (const name of Object.keys(command.positionals)) args[name] = given[name]
  for (const [name, spec] of Object.entries(command.options)) {
    const value = given[name]
    if (value === undefined) continue
    if (Array.isArray(value) && spec.type !== 'list') {
      throw new UsageError(`--${name} is given more than once`)
    }
    if (spec.type === 'number' && !Number.isSafeInteger(value)) {
      throw new UsageError(`--${name} must be a whole number`)
    }
    if (spec.type === 'share' && !(typeof value === 'number' && value >= 0 && value <= 1)) {
      throw new UsageError(`--${name} must be 0 to 1`)
    }
    args[name] = value
  }
  return args
}

/** Turns `help apply` into `apply --help`. */
function withoutHelpWord(argv: readonly string[]): readonly string[] {
  return argv[0] === 'help' && argv.length > 1 ? [...argv.slice(1), '--help'] : argv
}

/** Normalizes `--dry-run=yes`. The parser would read every value but `true` as false. */
function withBooleans(argv: readonly string[], command: Command | undefined): readonly string[] {
  return argv.map((word) => {
    const [, name = '', value = ''] = /^--([^=]+)=(.*)$/s.exec(word) ?? []
    const isBoolean = command?.options[name]?.type === 'boolean'
    return isBoolean ? `--${name}=${readBoolean(`--${name}`, value)}` : word
  })
}

function readBoolean(name: string, text: string): boolean {
  const value = parseBoolean(text)
  if (value !== null) return value
  throw new UsageError(`${name} must be true or false, not "${text}"`)
}

/**
 * Joins a value to its option, so that values such as `-` (standard input) stay values: `-f -` becomes `--file=-`. A
 * word that begins with two dashes is never a value.
 */
function joinValues(argv: readonly string[], commands: readonly Command[]): string[] {
  const names = new Map<string, string>()
  for (const command of commands) {
    for (const [name, spec] of Object.entries(command.options)) {
      if (spec.type === 'boolean') continue
      names.set(`--${name}`, name)
      if (spec.alias !== undefined) names.set(`-${spec.alias}`, name)
    }
  }
  const joined: string[] = []
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i] ?? ''
    const next = argv[i + 1]
    const name = names.get(word)
    if (word === '--') return [...joined, ...argv.slice(i)]
    if (name === undefined || next === undefined || next.startsWith('--')) {
      joined.push(word)
    } else {
      joined.push(`--${name}=${next}`)
      i++
    }
  }
  return joined
}

/** Rewrites the parser's error in our words, with a suggestion. */
function explainRefusal(message: string, argv: readonly string[], tree: CommandTree): string {
  const unknown = /^Unknown (?:argument|command)s?: (?<words>.+)$/.exec(message)?.groups?.['words']
  if (unknown === undefined) {
    const usage = findCommand(argv, tree)?.usage ?? '<command>'
    return message
      .replace(/^Not enough non-option arguments.*$/s, `an argument is missing: raftway ${usage}`)
      .replace(/^Not enough arguments following: (.+)$/, (_, name: string) =>
        name.length === 1 ? `-${name} needs a value` : `--${name} needs a value`,
      )
      .replace(
        /^Invalid values:\s+Argument: (.+), Given: (.+), Choices: (.+)$/s,
        (_, name: string, given: string, choices: string) =>
          `--${name} must be one of ${choices.replaceAll('"', '')}, not ${given}`,
      )
      .replace(/\n+/g, ' ')
  }
  const texts = unknown.split(', ').map((word) => explainUnknown(word, { argv, tree }))
  // Do not complain about the options of an unknown command.
  return texts.find((text) => text.startsWith('unknown command')) ?? texts.join('; ')
}

function explainUnknown(
  word: string,
  line: { readonly argv: readonly string[]; readonly tree: CommandTree },
): string {
  const command = findCommand(line.argv, line.tree)
  const at = line.argv.findIndex((given) => /^--?/.exec(given) && optionName(given) === word)
  if (at !== -1) {
    const [flag = '', value = line.argv[at + 1] ?? ''] = line.argv[at]?.split('=') ?? []
    const known = command === undefined ? ['help', 'version'] : Object.keys(command.options)
    const stem = word.replace(/-ms$/, '')
    const duration = /^\d+$/.test(value) ? formatDuration(Number(value)) : '5s'
    const meant = known.includes(stem) ? `${stem} ${duration}` : suggest(word, known)
    return withGuess(`unknown option ${flag}`, meant, '--')
  }
  if (command !== undefined) return unexpectedText(word, command)
  const group = helpPath(line.argv, line.tree)
  const refusal = `unknown command "${word}"`
  const typed = `${group} ${word}`.trim()
  if (Object.hasOwn(GUESSES, typed)) return withGuess(refusal, GUESSES[typed] ?? '', '')
  // The same word in another group is closer than a similar one.
  const elsewhere = line.tree.commands.filter(({ path }) => `${path} `.includes(` ${word} `))
  if (elsewhere.length === 0)
    return withGuess(
      refusal,
      suggest(word, listSubcommands(line.tree, group)),
      group && `${group} `,
    )
  const paths = new Set(elsewhere.map(({ path }) => `"${path.split(` ${word}`)[0]} ${word}"`))
  return `${refusal}, did you mean ${[...paths].slice(0, SUGGESTIONS_MAX).join(' or ')}?`
}

function optionName(given: string): string {
  return given.replace(/^--?/, '').split('=')[0] ?? ''
}

function withGuess(refusal: string, meant: string | null, before: string): string {
  return meant === null ? refusal : `${refusal}, did you mean "${before}${meant}"?`
}
