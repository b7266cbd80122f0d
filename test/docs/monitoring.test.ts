// Goal: dashboards, alerts and their documentation match what nodes and gateways export. Method: sample metrics with one instance of
// every named item, read from the code that prints them, and promtool to parse the queries.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { dashboards } from '#docs/generator/dashboards/dashboards.ts'
import { metricFamilies } from '#docs/generator/metrics.ts'
import { needs } from '../skips/needs.ts'
import { temporaryFolder } from '../kit/folders.ts'

const ROOT = join(import.meta.dirname, '../..')
const RULES = join(ROOT, 'deploy/prometheus/rules.yml')
const PAGE = readFileSync(join(ROOT, 'docs/operate/monitoring.md'), 'utf8')

/** Labels that Prometheus adds, or that belong to histograms. */
const ALWAYS = ['job', 'instance', 'le']

type Rule = {
  readonly alert: string
  readonly expr: string
  readonly annotations: Readonly<Record<string, string>>
}

const rules = (
  parse(readFileSync(RULES, 'utf8')) as { readonly groups: { readonly rules: Rule[] }[] }
).groups.flatMap((group) => group.rules)

/** An expression, and the labels that its legend or summary shows. */
type Query = { readonly place: string; readonly expr: string; readonly shown: readonly string[] }

type Panel = {
  readonly title: string
  readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[]
}

type Dashboard = {
  readonly panels: readonly Panel[]
  readonly templating: { readonly list: readonly { readonly query: string | { query: string } }[] }
}

const files = [...dashboards()].map(
  ([name, text]) => [name, JSON.parse(text) as Dashboard] as const,
)

const queries: readonly Query[] = [
  ...rules.map(({ alert, expr, annotations }) => ({
    place: alert,
    expr,
    shown: [...(annotations['summary'] ?? '').matchAll(/\$labels\.(\w+)/g)].map(
      ([, label = '']) => label,
    ),
  })),
  ...files.flatMap(([name, { panels }]) =>
    panels.flatMap(({ title, targets = [] }) =>
      targets.map(({ expr, legendFormat }) => ({
        place: `${name}: ${title}`,
        expr,
        shown: [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label = '']) => label),
      })),
    ),
  ),
]

let families: ReadonlyMap<string, readonly string[]>

beforeAll(async () => {
  const all = await metricFamilies()
  families = new Map(
    [...all].flatMap(([name, { type, labels }]) => {
      const parts = type === 'histogram' ? ['_bucket', '_sum', '_count'] : ['']
      return parts.map((part) => [`${name}${part}`, [...labels]] as const)
    }),
  )
})

/** The metrics and labels in an expression that are not exported. */
function unknownIn({ place, expr, shown }: Query): readonly string[] {
  const names = [...expr.matchAll(/\b((?:raftway|process|nodejs)_\w+)(?:\{([^}]*)\})?/g)]
  const issues: string[] = []
  const known = new Set(ALWAYS)
  for (const [, name = '', filter = ''] of names) {
    const labels = families.get(name)
    if (labels === undefined) issues.push(`${place}: nobody exports ${name}`)
    for (const label of labels ?? []) known.add(label)
    for (const [, label = ''] of filter.matchAll(/(\w+)\s*(?:=~|!~|!=|=)/g)) {
      if (![...ALWAYS, ...(labels ?? [])].includes(label))
        issues.push(`${place}: ${name} has no label ${label}`)
    }
  }
  const grouped = [...expr.matchAll(/\b(?:by|without|on|ignoring)\s*\(([^)]*)\)/g)]
  const used = grouped.flatMap(([, list = '']) => list.split(',').map((label) => label.trim()))
  for (const label of [...used, ...shown]) {
    if (label !== '' && !known.has(label)) issues.push(`${place}: no metric has the label ${label}`)
  }
  if (names.length === 0 && !expr.startsWith('up{')) issues.push(`${place}: no metric`)
  return issues
}

test('dashboards and alerts use only metrics and labels that are exported', () => {
  expect(queries.length).toBeGreaterThan(60)
  expect(queries.flatMap(unknownIn)).toEqual([])
  const bad = {
    place: 'x',
    expr: 'sum by (no) (raftway_ready{none="1"}) + raftway_x',
    shown: ['y'],
  }
  expect(unknownIn(bad)).toHaveLength(4)
})

test('the variables of dashboards find their values', () => {
  const asked = files.flatMap(([, { templating }]) =>
    templating.list.flatMap(({ query }) => (typeof query === 'string' ? [] : [query.query])),
  )
  const empty = asked.filter((query) => {
    const [, metric = '', label = ''] =
      /^label_values\((\w+)(?:\{.*\})?, (\w+)\)$/.exec(query) ?? []
    return ![...ALWAYS, ...(families.get(metric) ?? [])].includes(label)
  })
  expect(asked.length).toBeGreaterThan(4)
  expect(empty).toEqual([])
})

test('deploy/grafana matches the dashboards generated from the sources', () => {
  for (const [name, text] of dashboards()) {
    const kept = readFileSync(join(ROOT, 'deploy/grafana', name), 'utf8')
    expect(kept === text, `${name}: run npm run docs, and commit deploy/grafana`).toBe(true)
  }
})

test('each alert has a runbook section', () => {
  const headings = [...PAGE.matchAll(/^### (\w+)$/gm)].map(([, heading = '']) => heading)
  expect(headings.toSorted()).toEqual(rules.map(({ alert }) => alert).toSorted())
  for (const { alert, annotations } of rules) {
    expect(annotations['runbook']).toBe(`docs/operate/monitoring.md#${alert.toLowerCase()}`)
  }
})

test('the page explains every metric of nodes and gateways, and no other', async () => {
  const tables = [...PAGE.matchAll(/^\| (`raftway_.*?) \|/gm)].map(([, cell = '']) => cell)
  const explained = tables.flatMap((cell) => [...cell.matchAll(/`(\w+)`/g)].map(([, name]) => name))
  const exported = [...(await metricFamilies()).keys()].filter((name) =>
    name.startsWith('raftway_'),
  )
  expect(new Set(explained)).toEqual(new Set(exported))
})

describe('promtool', needs('promtool'), () => {
  const run = (...args: readonly string[]): string => {
    const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' })
    return status === 0 ? '' : `${stdout}${stderr}`
  }

  test('accepts the alerts, and their unit tests pass', () => {
    expect(run('check', 'config', join(ROOT, 'deploy/prometheus/prometheus.yml'))).toBe('')
    expect(run('test', 'rules', join(ROOT, 'deploy/prometheus/rules.test.yml'))).toBe('')
  })

  test('parses every query of the dashboards', () => {
    const dir = temporaryFolder()
    const asRules = queries.map(({ expr }, at) => ({
      record: `query:${at}`,
      expr: expr.replaceAll('$__rate_interval', '5m'),
    }))
    writeFileSync(
      join(dir, 'rules.yml'),
      JSON.stringify({ groups: [{ name: 'dashboards', rules: asRules }] }),
    )
    expect(run('check', 'rules', join(dir, 'rules.yml'))).toBe('')
  })
})
