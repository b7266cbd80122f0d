import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { nameSchema } from '#shared/schemas/common.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { unknownField } from '#shared/text/suggest.ts'
import type { Issue } from '#shared/base/errors.ts'
import { API_KEY_CHARS_MAX } from '#shared/base/bounds.ts'
import { csvRecords } from './csv.ts'
import { isObject, tryParseJson } from '#shared/text/json.ts'

/** Converts a JSON line in another gateway's format to the members of a row. */
type RowConverter = (
  line: Readonly<Record<string, unknown>>,
) => Omit<RawRow, 'line'> | { readonly issues: readonly Issue[] }

type RowFormat = 'csv' | 'ndjson' | RowConverter

/**
 * Content of the column `key`: a hash, or the key itself. With `generate` the column is empty, and keys are created.
 */
export type KeyForm = 'hashed' | 'plain' | 'generate'

type Credentials = NonNullable<ConsumerSpec['credentials']>
export type RowKey = NonNullable<Credentials['keys']>[number]

/** A Consumer from one row of a file. */
export type Row = {
  /** From 1. */
  readonly line: number
  readonly name: string
  readonly team: string | undefined
  readonly labels: Readonly<Record<string, string>> | undefined
  readonly spec: ConsumerSpec
  /** Name of the key to create. Null: none. */
  readonly keyName: string | null
}

export type RowIssue = Issue & { readonly line: number }

/** Valid rows in file order, issues of invalid ones, and notes on fields that were ignored. */
export type ReadRows = {
  readonly rows: readonly Row[]
  readonly issues: readonly RowIssue[]
  readonly leftOut: readonly RowIssue[]
}

/** An unchecked row: its members by name. */
type RawRow = {
  readonly line: number
  readonly members: Readonly<Record<string, unknown>>
  readonly leftOut?: readonly Issue[]
}

const COLUMNS = [
  'name',
  'team',
  'plans',
  'roles',
  'groups',
  'enabled',
  'emailVerified',
  'expiresAt',
  'description',
  'key',
  'keyName',
  'keyCreatedAt',
  'username',
  'passwordHash',
]
/** Columns for a single label or a single member of metadata. */
const DOTTED = /^(label|metadata)\.(.+)$/
const MEMBERS = [...COLUMNS, 'labels', 'metadata', 'spec', 'kind', 'revision', 'createdRevision']
const KEY_NAME = 'import'
/** The last four characters of a shorter key would reveal too much. */
const LAST_FOUR_CHARS_MIN = 16

/** Parses CSV with a header line, or JSON lines. Throws UsageError for malformed CSV. */
export function readRows(text: string, format: RowFormat, keys: KeyForm): ReadRows {
  const issues: RowIssue[] = []
  const rows: Row[] = []
  const leftOut: RowIssue[] = []
  const lines = new Map<string, number>()
  const given = format === 'csv' ? csvRows(text, issues) : jsonRows(text, format, issues)
  for (const each of given) {
    const row = parseRow(each, keys, issues)
    if (row === null) continue
    for (const { path, message } of each.leftOut ?? []) {
      // A key that will be generated is not missing.
      if (path !== 'api_key' || row.keyName === null)
        leftOut.push({ line: row.line, path, message })
    }
    const first = lines.get(row.name)
    if (first === undefined) {
      lines.set(row.name, row.line)
      rows.push(row)
    } else {
      const message = `${row.name} already appears on line ${first}`
      issues.push({ line: row.line, path: 'name', message })
    }
  }
  return { rows, issues, leftOut }
}

function* csvRows(text: string, issues: RowIssue[]): Generator<RawRow> {
  let head: readonly string[] | null = null
  for (const { line, cells } of csvRecords(text)) {
    if (head === null) {
      head = cells
      for (const column of cells) {
        if (COLUMNS.includes(column) || DOTTED.test(column)) continue
        const known = [...COLUMNS, 'label.…', 'metadata.…']
        const message = unknownField(column, known).replace('field', 'column')
        issues.push({ line, path: column, message })
      }
      if (!cells.includes('name')) issues.push({ line, path: 'name', message: 'is required' })
      if (issues.length > 0) return
      continue
    }
    if (cells.length !== head.length) {
      const message = `has ${cells.length} cells, the header row has ${head.length}`
      issues.push({ line, path: '', message })
      continue
    }
    const pairs = head.map((column, at): [string, string] => [column, cells[at] ?? ''])
    // An empty cell counts as missing.
    yield { line, members: Object.fromEntries(pairs.filter(([, cell]) => cell !== '')) }
  }
}

function* jsonRows(text: string, format: RowFormat, issues: RowIssue[]): Generator<RawRow> {
  for (const [at, content] of text.split('\n').entries()) {
    const line = at + 1
    if (content.trim() === '') continue
    const members = jsonObject(content)
    if (members === null) {
      issues.push({ line, path: '', message: 'is not a JSON object' })
      continue
    }
    const read = typeof format === 'function' ? format(members) : { members }
    if ('members' in read) yield { line, ...read }
    else issues.push(...read.issues.map((issue) => ({ line, ...issue })))
  }
}

function jsonObject(text: string): Readonly<Record<string, unknown>> | null {
  const value = tryParseJson(text)
  return isObject(value) ? value : null
}

function parseRow({ line, members }: RawRow, keys: KeyForm, issues: RowIssue[]): Row | null {
  const before = issues.length
  const issue = (path: string, message: string): void => void issues.push({ line, path, message })
  for (const member of Object.keys(members)) {
    if (MEMBERS.includes(member) || DOTTED.test(member)) continue
    issue(member, unknownField(member, MEMBERS))
  }
  const { name, key } = members
  const credentials = buildCredentials(members, keys, issue)
  const input = {
    kind: members['kind'] ?? 'Consumer',
    name,
    ...optional('team', members['team']),
    ...optional('labels', together(members, 'label', members['labels'])),
    spec: { ...buildSpec(members), ...optional('credentials', credentials) },
  }
  if (issues.length > before) return null
  const parsed = parseDefinition(input)
  if (!parsed.ok) {
    for (const { path, message } of parsed.issues) issue(path, message)
    return null
  }
  const { value } = parsed
  if (value.kind !== 'Consumer') {
    issue('kind', 'must be Consumer')
    return null
  }
  const keyName = nameSchema.safeParse(members['keyName'] ?? KEY_NAME)
  const isMade = keys === 'generate' && key === undefined
  if (isMade && !keyName.success) {
    issue('keyName', 'must be a name: a-z, 0-9, "." and "-"')
    return null
  }
  return {
    line,
    name: value.name,
    team: value.team,
    labels: value.labels,
    spec: value.spec,
    keyName: isMade ? (keyName.data ?? null) : null,
  }
}

/** Returns the spec of a row, or builds it from the row's members. */
function buildSpec(members: RawRow['members']): Readonly<Record<string, unknown>> {
  const { spec, plans, roles, groups, enabled, emailVerified, expiresAt, description } = members
  const given = spec !== null && typeof spec === 'object' ? (spec as Record<string, unknown>) : {}
  return {
    ...given,
    ...optional('plans', parseList(plans)),
    ...optional('roles', parseList(roles)),
    ...optional('groups', parseList(groups)),
    ...optional('enabled', parseBoolean(enabled)),
    ...optional('emailVerified', parseBoolean(emailVerified)),
    ...optional('expiresAt', expiresAt),
    ...optional('description', description),
    ...optional(
      'metadata',
      together(members, 'metadata', members['metadata'] ?? given['metadata']),
    ),
  }
}

type ReportIssue = (path: string, message: string) => void

function buildCredentials(
  members: RawRow['members'],
  keys: KeyForm,
  issue: ReportIssue,
): Readonly<Record<string, unknown>> | undefined {
  const { key, keyName = KEY_NAME, keyCreatedAt, username, passwordHash, spec } = members
  const given =
    spec !== null && typeof spec === 'object' && 'credentials' in spec
      ? (spec.credentials as Readonly<Record<string, unknown>>)
      : undefined
  const made: Record<string, unknown> = { ...given }
  if (key !== undefined) {
    const stored = storedKey(key, keys, issue)
    const others = Array.isArray(made['keys']) ? (made['keys'] as unknown[]) : []
    const at = optional('createdAt', keyCreatedAt)
    made['keys'] = [...others, { name: keyName, ...stored, ...at }]
  }
  if ((username === undefined) !== (passwordHash === undefined))
    issue('username', 'requires passwordHash')
  else if (username !== undefined) made['basic'] = [{ username, hash: passwordHash }]
  return Object.keys(made).length === 0 ? undefined : made
}

function storedKey(key: unknown, keys: KeyForm, issue: ReportIssue): object {
  if (keys === 'generate') issue('key', 'must be omitted when keys are generated')
  if (keys === 'hashed') {
    if (typeof key !== 'string' || !/^[0-9a-f]{64}$/.test(key))
      issue('key', 'must be the hash of a key, 64 hex digits; --keys plain accepts unhashed keys')
    return { hash: key }
  }
  if (typeof key !== 'string' || key.length > API_KEY_CHARS_MAX) {
    issue('key', `must be text of 1 to ${API_KEY_CHARS_MAX} characters`)
    return {}
  }
  return hashedKey(key)
}

/** Returns what a Consumer stores of a key. A short key does not show its end. */
export function hashedKey(key: string): { readonly hash: string; readonly lastFour?: string } {
  const hash = hashApiKey(key)
  return key.length < LAST_FOUR_CHARS_MIN ? { hash } : { hash, lastFour: key.slice(-4) }
}

function parseBoolean(value: unknown): unknown {
  return value === 'true' ? true : value === 'false' ? false : value
}

function parseList(value: unknown): unknown {
  if (typeof value !== 'string') return value
  return value
    .split(';')
    .map((part) => part.trim())
    .filter((part) => part !== '')
}

/** Combines an object with single members such as `label.team`. */
function together(members: RawRow['members'], prefix: string, whole: unknown): unknown {
  const single = Object.entries(members).flatMap(([member, value]): [string, unknown][] => {
    const [, found, below = ''] = DOTTED.exec(member) ?? []
    return found === prefix ? [[below, value]] : []
  })
  if (single.length === 0) return whole
  return { ...(whole as object | undefined), ...Object.fromEntries(single) }
}

function optional(member: string, value: unknown): Readonly<Record<string, unknown>> {
  return value === undefined ? {} : { [member]: value }
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: a format of `raftway consumer import`. */
    consumerFormat: {
      readonly name: string
      readonly describe: string
      load(): Promise<RowConverter>
    }
  }
}
