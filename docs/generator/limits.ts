import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { code, page, table } from './markdown.ts'

const ROOT = join(import.meta.dirname, '../..')

/** An extension may add sections of its own, which follow these. */
const SECTIONS = [
  'Definitions',
  'Routing',
  'Upstreams',
  'Clients',
  'Consumers and rate limits',
  'Authentication',
  'Request validation',
  'Other plugins',
  'Access records and metrics',
  'Cluster and admin API',
  'Rollouts',
  'Certificates',
  'Service mesh',
  'Command line',
]

/** A constant whose docstring ends in `@limit SECTION`. */
const LIMIT =
  /\/\*\*(?<about>(?:(?!\*\/)[^])*)@limit (?<section>[\w ]+?)\s+\*\/\n(?:export )?const (?<name>\w+) = (?<value>.+)/g

/** Returns the page of the limits that users can reach. Throws for an unknown section, or a value that is not a product of numbers. */
export function limitsPage(): string {
  const files = globSync('{cli,control-plane,extensions,gateway,plugins,sdk,shared}/**/*.ts', {
    cwd: ROOT,
  })
  const rows = new Map(SECTIONS.map((section) => [section, new Array<string[]>()]))
  for (const file of files.toSorted()) {
    for (const { groups = {} } of readFileSync(join(ROOT, file), 'utf8').matchAll(LIMIT)) {
      const { about = '', section = '', name = '', value = '' } = groups
      const product = value
        .replaceAll('_', '')
        .split('*')
        .reduce((all, factor) => all * Number(factor), 1)
      if (/^extensions\b/.test(file) && !rows.has(section)) rows.set(section, [])
      const list = rows.get(section)
      if (list === undefined || Number.isNaN(product)) {
        throw new Error(
          `${file}: ${name} must be a product of numbers, in one of the sections ${SECTIONS.join(', ')}`,
        )
      }
      list.push([
        code(name),
        shown(name, product),
        about
          .replace(/\s*\n \*/g, ' ')
          .replace(/ +/g, ' ')
          .trim(),
      ])
    }
  }
  return page(
    '# Limits',
    'These limits are fixed, unless the description calls the value a default. The pages of the ' +
      '[kinds and plugins](README.md) list the range of each field.',
    ...[...rows].map(([section, list]) => {
      const sorted = list.toSorted(([a = ''], [b = '']) => (a < b ? -1 : 1))
      return `## ${section}\n\n${table(['limit', 'value', 'description'], sorted)}`
    }),
  )
}

/** Formats a value with its unit, which is a word of the name. */
function shown(name: string, value: number): string {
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
