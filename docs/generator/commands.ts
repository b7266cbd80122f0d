import { CONTROL_OPTION } from '#cli/client/client-options.ts'
import type { Command, OptionSpec, OptionSpecs } from '#shared/registry/command.ts'
import { describeGroups, loadCommands } from '#cli/parse/command-tree.ts'
import { optionSections } from '#cli/parse/help.ts'
import { block, code, page, table } from './markdown.ts'
import { OUTPUT_OPTION } from '#cli/command/output.ts'

/** Options that nearly every command accepts are documented once. */
const COMMON: OptionSpecs = { ...CONTROL_OPTION, ...OUTPUT_OPTION }

const COMMANDS = await loadCommands(undefined)

/** First words of commands. */
const WORDS = [...new Set(COMMANDS.map(({ path }) => commandName(path)))]

/** A page for each first word of commands, and one for the options that they share, by file name. */
export function commandPages(): ReadonlyMap<string, string> {
  return new Map([
    ['commands/common-options.md', commonPage()],
    ...WORDS.map((word): [string, string] => [`commands/${word}.md`, wordPage(word)]),
  ])
}

/** The list of commands, as the index has it. */
export function commandTable(): string {
  const rows = COMMANDS.map(({ path, summary }) => [
    `[${path}](commands/${commandName(path)}.md)`,
    summary,
  ])
  return table(['command', 'description'], rows)
}

function commandName(path: string): string {
  return path.split(' ')[0] ?? path
}

function commonPage(): string {
  return page(
    '# Options that commands share',
    'Every option of every command can also be an environment variable: `RAFTWAY_CONTROL` for `--control`. The command line takes precedence over variables, and both over the [context](../../guides/command-line.md#which-cluster-a-command-uses).',
    optionTable(Object.entries(COMMON)),
  )
}

function wordPage(word: string): string {
  const commands = COMMANDS.filter(({ path }) => commandName(path) === word)
  const [first] = commands
  const isAlone = commands.length === 1 && first?.path === word
  const about = describeGroups(COMMANDS)[word]
  return page(
    `# raftway ${word}`,
    isAlone || about === undefined ? '' : `${about}.`,
    ...commands.map((command) => renderSection(command, isAlone)),
  )
}

function renderSection(command: Command, isAlone: boolean): string {
  const { usage, path, summary, examples, positionals, options } = command
  const own = Object.entries(options).filter(([name, spec]) => !isCommon(name, spec))
  const common = Object.keys(options).filter((name) => own.every(([other]) => other !== name))
  const rows = Object.entries(positionals).map(([name, { describe }]) => [code(name), describe])
  const shared = common.map((name) => code(`--${name}`)).join(', ')
  return page(
    isAlone ? '' : `## raftway ${path}`,
    `${summary}.`,
    block('sh', examples.map(([line, what]) => `# ${what}\n${line}`).join('\n\n')),
    `Usage: ${code(`raftway ${usage}`)}`,
    rows.length === 0 ? '' : table(['argument', 'description'], rows),
    ...(command.sections === undefined
      ? [own.length === 0 ? '' : optionTable(own)]
      : [...optionSections(command)].flatMap(([heading, all]) => [
          `${isAlone ? '##' : '###'} ${heading}`,
          optionTable(all.filter(([name]) => !common.includes(name))),
        ])),
    shared === '' ? '' : `Also accepts ${shared}: see [common options](common-options.md).`,
  )
}

function isCommon(name: string, spec: OptionSpec): boolean {
  return JSON.stringify(COMMON[name]) === JSON.stringify(spec)
}

function optionTable(options: readonly (readonly [string, OptionSpec])[]): string {
  const rows = options.map(([name, spec]) => {
    const alias = spec.alias === undefined ? '' : `, ${code(`-${spec.alias}`)}`
    return [`${code(`--${name}`)}${alias}`, formatValue(spec), describe(spec)]
  })
  return table(['option', 'value', 'description'], rows)
}

function formatValue({ type, choices }: OptionSpec): string {
  if (choices !== undefined) return choices.map((choice) => code(choice)).join(', ')
  return { string: 'text', number: 'number', share: '0 to 1', boolean: '', list: 'list' }[type]
}

function describe({ describe: text, default: usual, required }: OptionSpec): string {
  if (required === true) return `${text}. Required`
  const isReported = usual === undefined || usual === false || text.includes('default')
  return isReported ? text : `${text}. Default ${code(String(usual))}`
}
