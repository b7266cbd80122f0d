import { readFile, stat } from 'node:fs/promises'
import { isMap, isNode, isScalar, isSeq, LineCounter, parseDocument } from 'yaml'
import type { Command, OptionSpec, Terminal } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'
import { describeFileError } from '#shared/base/errors.ts'
import { suggest } from '#shared/text/suggest.ts'
import { yamlFaults } from '#shared/text/yaml-message.ts'
import { variableOf } from './config-option.ts'
import { parseBoolean } from './plain-line.ts'

/** One key of a file. */
type Entry = {
  readonly name: string
  /** `FILE:LINE` */
  readonly place: string
  /** Pairs are `KEY=VALUE`. Null if the value, or a part of it, is empty or nested. */
  readonly value: {
    readonly type: 'text' | 'list' | 'pairs'
    readonly texts: readonly string[]
  } | null
}

/** A command line with the options of a file. */
export type ConfiguredLine = {
  readonly argv: readonly string[]
  /** Makes a UsageError about one of these options refer to its line in the file. Returns other errors unchanged. */
  readonly locate: (error: unknown) => unknown
}

/** Options that another flag or variable also overrides. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  token: 'token-file',
  'token-file': 'token',
  'seal-key': 'seal-key-file',
}

/**
 * Adds the options of a file to a command line as flags, unless a flag or a variable overrides them. So their values are validated like
 * those of flags. Throws UsageError with all mistakes in the keys and the form of the file.
 */
export async function withConfigFile(
  file: string,
  command: Command,
  { argv, env }: { readonly argv: readonly string[]; readonly env: Terminal['env'] },
): Promise<ConfiguredLine> {
  const entries = await readConfigFile(file)
  const specs = new Map(Object.entries(command.options).filter(([name]) => name !== 'config'))
  const mistakes = entries.flatMap((entry) => {
    const mistake = findMistake(entry, specs)
    return mistake === null ? [] : `${entry.place}: ${mistake}`
  })
  if (mistakes.length > 0) throw new UsageError(mistakes.join('\n'))
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  const flags = new Set(argv.slice(0, end).map((word) => word.split('=', 1)[0]))
  const isGiven = (name: string): boolean => {
    const { alias, isFlagOnly } = specs.get(name) ?? {}
    if (flags.has(`--${name}`) || (alias !== undefined && flags.has(`-${alias}`))) return true
    return isFlagOnly !== true && (env[variableOf(name)] ?? '') !== ''
  }
  const used = entries.filter(({ name }) => !isGiven(name) && !isGiven(ALTERNATIVES[name] ?? name))
  const addPlace = (flag: string, name: string): string => {
    const entry = used.find((each) => each.name === name)
    return entry === undefined ? flag : `${entry.place}: ${name}`
  }
  return {
    argv: argv.toSpliced(end, 0, ...used.flatMap((entry) => toFlags(entry, specs.get(entry.name)))),
    locate: (error) =>
      error instanceof UsageError
        ? new UsageError(error.message.replaceAll(/^--([a-z\d-]+)/gm, addPlace))
        : error,
  }
}

/** Reads the keys of a file. Throws UsageError if it is not a YAML mapping. Errors never quote the file, which may contain a token. */
export async function readConfigFile(file: string): Promise<readonly Entry[]> {
  const text = await readRegularFile(file).catch((error: unknown) => {
    throw new UsageError(`--config: ${file} cannot be read: ${describeFileError(error)}`)
  })
  const lineCounter = new LineCounter()
  // All values stay texts, as on a command line: `1.10` is not 1.1.
  const document = parseDocument(text, { lineCounter, schema: 'failsafe', prettyErrors: false })
  const placeAt = (offset = 0): string => `${file}:${lineCounter.linePos(offset).line}`
  const faults = yamlFaults(text, document).map(({ at, message }) => `${placeAt(at)}: ${message}`)
  if (faults.length > 0) throw new UsageError(faults.join('\n'))
  const { contents } = document
  if (contents === null || (isScalar(contents) && contents.value === '')) return []
  if (!isMap(contents))
    throw new UsageError(`${placeAt(contents.range[0])}: must have lines such as "log-level: info"`)
  return contents.items.map(({ key, value }) => ({
    name: readText(key) ?? '',
    place: placeAt(isNode(key) ? key.range[0] : 0),
    value: readValue(value),
  }))
}

/** A pipe would be empty when it is read again. */
async function readRegularFile(file: string): Promise<string> {
  if (!(await stat(file)).isFile()) throw new Error('it is not a regular file')
  return readFile(file, 'utf8')
}

function readValue(node: unknown): Entry['value'] {
  const type = isSeq(node) ? 'list' : isMap(node) ? 'pairs' : 'text'
  const texts = isMap(node)
    ? node.items.map(({ key, value }) => readText(value) && `${readText(key)}=${readText(value)}`)
    : (isSeq(node) ? node.items : [node]).map(readText)
  return texts.every((text) => text !== null) ? { type, texts } : null
}

function readText(node: unknown): string | null {
  if (!isScalar(node) || typeof node.value !== 'string' || node.value === '') return null
  return node.type === 'PLAIN' && /^(~|null)$/i.test(node.value) ? null : node.value
}

function findMistake(
  { name, value }: Entry,
  specs: ReadonlyMap<string, OptionSpec>,
): string | null {
  const spec = specs.get(name)
  if (spec === undefined) {
    const meant = suggest(name.replaceAll(/^RAFTWAY_|-(ms|seconds)$/g, ''), specs.keys())
    return `unknown option "${name}"${meant === null ? '' : `, did you mean "${meant}"?`}`
  }
  const takesMany = spec.type === 'list' || spec.isCommaSeparated === true
  if (value === null || (value.type !== 'text' && !takesMany))
    return `${name} must have ${takesMany ? 'a value or a list of values' : 'one value'}: set it, or remove the line`
  const [text = ''] = value.texts
  if (spec.type === 'boolean' && parseBoolean(text) === null)
    return `${name} must be true or false, not "${text}"`
  if (spec.choices === undefined || spec.choices.includes(text)) return null
  const meant = suggest(text, spec.choices)
  const hint = meant === null ? '' : `, did you mean "${meant}"?`
  return `${name} must be one of ${spec.choices.join(', ')}, not "${text}"${hint}`
}

function toFlags({ name, value }: Entry, spec: OptionSpec | undefined): readonly string[] {
  const texts = value?.texts ?? []
  if (spec?.type === 'list' || texts.length === 0) return texts.map((text) => `--${name}=${text}`)
  if (spec?.type !== 'boolean') return [`--${name}=${texts.join(',')}`]
  // `readPlainLine` does not read a flag with `=true` or `=false`.
  if (parseBoolean(texts.join()) === true) return [`--${name}`]
  return spec.default === true ? [`--${name}=false`] : []
}
