import { fieldsByName, type RecordField } from '#shared/records/access-record.ts'
import { TOTAL_FIELDS, type Filter, type Selection } from './traffic-query.ts'

/** Values by name. A condition refers to them as `$name`. */
export type SqlValues = Record<string, string | number>

/** SQL conditions and their parameters. Caller input is never part of the SQL. `time` is the time range, and `rest` everything else. */
export type SqlCondition = {
  readonly time: string
  readonly rest: string
  readonly values: SqlValues
}

/** Failed requests. */
export const IS_ERROR_SQL = `("outcome" = 'failed')`

/** Where a formula begins in a cell of a CSV file. If the list separator is `;` or a tab, a cell also begins after these. */
export const FORMULA_PATTERN = String.raw`(^|[;\t\r\n])([ "]*[=+@-])`

/** The records that the total of a plugin's field covers. */
export function coveredSql({ name, totalWhere = name }: RecordField): string {
  return `"${totalWhere}" ${fieldsByName().get(totalWhere)?.unset === 0 ? '> 0' : 'IS NOT NULL'}`
}

/** The records that any such total covers. */
export const HAS_TOTALS_SQL = `(${[...new Set(TOTAL_FIELDS.map(coveredSql))].join(' OR ') || 'FALSE'})`

/** The condition for the records of a selection. */
export function buildCondition({ fromMs, toMs, filters, apis }: Selection): SqlCondition {
  const values: SqlValues = {}
  const bind = (value: string | number): string => {
    const name = `v${Object.keys(values).length}`
    values[name] = value
    return typeof value === 'number' ? `$${name}::DOUBLE` : `$${name}::VARCHAR`
  }
  const time = `"time" >= ${bind(fromMs)}::BIGINT AND "time" < ${bind(toMs)}::BIGINT`
  const parts = [
    'TRUE',
    ...filters.map((filter) => {
      const sql = filterSql(filter, bind)
      return filter.isNot ? `(${sql}) IS NOT TRUE` : sql
    }),
  ]
  if (apis !== null) {
    const names = apis.map(({ name }) => name)
    parts.push(`list_contains(${bind(JSON.stringify(names))}::JSON::VARCHAR[], "api")`)
    for (const { name, sinceMs } of apis) {
      if (sinceMs > fromMs)
        parts.push(`NOT ("api" = ${bind(name)} AND "time" < ${bind(sinceMs)}::BIGINT)`)
    }
  }
  return { time, rest: parts.join(' AND '), values }
}

type Bind = (value: string | number) => string

function filterSql(filter: Filter, bind: Bind): string {
  const column = `"${filter.field}"`
  switch (filter.type) {
    case 'equals':
      return filter.value === null
        ? `(${column} IS NULL OR ${column}::VARCHAR = '')`
        : `${column} = ${bind(filter.value)}`
    case 'matches':
      // ILIKE backtracks for each `*`: four of them take minutes for one long path.
      return `regexp_full_match(${column}, ${bind(toRe2Expression(filter.pattern))}, 'is')`
    case 'between': {
      const ends = [
        ...(filter.from === null ? [] : [`${column} >= ${bind(filter.from)}`]),
        ...(filter.to === null ? [] : [`${column} <= ${bind(filter.to)}`]),
      ]
      return `(${ends.join(' AND ')})`
    }
    case 'within':
      return withinSql(column, filter.network, bind)
    default:
      return filter satisfies never
  }
}

/** A regular expression for RE2. `*` matches any characters, and all others are literal. */
export function toRe2Expression(pattern: string): string {
  return pattern.replace(/[\\^$.|?+()[\]{}]/g, '\\$&').replace(/\*+/g, '.*')
}

/** `in_network` takes half a microsecond per record. So for IPv4, the text of the whole bytes of the prefix is compared first. */
function withinSql(column: string, network: string, bind: Bind): string {
  const found = `in_network(${column}, ${bind(network)})`
  const [text = '', length = ''] = network.split('/')
  if (text.includes(':')) return `(contains(${column}, ':') AND ${found})`
  const bytes = text.split('.').slice(0, Math.floor(Number(length) / 8))
  const start = bytes.map((byte) => `${byte}.`).join('')
  return `(starts_with(${column}, ${bind(start)}) AND ${found})`
}
