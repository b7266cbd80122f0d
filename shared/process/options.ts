import { hostname } from 'node:os'
import { type Issue, maskUserinfo } from '../base/errors.ts'
import { URL_CHARS_MAX } from '../base/bounds.ts'
import { formatDuration, parseDuration } from '../text/duration.ts'

// The options of a process are declared in one table. Its flags, help, RAFTWAY_* variables, validation, types and reference page
// derive from that table. This does not use zod, which would add a sixth to the memory of an idle gateway.

/** Rows by the name of their setting. A nested table becomes a nested object in the settings. */
export type OptionTable = { readonly [name: string]: OptionRow | OptionTable }

/** One option. Without a default, its value is null, false, or an empty list. */
export type OptionRow = OptionType & {
  /** The command line's name for it. Default: the name of the row in kebab-case, without `Ms`. Null: only programs can set it. */
  readonly flag?: string | null
  readonly description: string
  /** The flag without which this one has no effect. The command line then rejects it. */
  readonly needs?: string
  /** Its heading in the help, for an option that its command does not list. */
  readonly section?: string
  /** `server start` also accepts `@FILE`, and warns if other users can read that file. */
  readonly isSecret?: true
}

type OptionType =
  | { readonly type: 'text'; readonly default?: string | (() => string); readonly parse?: Parse }
  /** Separated by commas on the command line. `max` limits the items, and `parse` gets each one. */
  | { readonly type: 'list'; readonly max?: number; readonly parse?: Parse }
  | { readonly type: 'choice'; readonly choices: readonly string[]; readonly default?: string }
  /** A `share` is 0 to 1. The minimum is 0 unless it is given. */
  | ({ readonly type: 'integer' | 'share' } & Bounds<number>)
  /** Written as `90s` or `64MiB` in tables and on the command line. Programs use milliseconds or bytes. */
  | ({ readonly type: 'duration' | 'size' } & Bounds<string | number>)
  /** A boolean that the command line sets with one of two words. The first one means true. Default: `on` and `off`. */
  | {
      readonly type: 'switch'
      readonly choices?: readonly [string, string]
      readonly default: string
    }
  /** An address to listen on: `HOST:PORT` or `:PORT` on the command line. */
  | { readonly type: 'address'; readonly default: string }
  /** A `boolean` is a flag without a value. `pairs` is a repeatable `KEY=VALUE`. */
  | {
      readonly type: 'boolean' | 'pairs'
      readonly default?: never
      readonly accepts?: (key: string, value: string) => boolean
      readonly example?: string
    }

type Bounds<T> = { readonly default?: T; readonly min?: T; readonly max?: T }

/** Validates a text, and returns the value for the settings. */
type Parse = (text: string) => unknown

/** What `parse` returns for a text that it rejects. */
export class Invalid {
  readonly reason: string

  constructor(reason: string) {
    this.reason = maskUserinfo(reason)
  }
}

/** An address to listen on or connect to. `host` has no brackets. Port 0 means any free port. */
export type HostPort = { readonly host: string; readonly port: number }

type Plain<Row extends OptionRow> = {
  text: string
  list: readonly string[]
  choice: Row extends { choices: readonly (infer Choice)[] } ? Choice : never
  integer: number
  share: number
  duration: number
  size: number
  switch: boolean
  address: HostPort
  boolean: boolean
  pairs: Readonly<Record<string, string>>
}[Row['type']]

type ParsedValue<Row, Otherwise> = Row extends { parse: (text: string) => infer Value }
  ? Exclude<Value, Invalid>
  : Otherwise

/** What a program passes for the options of a table. Null and undefined select the default. */
export type OptionsOf<Table> = {
  readonly [Name in keyof Table]?:
    | (Table[Name] extends OptionRow ? Plain<Table[Name]> : OptionsOf<Table[Name]>)
    | null
    | undefined
}

/** The validated options of a table, with defaults. They are plain data, so they can be sent to other threads. */
export type SettingsOf<Table> = {
  readonly [Name in keyof Table]: Table[Name] extends OptionRow
    ? SettingOf<Table[Name]>
    : SettingsOf<Table[Name]>
}

type SettingOf<Row extends OptionRow> = Row extends { type: 'list' }
  ? readonly ParsedValue<Row, string>[]
  :
      | ParsedValue<Row, Plain<Row>>
      | (Row extends { default: unknown } | { type: 'boolean' | 'pairs' } ? never : null)

/** A row with its position in the table. */
export type PlacedRow = {
  readonly path: readonly string[]
  readonly flag: string | null
  readonly row: OptionRow
}

/** Returns all rows, including those of nested tables. */
export function flattenRows(
  table: OptionTable,
  parents: readonly string[] = [],
): readonly PlacedRow[] {
  return Object.entries(table).flatMap(([name, row]) => {
    const path = [...parents, name]
    if (!isRow(row)) return flattenRows(row, path)
    const {
      flag = name.replace(/Ms$/, '').replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
    } = row
    return [{ path, flag, row }]
  })
}

/** Validates options and adds the defaults. Problems are added to `issues`; the result must not be used then. */
export function readOptions<Table extends OptionTable>(
  table: Table,
  options: OptionsOf<Table>,
  issues: Issue[],
  prefix = '',
): SettingsOf<Table> {
  const given: Readonly<Record<string, unknown>> = options
  const entries = Object.entries(table).map(([name, row]) => {
    const path = prefix + name
    return isRow(row)
      ? [name, readRow(row, given[name] ?? defaultValue(row), path, issues)]
      : [name, readOptions(row, given[name] ?? {}, issues, `${path}.`)]
  })
  return Object.fromEntries(entries) as SettingsOf<Table> // Has a setting for each row.
}

/** A rule that involves several options: the path of the one to report, whether the rule holds, and the message. */
export type OptionRule = readonly [path: string, holds: boolean, message: string]

/** Returns the issues for the rules that do not hold. */
export function brokenRules(rules: readonly OptionRule[]): readonly Issue[] {
  return rules.filter(([, holds]) => !holds).map(([path, , message]) => ({ path, message }))
}

/** Returns a `parse` function that accepts the texts for which `read` returns true or a value. Its message quotes the text. */
export function mustBe<Value>(
  what: string,
  read: (text: string) => Value | null,
): (text: string) => (Value extends boolean ? string : Value) | Invalid {
  return (text) => {
    const value = read(text)
    if (value === null || value === false) return new Invalid(`must be ${what}: ${text}`)
    return (value === true ? text : value) as Value extends boolean ? string : Value
  }
}

function isRow(entry: OptionRow | OptionTable): entry is OptionRow {
  return typeof entry.type === 'string'
}

function defaultValue(row: OptionRow): unknown {
  if (row.type === 'list') return []
  if (row.type === 'pairs') return {}
  if (row.type === 'boolean') return false
  if (row.default === undefined) return null
  if (row.type === 'switch') return row.default === (row.choices?.[0] ?? 'on')
  if (row.type === 'address') return parseHostPort(row.default)
  if (row.type === 'duration' || row.type === 'size') return parseNumber(row.default)
  return typeof row.default === 'function' ? row.default() : row.default
}

function readRow(row: OptionRow, value: unknown, path: string, issues: Issue[]): unknown {
  const checked = (result: unknown, place = path): unknown => {
    if (result instanceof Invalid) issues.push({ path: place, message: result.reason })
    return result
  }
  if (value === null) return null
  if (row.type === 'text') return checked(readText(value, row.parse))
  if (row.type === 'list' && Array.isArray(value)) {
    const { max = Infinity, parse } = row
    if (value.length > max) checked(new Invalid(`may have at most ${max} items`))
    return value.map((item, at) => checked(readText(item, parse), `${path}.${at}`))
  }
  if (row.type === 'pairs') {
    const bad = Object.entries<string>(Object(value)).find(
      (pair) => row.accepts?.(...pair) === false,
    )
    if (bad !== undefined)
      checked(new Invalid(`must be like ${row.example ?? 'KEY=VALUE'}, not "${bad.join('=')}"`))
  }
  if (row.type === 'choice' && !row.choices.some((choice) => choice === value)) {
    return checked(new Invalid(`must be one of ${row.choices.join(', ')}`))
  }
  if (row.type === 'share' && !(typeof value === 'number' && value >= 0 && value <= 1)) {
    return checked(new Invalid('must be 0 to 1'))
  }
  if (row.type === 'integer' || row.type === 'duration' || row.type === 'size') {
    const { min = 0, max = Infinity } = row
    if (!Number.isSafeInteger(value)) return checked(new Invalid('must be a whole number'))
    if (Number(value) < parseNumber(min))
      return checked(new Invalid(`must be at least ${formatBound(row, min)}`))
    if (Number(value) > parseNumber(max))
      return checked(new Invalid(`must be at most ${formatBound(row, max)}`))
  }
  return value
}

function readText(text: unknown, parse: Parse | undefined): unknown {
  if (typeof text !== 'string' || text === '') return new Invalid('must not be empty')
  return parse === undefined ? text : parse(text)
}

/** Writes a default or a bound of a row as users do. */
export function formatBound<T>({ type }: OptionRow, written: T): T | string {
  return type === 'duration' && typeof written === 'number' ? formatDuration(written) : written
}

/** The value of a default or a bound in a table. */
function parseNumber(written: number | string): number {
  if (typeof written === 'number') return written
  return parseDuration(written) ?? parseByteSize(written) ?? Number.NaN
}

const UNIT_BYTES: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 }

/** Parses `64MiB`, `1GiB` or plain bytes. Returns null for anything else. */
export function parseByteSize(text: string): number | null {
  const parts = /^(\d{1,12})(KiB|MiB|GiB)?$/.exec(text)
  return parts === null ? null : Number(parts[1]) * (UNIT_BYTES[parts[2] ?? ''] ?? 1)
}

/** Parses `HOST:PORT` or `[IPv6]:PORT`. Returns null for anything else. */
export function parseHostPort(text: string): HostPort | null {
  const parts = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]\s/]+)):(\d{1,5})$/.exec(text)
  const port = Number(parts?.[3] ?? Number.NaN)
  return parts !== null && port <= 65_535 ? { host: parts[1] ?? parts[2] ?? '', port } : null
}

/** Like `parseHostPort`, for an address to listen on. `:PORT` means `host`, by default all interfaces. */
export function parseListenAddress(text: string, host = '0.0.0.0'): HostPort | null {
  return parseHostPort(text.startsWith(':') ? host + text : text)
}

/** Parses an http:// or https:// URL without a fragment. Returns null for anything else. */
export function parseHttpUrl(text: string): URL | null {
  const url = text.length > URL_CHARS_MAX ? null : URL.parse(text)
  return url !== null && /^https?:$/.test(url.protocol) && url.hash === '' ? url : null
}

/** Formats an address so that `parseHostPort` can parse it. */
export function hostPortText({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Returns the host name of this machine, in a form that is valid for nodes and gateways. */
export function nameOfHost(): string {
  const label = (hostname().split('.')[0] ?? '').toLowerCase().replace(/[^a-z0-9-]/g, '-')
  return label.slice(0, 63).replace(/^-+|-+$/g, '') || 'node'
}
