import { toRe2Expression, type SqlValues } from '../store/conditions.ts'
import type { Filter, Selection } from '../store/traffic-query.ts'

/** The time of a row in milliseconds since 1970. */
export const TIME_MS_SQL = 'toUnixTimestamp64Milli("time")'

/** Later times would overflow the dates of partitions. */
export const TIME_MS_MAX = Date.UTC(2100, 0, 1)
/** ClickHouse rejects a parameter of more than 128 KiB (`http_max_field_value_size`). */
const PARAMETER_CHARS_MAX = 100_000

/** From a time, included, to another, excluded. In milliseconds since 1970. */
export type Range = readonly [fromMs: number, toMs: number]

/** Builds the conditions of one query, and collects their parameters. Caller input is never part of the SQL. */
export class Conditions {
  readonly values: SqlValues = {}
  #count = 0

  /** Returns the placeholder for a value. */
  bind(value: string | number, type = typeof value === 'number' ? 'Float64' : 'String'): string {
    const name = `v${this.#count++}`
    this.values[name] = value
    return `{${name}:${type}}`
  }

  /** Returns an array of texts that contain no comma, such as names. In a URL, this is half as long as an array parameter. */
  list(items: readonly (string | number)[]): string {
    const text = items.join()
    const pieces = ["''"]
    for (let at = 0; at < text.length; at += PARAMETER_CHARS_MAX)
      pieces.push(this.bind(text.slice(at, at + PARAMETER_CHARS_MAX)))
    return items.length === 0 ? 'emptyArrayString()' : `splitByChar(',', concat(${pieces.join()}))`
  }

  /** Like `list`, for whole numbers. */
  numbers(items: readonly number[]): string {
    return `CAST(${this.list(items)}, 'Array(Int64)')`
  }

  /** The rows in any of the ranges. A bare number would be compared as seconds. */
  during(ranges: readonly Range[]): string {
    const at = (ms: number): string =>
      `fromUnixTimestamp64Milli(${this.bind(Math.min(ms, TIME_MS_MAX), 'Int64')}, 'UTC')`
    const each = ranges.map(([fromMs, toMs]) => `"time" >= ${at(fromMs)} AND "time" < ${at(toMs)}`)
    return `(${each.join(' OR ') || 'false'})`
  }

  /** The rows of a selection, regardless of its range. */
  matching({ fromMs, filters, apis }: Selection): string {
    const parts = filters.map((filter) => {
      const sql = this.#filter(filter)
      return filter.isNot ? `NOT ifNull(${sql}, false)` : sql
    })
    if (apis !== null) parts.push(`"api" IN ${this.list(apis.map(({ name }) => name))}`)
    const reused = apis?.filter(({ sinceMs }) => sinceMs > fromMs) ?? []
    if (reused.length > 0) {
      const names = this.list(reused.map(({ name }) => name))
      const times = this.numbers(reused.map(({ sinceMs }) => sinceMs))
      parts.push(`${TIME_MS_SQL} >= transform("api", ${names}, ${times}, 0)`)
    }
    return parts.join(' AND ') || 'true'
  }

  /** The records of a selection. */
  of(selection: Selection): string {
    return `${this.during([[selection.fromMs, selection.toMs]])} AND ${this.matching(selection)}`
  }

  #filter(filter: Filter): string {
    const column = `"${filter.field}"`
    switch (filter.type) {
      case 'equals':
        return filter.value === null
          ? `ifNull(toString(${column}), '') = ''`
          : `${column} = ${this.bind(filter.value)}`
      case 'matches':
        return `match(${column}, ${this.bind(`(?is)^${toRe2Expression(filter.pattern)}$`)})`
      case 'between':
        return `${column} BETWEEN ${this.bind(filter.from ?? 0)} AND ${this.bind(filter.to ?? Number.MAX_VALUE)}`
      case 'within': {
        // `isIPAddressInRange` fails the query for a client that is not an address.
        const [address = '', length = ''] = filter.network.split('/')
        const isV6 = address.includes(':')
        const bits = this.bind(Number(length) + (isV6 ? 0 : 96), 'UInt8')
        const range = `IPv6CIDRToRange(toIPv6(${this.bind(address)}), ${bits})`
        return `((position(${column}, ':') > 0) = ${isV6} AND toIPv6OrNull(${column}) BETWEEN ${range}.1 AND ${range}.2)`
      }
      default:
        return filter satisfies never
    }
  }
}
