import { isRaftwayError } from '#shared/base/errors.ts'
import {
  parseByteSize,
  formatBound,
  parseHostPort,
  parseListenAddress,
  flattenRows,
  type HostPort,
  type OptionRow,
  type OptionsOf,
  type OptionTable,
} from '#shared/process/options.ts'
import { parseDuration, suggestDurations } from '#shared/text/duration.ts'
import type { OptionSpec, OptionSpecs } from '#shared/registry/command.ts'
import { UsageError } from '../command/failures.ts'

/** Returns the command-line options for the table of a process. */
export function toFlags(table: OptionTable): OptionSpecs {
  return Object.fromEntries(
    flattenRows(table).flatMap(({ flag, row }) =>
      flag === null ? [] : [[flag, toOptionSpec(row)]],
    ),
  )
}

/** Converts parsed arguments to the options of a process, which validates them. Throws UsageError for a malformed value. */
export function readFlags<Table extends OptionTable>(
  table: Table,
  args: Readonly<Record<string, unknown>>,
): OptionsOf<Table> {
  type NestedOptions = { [name: string]: unknown }
  const options: NestedOptions = {}
  for (const { path, flag, row } of flattenRows(table)) {
    if (flag === null || args[flag] === undefined) continue
    if (row.needs !== undefined && args[row.needs] === undefined) {
      throw new UsageError(`--${flag} needs --${row.needs}`)
    }
    let parent = options
    for (const name of path.slice(0, -1)) parent = (parent[name] ??= {}) as NestedOptions
    parent[path.at(-1) ?? ''] = parseValue(row, `--${flag}`, args[flag])
  }
  return options as OptionsOf<Table> // Each value has the type of its row.
}

/** Returns a handler for errors of `startServer` and `startGateway`. It reports invalid options as a usage error, by their flags. */
export function refuseOptions(table: OptionTable): (error: unknown) => never {
  return (error) => {
    if (!isRaftwayError(error, 'INVALID_REQUEST') || error.issues.length === 0) throw error
    const texts = error.issues.map(({ path, message }) => {
      const found = flattenRows(table).find((row) =>
        `${path}.`.startsWith(`${row.path.join('.')}.`),
      )
      return `--${found?.flag ?? path}: ${message}`
    })
    throw new UsageError(texts.join('\n'))
  }
}

/** Parses a duration to milliseconds. Throws UsageError that names the option. */
export function readDuration(option: string, text: string, msMin = 1): number {
  const ms = parseDuration(text)
  if (ms !== null && ms >= msMin) return ms
  const examples = suggestDurations(Number(text) >= msMin ? text : null)
  return malformed(option, `a duration such as ${examples}`, text)
}

/** Parses `HOST:PORT` or `[IPv6]:PORT`. Throws UsageError that names the option. */
export function readHostPort(option: string, text: string): HostPort {
  return parseHostPort(text) ?? malformed(option, 'HOST:PORT, such as 127.0.0.1:7400', text)
}

/** Like `readHostPort`, but also accepts `:PORT` for all interfaces. */
export function readListenAddress(option: string, text: string): HostPort {
  return (
    parseListenAddress(text) ??
    malformed(option, 'HOST:PORT or :PORT, such as 127.0.0.1:7400', text)
  )
}

const FLAG_TYPES: Partial<Record<OptionRow['type'], OptionSpec['type']>> = {
  integer: 'number',
  share: 'share',
  boolean: 'boolean',
  pairs: 'list',
}

function toOptionSpec(row: OptionRow): OptionSpec {
  const given = 'choices' in row ? row.choices : undefined
  const choices = given ?? (row.type === 'switch' ? ['on', 'off'] : undefined)
  const spec = {
    type: FLAG_TYPES[row.type] ?? 'string',
    section: row.section,
    ...(choices && { choices }),
    ...(row.type === 'list' && { isCommaSeparated: true as const }),
  }
  const usual = row.type === 'list' ? undefined : formatBound(row, row.default)
  if (usual === undefined || typeof usual === 'function')
    return { ...spec, describe: row.description }
  // If the parser filled in the default, the flag would always count as given.
  if (row.needs !== undefined) return { ...spec, describe: `${row.description}; default ${usual}` }
  return { ...spec, describe: row.description, default: usual }
}

function parseValue(row: OptionRow, flag: string, given: unknown): unknown {
  if (row.type === 'pairs' && Array.isArray(given)) {
    const pairOf = (text: string) =>
      /^([^=]+)=(.*)$/.exec(text) ?? malformed(flag, 'KEY=VALUE', text)
    return Object.fromEntries(given.map((text) => pairOf(text).slice(1)))
  }
  if (typeof given !== 'string') return given
  if (row.type === 'list') return given.split(',').flatMap((item) => item.trim() || [])
  if (row.type === 'switch') return given === (row.choices?.[0] ?? 'on')
  if (row.type === 'address') return readListenAddress(flag, given)
  if (row.type === 'duration') return readDuration(flag, given, 0)
  if (row.type === 'size')
    return parseByteSize(given) ?? malformed(flag, 'a size such as 64MiB', given)
  return given
}

function malformed(option: string, form: string, text: string): never {
  throw new UsageError(`${option} must be ${form}, not "${text}"`)
}
