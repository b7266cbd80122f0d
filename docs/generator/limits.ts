import { readFileSync } from 'node:fs'
import * as accessLimits from '../../shared/limits/access-limits.ts'
import * as limits from '../../shared/limits/limits.ts'
import * as modelLimits from '../../shared/limits/model-limits.ts'
import { code, page, table } from './markdown.ts'

const FOLDER = new URL('../../shared/limits/', import.meta.url)

/** Files in the order of the page, with the heading of what stands before their first one. */
const FILES: readonly (readonly [file: string, heading: string, values: Values])[] = [
  ['limits.ts', 'Definitions', limits],
  ['access-limits.ts', 'Callers', accessLimits],
  ['token-limits.ts', 'Tokens of callers', limits],
  ['gateway-limits.ts', 'Gateways', limits],
  ['model-limits.ts', 'Model APIs', modelLimits],
  ['sink-limits.ts', 'Sinks', limits],
  ['node-limits.ts', 'Nodes', limits],
  ['fleet-limits.ts', 'Large fleets', limits],
]

type Values = Readonly<Record<string, unknown>>

type Limit = { readonly name: string; readonly value: string; readonly about: string }

/** Every bound and default by name: what constants say of themselves, and their values. */
export function limitsPage(): string {
  const sections = FILES.flatMap((file) => [...sectionsOf(...file)])
  return page(
    '# Limits',
    'Error messages name the limit that was reached. Only an option of a command can change one. ' +
      '`_MAX` is the most, `_MIN` the least, `_DEFAULT` what holds when you say nothing.',
    ...sections.map(([heading, found]) => {
      const rows = found.map(({ name, value, about }) => [code(name), value, about])
      return `## ${heading}\n\n${table(['limit', 'value', 'what it bounds'], rows)}`
    }),
  )
}

/** The limits of a file under its comments that stand alone, which are headings. */
function sectionsOf(
  file: string,
  first: string,
  values: Values,
): ReadonlyMap<string, readonly Limit[]> {
  const sections = new Map<string, Limit[]>()
  let heading = first
  const text = readFileSync(new URL(file, FOLDER), 'utf8')
  const pattern =
    /\n\n\/\/ (?<heading>[^\n.]+)\n\n|(?:\/\*\*(?<about>(?:(?!\*\/)[^])*)\*\/\n)?export const (?<name>\w+_(?:MAX|MIN|DEFAULT))\b/g
  for (const { groups } of text.matchAll(pattern)) {
    if (groups?.['heading'] !== undefined) {
      heading = groups['heading']
      continue
    }
    const about = (groups?.['about'] ?? '').replace(/\n \*/g, ' ').replace(/\s+/g, ' ').trim()
    const name = groups?.['name'] ?? ''
    const limit = { name, value: shown(name, values[name]), about }
    sections.set(heading, [...(sections.get(heading) ?? []), limit])
  }
  return sections
}

/** A value with its unit, which is a word of the name. */
function shown(name: string, value: unknown): string {
  if (typeof value !== 'number') return String(value)
  if (value >= Number.MAX_SAFE_INTEGER) return 'any'
  const words = name.split('_')
  if (words.includes('MS')) return duration(value)
  if (words.includes('SECONDS')) return duration(value * 1_000)
  if (words.includes('BYTES')) return size(value)
  if (words.includes('KIB')) return size(value * 1_024)
  if (words.includes('MIB')) return size(value * 1_024 ** 2)
  if (words.includes('CHARS')) return `${count(value)} characters`
  if (words.includes('HOURS')) return `${count(value)} hours`
  return words.includes('PERCENT') ? `${count(value)} %` : count(value)
}

const SIZES = [
  [1_024 ** 3, 'GiB'],
  [1_024 ** 2, 'MiB'],
  [1_024, 'KiB'],
] as const
const TIMES = [
  [2 * 86_400_000, 86_400_000, 'days'],
  [3_600_000, 3_600_000, 'h'],
  [60_000, 60_000, 'min'],
  [1_000, 1_000, 's'],
] as const

function size(bytes: number): string {
  const [unit, name] = SIZES.find(([each]) => bytes >= each && bytes % each === 0) ?? [1, 'bytes']
  return `${count(bytes / unit)} ${name}`
}

function duration(ms: number): string {
  const time = TIMES.find(([least, unit]) => ms >= least && ms % unit === 0)
  const [, unit, name] = time ?? [0, 1, 'ms']
  return `${count(ms / unit)} ${name}`
}

function count(value: number): string {
  return value.toLocaleString('en-US')
}
