import { APIS, GATEWAYS } from './of-gateways.ts'
import { FLEET, NODES } from './of-nodes.ts'
import { SERVICES } from './of-services.ts'
import type { Dashboard, Panel, Variable } from './panels.ts'

const LABEL_OF: Readonly<Record<string, string>> = {
  job: 'job',
  api: 'api',
  gateway: 'instance',
  node: 'instance',
  service: 'group',
}
const SOURCE = { type: 'prometheus', uid: '${datasource}' }
const ROW_HEIGHT = 8
const NUMBER_HEIGHT = 4

/** The dashboards for Grafana by file name, as JSON. */
export function dashboards(): ReadonlyMap<string, string> {
  const files = { fleet: FLEET, gateways: GATEWAYS, apis: APIS, services: SERVICES, nodes: NODES }
  return new Map(
    Object.entries(files).map(([name, dashboard]) => [
      `${name}.json`,
      `${JSON.stringify(grafana(name, dashboard), null, 2)}\n`,
    ]),
  )
}

function grafana(name: string, { title, about, variables, rows }: Dashboard): object {
  return {
    uid: `raftway-${name}`,
    title,
    description: about,
    tags: ['raftway'],
    schemaVersion: 42,
    editable: true,
    timezone: 'browser',
    refresh: '30s',
    time: { from: 'now-3h', to: 'now' },
    links: [
      {
        type: 'dashboards',
        title: 'Raftway',
        tags: ['raftway'],
        asDropdown: false,
        keepTime: true,
        includeVars: false,
        targetBlank: false,
        icon: 'external link',
        tooltip: '',
      },
    ],
    templating: {
      list: [
        { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
        ...variables.map((variable) => buildVariable(variable)),
      ],
    },
    panels: layOutPanels(rows),
  }
}

function buildVariable({ name, metric }: Variable): object {
  const query = `label_values(${metric}, ${LABEL_OF[name] ?? name})`
  return {
    name,
    label: name === 'api' ? 'API' : `${name[0]?.toUpperCase() ?? ''}${name.slice(1)}`,
    type: 'query',
    datasource: SOURCE,
    query: { query, refId: name },
    refresh: 2,
    sort: 1,
    multi: true,
    includeAll: true,
    current: { text: 'All', value: '$__all' },
  }
}

/** Lays the panels out in rows of 24 columns. */
function layOutPanels(rows: Dashboard['rows']): readonly object[] {
  const panels: object[] = []
  let y = 0
  for (const [title, row] of Object.entries(rows)) {
    panels.push({
      id: panels.length + 1,
      type: 'row',
      title,
      collapsed: false,
      gridPos: { x: 0, y, w: 24, h: 1 },
      panels: [],
    })
    y += 1
    let x = 0
    let height = 0
    for (const panel of row) {
      const w = panel.width ?? (panel.isNumber ? 4 : 8)
      const h = panel.isNumber ? NUMBER_HEIGHT : ROW_HEIGHT
      if (x + w > 24) {
        x = 0
        y += height
      }
      height = h
      panels.push({ id: panels.length + 1, ...buildPanel(panel), gridPos: { x, y, w, h } })
      x += w
    }
    y += height
  }
  return panels
}

function buildPanel({ title, about, unit = 'short', isNumber, alarm, queries }: Panel): object {
  const targets = Object.entries(queries).map(([legend, expr], at) => ({
    refId: String.fromCharCode('A'.charCodeAt(0) + at),
    datasource: SOURCE,
    expr,
    legendFormat: legend === '' ? title : legend,
    ...(isNumber && { instant: true }),
  }))
  return {
    type: isNumber ? 'stat' : 'timeseries',
    title,
    description: about,
    datasource: SOURCE,
    targets,
    fieldConfig: {
      defaults: {
        unit,
        min: 0,
        ...(alarm === undefined ? {} : { thresholds: buildThresholds(alarm) }),
        ...(isNumber ? {} : { custom: { fillOpacity: 8, lineWidth: 1, showPoints: 'never' } }),
      },
      overrides: [],
    },
    options: isNumber
      ? {
          colorMode: alarm === undefined ? 'none' : 'value',
          graphMode: 'none',
          reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
        }
      : {
          legend: { displayMode: 'list', placement: 'bottom', showLegend: true },
          tooltip: { mode: 'multi', sort: 'desc' },
        },
  }
}

function buildThresholds(alarm: NonNullable<Panel['alarm']>): object {
  const [first, value, then] =
    'from' in alarm ? ['green', alarm.from, 'red'] : ['red', alarm.below, 'green']
  const steps = [
    { color: first, value: null },
    { color: then, value },
  ]
  return { mode: 'absolute', steps }
}
