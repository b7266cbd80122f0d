import type { Command, OptionSpec } from '#shared/registry/command.ts'
import { wrapped } from '../render/table.ts'
import { helpPath, SECTIONS, type CommandTree } from './command-tree.ts'

const COLUMNS = 100
/** A longer term gets a line of its own. */
const TERM_CHARS_MAX = 32

type Row = readonly [term: string, description: string]
type Option = readonly [name: string, spec: OptionSpec]

const CONNECTION = new Set(['context', 'control', 'ca', 'token', 'token-file'])

/** Returns the help for the command or group at the start of `argv`, or for the whole program. */
export function renderHelp(argv: readonly string[], tree: CommandTree): string {
  const word = helpPath(argv, tree)
  const command = tree.commands.find(({ path }) => path === word)
  const inside = tree.commands.filter(({ path }) => path.startsWith(`${word} `))
  const subcommands = list(
    'Commands',
    inside.map(({ usage, summary }) => [`raftway ${usage}`, summary]),
  )
  if (command !== undefined) return commandHelp(command, subcommands, argv.includes('--help-all'))
  if (inside.length === 0) return programHelp(tree)
  return page(
    tree.groups[word] ?? '',
    `Usage: raftway ${word} <command> [options]`,
    subcommands,
    examples(inside.map((each) => each.examples[0])),
    `More: raftway ${word} <command> --help`,
  )
}

/**
 * Groups the options of a command under their headings. Options that `sections` does not list go under the first one. If there are
 * `sections`, those that share their first word, as the options of a plugin do, get that word as a heading.
 */
export function optionSections({
  options,
  sections,
}: Command): ReadonlyMap<string, readonly Option[]> {
  const listed = Object.entries(sections ?? {})
  const isListed = (name: string): boolean => listed.some(([, names]) => names.includes(name))
  const rest = Object.keys(options).filter((name) => !isListed(name))
  const headingOf = (name: string): string => {
    if (sections === undefined)
      return 'context' in options && CONNECTION.has(name) ? 'Connection' : 'Options'
    const heading = listed.find(([, names]) => names.includes(name))?.[0] ?? options[name]?.section
    if (heading !== undefined) return heading
    const [word = ''] = name.split('-')
    const isShared = rest.filter((other) => other.split('-')[0] === word).length > 1
    return isShared ? word.replace(/^./, (letter) => letter.toUpperCase()) : 'Options'
  }
  const grouped = Map.groupBy(Object.entries(options), ([name]) => headingOf(name))
  const headings = new Set(['Options', ...listed.map(([heading]) => heading), ...grouped.keys()])
  return new Map(
    [...headings].flatMap((heading) =>
      grouped.has(heading) ? [[heading, grouped.get(heading) ?? []]] : [],
    ),
  )
}

function programHelp({ commands, groups }: CommandTree): string {
  const byWord = Map.groupBy(commands, ({ path }) => path.split(' ')[0] ?? '')
  const rowsOf = (heading: string, words: readonly string[]): readonly Row[] => {
    const added = [...byWord].filter(([, family]) =>
      family.some(({ section }) => section === heading),
    )
    return [...words, ...added.map(([word]) => word)].map((word) => [
      word,
      commands.find(({ path }) => path === word)?.summary ?? groups[word] ?? '',
    ])
  }
  const sections = Object.entries(SECTIONS).map(
    ([heading, words]) => [heading, rowsOf(heading, words)] as const,
  )
  const placed = new Set(sections.flatMap(([, rows]) => rows.map(([word]) => word)))
  const others = rowsOf(
    'Other',
    [...byWord.keys()].filter((word) => !placed.has(word)),
  )
  const width = Math.max(...[...byWord.keys()].map((word) => word.length))
  return page(
    'An API gateway fleet that configures itself.',
    'Usage: raftway <command> [options]',
    ...[...sections, ['Other', others] as const].map(([heading, rows]) =>
      list(heading, rows, width),
    ),
    list('Options', [
      ['-h, --help', 'Show help, also for a command: raftway apply --help'],
      ['-v, --version', 'Show the version number'],
    ]),
    examples([
      ['raftway dev', 'A whole cluster, a gateway and a target on this machine'],
      ['raftway login https://10.0.0.1:7400 --name staging', 'Work with another cluster'],
      ['raftway apply -f petstore.yaml --wait', 'Push definitions, and see them served'],
    ]),
    'Every option can also be an environment variable: RAFTWAY_DATA_DIR for --data-dir.\n' +
      'Exit codes: 0 ok, 1 error, 2 usage, 3 differences found, 4 conflict, 5 not found,\n' +
      '6 no leader or timeout, 7 denied, 8 invalid',
  )
}

function commandHelp(command: Command, subcommands: string, showsAll: boolean): string {
  const hidden = showsAll ? [] : (command.tuning ?? [])
  const sections = [...optionSections(command)].map(
    ([heading, options]) =>
      [heading, options.filter(([name]) => !hidden.includes(name)).map(optionRow)] as const,
  )
  const width = termWidth(sections.flatMap(([, rows]) => rows))
  return page(
    wrapped(command.summary, COLUMNS).join('\n'),
    `Usage: raftway ${command.usage}${sections.length === 0 ? '' : ' [options]'}`,
    subcommands,
    list(
      'Arguments',
      Object.entries(command.positionals).map(([name, { describe }]) => [name, describe]),
    ),
    ...sections.map(([heading, rows]) => list(heading, rows, width)),
    examples(command.examples),
    hidden.length === 0
      ? ''
      : `Options for tuning and rare setups: raftway ${command.path} --help-all`,
  )
}

const VALUES = { string: ' TEXT', list: ' TEXT', number: ' N', share: ' SHARE', boolean: '' }

function optionRow([name, spec]: Option): Row {
  const { alias, choices, describe, default: usual } = spec
  const notes = [
    ...(choices === undefined ? [] : [choices.join(' | ')]),
    ...(spec.required === true ? ['required'] : []),
    ...(usual === undefined || usual === false ? [] : [`default: ${usual}`]),
  ]
  return [
    `${alias === undefined ? '   ' : `-${alias},`} --${name}${VALUES[spec.type]}`,
    notes.length === 0 ? describe : `${describe} (${notes.join('; ')})`,
  ]
}

/** Command lines are never wrapped, and their descriptions are comments, so that both can be pasted into a shell. */
function examples(lines: readonly Row[]): string {
  return `Examples:\n${lines.map(([line, what]) => `  # ${what}\n  ${line}`).join('\n\n')}`
}

function list(heading: string, rows: readonly Row[], width = termWidth(rows)): string {
  if (rows.length === 0) return ''
  const indent = ' '.repeat(width + 4)
  const lines = rows.map(([term, description]) => {
    const start = term.length > width ? `  ${term}\n${indent}` : `  ${term.padEnd(width)}  `
    return start + wrapped(description, COLUMNS - indent.length).join(`\n${indent}`)
  })
  return `${heading}:\n${lines.join('\n')}`
}

function termWidth(rows: readonly Row[]): number {
  return Math.min(TERM_CHARS_MAX, Math.max(0, ...rows.map(([term]) => term.length)))
}

function page(...parts: readonly string[]): string {
  return `${parts.filter((part) => part !== '').join('\n\n')}\n`
}
