import type { Command, OptionSpec } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'

/** What the pages are made from. */
export type Commands = {
  readonly commands: readonly Command[]
  /** Descriptions of words that only group subcommands. */
  readonly groups: Readonly<Record<string, string>>
  readonly version: string
}

/** Makes `raftway.1`, and a page for each first word of commands, such as `raftway-server.1`. By file name. */
export function manPages({ commands, groups, version }: Commands): ReadonlyMap<string, string> {
  const byWord = Map.groupBy(commands, ({ path }) => path.split(' ')[0] ?? path)
  const about = (word: string): string => groups[word] ?? byWord.get(word)?.[0]?.summary ?? ''
  const pages = [...byWord].map(([word, inside]): [string, string] => [
    `raftway-${word}.1`,
    wordPage({ word, about: about(word), commands: inside, version }),
  ])
  const list = [...byWord.keys()].map((word) => term(`${bold(`raftway-${word}`)}(1)`, about(word)))
  return new Map([['raftway.1', mainPage(list, version)], ...pages])
}

function mainPage(list: readonly string[], version: string): string {
  const codes = Object.entries(EXIT).map(([name, code]) => `${code} ${CODES[name] ?? name}`)
  return lines(
    title('RAFTWAY', version),
    section('NAME', escaped('raftway - an API gateway fleet that configures itself')),
    section('SYNOPSIS', `${bold('raftway')} ${italic('COMMAND')} [${italic('OPTION')}]...`),
    section(
      'DESCRIPTION',
      escaped(
        'A small Raft cluster, the control plane, keeps your definitions. Stateless gateways follow it and serve the traffic. ' +
          'Each command below has a page of its own, and --help.',
      ),
    ),
    section('COMMANDS', ...list),
    section('ENVIRONMENT', escaped(ENVIRONMENT)),
    section('EXIT STATUS', escaped(codes.join(', '))),
    section(
      'FILES',
      term('/etc/raftway/server.yaml', 'options of raftway-server.service'),
      term('/etc/raftway/gateway.yaml', 'options of raftway-gateway.service'),
      term('/var/lib/raftway', 'data of the node'),
      term('/usr/share/doc/raftway', 'guides, examples and licences'),
    ),
  )
}

const ENVIRONMENT =
  'Every option can also be an environment variable: RAFTWAY_DATA_DIR for --data-dir. The command line takes precedence.'

/** Descriptions for exit codes whose name is not self-explanatory. */
const CODES: Readonly<Record<string, string>> = {
  different: 'differences found',
  notFound: 'not found',
  unavailable: 'no leader or timeout',
}

function wordPage(page: {
  readonly word: string
  readonly about: string
  readonly commands: readonly Command[]
  readonly version: string
}): string {
  const { word, about, commands, version } = page
  return lines(
    title(`RAFTWAY-${word.toUpperCase()}`, version),
    section('NAME', escaped(`raftway-${word} - ${about}`)),
    section('SYNOPSIS', ...commands.map(({ usage }) => `.B ${escaped(`raftway ${usage}`)}\n.br`)),
    ...commands.map((command) => commandSection(command)),
    section('ENVIRONMENT', escaped(ENVIRONMENT)),
    section('SEE ALSO', `${bold('raftway')}(1)`),
  )
}

function commandSection({ path, summary, examples, positionals, options }: Command): string {
  const places = Object.entries(positionals).map(([name, { describe }]) =>
    term(italic(name), describe),
  )
  return section(
    `raftway ${path}`.toUpperCase(),
    escaped(`${summary}.`),
    ...places,
    ...Object.entries(options).map(([name, spec]) => term(optionHead(name, spec), about(spec))),
    ...examples.map(
      ([line, what]) => `.PP\n${escaped(what)}:\n.PP\n.RS 4\n.EX\n${escaped(line)}\n.EE\n.RE`,
    ),
  )
}

const VALUES = {
  string: 'TEXT',
  number: 'NUMBER',
  share: '0..1',
  boolean: '',
  list: 'TEXT',
} as const

function optionHead(name: string, { type, alias, choices }: OptionSpec): string {
  const value = type === 'boolean' ? '' : ` ${italic(choices?.join('|') ?? VALUES[type])}`
  const short = alias === undefined ? '' : `, ${bold(`-${alias}`)}`
  return `${bold(`--${name}`)}${short}${value}`
}

function about({ describe, default: usual, required }: OptionSpec): string {
  if (required === true) return `${describe}. Required`
  const isReported =
    usual === undefined || usual === false || usual === '' || describe.includes('default')
  return isReported ? describe : `${describe}. Default ${usual}`
}

function title(name: string, version: string): string {
  return `.TH ${escaped(name)} 1 "" "raftway ${version}" "Raftway"`
}

function section(name: string, ...parts: readonly string[]): string {
  return lines(`.SH "${escaped(name)}"`, ...parts)
}

/** `head` is ready for the page, `body` is plain text. */
function term(head: string, body: string): string {
  return lines('.TP', head, escaped(body))
}

function lines(...parts: readonly string[]): string {
  return parts.map((part) => part.trimEnd()).join('\n') + '\n'
}

function bold(words: string): string {
  return String.raw`\fB${escaped(words)}\fR`
}

function italic(words: string): string {
  return String.raw`\fI${escaped(words)}\fR`
}

/** A line that begins with a dot or an apostrophe would be a request, and a bare hyphen becomes a dash. */
function escaped(words: string): string {
  return words
    .replaceAll('\\', String.raw`\e`)
    .replaceAll('-', String.raw`\-`)
    .replaceAll(/^(?=[.'])/gm, String.raw`\&`)
}
