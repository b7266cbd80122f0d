import type { Command, OptionSpec, Terminal } from '#shared/registry/command.ts'
import { variableOf } from './config-option.ts'

/** A command and its arguments. */
export type PlainLine = {
  readonly command: Command
  readonly args: Readonly<Record<string, unknown>>
}

type OptionValues = Map<string, string | boolean | string[]>

const INTEGER = /^(?:0|[1-9]\d{0,14})$/
const SHARE = /^(?:0(?:\.\d{1,9})?|1)$/
/** A value that needs no interpretation: no quotes, and not like an option. */
const PLAIN = /^[^-'"`]/

/**
 * Parses a command line if it is simple: a known command, each option once with a valid value, and its arguments.
 * Returns null for everything else, such as mistakes and `--help`, which the full parser handles.
 *
 * Loading the full parser costs 10 MB of memory in a gateway, and a tenth of a second on every start.
 */
export function readPlainLine(
  argv: readonly string[],
  env: Terminal['env'],
  commands: readonly Command[],
): PlainLine | null {
  // A subcommand takes precedence over an argument of its parent.
  const [command] = commands
    .filter(({ path }) => path.split(' ').every((word, at) => argv[at] === word))
    .toSorted((a, b) => b.path.length - a.path.length)
  if (command === undefined) return null
  const rest = argv.slice(command.path.split(' ').length)
  const words: string[] = []
  const given: OptionValues = new Map()
  for (let at = 0; at < rest.length; at++) {
    const word = rest[at] ?? ''
    if (PLAIN.test(word)) {
      words.push(word)
      continue
    }
    const taken = consumeOption(command, given, { word, next: rest[at + 1] })
    if (taken === null) return null
    at += taken - 1
  }
  const positionals = placeWords(command, words)
  const options = fillIn(command, given, env)
  return positionals === null || options === null
    ? null
    : { command, args: { ...positionals, ...options } }
}

/** Reads an option. Returns how many words it takes, or null if it is not simple. */
function consumeOption(
  { options }: Command,
  given: OptionValues,
  { word, next }: { readonly word: string; readonly next: string | undefined },
): number | null {
  const equals = word.indexOf('=')
  const flag = equals === -1 ? word : word.slice(0, equals)
  const [name, spec] =
    Object.entries(options).find(
      ([long, { alias }]) => flag === `--${long}` || (alias !== undefined && flag === `-${alias}`),
    ) ?? []
  if (name === undefined || spec === undefined) return null
  const before = given.get(name)
  if (spec.type === 'boolean') {
    // The full parser would read these as a value, and report it.
    if (equals !== -1 || before !== undefined || next === 'true' || next === 'false') return null
    given.set(name, true)
    return 1
  }
  const value = equals === -1 ? next : word.slice(equals + 1)
  if (value === undefined || !PLAIN.test(value)) return null
  if (spec.type === 'list') given.set(name, [...(Array.isArray(before) ? before : []), value])
  else if (before === undefined) given.set(name, value)
  else return null
  return equals === -1 ? 2 : 1
}

/** Assigns words to positional arguments. Returns null if there are too few or too many. */
function placeWords(
  { usage, positionals }: Command,
  words: readonly string[],
): Readonly<Record<string, unknown>> | null {
  const specs = Object.entries(positionals)
  const needed = usage.split('<').length - 1
  const allowed = specs.some(([, { isList }]) => isList) ? Infinity : specs.length
  if (words.length < needed || words.length > allowed) return null
  return Object.fromEntries(
    specs.map(([name, { isList }], at) => [name, isList ? words.slice(at) : words[at]]),
  )
}

/** Returns every option with its value: from the command line, the environment, or the default. */
function fillIn(
  { options }: Command,
  given: OptionValues,
  env: Terminal['env'],
): Readonly<Record<string, unknown>> | null {
  const args: Record<string, unknown> = {}
  for (const [name, spec] of Object.entries(options)) {
    const fromEnv = env[variableOf(name)] ?? ''
    const flag = given.get(name)
    const variable =
      fromEnv === '' || spec.isFlagOnly === true ? undefined : readVariable(fromEnv, spec)
    // The parser checks a variable even if the command line overrides it.
    if (variable === null) return null
    const value = flag ?? variable
    if (value === undefined) {
      if (spec.required === true) return null
      if (spec.default !== undefined) args[name] = spec.default
      continue
    }
    if (!isOfKind(value, spec)) return null
    args[name] = spec.type === 'number' || spec.type === 'share' ? Number(value) : value
  }
  return args
}

/** Returns null if the value is not simple. */
function readVariable(text: string, spec: OptionSpec): string | boolean | string[] | null {
  if (spec.type === 'boolean') return parseBoolean(text)
  if (!PLAIN.test(text) || !isOfKind(text, spec)) return null
  return spec.type === 'list' ? text.split(',') : text
}

/** Parses the value of a boolean option. Returns null if it is not one. */
export function parseBoolean(text: string): boolean | null {
  if (/^(true|yes|on|1)$/i.test(text)) return true
  return /^(false|no|off|0)$/i.test(text) ? false : null
}

function isOfKind(value: string | boolean | string[], { type, choices }: OptionSpec): boolean {
  if (typeof value !== 'string') return choices === undefined
  if (type === 'number') return INTEGER.test(value)
  if (type === 'share') return SHARE.test(value)
  return choices === undefined || choices.includes(value)
}
